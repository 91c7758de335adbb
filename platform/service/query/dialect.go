package query

import (
	"context"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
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

type statementKey struct{}

// request returns the context and the request with which the service plans the statement.
func (st *Statement) request(ctx context.Context) (context.Context, *weirv1.RunQueryRequest) {
	return context.WithValue(ctx, statementKey{}, *st), &weirv1.RunQueryRequest{Namespace: st.Namespace, Sql: st.Parsed.Script(st.Preamble)}
}

// statementOf returns the statement of a request, which is empty for an ordinary script.
func statementOf(ctx context.Context) Statement {
	st, _ := ctx.Value(statementKey{}).(Statement)
	return st
}

// trees returns the syntax tree of the statement, if there is one.
func (st Statement) trees() []syntax.Statement {
	if st.Parsed == nil {
		return nil
	}
	return []syntax.Statement{st.Parsed.Statement}
}

// RunStatement is Run for a parsed statement.
func (s *Service) RunStatement(ctx context.Context, st *Statement, send func(*weirv1.RunQueryResponse) error) error {
	ctx, r := st.request(ctx)
	return s.Run(ctx, r, send)
}

// DescribeStatement is Describe for a parsed statement.
func (s *Service) DescribeStatement(ctx context.Context, st *Statement) ([]*weirv1.QueryColumn, error) {
	return s.Describe(st.request(ctx))
}

// StatementOffset converts the position of a problem to a byte offset in a parsed statement. It returns false if the
// problem is elsewhere.
func StatementOffset(at problem.Pos) (int, bool) { return at.Column - 1, at.Line == 1 }

// Parsed implements sqlfile.AdHocCatalog.
func (t *tables) Parsed() *syntax.Parsed { return t.parsed }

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
