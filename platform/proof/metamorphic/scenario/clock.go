package scenario

import (
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

var now = &model.Expr{Op: model.OpNow, Type: instant}

// recent returns one of the spellings of a condition that holds until some time after due.
func (g *generator) recent(due *model.Expr) *model.Expr {
	seconds := model.Literal(bigint, g.Int64N(3)*int64(Tick.Seconds()))
	end := model.Apply("plus seconds", instant, due, seconds)
	age := model.Apply("seconds between", integer, due, now)
	if g.oneIn(8) { // milliseconds, which wrap around in an INT
		t := pick(g, integer, bigint)
		milliseconds := model.Apply("*", t, model.Apply("cast", t, age), model.Literal(t, int64(1000)))
		return model.Apply("<", boolean, milliseconds, model.Literal(t, seconds.Value[0].(int64)*1000))
	}
	return pick(g,
		model.Apply(">", boolean, end, now),
		model.Apply("not", boolean, model.Apply("<=", boolean, end, now)),
		model.Apply(">=", boolean, due, model.Apply("minus seconds", instant, now, seconds)),
		model.Apply("<", boolean, age, seconds),
		model.Apply("<=", boolean, model.Apply("minute", instant, now), due))
}

// dueColumns returns the times whose conditions change only at ticks.
func dueColumns(s stream) []int {
	return slices.DeleteFunc(columnsOf(s.Types, instant.Equal), func(c int) bool {
		return !slices.ContainsFunc(s.sample, func(row model.Row) bool { return row[c] != nil }) || slices.ContainsFunc(s.sample, func(row model.Row) bool {
			at, isSet := row[c].(int64)
			return isSet && (at%Tick.Microseconds() != 0 || time.UnixMicro(at).Sub(Start).Abs() > 48*time.Hour)
		})
	})
}

// withClockCondition returns a stream and a condition on the current time, or a zero stream. ceases is set if no row satisfies
// the condition permanently.
func (g *generator) withClockCondition(depth int) (s stream, where *model.Expr, ceases bool) {
	s = g.stream(depth, nil)
	due, o := dueColumns(s), g.c.Options
	isBounded := func(r *model.Relation) bool {
		return r.Op == model.Values || r.Op == model.Scan && g.c.Tables[r.Table].Form == model.Static
	}
	// The condition can move to a bounded input, where a TTL removes its matches.
	if len(due) == 0 || s.Contains(isBounded) && o.TTL == ShortTTL {
		return stream{}, nil, false
	}
	c := s.column(pick(g, due...))
	recent, started := g.recent(c), model.Apply("<=", boolean, c, now)
	where = pick(g, recent, recent, recent, started, started, and(started, recent), model.Apply("or", boolean, g.predicate(s, 0), recent))
	s.updating, s.time, s.window, s.ordered = true, -1, nil, false
	return s, where, where == recent
}

// temporalFilter compares a column with the current time, in a filter, a result column or an aggregate.
func (g *generator) temporalFilter(depth int) stream {
	if g.oneIn(8) {
		return g.clockColumn(depth)
	}
	s, where, ceases := g.withClockCondition(depth)
	if where == nil {
		return s
	}
	if keys := g.groupKeys(s); g.oneIn(8) && len(keys) > 0 {
		return grouped(s, keys, model.Call{Function: "COUNT", Column: -1, Filter: where})
	}
	s.transient = ceases || s.transient
	return s.then(model.Relation{Op: model.Filter, Where: where})
}

func (g *generator) clockColumn(depth int) stream {
	s, where, _ := g.withClockCondition(depth)
	if where == nil {
		return s
	}
	return s.with(where)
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

func hasClockColumn(r *model.Relation) bool {
	return slices.ContainsFunc(r.Exprs, func(e *model.Expr) bool { return e.Contains(model.OpNow) })
}

// conditions returns the expressions of a node that can read the current time.
func conditions(r *model.Relation) []*model.Expr {
	all := append(slices.Clone(r.Exprs), r.Where)
	for _, c := range r.Calls {
		all = append(all, c.Filter)
	}
	return slices.DeleteFunc(all, func(e *model.Expr) bool { return e == nil || !e.Contains(model.OpNow) })
}

func readsClock(r *model.Relation) bool { return len(conditions(r)) > 0 }

// ReadsClock reports whether the result of a query can change as time passes.
func (q Query) ReadsClock() bool { return q.Relation.Contains(readsClock) }

// KeepsRows reports whether no condition on the current time removes rows, so that nothing exempts the result from the TTL.
func (q Query) KeepsRows() bool {
	return !q.Relation.Contains(func(r *model.Relation) bool {
		return readsClock(r) && (r.Op != model.Filter || r.Where.Op != "<=" || r.Where.Args[1].Op != model.OpNow)
	})
}

// MayFreezeClock reports whether the manual lists one of the case's conditions on the current time as unsupported. The
// planner must then maintain the condition anyway, reject the script, or warn.
func (c *Case) MayFreezeClock() bool {
	unsupported := func(r *model.Relation) bool {
		readsColumn := slices.ContainsFunc(r.Inputs, func(in *model.Relation) bool { return in.Contains(hasClockColumn) })
		return slices.ContainsFunc(conditions(r), wraps) || slices.ContainsFunc(r.Exprs, testsClockForNull) ||
			readsColumn && slices.ContainsFunc(r.Calls, dependsOnOrder)
	}
	return slices.ContainsFunc(c.Queries, func(q Query) bool { return q.Relation.Contains(unsupported) })
}

// upsertsByClock reports whether the current time can make a query write a row to a keyed sink again.
func (q Query) upsertsByClock() bool { return q.Output == UpsertSink && q.ReadsClock() }

func wraps(e *model.Expr) bool {
	return e.Op == "*" && e.Type.Is(model.Int) && e.Contains(model.OpNow) || slices.ContainsFunc(e.Args, wraps)
}

// testsClockForNull reports whether an expression is the template of a function for the current time.
func testsClockForNull(e *model.Expr) bool {
	return e.Op == model.OpCall && !strings.Contains(e.Template, "$0") && strings.Contains(e.Template, " IS NULL")
}

func dependsOnOrder(c model.Call) bool {
	return slices.Contains([]string{"ARRAY_AGG", "LISTAGG", model.SingleValue, model.Total, model.StrictTotal}, c.Function)
}
