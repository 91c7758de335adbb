package rules

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// pruneColumns removes the columns that do not contribute to the visible columns of the result.
func pruneColumns(o *Optimizer, r *query.Relation) *query.Relation {
	return pruner{o.Meter, o.varies, map[*query.Relation][]pruned{}}.prune(r, wanted{}.add(query.IDs(r.Visible())...))
}

// pruner records its results, which keeps a shared relation shared if all readers require the same columns.
type pruner struct {
	meter  *budget.Meter
	varies func(*expr.Node) bool
	done   map[*query.Relation][]pruned
}

type pruned struct {
	wanted wanted
	out    *query.Relation
}

// wanted is a set of column IDs.
type wanted map[string]bool

func (w wanted) add(ids ...string) wanted {
	for _, id := range ids {
		if id != "" {
			w[id] = true
		}
	}
	return w
}

func (w wanted) read(nodes ...*expr.Node) wanted {
	for _, n := range nodes {
		if n != nil {
			n.Columns(func(name string) { w[name] = true })
		}
	}
	return w
}

func (w wanted) of(columns []query.Column) []query.Column {
	return slices.DeleteFunc(slices.Clone(columns), func(c query.Column) bool { return !w[c.ID] })
}

// prune returns a relation with the wanted columns, and possibly others that its operator emits anyway.
func (p pruner) prune(r *query.Relation, w wanted) *query.Relation {
	for _, done := range p.done[r] {
		if maps.Equal(done.wanted, w) {
			return done.out
		}
	}
	p.meter.Step(len(w) * (1 + len(p.done[r])))
	if len(p.done[r]) > 0 {
		p.meter.Hold(len(r.Columns), query.ColumnBytes)
	}
	out := p.pruneOperation(r, w)
	p.done[r] = append(p.done[r], pruned{w, out})
	return out
}

func (p pruner) pruneOperation(r *query.Relation, w wanted) *query.Relation {
	out := *r
	switch op := r.Op.(type) {
	case *query.Scan:
		out.Columns = w.of(r.Columns)
		if len(out.Columns) == 0 {
			out.Columns = r.Columns[:1] // a row without columns cannot be counted
		}
	case *query.Calc:
		c := query.Calc{Where: op.Where}
		out.Columns = nil
		for i, col := range r.Columns {
			if w[col.ID] {
				out.Columns, c.Values = append(out.Columns, col), append(c.Values, op.Values[i])
			}
		}
		if len(out.Columns) == 0 {
			out.Columns, c.Values = r.Columns[:1], op.Values[:1]
		}
		if c.Where != nil && p.varies(c.Where) || slices.ContainsFunc(c.Values, p.varies) {
			c.RowKey = op.RowKey
		}
		c.In = p.prune(op.In, wanted{}.read(c.Values...).read(c.Where).add(c.RowKey...))
		out.Op = &c
	case *query.Windows:
		n := *op
		n.In = p.prune(op.In, w.without(r.Columns[len(r.Columns)-3:]).add(op.Time))
		out.Columns = append(slices.Clone(n.In.Columns), r.Columns[len(r.Columns)-3:]...)
		out.Op = &n
	case *query.Group:
		n := *op
		if len(op.Keys) == 0 && len(w.of(r.Columns)) == 0 {
			w = wanted{}.add(r.Columns[0].ID) // a row without columns cannot be counted
		}
		n.Calls = slices.DeleteFunc(slices.Clone(op.Calls), func(c query.Call) bool { return !w[c.ID] })
		in := wanted{}.add(op.Keys...)
		for _, c := range n.Calls {
			in.add(c.Column, c.Filter)
		}
		n.In = p.trimmed(op.In, in)
		out.Columns = slices.DeleteFunc(slices.Clone(r.Columns), func(c query.Column) bool { return !w[c.ID] && !slices.Contains(op.Keys, c.ID) })
		out.Op = &n
	case *query.Sessions:
		n := *op
		in := wanted{}.add(op.Keys...).add(op.Time)
		for _, c := range n.Calls {
			in.add(c.Column, c.Filter)
		}
		n.In = p.trimmed(op.In, in)
		out.Op = &n
	case *query.Join:
		n := *op
		both := w.copy().read(op.Condition)
		if op.Within != nil {
			both.add(op.Within.Times[:]...)
		}
		n.Left = p.trimmed(op.Left, both.copy().add(op.Keys[0]...).add(op.Close[0]))
		n.Right = p.trimmed(op.Right, both.copy().add(op.Keys[1]...).add(op.Close[1]))
		out.Columns = slices.DeleteFunc(slices.Clone(r.Columns), func(c query.Column) bool { return n.Left.Find(c.ID) == nil && n.Right.Find(c.ID) == nil })
		out.Op = &n
	case *query.Rank:
		n := *op
		in := w.copy().add(op.Keys...).add(op.Close)
		for _, o := range op.Order {
			in.add(o.Column)
		}
		if op.Number != "" && !w[op.Number] {
			n.Number = ""
		}
		delete(in, op.Number)
		input, filterKeys := op.InputWithFilterKeys()
		n.In = p.trimmed(input, in.add(filterKeys...))
		out.Columns = slices.Clone(n.In.Columns)
		for i := range out.Columns { // a window top-N emits rows after the watermark has passed their other times
			if c := &out.Columns[i]; op.Close != "" && c.ID != op.Close {
				c.Time = false
			}
		}
		if n.Number != "" {
			out.Columns = append(out.Columns, *r.Find(n.Number))
		}
		out.Op = &n
	case *query.TemporalFilter:
		n := *op
		n.In = p.trimmed(op.In, w.copy().add(op.Keys...))
		marks := len(r.Columns) - len(op.Marks)
		out.Columns = slices.DeleteFunc(slices.Clone(r.Columns[:marks]), func(c query.Column) bool { return n.In.Find(c.ID) == nil })
		out.Columns = append(out.Columns, r.Columns[marks:]...)
		out.Op = &n
	case *query.Repeat:
		n := *op
		n.In = p.trimmed(op.In, w.copy().add(op.Times))
		out.Columns, out.Op = n.In.Columns, &n
	case *query.ToChangelog: // an update of any column is a change
		n := *op
		n.In, out.Op = p.trimmed(op.In, wanted{}.add(query.IDs(r.Columns)...)), &n
	case *query.FromChangelog:
		n := *op
		if out.Columns = w.copy().add(op.UpsertKey...).of(r.Columns); len(out.Columns) == 0 {
			out.Columns = r.Columns[:1]
		}
		n.In, out.Op = p.trimmed(op.In, wanted{}.add(query.IDs(out.Columns)...).add(op.Spec.Column)), &n
	case *query.Shared:
		n := *op
		n.In = p.trimmed(op.In, wanted{}.add(op.Use(w)...))
		out.Columns, out.Op = wanted{}.add(query.IDs(n.In.Columns)...).of(r.Columns), &n
	case *query.Over:
		return p.pruneOver(&out, op, w)
	case *query.Match:
		n := *op
		in := wanted{}.add(op.Keys...).add(op.Spec.Time)
		for _, by := range op.Spec.Order {
			in.add(by.Column)
		}
		for _, r := range op.Spec.References {
			in.add(r.Column)
			if r.Call != nil {
				in.add(r.Call.Column)
			}
		}
		n.In = p.trimmed(op.In, in)
		out.Op = &n
	case *query.Versions:
		n := *op
		both := w.copy().read(op.Condition)
		n.Left = p.trimmed(op.Left, both.copy().add(op.Keys[0]...).add(op.Times[0]).add(op.RowKey...))
		n.Right = p.trimmed(op.Right, both.copy().add(op.Keys[1]...).add(op.Times[1]))
		out.Columns = slices.DeleteFunc(slices.Clone(r.Columns), func(c query.Column) bool { return n.Left.Find(c.ID) == nil && n.Right.Find(c.ID) == nil })
		for _, c := range n.Left.Columns {
			if c.Name = ""; slices.Contains(op.RowKey, c.ID) && r.Find(c.ID) == nil {
				out.Columns = append(out.Columns, c)
			}
		}
		out.Op = &n
	case *query.Unnest:
		n := *op
		own := r.Columns[len(op.In.Columns):]
		n.In = p.trimmed(op.In, w.copy().read(op.Where).without(own).add(op.Column))
		out.Columns = append(slices.Clone(n.In.Columns), own...)
		out.Op = &n
	case *query.Predict:
		n := *op
		own := r.Columns[len(r.Columns)-1:]
		n.In = p.trimmed(op.In, w.copy().without(own).add(op.Column))
		out.Columns, out.Op = append(slices.Clone(n.In.Columns), own...), &n
	case *query.Apply:
		n := *op
		n.In = nil
		for _, in := range op.In { // only the module knows which columns it reads
			n.In = append(n.In, p.prune(in, wanted{}.add(query.IDs(in.Visible())...)))
		}
		out.Op = &n
	case *query.Recursive: // the next iteration can read any column
		return mapInputs(r, func(in *query.Relation) *query.Relation { return p.prune(in, wanted{}.add(query.IDs(r.Columns)...)) })
	case *query.Union:
		n := query.Union{}
		for _, in := range op.In {
			n.In = append(n.In, p.trimmed(in, w))
		}
		out.Columns = w.of(r.Columns)
		if len(out.Columns) == 0 {
			out.Columns = r.Columns[:1]
		}
		out.Op = &n
	}
	return &out
}

func (p pruner) pruneOver(out *query.Relation, op *query.Over, w wanted) *query.Relation {
	n := *op
	n.Calls = slices.DeleteFunc(slices.Clone(op.Calls), func(c query.Call) bool { return !w[c.ID] })
	n.Places = slices.DeleteFunc(slices.Clone(op.Places), func(place query.Place) bool { return !w[place.ID] })
	results := out.Columns[len(op.In.Columns):]
	in := w.without(results).add(op.Keys...).add(op.Time, op.Close)
	for _, o := range slices.Concat(op.Order, op.Then) {
		in.add(o.Column)
	}
	for _, c := range n.Calls {
		in.add(c.Column, c.Filter)
	}
	for _, place := range n.Places {
		in.add(place.Column, place.Default)
	}
	n.In = p.trimmed(op.In, in)
	columns := slices.Clone(n.In.Columns)
	for i, c := range columns {
		if before := out.Find(c.ID); before != nil {
			columns[i].Time = c.Time && before.Time
		}
	}
	out.Columns, out.Op = append(columns, w.of(results)...), &n
	return out
}

func (w wanted) copy() wanted { return maps.Clone(w) }

func (w wanted) without(columns []query.Column) wanted {
	out := w.copy()
	for _, c := range columns {
		delete(out, c.ID)
	}
	return out
}

// trimmed is like prune, but returns only the wanted columns. It is for operators that store their input.
func (p pruner) trimmed(r *query.Relation, w wanted) *query.Relation {
	r = p.prune(r, w)
	columns := w.of(r.Columns)
	if len(columns) == 0 {
		columns = r.Columns[:1]
	}
	if len(columns) == len(r.Columns) {
		return r
	}
	c := query.Calc{In: r}
	for _, col := range columns {
		c.Values = append(c.Values, expr.Column(col.ID, col.Type))
	}
	out := *r
	out.Columns, out.Op = columns, &c
	return &out
}
