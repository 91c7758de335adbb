package sqlfile

import (
	"github.com/weirstream/weir/platform/engine/operator/changelog/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/transform/rowkind"
	"github.com/weirstream/weir/platform/plan/sql/query"
)

func (l *lowering) toChangelog(r *query.Relation, op *query.ToChangelog) *place {
	in, kind := l.relation(op.In), r.Columns[len(r.Columns)-1:]
	out := in.with(kind)
	out.from = l.add(rowkind.Kind, rowkind.Config{As: out.names[kind[0].ID]}, []string{in.from}, nil, 0)
	return out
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
