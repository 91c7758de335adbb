package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/changelog/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/transform/rowkind"
	"github.com/weirstream/weir/platform/plan/sql/query"
)

func (l *lowering) toChangelog(r *query.Relation, op *query.ToChangelog) *place {
	in, kind := l.relation(op.In), r.Columns[len(r.Columns)-1:]
	out := in.with(kind)
	c, from := rowkind.Config{As: out.names[kind[0].ID], Upserts: op.Upserts}, in.from
	if op.Upserts {
		key := upsertKey(op)
		isKeyed := len(op.Partition) > 0 || storableKey(op.In) != nil
		if c.Key = in.all(key); len(key) > 0 && isKeyed && (!op.In.UniqueOn(key...) || !orderedByKey(op.In)) {
			from = l.add(rank.Kind, rank.Config{First: 1, Last: 1, LastWins: true, ForwardsDeletes: true, TTLMs: l.stateTTL(0, op.In)}, []string{from}, c.Key, 0)
		}
	}
	out.from = l.add(rowkind.Kind, c, []string{from}, nil, 0)
	return out
}

// upsertKey returns the columns that identify a row for the reader of upserts.
func upsertKey(op *query.ToChangelog) []string {
	key := slices.DeleteFunc(slices.Clone(op.Partition), func(id string) bool { return op.In.Find(id) == nil }) // processing time
	if !op.In.UniqueOn(key...) {
		if key = append(key, storableKey(op.In)...); len(key) == 0 {
			key = query.IDs(op.In.Columns)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(key)))
}

// orderedByKey reports whether one task emits all changes of each unique key of a relation.
func orderedByKey(r *query.Relation) bool {
	switch r.Op.(type) {
	case *query.Scan, *query.Group, *query.FromChangelog:
		return true
	case *query.Calc, *query.Shared:
		return orderedByKey(r.Op.Inputs()[0])
	}
	return false
}

func (l *lowering) fromChangelog(op *query.FromChangelog) *place {
	in, c := l.relation(op.In), op.Spec
	c.Column = in.names[c.Column]
	out := &place{from: l.add(rowkind.Kind, c, []string{in.from}, nil, 0), names: in.names}
	delete(out.names, op.Spec.Column)
	if op.UpsertKey != nil {
		out.from = l.add(changelognormalize.Kind, changelognormalize.Config{ForwardUnchanged: l.ttl > 0}, []string{out.from}, out.all(op.UpsertKey), 0)
	}
	return out
}
