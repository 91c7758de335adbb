package lookupjoin

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/join/matchstack"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
)

// Derive implements native.Deriver.
func (c Config) Derive(o *native.Operator, out *native.Stream) {
	if c.Changes {
		out.Changelog, out.Times, out.RetractionMs = true, o.Input(0).Times, c.TTLMs
	}
}

// storedAnswers contains the answer that each current row of a changelog has received. A value is a sequence of byte strings,
// each after its length as a varint: the error, which can be empty, and then the packed rows.
type storedAnswers struct {
	stack      matchstack.Stack
	keyer      *batch.Keyer
	format     *packed.Format
	slots      []state.Slot
	row, value []byte
}

func newStoredAnswers(ctx *operator.Context) (*storedAnswers, error) {
	if len(ctx.Key) != 1 || ctx.State == nil {
		return nil, errors.New("a lookup join of a changelog requires a keyed input")
	}
	keyer, err := batch.NewKeyer(ctx.Inputs[0], ctx.Key[0])
	return &storedAnswers{stack: matchstack.Stack{Backend: ctx.State}, keyer: keyer, format: packed.New(ctx.Inputs[0])}, err
}

// joinChanges joins each insert with its new answer, and each retraction with the answer of the row that it retracts.
func (o *Operator) joinChanges(b *batch.Batch) (err error) {
	s := o.stored
	if err := s.keyer.Encode(b); err != nil {
		return err
	}
	s.slots = o.ctx.State.Resolve(state.Keys{Bytes: s.keyer.Keys.Bytes, Offsets: s.keyer.Keys.Offsets}, s.keyer.Hashes, s.slots[:0])
	for i, a := range o.answers {
		row := b.Row(i)
		if s.row = s.format.Append(s.row[:0], b.Columns, row); batch.TakesBack(b.Kind(row)) {
			a, err = s.pop(s.slots[i])
		} else {
			a, err = s.push(s.slots[i], cmp.Or(a, &noRows))
		}
		if err == nil && a != nil {
			err = o.join(b, row, a)
		}
		if err != nil {
			return err
		}
	}
	return operator.Flush(o.Output, o.out)
}

var noRows answer

// push stores the answer of s.row and returns it. An answer that is too large is replaced by an error.
func (s *storedAnswers) push(slot state.Slot, a *answer) (*answer, error) {
	s.value = append(binary.AppendUvarint(s.value[:0], uint64(len(a.wrong))), a.wrong...)
	for _, row := range a.rows {
		s.value = append(binary.AppendUvarint(s.value, uint64(len(row))), row...)
	}
	if len(s.value) > state.MaxValueBytes {
		return s.push(slot, &answer{wrong: fmt.Sprintf("the lookup returned %d bytes, but the limit for a row of a changelog is %d: select fewer columns", len(s.value), state.MaxValueBytes)})
	}
	return a, s.stack.Push(slot, nil, s.row, s.value)
}

// pop removes and returns the answer of s.row. It returns nil if the row was never joined, or has expired.
func (s *storedAnswers) pop(slot state.Slot) (a *answer, _ error) {
	value, _ := s.stack.Pop(slot, nil, s.row)
	for len(value) > 0 {
		size, n := binary.Uvarint(value)
		if n <= 0 || size > uint64(len(value)-n) {
			return nil, fmt.Errorf("cannot read a stored lookup result: %w", state.ErrDamaged)
		}
		if part := value[n:][:size]; a == nil {
			a = &answer{wrong: string(part)}
		} else {
			a.rows = append(a.rows, part)
		}
		value = value[n:][size:]
	}
	return a, nil
}

// Barrier snapshots the stored answers, if there are any.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	if o.stored == nil {
		return operator.Snapshot{}, nil
	}
	return operator.Snapshot{Keyed: o.ctx.State.Freeze()}, nil
}
