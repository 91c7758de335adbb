package scenario

import (
	"slices"
	"time"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

var now = &model.Expr{Op: model.OpNow, Type: instant}

// recent returns one of the spellings of a condition that holds until some time after due.
func (g *generator) recent(due *model.Expr) *model.Expr {
	seconds := model.Literal(bigint, g.Int64N(3)*int64(Tick.Seconds()))
	end := model.Apply("plus seconds", instant, due, seconds)
	return pick(g,
		model.Apply(">", boolean, end, now),
		model.Apply("not", boolean, model.Apply("<=", boolean, end, now)),
		model.Apply(">=", boolean, due, model.Apply("minus seconds", instant, now, seconds)),
		model.Apply("<", boolean, model.Apply("seconds between", integer, due, now), seconds),
		model.Apply("<=", boolean, model.Apply("minute", instant, now), due))
}

// temporalFilter compares a column with the current time, in a filter, a result column or an aggregate.
func (g *generator) temporalFilter(depth int) stream {
	s := g.stream(depth, nil)
	due := slices.DeleteFunc(columnsOf(s.Types, instant.Equal), func(c int) bool {
		// Other times could be between two ticks.
		return slices.ContainsFunc(s.sample, func(row model.Row) bool {
			at, isSet := row[c].(int64)
			return isSet && (at%Tick.Microseconds() != 0 || time.UnixMicro(at).Sub(Start).Abs() > 48*time.Hour)
		})
	})
	// The result of a finished pipeline no longer changes.
	isUnbounded := func(r *model.Relation) bool { return r.Op == model.Scan && g.c.Tables[r.Table].Form != model.Static }
	if len(due) == 0 || !s.Contains(isUnbounded) {
		return stream{}
	}
	c := s.column(pick(g, due...))
	recent, started := g.recent(c), model.Apply("<=", boolean, c, now)
	where := pick(g, recent, recent, recent, started, and(started, recent), model.Apply("or", boolean, g.predicate(s, 0), recent))
	s.updating, s.time, s.window, s.ordered = true, -1, nil, false
	switch keys := g.groupKeys(s); {
	case g.oneIn(8):
		return s.with(where)
	case g.oneIn(8) && len(keys) > 0:
		return grouped(s, keys, model.Call{Function: "COUNT", Column: -1, Filter: where})
	}
	s.transient = where == recent
	return s.then(model.Relation{Op: model.Filter, Where: where})
}

// arrivalOrder keeps the first or the last row of each key by processing time.
func (g *generator) arrivalOrder(int) stream {
	s := g.measured(g.scan(0))
	if !s.ordered {
		return stream{}
	}
	columns, keys := model.Sequence(len(s.Types)), []int{model.Group}
	s = s.with(model.Apply("processing time", instant))
	switch g.IntN(3) {
	case 0:
		s = s.then(model.Relation{Op: model.Filter, Where: g.recent(s.column(model.Due))})
		s.transient = true
	case 1: // the order between the inputs is unspecified, so each key is in only one of them
		low := model.Apply("<", boolean, s.column(model.Group), model.Literal(integer, int64(2)))
		high := s.then(model.Relation{Op: model.Filter, Where: model.Apply("not", boolean, low)})
		s = s.then(model.Relation{Op: model.Filter, Where: low}).then(model.Relation{Op: model.Set, Kind: "UNION ALL", Inputs: []*model.Relation{high.Relation}})
	}
	order := []model.SortKey{{Column: len(columns), Descending: g.oneIn(2)}}
	s.key = keys
	return s.then(model.Relation{Op: model.TopN, Kind: "ROW_NUMBER", Keys: keys, Order: order, Limit: 1}).retracting().only(columns)
}

// HasClockColumn reports whether a query computes a column from the current time.
func (c *Case) HasClockColumn() bool {
	return slices.ContainsFunc(c.Queries, func(q Query) bool {
		return q.Relation.Contains(func(r *model.Relation) bool {
			return slices.ContainsFunc(r.Exprs, func(e *model.Expr) bool { return e.Contains(model.OpNow) })
		})
	})
}
