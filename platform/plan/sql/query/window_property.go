package query

import (
	"slices"

	"github.com/weirstream/weir/platform/record/expr"
)

// Window names the columns that hold a window.
type Window struct {
	Start, End, Time string
	// Ambiguous is set if only Time distinguishes some windows: when clocks are set back, two sessions can have the same
	// bounds in local time.
	Ambiguous bool
}

// sameColumns reports whether another window, which can be nil, is stored in the same columns.
func (w *Window) sameColumns(other *Window) bool {
	return other != nil && w.Start == other.Start && w.End == other.End && w.Time == other.Time
}

// within reports whether the given columns identify the window, which can be nil.
func (w *Window) within(columns []string) bool {
	return w != nil && slices.Contains(columns, w.Start) && slices.Contains(columns, w.End)
}

// finalizes reports whether an operation over a relation can wait for the watermark and emit final rows.
func (b *Binder) finalizes(in *Relation) bool { return !b.Options.Once && !in.Changes }

// WindowAliases maps the columns that equal the start or the end of the relation's window to that column. A window join
// has the window columns of both inputs. If orNull is set, the result includes the columns that an outer join can make NULL.
func (r *Relation) WindowAliases(orNull bool) map[string]string {
	w := r.Window
	if w == nil {
		return nil
	}
	aliases := map[string]string{w.Start: w.Start, w.End: w.End}
	add := func(id, of string, from *Window) {
		switch of {
		case from.Start:
			aliases[id] = w.Start
		case from.End:
			aliases[id] = w.End
		}
	}
	switch op := r.Op.(type) {
	case *Calc:
		below := op.In.WindowAliases(orNull)
		for i, v := range op.Values {
			if v.Op == expr.OpColumn && below != nil {
				add(r.Columns[i].ID, below[v.Name], op.In.Window)
			}
		}
	case *Join:
		for side, in := range op.Inputs() {
			if op.Regular() || side == 1 && op.LeftOnly() || op.Preserves(1-side) && !orNull || op.Within != nil && in != op.windowedInput() {
				continue
			}
			for id, of := range in.WindowAliases(orNull) {
				add(id, of, in.Window)
			}
		}
	}
	return aliases
}

// optimized applies the rules to the FROM and WHERE clauses. It lets the names of equal window columns refer to the window of
// the result, so that a later clause can use those of any joined table.
func (b *Binder) optimized(in *Relation, names *scope) *Relation {
	in = b.optimize(in)
	aliases := in.WindowAliases(false)
	for i := range names.tables {
		t := &names.tables[i]
		t.columns = slices.Clone(t.columns)
		for j := range t.columns {
			if c, to := &t.columns[j], in.Find(aliases[t.columns[j].ID]); to != nil && to.ID != c.ID {
				c.ID, c.Type = to.ID, to.Type
			}
		}
	}
	return in
}

// unionWindowTimes returns the window time of each input of a set operation, if the union would otherwise lose the window
// because the select lists contain only its start and its end.
func (b *Binder) unionWindowTimes(l, r *Relation) (left, right *Column) {
	if !b.finalizes(l) || !b.finalizes(r) || l.Window == nil || r.Window == nil {
		return nil, nil
	}
	ls, rs := IDs(l.Visible()), IDs(r.Visible())
	aligned := func(a, b string) bool { return slices.Contains(ls, a) && slices.Index(ls, a) == slices.Index(rs, b) }
	left, right = l.Find(l.Window.Time), r.Find(r.Window.Time)
	if !aligned(l.Window.Start, r.Window.Start) || !aligned(l.Window.End, r.Window.End) || aligned(l.Window.Time, r.Window.Time) ||
		left == nil || right == nil || !left.Type.Same(right.Type) {
		return nil, nil
	}
	return left, right
}
