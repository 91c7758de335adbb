package query

import (
	"math"

	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// within returns the bounds that a condition places on the difference of two times, and its other conjuncts. The result
// is nil unless both bounds exist.
func within(parts []*expr.Node, l, r *Relation) (*Within, []*expr.Node) {
	w := Within{From: math.MinInt64, To: math.MaxInt64}
	var rest []*expr.Node
	for _, p := range parts {
		left, right, ok := timeBound(p, l, r, &w)
		if !ok || w.Times[0] != "" && (w.Times[0] != left || w.Times[1] != right) {
			rest = append(rest, p)
			continue
		}
		w.Times = [2]string{left, right}
	}
	if w.From == math.MinInt64 || w.To == math.MaxInt64 {
		return nil, parts
	}
	return &w, rest
}

// timeBound records a comparison such as left + x <= right + y.
func timeBound(p *expr.Node, l, r *Relation, w *Within) (left, right string, ok bool) {
	if p.Op != expr.OpCall || len(p.Args) != 2 {
		return "", "", false
	}
	a, plusA, ok1 := shifted(p.Args[0])
	b, plusB, ok2 := shifted(p.Args[1])
	op := p.Name
	if !ok1 || !ok2 {
		return "", "", false
	}
	if l.Find(a) == nil { // swap the operands
		a, b, plusA, plusB = b, a, plusB, plusA
		op = map[string]string{"<": ">", "<=": ">=", ">": "<", ">=": "<=", "=": "="}[op]
	}
	x, y := l.Find(a), r.Find(b)
	if x == nil || y == nil || !x.Time || !y.Time || l.Find(b) != nil || w.Times[0] != "" && (w.Times[0] != a || w.Times[1] != b) {
		return "", "", false
	}
	apart := plusA - plusB // left + plusA op right + plusB, so this bounds right - left
	switch op {
	case "<":
		w.From = max(w.From, apart+1)
	case "<=":
		w.From = max(w.From, apart)
	case ">":
		w.To = min(w.To, apart-1)
	case ">=":
		w.To = min(w.To, apart)
	case "=":
		w.From, w.To = max(w.From, apart), min(w.To, apart)
	default:
		return "", "", false
	}
	return a, b, true
}

// shifted matches a time column with an optional fixed interval added.
func shifted(n *expr.Node) (column string, by int64, ok bool) {
	for n.Op == expr.OpCall {
		switch {
		case n.Name == "ADD INTERVAL" && n.Args[1].Op == expr.OpConstant && n.Args[1].Type.Kind == sqltype.Millis && !n.Args[1].Value.Null:
			by += n.Args[1].Value.Int
		case n.Name == "CAST" && n.Type.Kind == n.Args[0].Type.Kind && n.Type.Precision >= n.Args[0].Type.Precision:
		default:
			return "", 0, false
		}
		n = n.Args[0]
	}
	return n.Name, by, n.Op == expr.OpColumn && n.Type.Kind.Instant()
}
