package scenario

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

var windowBound = model.Type{Kind: model.Timestamp, Precision: 3}

func isTimed(s stream) bool { return s.time >= 0 && !s.updating }

func (g *generator) windowSpec(sessions bool) model.Relation {
	r := model.Relation{Op: model.Window, Kind: pick(g, "TUMBLE", "TUMBLE", "HOP", "CUMULATE"), Size: pick[int64](g, 1, 4, 20, 60) * timeUnitMs}
	switch {
	case sessions && g.oneIn(4):
		// No two rows are exactly one gap apart, because their sessions would merge only if the first had not fired.
		r.Kind, r.Size = "SESSION", pick[int64](g, 2, 8)*timeUnitMs+timeUnitMs/2
	case r.Kind != "TUMBLE":
		r.Step, r.Size = r.Size, r.Size*pick[int64](g, 2, 3)
	}
	return r
}

func windowed(s stream, window model.Relation) stream {
	n := len(s.Types)
	window.Time = s.time
	s = s.then(window, windowBound, windowBound, s.Types[s.time])
	if s.window, s.time, s.ordered = []int{n, n + 1}, n+2, false; s.key != nil {
		s.key = slices.Concat(s.key, s.window)
	}
	return s
}

func (g *generator) windowAggregate(depth int) stream {
	in := g.withNumbers(g.stream(depth, isTimed))
	keys, window := g.groupKeys(in), g.windowSpec(true)
	if window.Kind == "SESSION" {
		window.Keys = keys
	}
	s := windowed(in, window)
	r := &model.Relation{Op: model.Aggregate, Inputs: []*model.Relation{s.Relation}, Keys: slices.Concat(keys, s.window, []int{s.time})}
	for _, c := range r.Keys {
		r.Types = append(r.Types, s.Types[c])
	}
	g.addCalls(r, in, false)
	n := len(keys)
	s.Relation, s.key, s.window, s.time = r, model.Sequence(n+2), []int{n, n + 1}, n+2
	if g.c.Options.Lateness || g.c.Options.EarlyFire {
		return s.retracting()
	}
	return s
}

func (g *generator) windowTopN(depth int) stream {
	s := g.stream(depth, isTimed)
	if s.window == nil {
		s = g.measured(windowed(s, g.windowSpec(false)))
	}
	if s.key == nil {
		return stream{}
	}
	s, order := g.totalOrder(s)
	return g.ranked(s, slices.Concat(s.window, g.groupKeys(s)), order)
}

// hasUniqueTimes reports whether the order by time is total within each partition.
func (s stream) hasUniqueTimes(keys []int) bool {
	seen := map[string]bool{}
	return !slices.ContainsFunc(s.sample, func(row model.Row) bool {
		key := model.Key(row.Pick(append(slices.Clone(keys), s.time)))
		defer func() { seen[key] = true }()
		return seen[key]
	})
}

func (g *generator) timeOver(depth int) stream {
	s := g.withNumbers(g.stream(depth, isTimed))
	r := model.Relation{Op: model.Over, Kind: "RANGE", Keys: g.groupKeys(s), Order: []model.SortKey{{Column: s.time}}, Size: pick[int64](g, 0, 4, 20) * timeUnitMs}
	if s.hasUniqueTimes(r.Keys) && !g.oneIn(4) {
		r.Kind, r.Size = "ROWS", g.Int64N(3)
	}
	s.ordered, s.expires = false, true
	if s = g.withWindowFunctions(s, r, false); slices.ContainsFunc(s.Calls, func(c model.Call) bool { return strings.HasSuffix(c.Function, "RANK") || c.Function == "ROW_NUMBER" }) {
		return s.retracting()
	}
	return s
}

func (g *generator) deduplicate(depth int) stream {
	s := g.stream(depth, isTimed)
	r := model.Relation{Op: model.TopN, Kind: "ROW_NUMBER", Keys: g.groupKeys(s), Order: []model.SortKey{{Column: s.time, Descending: g.oneIn(2)}}, Limit: 1}
	if !s.hasUniqueTimes(r.Keys) {
		return stream{}
	}
	s.key = append([]int{}, r.Keys...)
	return s.then(r).retracting()
}

func (g *generator) match(int) stream {
	s := g.measured(g.scan(g.IntN(2)))
	r := &model.Relation{
		Op: model.Match, Kind: pick(g, model.SkipPastLastRow, "SKIP TO NEXT ROW"), Inputs: []*model.Relation{s.Relation}, Keys: g.groupKeys(s),
		Order: []model.SortKey{{Column: s.time}, {Column: model.ID}}, Time: s.time, Size: pick[int64](g, 0, 0, 20, 80) * timeUnitMs,
	}
	for _, c := range r.Keys {
		r.Types = append(r.Types, s.Types[c])
	}
	for n, hasChoice := 2+g.IntN(2), false; n > 0; n-- {
		v := model.Variable{Where: g.predicate(s, 1), Min: 1, Max: 1}
		if n > 1 && !g.oneIn(3) {
			bounds := pick(g, [2]int{1, 0}, [2]int{1, 3}, [2]int{2, 0}, [2]int{0, 0}, [2]int{0, 1}, [2]int{0, 2})
			v.Min, v.Max, v.Reluctant = bounds[0], bounds[1], g.oneIn(4)
			// With two variables that are not greedy, several matches can end at the same row.
			if hasChoice && !v.Greedy() {
				v.Max, v.Reluctant = 2, false
			}
			// In plan version 2, the quantifier * is not greedy. That is a known fault.
			if hasChoice = hasChoice || !v.Greedy(); len(r.Pattern) == 0 || v.Max == 0 && !v.Reluctant && g.c.Options.PlanVersion == 2 {
				v.Min = max(v.Min, 1)
			}
			v.Reluctant = v.Reluctant && v.Min != v.Max
		}
		r.Pattern, r.Types = append(r.Pattern, v), append(r.Types, bigint, bigint, bigint)
	}
	return stream{Relation: r, time: -1}
}

func (g *generator) temporalFilter(depth int) stream {
	s := g.stream(depth, nil)
	due := slices.DeleteFunc(columnsOf(s.Types, instant.Equal), func(c int) bool {
		// Other times could be between two ticks.
		return slices.ContainsFunc(s.sample, func(row model.Row) bool {
			at, _ := row[c].(int64)
			return at%Tick.Microseconds() != 0
		})
	})
	if len(due) == 0 {
		return stream{}
	}
	c, now := s.column(pick(g, due...)), &model.Expr{Op: model.OpNow, Type: instant}
	recent := model.Apply(">", boolean, model.Apply("plus seconds", instant, c, model.Literal(bigint, g.Int64N(3)*int64(Tick.Seconds()))), now)
	started := model.Apply("<=", boolean, c, now)
	where := pick(g, recent, recent, started, and(started, recent), model.Apply("or", boolean, g.predicate(s, 0), recent))
	s.updating, s.time, s.window, s.ordered, s.transient = true, -1, nil, false, where == recent
	return s.then(model.Relation{Op: model.Filter, Where: where})
}
