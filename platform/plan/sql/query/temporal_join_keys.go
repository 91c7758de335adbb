package query

import "github.com/weirstream/weir/platform/plan/sql/syntax"

// withTemporalKeysInOn moves the equalities of columns from WHERE to the last join of a query, if that is an inner
// temporal or lookup join. Such a join cannot be bound without its keys.
func withTemporalKeysInOn(s *syntax.Select) *syntax.Select {
	j, ok := s.From.(*syntax.Join)
	if !ok || s.Where == nil || j.Kind != "CROSS" && (j.Kind != "INNER" || j.On == nil) {
		return s
	}
	if right, ok := j.Right.(*syntax.TableName); !ok || right.AsOf == nil {
		return s
	}
	out, join := *s, *j
	out.From, out.Where = &join, nil
	for _, part := range parts(s.Where) {
		into := &out.Where
		if equatesColumns(part) {
			into, join.Kind = &join.On, "INNER"
		}
		if *into != nil {
			part = syntax.Operator(part.At(), "AND", *into, part)
		}
		*into = part
	}
	return &out
}

func equatesColumns(e syntax.Expr) bool {
	c, ok := e.(*syntax.Call)
	if !ok || !c.Operator || c.Name.Text != "=" {
		return false
	}
	_, left := c.Args[0].(*syntax.Column)
	_, right := c.Args[1].(*syntax.Column)
	return left && right
}
