package scenario

import (
	"math/rand/v2"
	"slices"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// Target is the system that runs a case. Each supports other features.
type Target int

// The targets.
const (
	Worker    Target = iota // one worker, in virtual time
	Server                  // a server, which also supports edits and several pipelines
	Reference               // another database, which checks the model
)

// The limits of a generated query.
const (
	maxRows    = 400 // of any node, at scale 1
	maxColumns = 14
	maxTries   = 12 // to generate a node with the required properties
)

type generator struct {
	*rand.Rand
	target    Target
	functions *Functions
	c         *Case
	ev        *model.Evaluator

	focus         focus
	scale         int // multiplies the number of rows and keys
	hasBadRecords bool
	hasHandoff    bool
	hasLateRows   bool
	hasUDFs       bool
	hasSessions   bool     // most windows are sessions
	isImpure      bool     // some query calls a non-deterministic function
	callsImpure   bool     // some query calls a built-in one, which a view can reject
	calls         int      // of built-in functions
	earlier       []stream // for reuse, so that queries share operators
}

// stream is a relation with the properties that determine which operations have exactly one right result over it.
type stream struct {
	*model.Relation
	sample []model.Row // the result

	updating bool
	time     int   // the time attribute, or -1
	key      []int // unique columns, or nil
	window   []int // window_start and window_end, or nil
	ordered  bool  // the order of arrival is defined
	expires  bool  // a state TTL can change the result
	// transient is set if a temporal filter or an updating table bounds the rows, which exempts later operators from the TTL.
	transient bool
}

// Generate returns the case of a seed.
func Generate(seed uint64, target Target, functions *Functions) *Case {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, uint64(target))), target: target, functions: functions, c: &Case{Seed: seed}}
	if g.hasBadRecords, g.scale = g.oneIn(4), 1; target == Worker && g.oneIn(30) {
		g.scale = 16 // enough for several batches, chunks and pages
	}
	g.c.Options, g.hasUDFs = g.options(), target != Reference && g.scale == 1 && g.oneIn(4) // large changelogs make too many calls
	events := g.tables()
	if g.c.Options.TTL == LongTTL && !g.oneIn(4) {
		g.c.Steps = append(g.steps(events[:len(events)/3]), Step{Action: Age, N: 4})
		events = events[len(events)/3:]
	}
	g.ev = g.c.Evaluator(Start.Add(3*Tick), functions)
	if g.ev.Events = events; g.c.Options.TTL == LongTTL && g.c.Steps == nil {
		g.generations(events)
		return g.c
	}
	for len(g.c.Queries) == 0 || g.c.Options.Mode != AdHoc && len(g.c.Queries) < 3 && g.oneIn(3) {
		s, q := g.output()
		if g.allows(s) && q.Specified(g.ev) && (g.c.Options.TTL != LongTTL || q.Output == View) {
			g.c.Queries = append(g.c.Queries, q)
		} else if len(g.c.Queries) == 0 {
			g.isImpure, g.callsImpure, g.hasHandoff = false, false, false
		}
	}
	g.c.Steps = append(g.c.Steps, g.steps(events)...)
	g.addMistakes()
	return g.c
}

// root returns a stream that may end with expressions that fail. Further down, the optimizer could remove them.
func (g *generator) root() stream {
	s := g.argumentStream(pick(g, 1, 2, 2, 3, 3, 4))
	switch {
	case g.c.Options.Mode == AdHoc && g.oneIn(4):
		return g.measured(g.recursive(s))
	case g.c.Options.Mode == AdHoc && g.oneIn(3):
		return g.measured(g.sort(s, 0))
	case g.hasUDFs && !s.updating && g.oneIn(3):
		return g.measured(g.predict(s, model.StrictModel))
	case g.hasUDFs && g.oneIn(6):
		return g.measured(g.strictAggregate(s))
	case g.hasUDFs && g.oneIn(3):
		return g.measured(s.with(g.udf(s, "strict ")))
	case g.oneIn(2):
		return s
	}
	exprs := []*model.Expr{g.anyExpr(s)}
	for _, c := range g.some(model.Sequence(len(s.Types)), 6) {
		exprs = append(exprs, s.column(c))
	}
	for g.target != Reference && g.c.Options.Zone == "" && g.calls < callsPerQuery*(len(g.c.Queries)+1) {
		exprs = append(exprs, g.call(s))
	}
	if g.oneIn(4) {
		exprs = append(exprs, g.failing(s))
	}
	return g.measured(project(s, exprs))
}

// some returns between one and n of the items, in random order.
func (g *generator) some(items []int, n int) []int {
	items = slices.Clone(items)
	g.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
	return items[:min(len(items), 1+g.IntN(n))]
}

// operations returns the ways to derive a stream. Each returns a zero stream if its inputs are unsuitable.
func (g *generator) operations() []func(depth int) stream {
	all := []func(int) stream{
		g.filter, g.projection, g.projection, g.aggregate, g.aggregate, g.join, g.join, g.exists, g.subquery, g.set, g.unnest, g.topN,
		g.limit, g.over,
	}
	add := func(copies int, wanted bool, operations ...func(int) stream) {
		if wanted {
			all = append(all, slices.Repeat(operations, copies)...)
		}
	}
	o := g.c.Options
	if o.TTL == LongTTL {
		return all
	}
	if g.focus == onDroppedState {
		return []func(int) stream{g.filter, g.projection}
	}
	add(1, true, g.windowAggregate, g.windowAggregate, g.windowTopN, g.windowJoin, g.intervalJoin, g.timeOver, g.deduplicate, g.temporalJoin, g.lookupJoin, g.singleValue, g.windowOver)
	add(1, g.target != Reference, g.match)
	add(1, g.target == Worker, g.roundTrip)
	add(3, g.target == Server, g.handoff)
	add(4, g.hasUDFs, g.userFunction, g.userFunction, g.nonDeterministic)
	add(8, g.hasLateRows, g.lateRows)
	add(8, o.Zone != "", g.windowAggregate, g.windowTopN)
	add(8, g.hasSessions, g.windowAggregate, g.windowTopN, g.windowOver)
	add(12, o.Quiet, g.intervalJoin, g.intervalJoin, g.windowJoin)
	add(8, g.focus == onLongValues, g.longAggregate)
	if g.target != Server && o.Mode == Streaming && o.Zone == "" && !o.Quiet {
		add(2, true, g.temporalFilter)
		add(6, g.focus == onClock, g.temporalFilter, g.temporalFilter, g.temporalFilter, g.clockColumn, g.arrivalOrder)
		add(1, g.target == Worker, g.arrivalOrder)
		add(6, o.TTL == ShortTTL, g.temporalFilter, g.enrich, g.mixedLifetimes)
	}
	return all
}

// stream returns a stream of at most depth operations that satisfies a condition, which table 0 must satisfy too.
func (g *generator) stream(depth int, wanted func(stream) bool) stream {
	for range maxTries {
		var s stream
		switch {
		case len(g.earlier) > 0 && g.oneIn(10):
			s = pick(g, g.earlier...)
		case depth <= 0:
			s = g.leaf()
		default:
			s = pick(g, g.operations()...)(depth - 1)
		}
		if s.Relation == nil {
			continue
		}
		if len(s.Types) > maxColumns {
			s = g.narrow(s, maxColumns/2)
		}
		if s = g.measured(s); (wanted == nil || wanted(s)) && g.allows(s) &&
			len(s.sample) <= maxRows*g.scale && (len(s.sample) > 0 || g.oneIn(10)) {
			g.earlier = append(g.earlier, s)
			return s
		}
		depth -= g.IntN(4) / 3
	}
	if g.focus == onDroppedState {
		return g.measured(g.leaf())
	}
	return g.measured(g.source(0))
}

func (g *generator) measured(s stream) stream {
	s.sample = g.ev.Rows(s.Relation)
	return s
}

func (g *generator) leaf() stream {
	table := pick(g, 0, 0, 1, 2, 2, 2, 3, 4)
	if g.c.Options.TTL == LongTTL {
		return g.source(g.IntN(2))
	}
	if g.focus == onDroppedState {
		return g.source(UpdatingTable)
	}
	if g.c.Tables[table].Form != model.External && !g.oneIn(20) {
		return g.source(table)
	}
	r := &model.Relation{Op: model.Values, Types: []model.Type{integer, text}}
	for range 1 + g.IntN(4) {
		r.Rows = append(r.Rows, g.row(r.Types))
	}
	return stream{Relation: r, time: -1}
}

// source returns the rows of a table in a form that suits all operations.
func (g *generator) source(table int) stream {
	s := g.scan(table)
	switch {
	case g.c.Tables[table].Late && !g.hasUDFs && g.oneIn(2): // CURRENT_WATERMARK cannot precede a call of an endpoint
		return s.then(model.Relation{Op: model.OnTime, Kind: "WHERE"})
	case g.c.Tables[table].Late || g.c.Options.TTL == LongTTL:
		return s.only(slices.Delete(model.Sequence(len(s.Types)), model.EventTime, model.EventTime+1))
	}
	return s
}

func (g *generator) scan(table int) stream {
	t := &g.c.Tables[table]
	s := stream{Relation: &model.Relation{Op: model.Scan, Table: table, Types: t.Types}, time: -1, key: t.Key}
	switch t.Form {
	case model.AppendOnly:
		s.time, s.ordered = model.EventTime, t.Partitions == 1 && g.c.Options.Mode == Streaming && g.target == Worker
	case model.Static:
	default:
		s.updating, s.transient = true, true
	}
	return s
}
