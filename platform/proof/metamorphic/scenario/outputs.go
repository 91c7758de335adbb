package scenario

import (
	"slices"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// output returns a query and its stream.
func (g *generator) output() (stream, Query) {
	o := g.c.Options
	switch {
	case g.focus == onDroppedState:
		s := g.stream(g.IntN(3), func(s stream) bool { return s.key != nil })
		return s, Query{Output: UpsertSink, Key: s.key, Relation: s.Relation}
	case o.TTL == ShortTTL && g.oneIn(12):
		return stream{}, g.approximate()
	case g.target == Worker && o.Mode == Streaming && o.TTL != LongTTL && (g.oneIn(12) || (g.focus == onClock || o.TTL == ShortTTL) && g.oneIn(4)):
		return g.repeatedKeys()
	}
	s := g.root()
	return s, g.query(s)
}

// query chooses the destination of a stream.
func (g *generator) query(s stream) Query {
	q := Query{Output: pick(g, View, View, ChangelogSink, UpsertSink), Relation: s.Relation}
	if g.c.Options.TTL == LongTTL {
		q.Output = View
	}
	switch {
	case g.c.Options.Mode == AdHoc:
		q.Output = Result
	case g.c.Options.TTL == ShortTTL && q.Output == View && (!s.transient || s.Contains(readsUpdatingTable)):
		q.Output = ChangelogSink
	case !s.updating && g.oneIn(2) && g.target != Server: // an edit cannot correct an append-only sink
		q.Output = AppendSink
	case q.Output == View && (g.callsImpure || g.focus == onLongValues && !g.hasWideKeys() || !slices.ContainsFunc(s.Types, model.Type.Comparable)):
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

// repeatedKeys returns a query that writes several rows per key to an upsert sink. The rows of a key are either equal or
// in a defined order.
func (g *generator) repeatedKeys() (stream, Query) {
	var s stream
	switch {
	case g.focus == onShortTTL && g.oneIn(2):
		s = g.measured(g.mixedLifetimes(g.IntN(2)))
	case g.oneIn(2):
		s = g.stream(g.IntN(2), func(s stream) bool { return s.ordered })
	default:
		s = g.stream(g.IntN(4), nil)
	}
	key := g.groupKeys(s)
	if len(key) == 0 || s.CanFail() {
		return s, g.query(s)
	}
	var present *model.Expr
	for _, c := range key {
		present = and(present, model.Apply("not", boolean, model.Apply("is null", boolean, s.column(c))))
	}
	s = g.measured(s.then(model.Relation{Op: model.Filter, Where: present}))
	if !s.ordered {
		s = s.only(key)
		return s, Query{Output: UpsertSink, Key: model.Sequence(len(key)), Relation: s.Relation}
	}
	if due := dueColumns(s); len(due) > 0 && g.focus == onClock {
		if recent := g.recent(s.column(pick(g, due...))); g.oneIn(2) {
			s = s.with(recent)
		} else {
			s = s.then(model.Relation{Op: model.Filter, Where: recent})
			if g.oneIn(2) { // only their omitted times distinguish equal rows
				flag := model.Apply("is null", boolean, s.column(g.IntN(len(s.Types))))
				s, key = s.with(flag).only(append(key, len(s.Types))), model.Sequence(len(key))
			}
		}
	}
	return s, Query{Output: UpsertSink, Key: key, Ordered: true, Relation: s.Relation}
}
