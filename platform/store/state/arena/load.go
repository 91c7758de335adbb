package arena

import (
	"fmt"

	"github.com/weirstream/weir/platform/store/state"
)

// Load brings in an entry of a segment.
func (b *Backend) Load(e state.Entry) error {
	if b.loaded {
		return fmt.Errorf("cannot load state %s: the state backend is already in use; state must be loaded before any key is accessed", e.State)
	}
	if e.State == state.TimerState {
		return b.loadTimer(e)
	}
	if name, of := state.OfPanes(e.State); of {
		return b.loadPane(&e, name)
	}
	id, known := b.named[e.State]
	if !known {
		return nil
	}
	d := &b.states[id]
	if e.Sub != nil && d.Form != state.Entries || e.Sub == nil && !e.Tombstone && d.Form != state.Single {
		return fmt.Errorf("cannot load state %s: it was stored as a different kind of state (value, map or window); give the new state a different name", e.State)
	}
	if e.Tombstone {
		if s := b.loadSlot(e, findOnly); s != noSlot && e.Sub == nil {
			b.Clear(s, id)
		} else if s != noSlot {
			b.DeleteEntry(s, id, e.Sub)
		}
		return nil
	}
	return b.bring(b.loadSlot(e, orMake), id, e.Sub, e.Value, e.Expires)
}

// bring puts a value or an entry into its slot.
func (b *Backend) bring(s state.Slot, id state.ID, sub, value []byte, expires int64) error {
	d := &b.states[id]
	keepsExpiry := d.ttlMicros > 0 && expires != 0
	if d.Form == state.Single {
		err := b.Put(s, id, value)
		if err == nil && keepsExpiry {
			setExpiry(b.mem.cell(*b.slots.cell(uint32(s), id)), singleHead, expires)
		}
		return err
	}
	err := b.PutEntry(s, id, sub, value)
	if err == nil && keepsExpiry {
		item, _ := b.findEntry(uint32(s), id, sub)
		setExpiry(b.mem.cell(item.cell), entryHead, expires)
	}
	return err
}

// LoadLate brings in an entry of a key that is new here, while others are used.
func (b *Backend) LoadLate(e state.Entry) error {
	if !b.loaded {
		return b.Load(e)
	}
	b.loaded = false
	if b.loading == state.LoadUnchanged {
		b.stamp = 0
	}
	err := b.Load(e)
	b.endLoading()
	return err
}

func (b *Backend) loadTimer(e state.Entry) error {
	t, err := state.ParseTimerSub(e.Sub)
	if err != nil {
		return err
	}
	if !e.Tombstone {
		b.SetTimer(b.loadSlot(e, orMake), t)
	} else if s := b.loadSlot(e, findOnly); s != noSlot {
		b.DeleteTimer(s, t)
	}
	return nil
}

type absence uint8

// What to do with a key that is not there.
const (
	findOnly absence = iota
	orMake
)

// loadSlot is quick for entries of the key that came last.
func (b *Backend) loadSlot(e state.Entry, absent absence) state.Slot {
	if b.lastSlot != noSlot && b.lastHash == e.Hash && b.isKey(uint32(b.lastSlot), e.Key) {
		return b.lastSlot
	}
	s := b.find(e.Key, e.Hash)
	if s == noSlot && absent == orMake {
		s = b.newSlot(e.Key, e.Hash)
	}
	b.lastSlot, b.lastHash = s, e.Hash
	return s
}
