// Package frontend parses pipelines from pipeline files and SQL scripts.
package frontend

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/recursive"
	"github.com/weirstream/weir/platform/plan/pipelinefile"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/connector"
)

// Topics provides the topics that SQL can use without CREATE TABLE. It can be nil.
type Topics = sqlfile.Topics

// Parse parses a pipeline. It returns either a file or problems.
func Parse(text []byte, topics Topics) (*pipelinespec.Pipeline, []pipelinespec.Problem) {
	if !IsSQL(text) {
		return pipelinefile.Parse(text)
	}
	return pipelineOf(sqlfile.Parse("", plain(text), topics))
}

// ScriptName returns the pipeline name that a SQL script sets. It is empty for a pipeline file.
func ScriptName(text []byte) string {
	if !IsSQL(text) {
		return ""
	}
	return sqlfile.PipelineName(plain(text))
}

// ParseMetered is like Parse without topics, but returns an error if the meter stops it. The defaults are those of a job graph.
func ParseMetered(meter *budget.Meter, text []byte, defaults map[string]string) (*pipelinespec.Pipeline, []pipelinespec.Problem, error) {
	if !IsSQL(text) {
		file, problems := pipelinefile.Parse(text)
		if file != nil {
			file.Defaults = defaults
		}
		return file, problems, nil
	}
	script, problems, err := sqlfile.Compile(meter, sqlfile.Request{SQL: plain(text), Defaults: defaults})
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

// ParseLocal parses a pipeline for a local run, in batch mode by default. The rows of a SELECT go to standard output as JSON, or as
// changelog-json if they can change. If mayStream is set, a script that reads an unbounded table runs in streaming mode unless it
// sets another mode, because batch mode would never emit its results. ParseLocal returns an error if the meter stops it.
func ParseLocal(meter *budget.Meter, text []byte, mayStream bool) (*pipelinespec.Pipeline, []pipelinespec.Problem, error) {
	if !IsSQL(text) {
		file, problems := pipelinefile.Parse(text)
		return file, problems, nil
	}
	discard := meter.Scope()
	script, problems, err := sqlfile.Compile(meter, sqlfile.Request{SQL: plain(text), Once: true})
	if mayStream && script != nil && len(script.Endless) > 0 {
		discard()
		script, problems, err = sqlfile.Compile(meter, sqlfile.Request{SQL: plain(text)})
	}
	if script == nil {
		return nil, problems, err
	}
	if script.Explain {
		return nil, explained(script), nil
	}
	for i := range script.File.Sinks {
		if s := &script.File.Sinks[i]; s.Connector.Value == connectors.Result {
			s.Connector.Value, s.File.Value, s.Format.Value, s.Guarantee.Value = "", "-", "json", string(connector.AtLeastOnce)
			if s.Parallelism = 1; script.Changes {
				s.Format.Value = "changelog-json"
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

func plain(text []byte) string { return string(bytes.TrimPrefix(text, []byte("\xef\xbb\xbf"))) }

// NameOf derives a pipeline name from a file name.
func NameOf(path string) string {
	base := filepath.Base(path)
	return strings.TrimSuffix(base, filepath.Ext(base))
}

// notInName matches the characters of a file name that a pipeline name cannot contain.
var notInName = lazyregexp.New(`[^A-Za-z0-9_-]+`)

// Named sets the name of an unnamed SQL script from its file name. It appends the statement, so
// positions in the script do not change.
func Named(text []byte, name string) []byte {
	if !IsSQL(text) || bytes.Contains(text, []byte("'pipeline.name'")) {
		return text
	}
	if name = notInName.ReplaceAllString(name, "-"); name != "" && unicode.IsDigit(rune(name[0])) {
		name = "sql-" + name // a pipeline name starts with a letter
	}
	if !pipelinespec.ValidName(name) {
		return text // parsing reports the missing name
	}
	return Renamed(text, name)
}
