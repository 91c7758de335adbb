package scenario

import (
	"math/rand/v2"
	"slices"
	"time"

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

	scale         int // multiplies the number of rows and keys
	hasBadRecords bool
	hasHandoff    bool
	isImpure      bool     // some query calls a non-deterministic function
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
	// transient is set if a temporal filter retracts every row eventually, which exempts later operators from the TTL.
	transient bool
}

// Generate returns the case of a seed.
func Generate(seed uint64, target Target, functions *Functions) *Case {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, uint64(target))), target: target, functions: functions, c: &Case{Seed: seed}}
	if g.hasBadRecords, g.scale = g.oneIn(4), 1; target == Worker && g.oneIn(30) {
		g.scale = 16 // enough for several batches, chunks and pages
	}
	g.c.Options = g.options()
	events := g.tables()
	g.ev = &model.Evaluator{Tables: g.c.Tables, Events: events, Now: Start.Add(3 * Tick).UnixMicro(), Constant: functions.Constant}
	expires := false
	for len(g.c.Queries) == 0 || g.c.Options.Mode != AdHoc && len(g.c.Queries) < 3 && g.oneIn(3) {
		s := g.root()
		if q := g.query(s); q.Specified(g.ev) {
			g.c.Queries, expires = append(g.c.Queries, q), expires || s.expires || q.Output == UpsertSink || q.Output == View && !s.transient
		}
	}
	if g.c.Options.Mode == Streaming && g.oneIn(3) {
		if g.c.Options.TTL = "1 d"; !expires && target == Worker {
			g.c.Options.TTL = time.Second.String()
		}
	}
	g.c.Steps = g.steps(events)
	return g.c
}

func (g *generator) options() Options {
	o := Options{
		Mode: pick(g, Streaming, Streaming, Streaming, Streaming, Streaming, Batch, AdHoc), Parallelism: pick(g, 1, 2, 2, 3),
		Spelling: g.Uint64N(4), Wire: g.oneIn(2), FetchRows: pick(g, 0, 1, 3, 16), LoadSteps: pick(g, 0, 3, 6), Memory: pick(g, "disk", "tiny"),
	}
	o.LazyRestore, o.PlanVersion = g.oneIn(2), pick(g, 0, 0, 0, 2)
	if !g.oneIn(8) {
		o.Memory = ""
	}
	if g.target == Server {
		o.Mode, o.Wire, o.FetchRows, o.Memory = Streaming, false, 0, ""
	}
	if o.Mode == Streaming && g.target != Reference {
		o.Sentinels, o.Idleness = g.target == Server || g.oneIn(3), g.target == Worker && g.oneIn(4)
		o.Lateness, o.EarlyFire = g.oneIn(10), g.oneIn(10)
	}
	return o
}

// root returns a stream that may end with expressions that fail. Further down, the optimizer could remove them.
func (g *generator) root() stream {
	s := g.stream(pick(g, 1, 2, 2, 3, 3, 4), nil)
	switch {
	case g.c.Options.Mode == AdHoc && g.oneIn(4):
		return g.measured(g.recursive(s))
	case g.c.Options.Mode == AdHoc && g.oneIn(3):
		return g.measured(g.sort(s, 0))
	case g.oneIn(2):
		return s
	}
	exprs := []*model.Expr{g.anyExpr(s)}
	for _, c := range g.some(model.Sequence(len(s.Types)), 6) {
		exprs = append(exprs, s.column(c))
	}
	for g.target != Reference && g.calls < 4*(len(g.c.Queries)+1) {
		exprs = append(exprs, g.call(s))
	}
	if g.oneIn(4) {
		exprs = append(exprs, g.failing(s))
	}
	return g.measured(project(s, exprs))
}

func (g *generator) query(s stream) Query {
	q := Query{Output: pick(g, View, View, ChangelogSink, UpsertSink), Relation: s.Relation}
	switch {
	case g.c.Options.Mode == AdHoc:
		q.Output = Result
	case !s.updating && g.oneIn(2) && g.target != Server: // an edit cannot correct an append-only sink
		q.Output = AppendSink
	case q.Output == View && (g.isImpure || !slices.ContainsFunc(s.Types, model.Type.Comparable)):
		q.Output = ChangelogSink
	case q.Output == UpsertSink:
		// The key only has to be unique in the final result.
		for q.Key = s.key; q.Key == nil || g.oneIn(3); {
			if q.Key = g.some(columnsOf(s.Types, model.Type.Comparable), 2); len(q.Key) == 0 {
				return Query{Output: ChangelogSink, Relation: s.Relation}
			}
		}
		if len(q.Key) == 0 || !isKey(s.sample, q.Key) {
			q.Output, q.Key = ChangelogSink, nil
		}
	}
	return q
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
		g.limit, g.over, g.windowAggregate, g.windowAggregate, g.windowTopN, g.windowJoin, g.intervalJoin, g.timeOver, g.deduplicate,
		g.temporalJoin, g.lookupJoin,
	}
	if g.target != Reference {
		all = append(all, g.match)
	}
	if g.target == Server {
		return append(all, g.handoff, g.handoff, g.handoff)
	}
	if g.c.Options.Mode == Streaming && g.c.Options.Memory == "" {
		all = append(all, g.temporalFilter, g.temporalFilter)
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
		if s = g.measured(s); (wanted == nil || wanted(s)) && len(s.sample) <= maxRows*g.scale && (len(s.sample) > 0 || g.oneIn(10)) {
			g.earlier = append(g.earlier, s)
			return s
		}
		depth -= g.IntN(4) / 3
	}
	return g.measured(g.scan(0))
}

func (g *generator) measured(s stream) stream {
	s.sample = g.ev.Rows(s.Relation)
	return s
}

func (g *generator) leaf() stream {
	table := pick(g, 0, 0, 1, 2, 2, 2, 3, 4)
	if g.c.Tables[table].Form != model.External && !g.oneIn(20) {
		return g.scan(table)
	}
	r := &model.Relation{Op: model.Values, Types: []model.Type{integer, text}}
	for range 1 + g.IntN(4) {
		r.Rows = append(r.Rows, g.row(r.Types))
	}
	return stream{Relation: r, time: -1}
}

func (g *generator) scan(table int) stream {
	t := &g.c.Tables[table]
	s := stream{Relation: &model.Relation{Op: model.Scan, Table: table, Types: t.Types}, time: -1, key: t.Key}
	switch t.Form {
	case model.AppendOnly:
		s.time, s.ordered = model.EventTime, t.Partitions == 1 && g.c.Options.Mode == Streaming && g.target == Worker
	case model.Static:
	default:
		s.updating = true
	}
	return s
}
