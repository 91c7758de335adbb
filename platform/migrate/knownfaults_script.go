package migrate

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// scriptFaults lists the wrong results of earlier planners that only the script reveals. They apply if the operators would be
// kept, so their tests may be broad.
var scriptFaults = []struct {
	fixedIn planVersion
	affects func(*script) bool
	cause   string
}{
	{version2, (*script).hasRejectedQuery, "a query is no longer accepted, because its result can be wrong"},
	{version2, (*script).hasConditionalSubquery, "a subquery in a conditional expression can fail for rows that do not evaluate it"},
	{version2, hasText(`(?i)\bIN\s*\(\s*\(\s*(SELECT|WITH)\b`), "IN ((SELECT …)) is a comparison with a scalar subquery"},
	{version2, hasText(`(?i)\bTRIM\s*\(\s*(LEADING|TRAILING)\s+[^'\s][^)]*\)`, "FROM"), "TRIM(LEADING s) and TRIM(TRAILING s) trim both sides"},
	{version2, hasText(`(?i)\bGROUP_ID\s*\(`), "GROUP_ID() does not number repeated grouping sets"},
	{version2, hasText(`(?i)\bSTATE_TTL\s*\([^)]*=\s*'0'`), "a STATE_TTL hint of '0' sets a TTL of 1 ms"},
	{version2, hasText(`'(csv\.null-literal|null)'\s*=\s*''[^']`), "an empty null literal is ignored"},
	{version2, hasText(`(?is)\bEXCLUDING\s+ALL\b[^)]*\b(INCLUDING|OVERWRITING)\b`), "EXCLUDING ALL overrides the other options of LIKE"},
	{version2, (*script).createsTableWithColumns, "CREATE TABLE … AS with a column list can write the wrong columns"},
	{version2, (*script).shadowsFieldByTable, "a table takes precedence over a field with the same name"},
	{version2, (*script).retractsGrandTotal, "the empty grouping set has no row while the input is empty"},
	{version2, inSubquery(limitsMatches), "a correlated subquery with LIMIT treats NULL keys as equal"},
	{version2, (*script).hasLateralAggregate, "an aggregate in a LATERAL subquery has no row if no rows match"},
	{version2, (*script).comparesRows, "<> between rows with NULL differs from standard SQL"},
	{version2, (*script).quantifiesFloats, "a comparison with ALL or ANY mishandles NaN"},
	{version2, (*script).joinsNullsByInterval, "an interval join treats IS NOT DISTINCT FROM as ="},
	{version2, (*script).repeatsRandomCall, "a non-deterministic call has several values for one row"},
	{version2, (*script).looksUpCompositeKey, "a Redis or Elasticsearch lookup builds its key in the order of ON"},
	{version2, (*script).ignoresFileKey, "the primary key of a file table does not apply to its changelog"},
	{version3, inSubquery(hasGroupingSets), "grouping sets in a correlated subquery return wrong rows"},
	{version3, introduces(expr.CollationKey, expr.CollationFold), "strings are compared without the collation of their database"},
	{version3, introduces(`"time_zone":`), "MySQL's server time zone is ignored"},
	{version3, (*script).missesIdleSubquery, "a subquery with time bounds returns NULL or 0 if an input becomes idle"},
}

// script is a stored script with the graph that an earlier release has planned for it.
type script struct {
	Pipeline
	Compiled   *pipelinespec.Pipeline // nil or partial if the script is no longer valid
	version    planVersion
	statements []syntax.Statement
	queries    []*syntax.Query
}

// markScriptFaults marks the sources of a graph, because the fault can affect any result.
func markScriptFaults(p Pipeline, compiled *pipelinespec.Pipeline) {
	if !IsFormer(p.Graph) || !p.Graph.KeptOperators {
		return
	}
	s := &script{Pipeline: p, Compiled: compiled, version: version1}
	for _, o := range p.Graph.Operators() {
		if o.Label != "" { // the first planner had no labels
			s.version = version2
		}
	}
	s.statements = p.Script.SQL.Statements
	for _, statement := range s.statements {
		switch statement := statement.(type) {
		case *syntax.Insert:
			s.queries = append(s.queries, statement.Query)
		case *syntax.Show:
			s.queries = append(s.queries, statement.Query)
		case *syntax.CreateView:
			s.queries = append(s.queries, statement.Query)
		case *syntax.CreateTable:
			s.queries = append(s.queries, statement.Query)
		}
	}
	s.queries = slices.DeleteFunc(s.queries, func(q *syntax.Query) bool { return q == nil })
	for _, f := range scriptFaults {
		if s.version < f.fixedIn && f.affects(s) {
			for o := range physical.Nodes[source.Config](p.Graph) {
				o.Fault = &jobgraph.Fault{Cause: f.cause}
			}
			return
		}
	}
}

func (s *script) text() string { return s.Script.SQL.Text }

func (s *script) hasOperator(matches func(operator) bool) bool {
	return slices.ContainsFunc(physical.LoadPlan(s.Graph).Nodes, func(n *physical.Node) bool { return matches(operator{Node: n}) })
}

func (s *script) hasExpr(matches func(syntax.Expr) bool) bool {
	return slices.ContainsFunc(s.queries, func(q *syntax.Query) bool { return countExprs(q, matches) > 0 })
}

// hasRejectedQuery ignores the problems of tables and settings, which do not concern results.
func (s *script) hasRejectedQuery() bool {
	if s.Compiled != nil {
		return false
	}
	_, problems, _ := sqlfile.Compile(budget.New(context.Background(), nil), sqlfile.Request{SQL: s.Script.SQL}) // nothing can stop this meter
	if slices.ContainsFunc(problems, func(p pipelinespec.Problem) bool { return !s.isInQuery(p.Pos) }) {
		return false // the others can be consequences
	}
	return len(problems) > 0
}

func (s *script) isInQuery(at pipelinespec.Pos) bool {
	lines := strings.SplitAfter(s.text(), "\n")
	if at.Line < 1 || at.Line > len(lines) {
		return false
	}
	line := []rune(lines[at.Line-1])
	offset := len(strings.Join(lines[:at.Line-1], "")) + len(string(line[:min(max(at.Column-1, 0), len(line))]))
	return slices.ContainsFunc(s.queries, func(q *syntax.Query) bool { return q.At().From <= offset && offset < q.At().To })
}
