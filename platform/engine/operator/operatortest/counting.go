package operatortest

import (
	"iter"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/store/state"
)

// countingState counts the entries and timers that an operator reads and writes.
type countingState struct {
	state.Backend
	operations *int
}

func (s countingState) GetEntry(slot state.Slot, id state.ID, key []byte) ([]byte, bool) {
	*s.operations++
	return s.Backend.GetEntry(slot, id, key)
}

func (s countingState) PutEntry(slot state.Slot, id state.ID, key, value []byte) error {
	*s.operations++
	return s.Backend.PutEntry(slot, id, key, value)
}

func (s countingState) SetTimer(slot state.Slot, t state.Timer) {
	*s.operations++
	s.Backend.SetTimer(slot, t)
}

func (s countingState) Scan(slot state.Slot, id state.ID, after []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for key, value := range s.Backend.Scan(slot, id, after) {
			if *s.operations++; !yield(key, value) {
				return
			}
		}
	}
}

// counted opens an operator with a countingState.
type counted struct {
	operator.Operator
	operations *int
}

func (c counted) Open(ctx *operator.Context) error {
	ctx.State = countingState{ctx.State, c.operations}
	return c.Operator.Open(ctx)
}

// Linear feeds an operator two sizes of input, and fails the test if ten times the input takes more than twenty times
// the state operations.
func Linear(t *testing.T, spec Spec, feed func(r *Run, rows int)) {
	t.Helper()
	const small = 400
	create := spec.New
	cost := func(rows int) (operations int) {
		spec.New = func() operator.Operator { return counted{create(), &operations} }
		r := Open(t, spec, DropRows)
		defer r.Close()
		feed(r, rows)
		return operations + rows
	}
	if few, many := cost(small), cost(10*small); many > 20*few {
		t.Errorf("%d rows take %d state operations, but %d rows take %d", small, few, 10*small, many)
	}
}
