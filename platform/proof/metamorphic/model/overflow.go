package model

import (
	"errors"
	"math"
	"math/big"
	"slices"
)

// An integer that does not fit its type fails its row. An engine does not have to compute a value that nothing uses, so the
// evaluator notes where rows have failed, and Specified checks that the result requires those values.

var errOverflow = errors.New("the value does not fit its type")

// overflow is an exact integer outside its type. It holds the value to which Flink wraps it around.
type overflow int64

// fit returns an exact integer as a value of a type, or as an overflow.
func fit(n *big.Int, t Type) Value {
	wrapped := wrap(int64(new(big.Int).And(n, new(big.Int).SetUint64(math.MaxUint64)).Uint64()), t)
	return choose(n.IsInt64() && n.Int64() == wrapped, wrapped, overflow(wrapped))
}

// checked replaces an overflow by errOverflow, or by its wrapped value.
func (ev *Evaluator) checked(v Value) Value {
	wrapped, overflows := v.(overflow)
	switch {
	case !overflows:
		return v
	case ev.Wraps:
		return int64(wrapped)
	}
	ev.overflows++
	return errOverflow
}

func fails(v Value) bool { return v == Value(errRow) || v == Value(errOverflow) }

// failures describes the overflows in a node.
type failures struct {
	columns [][]int // for each row of a projection or an aggregation that has failed, the columns that overflow
	unclear bool    // an engine can avoid one of them, or its effect is unspecified
}

// noting evaluates a node, and records its overflows.
func (ev *Evaluator) noting(r *Relation, evaluate func() []Row) []Row {
	overflows, avoidable := ev.overflows, ev.avoidable
	ev.failed = nil
	rows := evaluate()
	if ev.overflows > overflows {
		if ev.failures == nil {
			ev.failures = map[*Relation]failures{}
		}
		f := ev.failures[r]
		f.columns = append(f.columns, ev.failed...)
		f.unclear = f.unclear || ev.avoidable > avoidable || r.Op != Project && r.Op != Filter && r.Op != Aggregate
		ev.failures[r] = f
	}
	return rows
}

// unlessFailed returns the row, or nothing if one of its values is an error.
func (ev *Evaluator) unlessFailed(row Row) []Row {
	if !slices.ContainsFunc(row, fails) {
		return []Row{row}
	}
	if columns := slices.DeleteFunc(Sequence(len(row)), func(i int) bool { return row[i] != Value(errOverflow) }); len(columns) > 0 {
		ev.failed = append(ev.failed, columns)
	}
	return nil
}

// orNull returns NULL for an overflow in a node that is not compared after one.
func orNull(v Value) Value { return choose(fails(v), nil, v) }

// Overflows reports whether a value of a query has overflowed, and how many rows its outermost node has lost that way.
func (ev *Evaluator) Overflows(r *Relation) (some bool, outermost int) {
	ev.Rows(r)
	return r.Contains(func(r *Relation) bool { _, found := ev.failures[r]; return found }), len(ev.failures[r].columns)
}

// RequiresOverflows reports whether every engine must compute the values of a query that have overflowed.
func (ev *Evaluator) RequiresOverflows(r *Relation) bool {
	ev.Rows(r)
	return len(ev.failures) == 0 || ev.requires(r, Sequence(len(r.Types)))
}

// requires is RequiresOverflows for a node of which only some columns are known to be used.
func (ev *Evaluator) requires(r *Relation, used []int) bool {
	isUsed := func(c int) bool { return slices.Contains(used, c) }
	f := ev.failures[r]
	if f.unclear || slices.ContainsFunc(f.columns, func(failed []int) bool { return !slices.ContainsFunc(failed, isUsed) }) {
		return false
	}
	var in [2][]int
	switch r.Op {
	case Project:
		for i, e := range r.Exprs {
			if e.Op == OpColumn && isUsed(i) {
				in[0] = append(in[0], e.Column)
			}
		}
	case Aggregate:
		in[0] = slices.Clone(r.Keys)
		for i, c := range r.Calls {
			if c.Function != "COUNT" && c.Filter == nil && isUsed(len(r.Keys)+i) {
				in[0] = append(in[0], c.Column)
			}
		}
	case Join:
		for _, c := range used {
			in[0], in[1] = append(in[0], c), append(in[1], c-len(r.Inputs[0].Types))
		}
	case Set:
		in = [2][]int{used, used}
	case Match:
	default:
		in[0] = used
	}
	for i, input := range r.Inputs {
		if !ev.requires(input, in[i]) {
			return false
		}
	}
	return true
}
