package arena

import (
	"bytes"
	"encoding/binary"

	"github.com/weirstream/weir/platform/store/state"
)

// entriesHead is the head cell of a slot with entries, which no generation refers to:
//
//	| number of entries 4 | sole entry 4 | key of the next entry of a list 8 |
//
// Many collections never get a second entry, so the first one stays out of the state's tree until then. A state with a TTL
// has no sole entries, because expiry scans the tree.
type entriesHead []byte

const entriesHeadBytes = 16

func (h entriesHead) count() uint32     { return binary.LittleEndian.Uint32(h) }
func (h entriesHead) sole() ref         { return ref(binary.LittleEndian.Uint32(h[4:])) }
func (h entriesHead) nextIndex() uint64 { return binary.LittleEndian.Uint64(h[8:]) }

func (h entriesHead) add(n int)     { binary.LittleEndian.PutUint32(h, h.count()+uint32(n)) }
func (h entriesHead) setSole(r ref) { binary.LittleEndian.PutUint32(h[4:], uint32(r)) }

// headOf returns the head cell of a slot that has one.
func (b *Backend) headOf(s uint32, id state.ID) entriesHead {
	return b.mem.cell(*b.slots.cell(s, id))[:entriesHeadBytes]
}

// ensureHead returns the head cell of a slot, and creates it if necessary.
func (b *Backend) ensureHead(s uint32, id state.ID) entriesHead {
	if p := b.slots.cell(s, id); *p == 0 {
		*p = b.mem.take(entriesHeadBytes)
		clear(b.mem.cell(*p)[:entriesHeadBytes])
	}
	return b.headOf(s, id)
}

// The following methods require a slot that has a head cell.

func (b *Backend) findEntry(s uint32, id state.ID, key []byte) (entryItem, bool) {
	if r := b.headOf(s, id).sole(); r != 0 {
		return entryItem{s, r}, bytes.Equal(b.itemKey(r), key)
	}
	d := &b.states[id]
	b.probed = key
	return d.entries.GetHint(entryItem{slot: s, cell: probeCell}, &d.hint)
}

// indexEntry adds an entry whose key is new.
func (b *Backend) indexEntry(s uint32, id state.ID, r ref) {
	d, head := &b.states[id], b.headOf(s, id)
	if head.add(1); head.count() == 1 && d.ttlMicros == 0 {
		head.setSole(r)
		return
	}
	if first := head.sole(); first != 0 {
		d.entries.SetHint(entryItem{s, first}, &d.hint)
		head.setSole(0)
	}
	d.entries.SetHint(entryItem{s, r}, &d.hint)
}

// reindexEntry replaces the entry that has the same key.
func (b *Backend) reindexEntry(s uint32, id state.ID, r ref) {
	if head := b.headOf(s, id); head.sole() != 0 {
		head.setSole(r)
	} else {
		d := &b.states[id]
		d.entries.SetHint(entryItem{s, r}, &d.hint)
	}
}

// unindexEntry removes the entry with a key, if there is one. The key can be part of that entry.
func (b *Backend) unindexEntry(s uint32, id state.ID, key []byte) (item entryItem, found bool) {
	d, head := &b.states[id], b.headOf(s, id)
	if head.sole() == 0 {
		b.probed = key
		item, found = d.entries.DeleteHint(entryItem{slot: s, cell: probeCell}, &d.hint)
	} else if item, found = b.findEntry(s, id, key); found {
		head.setSole(0)
	}
	if found {
		head.add(-1)
	}
	return item, found
}

// unindexAll moves all entries of a slot to Backend.items. The caller then drops the head cell.
func (b *Backend) unindexAll(s uint32, id state.ID) {
	if b.itemsOf(s, id); b.headOf(s, id).sole() == 0 {
		d := &b.states[id]
		for _, item := range b.items {
			d.entries.DeleteHint(item, &d.hint)
		}
	}
}

// ascend visits the entries of a slot from a key on. Those of later slots can follow.
func (b *Backend) ascend(s uint32, id state.ID, from []byte, visit func(entryItem) bool) {
	if r := b.headOf(s, id).sole(); r == 0 {
		b.probed = from
		b.states[id].entries.Ascend(entryItem{slot: s, cell: probeCell}, visit)
	} else if from == nil || bytes.Compare(b.itemKey(r), from) >= 0 {
		visit(entryItem{s, r})
	}
}

// itemsOf collects the entries of a slot in Backend.items.
func (b *Backend) itemsOf(s uint32, id state.ID) {
	b.items = b.items[:0]
	b.ascend(s, id, nil, func(item entryItem) bool {
		if item.slot == s {
			b.items = append(b.items, item)
		}
		return item.slot == s
	})
}
