package udf

import (
	"fmt"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/store/state"
)

// storage is the stored state behind an overlay.
type storage interface {
	// locate validates the state number and the key index of an access.
	locate(number, slot uint32, write bool) (hostedPlace, error)
	// admit returns an error if a write is not allowed. size is the total size of the call's writes, including this one.
	admit(w hostedWrite, size int) error
	entry(p hostedPlace, key []byte) ([]byte, bool)
	// scan returns the entries after a key. The result is valid until the next scan.
	scan(p hostedPlace, after []byte) replay.Entries
}

// keyedStorage is the state of a call's keys.
type keyedStorage struct {
	r      *runner
	cursor state.Cursor
}

func (s *keyedStorage) locate(number, slot uint32, _ bool) (hostedPlace, error) {
	sig, keys := s.r.sig, len(s.r.table.Slots)
	switch {
	case slot == abi.BroadcastSlot:
		return hostedPlace{}, fmt.Errorf("function %s has no broadcast state %d", sig.Name, number)
	case int(number) >= len(sig.States):
		return hostedPlace{}, fmt.Errorf("state index %d is out of range: function %s declares %d states", number, sig.Name, len(sig.States))
	case sig.States[number].Framed:
		return hostedPlace{}, fmt.Errorf("state %s of function %s cannot be accessed through host calls, because it is passed into each function call (its 'form' is 'framed')", sig.States[number].Name, sig.Name)
	case int(slot) >= keys:
		return hostedPlace{}, fmt.Errorf("key index %d is out of range: the call contains only %d keys", slot, keys)
	}
	return hostedPlace{state.ID(number), slot}, nil
}

func (s *keyedStorage) admit(w hostedWrite, _ int) error {
	if own := s.r.call.Slot(int(w.cause)); own != w.place.slot {
		return fmt.Errorf("cannot write state %s for key index %d: the current row or timer (index %d) has key index %d", s.r.sig.States[w.place.id].Name, w.place.slot, w.cause, own)
	}
	return nil
}

func (s *keyedStorage) entry(p hostedPlace, key []byte) ([]byte, bool) {
	return s.r.ctx.State.GetEntry(s.r.table.Slots[p.slot], p.id, key)
}

func (s *keyedStorage) scan(p hostedPlace, after []byte) replay.Entries {
	s.cursor.Begin(s.r.ctx.State, s.r.table.Slots[p.slot], p.id, after)
	return &s.cursor
}
