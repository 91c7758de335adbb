package query

import "github.com/weirstream/weir/platform/record/expr"

// FrozenClock returns the name of a function for the current time that a plan evaluates only once per row, or "" if there
// is none. PROCTIME() and the computed columns of tables are exempt, because they denote the time of arrival.
func FrozenClock(r *Relation) string {
	expressions := r.Expressions()
	if _, ok := r.Op.(*Calc); ok {
		for i, c := range r.Columns {
			if c.ofTable {
				expressions[len(expressions)-len(r.Columns)+i] = nil
			}
		}
	}
	if name := clockIn(expressions); name != "" {
		return name
	}
	for _, in := range r.Op.Inputs() {
		if name := FrozenClock(in); name != "" {
			return name
		}
	}
	return ""
}

func clockIn(expressions []*expr.Node) string {
	for _, n := range expressions {
		if n == nil {
			continue
		}
		if len(n.Args) == 0 && n.ReadsClock() && n.Name != "PROCTIME" {
			return n.Name
		}
		if name := clockIn(n.Args); name != "" {
			return name
		}
	}
	return ""
}
