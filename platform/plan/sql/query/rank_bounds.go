package query

import (
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// pushRank extracts bounds on a row number from a condition, so that only the required rows are ranked.
func (b *Binder) pushRank(in *Relation, where *expr.Node) *expr.Node {
	var rest []*expr.Node
	taken := false
	for _, c := range Conjuncts(where) {
		if boundsRank(in, c) {
			taken = true
			continue
		}
		rest = append(rest, c)
	}
	if !taken {
		return where
	}
	return b.all(syntax.Span{}, rest)
}

func boundsRank(in *Relation, c *expr.Node) bool {
	if c.Op != expr.OpCall || len(c.Args) != 2 || c.Args[0].Op != expr.OpColumn {
		return false
	}
	r := rankOf(in, c.Args[0].Name)
	return r != nil && r.Restrict(Rename(c, map[string]string{c.Args[0].Name: r.Number}))
}

// rankOf returns the rank that produces a column, looking through operations that only pass it on.
func rankOf(r *Relation, id string) *Rank {
	switch op := r.Op.(type) {
	case *Rank:
		if op.Number == id {
			return op
		}
	case *Calc:
		for i, c := range r.Columns {
			if c.ID == id && op.Values[i].Op == expr.OpColumn {
				return rankOf(op.In, op.Values[i].Name)
			}
		}
	}
	return nil
}
