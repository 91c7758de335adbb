package rules

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// identifyAwaitingRows sets the RowKey of each calculation that awaits an endpoint over a changelog. Its operator finds the
// result of a retracted row by the row's content, so rows must remain distinct even if the query does not use their key.
// The results of other non-deterministic calls are stored by the unique key of their input, so that key must remain too.
// A lookup or temporal join stores its matches by content as well.
func identifyAwaitingRows(o *Optimizer, root *query.Relation) *query.Relation {
	return bottomUp(root, func(r *query.Relation) *query.Relation {
		if join, ok := r.Op.(*query.Versions); ok && join.Left.Changes {
			c := *join
			c.Left, c.RowKey = o.withRowKey(join.Left)
			return r.With(&c)
		}
		op, ok := r.Op.(*query.Calc)
		if !ok || !op.In.Changes || !o.awaits(r) && !o.remembers(r, op) {
			return r
		}
		c := *op
		c.In, c.RowKey = o.withRowKey(op.In)
		return r.With(&c)
	})
}

func (o *Optimizer) awaits(r *query.Relation) bool {
	return o.Awaits != nil && slices.ContainsFunc(r.Expressions(), o.Awaits)
}

// varies reports whether an expression can return another value for a retraction.
func (o *Optimizer) varies(n *expr.Node) bool {
	return !n.Pure() || o.CallsProcess != nil && o.CallsProcess(n)
}

// remembers reports whether a calculation is non-deterministic, and only calculations separate it from an operator that
// emits the changes of each key in order.
func (o *Optimizer) remembers(r *query.Relation, op *query.Calc) bool {
	if !slices.ContainsFunc(r.Expressions(), o.varies) {
		return false
	}
	for in := op.In; ; in = in.Op.Inputs()[0] {
		switch from := in.Op.(type) {
		case *query.Calc, *query.Shared:
		case *query.Scan, *query.FromChangelog, *query.Group:
			return true
		case *query.Rank:
			return from.Last == 1 && from.Ties == ""
		default:
			return false
		}
	}
}

// withRowKey returns columns such that rows which are equal in them are interchangeable in a retraction. The returned
// relation has these columns in addition to those of r.
func (o *Optimizer) withRowKey(r *query.Relation) (*query.Relation, []string) {
	if !r.Changes {
		return r, nil
	}
	if keys := r.UniqueKeys(); len(keys) > 0 {
		return r, keys[0]
	}
	switch op := r.Op.(type) {
	case *query.Scan, *query.FromChangelog: // without a primary key, a retraction can differ from its row in other columns, such as metadata
		return r, nil
	case *query.Calc:
		return o.calcWithRowKey(r, *op)
	case *query.Union:
		return o.unionWithRowKey(r, op)
	case *query.Shared: // all copies must have the same columns
		_, key := o.withRowKey(op.In)
		return r, presentIn(r, key)
	case *query.Join:
		inputs := 2
		if op.LeftOnly() {
			inputs = 1
		}
		own := slices.Concat(op.Keys[0], op.Keys[1])
		if op.Condition != nil {
			op.Condition.Columns(func(id string) { own = append(own, id) })
		}
		return o.passRowKeys(r, inputs, own)
	case *query.Rank:
		return o.passRowKeys(r, 1, slices.Concat(op.Keys, sortColumns(op.Order)))
	case *query.Over:
		return o.passRowKeys(r, 1, slices.Concat(op.Keys, sortColumns(op.Order)))
	case *query.TemporalFilter:
		return o.passRowKeys(r, 1, op.Keys)
	case *query.Unnest:
		return o.passRowKeys(r, 1, op.As)
	case *query.Repeat, *query.Versions, *query.Windows:
		return o.passRowKeys(r, 1, nil)
	}
	return r, query.IDs(r.Columns)
}

func sortColumns(order []query.Sort) (ids []string) {
	for _, by := range order {
		ids = append(ids, by.Column)
	}
	return ids
}

func presentIn(r *query.Relation, ids []string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return r.Find(id) == nil })
}

// passRowKeys is withRowKey for an operation that emits the columns of its first n inputs. It retracts rows depending on
// the columns in own. The new columns come first, because operations find their results at the end.
func (o *Optimizer) passRowKeys(r *query.Relation, n int, own []string) (*query.Relation, []string) {
	inputs := slices.Clone(r.Op.Inputs())
	var key []string
	var added []query.Column
	for side, in := range inputs[:n] {
		extended, ids := o.withRowKey(in)
		inputs[side], key = extended, append(key, ids...)
		for _, c := range extended.Columns {
			if in.Find(c.ID) == nil {
				c.Type = c.Type.Or(c.Type.Nullable || pads(r, side))
				added = append(added, c)
			}
		}
	}
	out := *r.WithInputs(inputs...)
	out.Columns = slices.Concat(added, out.Columns)
	return &out, presentIn(&out, append(key, own...))
}

// pads reports whether r is an outer join that can replace the columns of an input with NULL.
func pads(r *query.Relation, side int) bool {
	j, ok := r.Op.(*query.Join)
	return ok && j.Preserves(1-side)
}

func (o *Optimizer) calcWithRowKey(r *query.Relation, c query.Calc) (*query.Relation, []string) {
	in, ids := o.withRowKey(c.In)
	out := *r
	c.In, c.Values, out.Columns, out.Op = in, slices.Clone(c.Values), slices.Clone(r.Columns), &c
	var key []string
	for _, id := range ids {
		at := slices.IndexFunc(c.Values, func(v *expr.Node) bool { return v.Op == expr.OpColumn && v.Name == id })
		if at < 0 {
			from := in.Find(id)
			column := o.column("key", from.Type)
			column.Name = from.Name // for dead letters
			at, c.Values, out.Columns = len(c.Values), append(c.Values, expr.Column(id, from.Type)), append(out.Columns, column)
		}
		key = append(key, out.Columns[at].ID)
	}
	return &out, key
}

// unionWithRowKey adds the number of the input, and the key of each input, which is NULL in the rows of the others.
func (o *Optimizer) unionWithRowKey(r *query.Relation, op *query.Union) (*query.Relation, []string) {
	added := []query.Column{o.column("input", sqltype.Of(sqltype.Int))}
	inputs, values := slices.Clone(op.In), make([][]*expr.Node, len(op.In))
	for i := range inputs {
		values[i] = []*expr.Node{expr.Integer(int64(i))}
	}
	for i := range inputs {
		var ids []string
		inputs[i], ids = o.withRowKey(inputs[i])
		for _, id := range ids {
			t := inputs[i].Find(id).Type
			added = append(added, o.column("key", t.Null()))
			for other := range values {
				values[other] = append(values[other], expr.NullOf(t))
			}
			values[i][len(added)-1] = expr.Column(id, t)
		}
	}
	for i := range inputs {
		inputs[i] = query.Extend(inputs[i], added, values[i])
	}
	out := *r.WithInputs(inputs...)
	out.Columns = slices.Concat(out.Columns, added)
	return &out, query.IDs(added)
}
