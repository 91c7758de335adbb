package frontend

import (
	"context"
	"slices"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/recursive"
	"github.com/weirstream/weir/platform/plan/pipelinefile"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/connector"
)

// Pipeline is Compile without defaults, for callers that never stop it. It returns a pipeline or problems.
func (s *Script) Pipeline() (*pipelinespec.Pipeline, []pipelinespec.Problem) {
	file, problems, err := s.Compile(budget.New(context.Background(), nil), nil)
	if err != nil { // the parser was stopped
		problems = []pipelinespec.Problem{{Pos: pipelinespec.Pos{Line: 1, Column: 1}, Message: err.Error()}}
	}
	return file, problems
}

// Compile returns the pipeline that a script defines, or its problems. It returns an error if the meter stops it. The defaults are
// those of a job graph.
func (s *Script) Compile(meter *budget.Meter, defaults map[string]string) (*pipelinespec.Pipeline, []pipelinespec.Problem, error) {
	if s.isFile {
		file, problems := pipelinefile.Parse(s.Text())
		if file != nil {
			file.Defaults = defaults
		}
		return file, problems, nil
	}
	script, problems, err := sqlfile.Compile(meter, sqlfile.Request{SQL: s.SQL, Defaults: defaults})
	if err != nil {
		return nil, nil, err
	}
	file, problems := pipelineOf(script, problems)
	return file, problems, nil
}

// pipelineOf returns the pipeline that a script defines, or the problems of the script.
func pipelineOf(script *sqlfile.Script, problems []pipelinespec.Problem) (*pipelinespec.Pipeline, []pipelinespec.Problem) {
	if len(problems) > 0 {
		return nil, problems
	}
	begin := pipelinespec.Pos{Line: 1, Column: 1}
	switch {
	case script.Explain:
		return nil, explained(script)
	case script.Result != nil:
		return nil, []pipelinespec.Problem{{Pos: script.ResultPos, Message: "a pipeline cannot contain a SELECT without a sink", Hint: "use INSERT INTO … SELECT …, or run the query with weir sql"}}
	case slices.ContainsFunc(script.File.Operators, func(o pipelinespec.Operator) bool { return o.Kind.Value == recursive.Kind }):
		return nil, []pipelinespec.Problem{{Pos: begin, Message: "WITH RECURSIVE is not supported in a pipeline", Hint: "run the query with weir sql or weir run"}}
	case script.File.Name.Value == "":
		return nil, []pipelinespec.Problem{{Pos: begin, Message: "the pipeline has no name", Hint: "add SET 'pipeline.name' = '…'; or use a file whose name starts with a letter"}}
	}
	return script.File, nil
}

// CompileLocal compiles a pipeline for a local run, in batch mode by default. The rows of a SELECT go to standard output as JSON, or as
// changelog-json if they can change. If mayStream is set, a script that reads an unbounded table runs in streaming mode unless it
// sets another mode, because batch mode would never emit its results. It returns an error if the meter stops it.
func (s *Script) CompileLocal(meter *budget.Meter, mayStream bool) (*pipelinespec.Pipeline, []pipelinespec.Problem, error) {
	if s.isFile {
		file, problems := pipelinefile.Parse(s.Text())
		return file, problems, nil
	}
	discard := meter.Scope()
	script, problems, err := sqlfile.Compile(meter, sqlfile.Request{SQL: s.SQL, Once: true})
	if mayStream && script != nil && len(script.Endless) > 0 {
		discard()
		script, problems, err = sqlfile.Compile(meter, sqlfile.Request{SQL: s.SQL})
	}
	if script == nil {
		return nil, problems, err
	}
	if script.Explain {
		return nil, explained(script), nil
	}
	for i := range script.File.Sinks {
		if sink := &script.File.Sinks[i]; sink.Connector.Value == connectors.Result {
			sink.Connector.Value, sink.File.Value, sink.Format.Value, sink.Guarantee.Value = "", "-", "json", string(connector.AtLeastOnce)
			if sink.Parallelism = 1; script.Changes {
				sink.Format.Value = "changelog-json"
			}
		}
	}
	return script.File, nil, nil
}

// explained rejects a script with EXPLAIN, whose statement must not be executed.
func explained(script *sqlfile.Script) []pipelinespec.Problem {
	return []pipelinespec.Problem{{
		Pos: script.ExplainPos, Message: "EXPLAIN is not supported in a pipeline",
		Hint: "show the plan with weir sql -f FILE, or remove EXPLAIN to run the statement",
	}}
}
