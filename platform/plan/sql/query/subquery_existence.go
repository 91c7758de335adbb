package query

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// forExistence removes DISTINCT from the subquery of a semi or anti join, and also LIMIT if anyRow is set because the join
// reads no column. Neither changes the join's result, but either would prevent an interval join.
func (b *Binder) forExistence(r *Relation, anyRow bool) *Relation {
	switch op := r.Op.(type) {
	case *Calc:
		if op.Where == nil && !slices.ContainsFunc(op.Values, func(v *expr.Node) bool { return !Movable(v) }) {
			return r.WithInputs(b.forExistence(op.In, anyRow))
		}
	case *Group:
		if len(op.Calls) == 0 && len(op.Keys) > 0 && op.Close == "" {
			return op.In
		}
	case *Rank:
		if anyRow && len(op.Keys) == 0 && op.Number == "" && op.First <= 1 && op.Close == "" {
			return b.forExistence(op.In, anyRow)
		}
	}
	return r
}

// countTests are the comparisons of a count # with a number that mean EXISTS (true) or NOT EXISTS (false).
var countTests = map[string]bool{
	"# > 0": true, "# <> 0": true, "# >= 1": true, "0 < #": true, "0 <> #": true, "1 <= #": true,
	"# = 0": false, "# < 1": false, "0 = #": false, "1 > #": false,
}

// countAsExists rewrites a condition such as (SELECT COUNT(*) FROM …) > 0 to EXISTS, and returns any other unchanged.
func countAsExists(e syntax.Expr) syntax.Expr {
	c, ok := e.(*syntax.Call)
	if !ok || !c.Operator || len(c.Args) != 2 {
		return e
	}
	var operands [2]string
	var exists *syntax.Subquery
	for i, a := range c.Args {
		if number, ok := a.(*syntax.Literal); ok && number.Kind == "NUMBER" {
			operands[i] = number.Text
		} else if exists = countedRows(a); exists != nil {
			operands[i] = "#"
		}
	}
	switch positive, ok := countTests[operands[0]+" "+c.Name.Text+" "+operands[1]]; {
	case !ok:
		return e
	case positive:
		return exists
	}
	return syntax.Operator(c.Span, "NOT", exists)
}

// countedRows returns EXISTS over the rows that a subquery counts with a plain COUNT(*), or nil for any other expression.
func countedRows(e syntax.Expr) *syntax.Subquery {
	sub, ok := e.(*syntax.Subquery)
	if !ok || sub.Exists || sub.Query.Limit != nil || sub.Query.Skip != nil || sub.Query.Order != nil {
		return nil
	}
	s, ok := sub.Query.Body.(*syntax.Select)
	if !ok || len(s.Items) != 1 || s.Grouped || s.Having != nil || s.Qualify != nil {
		return nil
	}
	count, ok := s.Items[0].Value.(*syntax.Call)
	if !ok || count.Name.Text != "COUNT" || count.Distinct || count.Filter != nil || count.Over != nil || len(count.Args) != 1 {
		return nil
	}
	if star, ok := count.Args[0].(*syntax.Star); !ok || star.Table != nil {
		return nil
	}
	exists, q, rows := *sub, *sub.Query, *s
	rows.Items = []syntax.Item{{Value: &syntax.Literal{Kind: "NUMBER", Text: "1"}}}
	exists.Exists, exists.Query, q.Body = true, &q, &rows
	return &exists
}
