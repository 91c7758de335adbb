package query

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// rejectFilteredWindow fails if keys are the bounds of a window whose rows have passed a temporal filter. The aggregation or
// top-N would become a regular one, whose results shrink after the window has closed. The caller binds the query again
// without temporal filters, as it does if the filter precedes the window.
func (b *Binder) rejectFilteredWindow(in *Relation, keys []string) {
	if b.ClockFilters.Maintained == 0 {
		return
	}
	if bounds := slices.DeleteFunc(slices.Clone(keys), func(id string) bool { return !isFilteredWindowBound(in, id) }); len(bounds) > 1 {
		fail(syntax.Span{}, "", "the results of closed windows would change")
	}
}

func isFilteredWindowBound(in *Relation, id string) bool {
	filtered := false
	for r, c := range origins(in, id) {
		switch op := r.Op.(type) {
		case *Group, *Rank, *Join:
			return false
		case *TemporalFilter:
			w := op.In.Window
			filtered = filtered || w != nil && (c.ID == w.Start || c.ID == w.End)
		}
	}
	return filtered
}

// OrderedInputs returns the scans and temporal filters of a plan whose output order affects its result. ordered is true
// if the order of the plan's own output matters.
func OrderedInputs(root *Relation, ordered bool) (ops []Op) {
	WalkWith(root, ordered, func(r *Relation, ordered bool) bool {
		switch op := r.Op.(type) {
		case *Group:
			return slices.ContainsFunc(op.Calls, mayDependOnOrder)
		case *Rank, *Over, *ToChangelog: // the order of arrival breaks ties, or is part of the result
			return true
		case *Scan, *TemporalFilter:
			if ordered {
				ops = append(ops, op)
			}
		}
		return ordered
	})
	return ops
}

// WalkWith passes a flag from the root of a plan to its leaves. visit returns the flag for the inputs of a relation, and is called
// once for each flag with which a shared relation is reached.
func WalkWith(root *Relation, flag bool, visit func(r *Relation, flag bool) bool) {
	type step struct {
		r    *Relation
		flag bool
	}
	seen := map[step]bool{}
	for pending := []step{{root, flag}}; len(pending) > 0; pending = pending[1:] {
		if next := pending[0]; !seen[next] {
			seen[next], flag = true, visit(next.r, next.flag)
			for _, in := range next.r.Op.Inputs() {
				pending = append(pending, step{in, flag})
			}
		}
	}
}

// AwaitedTemporalFilters returns the temporal filters of a plan for whose end a lookup join or a sort waits.
func AwaitedTemporalFilters(root *Relation) (filters []*TemporalFilter) {
	collect := func(r *Relation) {
		if op, ok := r.Op.(*TemporalFilter); ok {
			filters = append(filters, op)
		}
	}
	root.Walk(func(r *Relation) {
		switch op := r.Op.(type) {
		case *Versions:
			op.Right.Walk(collect)
		case *Rank:
			if op.AtEnd && op.In.Changes {
				op.In.Walk(collect)
			}
		}
	})
	return filters
}

// MarksDisturbOrder reports whether an operation that depends on the order of arrival reads marks. The change of a mark
// inserts its row again. The marks of an aggregation's own conditions only update its groups, as any input does.
func MarksDisturbOrder(root *Relation) bool {
	aggregated := map[*Relation]bool{}
	root.Walk(func(r *Relation) {
		if group, ok := r.Op.(*Group); ok && !slices.ContainsFunc(group.Calls, mayDependOnOrder) {
			if arguments, ok := group.In.Op.(*Calc); ok {
				aggregated[arguments.In] = true
			}
		}
	})
	hasMarks := func(r *Relation) bool {
		op, ok := r.Op.(*TemporalFilter)
		return ok && len(op.Marks) > 0 && !aggregated[r]
	}
	return root.Contains(func(r *Relation) bool {
		switch op := r.Op.(type) {
		case *Group:
			return slices.ContainsFunc(op.Calls, mayDependOnOrder) && op.In.Contains(hasMarks)
		case *Rank:
			return (op.LastWins || sortsByArrival(op.In, op.Order)) && op.In.Contains(hasMarks)
		case *Over:
			return sortsByArrival(op.In, op.Order) && op.In.Contains(hasMarks)
		}
		return false
	})
}

func sortsByArrival(in *Relation, order []Sort) bool {
	for _, by := range order {
		for _, c := range origins(in, by.Column) {
			if c.Now {
				return true
			}
		}
	}
	return false
}

// LatestBeforeMarks prepares a query for a keyed sink, in which an appended row replaces the earlier row of its key. A
// replaced row would be written again when one of its marks changes, so it is removed before the marks are computed. ok is
// false if that is required, but impossible because the key is computed or rows are filtered after the marks.
func LatestBeforeMarks(r *Relation, key []string) (result *Relation, ok bool) {
	switch op := r.Op.(type) {
	case *Calc:
		var below []string
		for _, id := range key {
			if column := native.PreservedColumn(op.Values[slices.Index(IDs(r.Columns), id)]); column != "" && op.Where == nil {
				below = append(below, column)
			}
		}
		if len(below) < len(key) {
			below = nil
		}
		in, ok := LatestBeforeMarks(op.In, below)
		return r.WithInputs(in), ok
	case *TemporalFilter:
		if len(op.Marks) == 0 || op.In.UniqueOn(key...) || op.In.Changes && !HasTemporalFilter(op.In) {
			break
		}
		if key == nil || slices.ContainsFunc(key, func(id string) bool { return op.In.Find(id) == nil }) {
			return r, false
		}
		latest := &Rank{In: op.In, Keys: key, First: 1, Last: 1, LastWins: true, Lasting: true}
		return r.WithInputs(&Relation{Columns: slices.Clone(r.Columns[:len(op.In.Columns)]), Changes: true, Bounded: r.Bounded, Op: latest}), true
	}
	return r, true
}
