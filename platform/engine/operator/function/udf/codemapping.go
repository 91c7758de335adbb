package udf

import (
	"iter"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// mappedOutput translates the output numbers of an earlier version.
type mappedOutput struct {
	operator.Output
	ports []int
}

func (m *mappedOutput) Emit(output int, b *batch.Batch) error {
	return m.Output.Emit(m.ports[output], b)
}

// mappedState translates the state IDs of an earlier version, in the methods that a function can reach.
type mappedState struct {
	state.Backend
	ids []state.ID
}

func (m *mappedState) Get(s state.Slot, id state.ID) ([]byte, bool) {
	return m.Backend.Get(s, m.ids[id])
}

func (m *mappedState) Put(s state.Slot, id state.ID, value []byte) error {
	return m.Backend.Put(s, m.ids[id], value)
}

func (m *mappedState) Clear(s state.Slot, id state.ID) { m.Backend.Clear(s, m.ids[id]) }

func (m *mappedState) GetEntry(s state.Slot, id state.ID, key []byte) ([]byte, bool) {
	return m.Backend.GetEntry(s, m.ids[id], key)
}

func (m *mappedState) PutEntry(s state.Slot, id state.ID, key, value []byte) error {
	return m.Backend.PutEntry(s, m.ids[id], key, value)
}

func (m *mappedState) DeleteEntry(s state.Slot, id state.ID, key []byte) {
	m.Backend.DeleteEntry(s, m.ids[id], key)
}

func (m *mappedState) AppendEntry(s state.Slot, id state.ID, value []byte) error {
	return m.Backend.AppendEntry(s, m.ids[id], value)
}

func (m *mappedState) Scan(s state.Slot, id state.ID, after []byte) iter.Seq2[[]byte, []byte] {
	return m.Backend.Scan(s, m.ids[id], after)
}
