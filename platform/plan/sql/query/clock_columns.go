package query

import "github.com/weirstream/weir/platform/record/expr"

// clockUse describes how a value depends on the time at which its row arrived.
type clockUse int

const (
	clockUnused      clockUse = iota
	clockInValue              // as in NOW() - ts
	clockInCondition          // as in CASE WHEN ts > NOW() THEN 1 END
)

func (b *Binder) clockUseOf(n *expr.Node) (use clockUse) {
	switch {
	case n.Op == expr.OpColumn:
		return b.clockColumns[n.Name]
	case len(n.Args) == 0 && n.ReadsClock():
		return clockInValue
	}
	for _, a := range n.Args {
		use = max(use, b.clockUseOf(a))
	}
	if use != clockUnused && n.Type.Kind == boolean.Kind {
		return clockInCondition
	}
	return use
}

// trackClock records the columns that a query computes from the current time. They do not change as time passes, so a
// condition on them deserves a warning. A processing-time attribute is meant to keep its value.
func (b *Binder) trackClock(columns []Column, values []*expr.Node) {
	if !b.Options.Maintained {
		return
	}
	if b.clockColumns == nil {
		b.clockColumns = map[string]clockUse{}
	}
	for i, v := range values {
		if use := b.clockUseOf(v); use != clockUnused && !columns[i].Now {
			b.clockColumns[columns[i].ID] = use
		}
	}
}

// trackClockInCalls is like trackClock for aggregates, and counts those that contain a condition on the current time.
func (b *Binder) trackClockInCalls(calls []Call) {
	for _, c := range calls {
		use := max(b.clockColumns[c.Column], b.clockColumns[c.Filter])
		if use != clockUnused {
			b.clockColumns[c.ID] = use
		}
		if use == clockInCondition {
			b.ClockFilters.Unsupported++
		}
	}
}
