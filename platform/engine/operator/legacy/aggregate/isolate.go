package aggregate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// isolate finds the row that caused a batch to fail, and rejects only that row. It undoes the batch's changes and
// retries each half, down to a single row.
func (o *Operator) isolate(b *batch.Batch, err error) error {
	var bad *native.RowError
	if o.work.settled || !errors.As(err, &bad) || bad.Permanent {
		return err
	}
	o.takeBack()
	o.forgetEmpty()
	n := b.Len()
	if n == 1 {
		return o.ctx.Refuse(bad.Text, b, b.Row(0))
	}
	rows := slices.Clone(o.rows)
	for _, half := range [][]int32{rows[:n/2], rows[n/2:]} {
		v := b.Retain().View()
		copy(v.Select(len(half)), half)
		err := o.keyer.Encode(v)
		if err == nil {
			err = o.take(v)
		}
		v.Release()
		if err != nil {
			return err
		}
	}
	return nil
}

// fit rejects strings that are too long to store for MIN or MAX. The check depends only on the value, so the retraction
// of a rejected row is rejected too.
func (o *Operator) fit() error {
	for _, f := range o.folders {
		e, ok := f.(*extreme)
		if !ok || !e.typ.Kind.VarLen() {
			continue
		}
		col := &o.work.columns[e.index]
		for _, r := range o.work.rows {
			if col.Null(int(r)) {
				continue
			}
			n, most := len(col.BytesAt(int(r))), state.MaxValueBytes-valuesBytes
			if e.retracting && n > state.NarrowKeyBytes/4 { // the canonical form may be too long, because zeros are escaped
				e.sub = key.AppendColumn(e.sub[:0], col, int(r), key.Inner)
				n, most = len(e.sub), state.NarrowKeyBytes
			}
			if n > most {
				return &native.RowError{Text: fmt.Sprintf("%s: a value of column %s has %d bytes, but %s supports at most %d; shorten the value upstream", e.aggregate.As, e.aggregate.Column, n, e.aggregate.Fn, most)}
			}
		}
	}
	return nil
}

// takeBack undoes a batch by folding its rows with the opposite sign in reverse order, so that every accumulator passes
// through its earlier values.
func (o *Operator) takeBack() {
	w := &o.work
	signs := make([]int8, len(w.rows))
	for i := range signs {
		signs[i] = -int8(w.sign(i))
	}
	w.signs = signs
	for at := w.folders; at >= 0; at-- {
		if at == len(o.order) {
			continue
		}
		n := len(w.rows)
		if at == w.folders {
			n = w.folded
		}
		for i := n - 1; i >= 0; i-- {
			if err := o.folders[o.order[at]].fold(w, i); err != nil {
				panic("aggregate: cannot undo a partially added batch: " + err.Error())
			}
		}
	}
	for i := range w.counted {
		bump(w.accs[w.keys[i]], int64(signs[i]))
	}
}

// foldingOrder puts first the aggregates that can reject a row and undo their changes. MIN and MAX cannot undo, but are
// idempotent. A floating-point sum cannot be undone exactly, and rejects nothing.
func foldingOrder(folders []folder) []int {
	rank := func(f folder) int {
		switch f := f.(type) {
		case *extreme:
			return 1
		case *floats:
			if !f.retracting {
				return 2
			}
		}
		return 0
	}
	order := make([]int, len(folders))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(rank(folders[a]), rank(folders[b])) })
	return order
}
