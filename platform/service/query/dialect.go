package query

import (
	"context"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Statement is a statement in PostgreSQL's dialect, which the caller has parsed and rewritten.
type Statement struct {
	Namespace string
	Parsed    *syntax.Parsed
	// Preamble is the Flink SQL that precedes the statement, such as SET and CREATE VIEW.
	Preamble string
	// Tables are additional tables that the statement and the preamble can read.
	Tables map[string]*Supplied
}

func (st *Statement) request() *request {
	return &request{RunQueryRequest: &weirv1.RunQueryRequest{Namespace: st.Namespace}, script: &frontend.Script{SQL: st.Parsed.Script(st.Preamble)}, supplied: st.Tables}
}

// Offset converts the position of a problem to a byte offset in the statement. It returns false if the problem is elsewhere.
func (st *Statement) Offset(at problem.Pos) (int, bool) {
	offset := sqlfile.Offset(st.Parsed.Source+"\n", at) // as in its script
	return offset, offset <= len(st.Parsed.Source)
}

// RunStatement is Run for a parsed statement.
func (s *Service) RunStatement(ctx context.Context, st *Statement, send func(*weirv1.RunQueryResponse) error) error {
	return s.runPlanned(ctx, st.request(), send)
}

// DescribeStatement is Describe for a parsed statement.
func (s *Service) DescribeStatement(ctx context.Context, st *Statement) ([]*weirv1.QueryColumn, error) {
	r := st.request()
	return s.describe(r, s.tablesFor(ctx, r))
}

// KeepNonFinite returns a service that shares the limits of s, and returns NaN and the infinities as strings rather than NULL.
func (s *Service) KeepNonFinite() *Service {
	out := *s
	out.nonFinite = true
	return &out
}

// EvaluationError reports a row that cannot be computed, such as a division by zero.
type EvaluationError struct{ Reason string }

func (e *EvaluationError) Error() string { return e.Reason }

func sourcesOf(g *jobgraph.Graph) map[string]bool {
	out := map[string]bool{}
	for i := range g.Stages {
		if first := &g.Stages[i].Operators[0]; first.Kind == source.Kind {
			out[first.ID] = true
		}
	}
	return out
}
