package sqlfile

import (
	"encoding/json"
	"errors"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// configFactor estimates the memory of the decoded and compiled forms of an operator, per byte of its configuration.
const configFactor = 16

// Request is a script to compile.
type Request struct {
	Name   string
	SQL    *syntax.Script
	Topics Topics
	// Once makes batch mode the default, as in ParseOnce.
	Once bool
	// Defaults replaces the defaults of some options, as in jobgraph.Graph.
	Defaults map[string]string
	Observer Observer
}

// Observer receives the intermediate results of a compilation. Its fields can be nil.
type Observer struct {
	// Columns receives the columns that a stored definition has to record.
	Columns   *ColumnRecords
	AfterRule func(rule string, before, after *query.Relation)
	// Lowered receives a relation, the name of the source or operator that emits its rows, and the names of its columns there, by ID.
	Lowered func(r *query.Relation, operator string, names map[string]string)
}

// Compile compiles a parsed script, which it does not change, and reports its work to a meter. It returns an error if the meter's
// context is done or its memory is exhausted. A script that exceeds a fixed limit has a problem instead.
func Compile(meter *budget.Meter, r Request) (*Script, []pipelinespec.Problem, error) {
	return compile(meter, r.Name, r.SQL, r.Topics, withDefaults(r.Defaults, options{once: r.Once, asks: r.Once, observer: r.Observer}))
}

func compile(meter *budget.Meter, name string, source *syntax.Script, topics Topics, o options) (*Script, []pipelinespec.Problem, error) {
	if source.Stopped != nil {
		return nil, nil, source.Stopped
	}
	var stopped error
	discard := meter.Scope()
	r := compileSharingCalls(func(s *query.Sharing) *reader {
		discard()
		r := newReader(name, source, topics, o)
		r.meter, r.sharing = meter, s
		if stopped = budget.Run(r.compile); stopped != nil {
			problem := &syntax.Error{Span: r.current, Message: stopped.Error()}
			if limit, ok := errors.AsType[*budget.LimitError](stopped); ok {
				problem.Message, problem.Hint, stopped = limit.Message, limit.Hint, nil
			}
			r.problem(problem)
		}
		return r
	})
	switch {
	case stopped != nil:
		return nil, nil, stopped
	case len(r.problems) > 0:
		return nil, r.problems, nil
	}
	return r.script, nil, nil
}

const (
	// maxConfigBytes limits the configuration of an operator, which each of its tasks decodes. Lists are cheap to decode, so
	// a script that has one can use jobgraph.MaxConfigBytes.
	maxConfigBytes = 256 << 10
	// longList is the number of comparisons that count as such a list.
	longList = 100
)

// checkExpressions rejects a relation whose expressions cannot be stored, before they are copied and encoded.
func (l *lowering) checkExpressions(r *query.Relation) {
	defer l.meter.Scope()() // only the encoded form is kept
	var sizes expr.Sizes
	comparisons := 0
	for _, n := range r.Expressions() {
		if n == nil { // a pattern variable without a definition
			continue
		}
		size := sizes.Of(n)
		if size.Nodes > expr.MaxNodes {
			budget.Exceed(scalar.SplitHint, "an expression exceeds the limit of %d operations", expr.MaxNodes)
		}
		n.Walk(func(n *expr.Node) {
			if n.Op == expr.OpCall && (n.Name == "=" || n.Name == "<>" || n.Name == expr.PostgresPrefix+"=") {
				comparisons++
			}
			l.longLists = l.longLists || comparisons >= longList || n.Op == expr.OpCall && n.Name == expr.InList
		})
		l.meter.Hold(size.Nodes, scalar.NodeBytes)
		l.meter.Hold(size.ConstantBytes/scalar.NodeBytes, 2*scalar.NodeBytes)
	}
}

// checkOperator applies the limits of a job graph to a new operator, so that lowering stops early.
func (l *lowering) checkOperator(config []byte, inputs, key []string) {
	limit := maxConfigBytes
	if l.longLists {
		limit = jobgraph.MaxConfigBytes
	}
	checkConfig(config, limit, "the expressions of one operator", scalar.SplitHint)
	l.meter.Hold(len(config)/scalar.NodeBytes+1, configFactor*scalar.NodeBytes)
	if l.inRecursion || len(inputs) == 1 && len(key) == 0 {
		return
	}
	if l.stages++; l.stages > jobgraph.MaxStages {
		budget.Exceed("split it into two pipelines that are connected by a topic",
			"the job graph exceeds the limit of %d stages, of which each join, aggregation and UNION requires one", jobgraph.MaxStages)
	}
}

// encodeExpressions returns the JSON of plain data with expressions, whose encoding fails only if it is nested too deeply.
func encodeExpressions(config any) []byte {
	b, err := json.Marshal(config)
	if err != nil {
		budget.Exceed(scalar.SplitHint, "an expression exceeds the nesting limit of a job graph: %v", err)
	}
	return b
}

func checkConfig(config []byte, limit int, what, hint string) {
	if len(config) > limit {
		budget.Exceed(hint, "%s take %d bytes, but the limit is %d", what, len(config), limit)
	}
}
