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
	case sessions && (g.oneIn(3) || g.hasSessions && !g.oneIn(4)):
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

// latenessMs is the allowed lateness of Options.Lateness.
const latenessMs = 3000

// lateRows returns an operation that drops late rows itself.
func (g *generator) lateRows(int) stream {
	s := g.measured(g.scan(lateTable))
	onTime := g.measured(s.then(model.Relation{Op: model.OnTime}))
	switch g.IntN(4) {
	case 0:
		return g.pattern(onTime)
	case 1:
		if s := g.frames(onTime); !s.updating { // a ranking keeps late rows
			return s
		}
	}
	window := g.windowSpec(false)
	if g.c.Options.Lateness {
		window.Limit = latenessMs
	}
	return g.aggregateWindows(s, window)
}

func (g *generator) windowAggregate(depth int) stream {
	return g.aggregateWindows(g.withNumbers(g.stream(depth, isTimed)), g.windowSpec(true))
}

func (g *generator) aggregateWindows(in stream, window model.Relation) stream {
	keys := g.groupKeys(in)
	if window.Kind == "SESSION" {
		window.Keys = keys
	}
	s := windowed(in, window)
	r := &model.Relation{Op: model.Aggregate, Inputs: []*model.Relation{s.Relation}, Keys: slices.Concat(keys, s.window, []int{s.time})}
	for _, c := range r.Keys {
		r.Types = append(r.Types, s.Types[c])
	}
	if (window.Kind != "SESSION" || !g.c.Options.EarlyFire) && g.oneIn(5) {
		in = g.measured(s) // aggregates can read the window's bounds
	}
	g.addCalls(r, in, false)
	n := len(keys)
	s.Relation, s.key, s.window, s.time = r, model.Sequence(n+2), []int{n, n + 1}, n+2
	if window.Kind == "SESSION" { // in a repeated hour, only the time distinguishes two sessions
		s.key = model.Sequence(n + 3)
	}
	if g.c.Options.Lateness || g.c.Options.EarlyFire {
		return s.retracting()
	}
	return s
}

// perWindow applies an operation to the rows of each window, in a total order.
func (g *generator) perWindow(depth int, apply func(s stream, keys []int, order []model.SortKey) stream) stream {
	s := g.stream(depth, isTimed)
	if s.window == nil && (g.hasSessions || g.oneIn(2)) {
		s = g.measured(g.aggregateWindows(s, g.windowSpec(true)))
	} else if s.window == nil {
		s = g.measured(windowed(s, g.windowSpec(false)))
	}
	if s.key == nil || s.updating || s.time == 0 {
		return stream{}
	}
	// After a join, two sessions in a repeated hour can be one partition, because their bounds are equal.
	if g.c.Options.Zone != "" && s.Has(model.AsOf, model.Exists, model.Join) && s.Contains(func(r *model.Relation) bool { return r.Kind == "SESSION" }) {
		return stream{}
	}
	s, order := g.totalOrder(s)
	s = apply(s, slices.Concat(s.window, g.groupKeys(s)), order)
	s.Time = s.time
	return s
}

func (g *generator) windowTopN(depth int) stream { return g.perWindow(depth, g.ranked) }

func (g *generator) windowOver(depth int) stream {
	return g.perWindow(depth, func(s stream, keys []int, order []model.SortKey) stream {
		r := model.Relation{Op: model.Over, Kind: "ROWS", Keys: keys, Order: order, Size: g.Int64N(3)}
		if g.oneIn(3) {
			r.Kind, r.Order, r.Size = "RANGE", []model.SortKey{{Column: s.time}}, 0
		}
		return g.withWindowFunctions(s, r, false)
	})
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
	return g.frames(g.withNumbers(g.stream(depth, isTimed)))
}

func (g *generator) frames(s stream) stream {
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
	if table := g.IntN(2); !g.c.Tables[table].Late {
		return g.pattern(g.measured(g.scan(table)))
	}
	return stream{}
}

func (g *generator) pattern(s stream) stream {
	r := &model.Relation{
		Op: model.Match, Kind: pick(g, model.SkipPastLastRow, "SKIP TO NEXT ROW"), Inputs: []*model.Relation{s.Relation}, Keys: g.groupKeys(s),
		Order: []model.SortKey{{Column: s.time}, {Column: model.ID}}, Time: s.time, Size: pick[int64](g, 0, 0, 20, 80) * timeUnitMs,
	}
	for _, c := range r.Keys {
		r.Types = append(r.Types, s.Types[c])
	}
	for n, hasChoice := 2+g.IntN(2), false; n > 0; n-- {
		v := model.Variable{Where: g.predicate(s, 1), Min: 1, Max: 1}
		if g.oneIn(10) {
			v.Where = g.comparesQuotient(s.column(model.Group))
		}
		if n > 1 && !g.oneIn(3) {
			bounds := pick(g, [2]int{1, 0}, [2]int{1, 3}, [2]int{2, 0}, [2]int{0, 0}, [2]int{0, 1}, [2]int{0, 2})
			v.Min, v.Max, v.Reluctant = bounds[0], bounds[1], g.oneIn(4)
			// With two variables that are not greedy, several matches can end at the same row.
			if hasChoice && !v.Greedy() {
				v.Max, v.Reluctant = 2, false
			}
			if hasChoice = hasChoice || !v.Greedy(); len(r.Pattern) == 0 {
				v.Min = max(v.Min, 1)
			}
			v.Reluctant = v.Reluctant && (v.Min != v.Max || v.Max == 0)
		}
		r.Pattern, r.Types = append(r.Pattern, v), append(r.Types, bigint, bigint, bigint)
	}
	return stream{Relation: r, time: -1}
}
