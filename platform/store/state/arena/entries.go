package arena

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/tidwall/btree"

	"github.com/weirstream/weir/platform/store/state"
)

// A cell of an entry, little-endian:
//
//	| generation 4 | value length 4 | change 4 | key length 3 | flags 1 |
//	| expiry 8, if the state has a time to live | key | value |
//
// change is its place in generation.entries, valid in its own generation.
const entryHead = 16

// entryBorn says that nothing older of this entry can stand in files, save
// under a tombstone.
const entryBorn = 1

// entryItem is an entry in a state's tree, ordered by slot, then key. With the
// cell probeCell it stands for the key in Backend.probed.
type entryItem struct {
	slot uint32
	cell ref
}

const (
	probeCell ref = 0
	lastCell  ref = ^ref(0) // after every entry of the slot
)

type entryTree = *btree.BTreeG[entryItem]

func newEntryTree(b *Backend) entryTree {
	return btree.NewBTreeGOptions(b.lessEntry, btree.Options{NoLocks: true})
}

// lessEntry needs no state: whether an expiry precedes the key stands in flags.
func (b *Backend) lessEntry(x, y entryItem) bool {
	if x.slot != y.slot {
		return x.slot < y.slot
	}
	if x.cell == lastCell || y.cell == lastCell {
		return x.cell != lastCell
	}
	return bytes.Compare(b.itemKey(x.cell), b.itemKey(y.cell)) < 0
}

// entryTTL in the flags says that an expiry precedes the key.
const entryTTL = 2

func (b *Backend) itemKey(r ref) []byte {
	if r == probeCell {
		return b.probed
	}
	return entryKey(b.mem.cell(r))
}

func entryFlags(c []byte) uint8 { return c[15] }

func entryKeyLength(c []byte) int { return int(binary.LittleEndian.Uint32(c[12:]) & 0xffffff) }

func entryKey(c []byte) []byte {
	at := entryHead
	if entryFlags(c)&entryTTL != 0 {
		at += expiryBytes
	}
	end := at + entryKeyLength(c)
	return c[at:end:end]
}

func entryValue(c []byte) []byte {
	at := entryHead + entryKeyLength(c)
	if entryFlags(c)&entryTTL != 0 {
		at += expiryBytes
	}
	end := at + cellLength(c)
	return c[at:end:end]
}

func entryChangeOf(c []byte) uint32 { return binary.LittleEndian.Uint32(c[8:]) }

// GetEntry reads an entry.
func (b *Backend) GetEntry(s state.Slot, id state.ID, key []byte) ([]byte, bool) {
	d := &b.states[id]
	if *b.slots.cell(uint32(s), id) == 0 {
		return nil, false
	}
	if c := b.Collection(s, id); c != nil {
		return c.Get(key)
	}
	item, ok := b.findEntry(uint32(s), id, key)
	if !ok || b.expired(d, entryHead, item.cell) {
		return nil, false
	}
	c := b.mem.cell(item.cell)
	if d.TTLOn == state.TTLOnReadWrite && d.ttlMicros > 0 && cellExpiry(c, entryHead) != b.clock+d.ttlMicros {
		to, old := b.replaceEntry(uint32(s), id, item, entryValue(c))
		if old != 0 {
			b.limbo = append(b.limbo, old)
		}
		c = b.mem.cell(to)
	}
	return entryValue(c), true
}

// PutEntry writes an entry.
func (b *Backend) PutEntry(s state.Slot, id state.ID, key, value []byte) error {
	d := &b.states[id]
	if len(value) > state.MaxValueBytes {
		return fmt.Errorf("cannot write state %s (the entry is %d bytes long): %w of %d bytes; split the value across several entries",
			d.Name, len(value), state.ErrTooLarge, state.MaxValueBytes)
	}
	if len(key) > state.MaxEntryKeyBytes {
		return fmt.Errorf("cannot write state %s (the entry key is %d bytes long): %w of %d bytes; use a shorter key, such as a hash",
			d.Name, len(key), state.ErrTooLarge, state.MaxEntryKeyBytes)
	}
	if c := b.Collection(s, id); c != nil {
		c.Put(key, value)
		return nil
	}
	head := b.ensureHead(uint32(s), id)
	if head.count() > 0 && !isBehind(head, key) { // or there is nothing to look for: so lists and mailboxes grow
		if item, ok := b.findEntry(uint32(s), id, key); ok {
			if _, old := b.replaceEntry(uint32(s), id, item, value); old != 0 {
				b.drop(old)
			}
			return nil
		}
	}
	d.cursor.born++
	r := b.newEntry(d, key, value, entryBorn)
	b.recordEntry(uint32(s), id, r)
	b.indexEntry(uint32(s), id, r)
	b.stats.StateBytes += int64(len(key) + len(value))
	if len(key) == 8 {
		binary.LittleEndian.PutUint64(head[8:], max(head.nextIndex(), binary.BigEndian.Uint64(key)+1))
	}
	return nil
}

// isBehind says that a key of 8 bytes comes after all of them that the slot has. The
// last of all numbers has none that could be noted behind it.
func isBehind(head entriesHead, key []byte) bool {
	if len(key) != 8 {
		return false
	}
	n := binary.BigEndian.Uint64(key)
	return n >= head.nextIndex() && n != math.MaxUint64
}

// AppendEntry adds at the end of a list.
func (b *Backend) AppendEntry(s state.Slot, id state.ID, value []byte) error {
	var key [8]byte
	if c := b.Collection(s, id); c != nil {
		binary.BigEndian.PutUint64(key[:], c.NextIndex())
	} else if *b.slots.cell(uint32(s), id) != 0 {
		binary.BigEndian.PutUint64(key[:], b.headOf(uint32(s), id).nextIndex())
	}
	b.listKey = key
	return b.PutEntry(s, id, b.listKey[:], value)
}

func (b *Backend) newEntry(d *stateOf, key, value []byte, flags uint8) ref {
	need := d.headBytes + len(key) + len(value)
	r := b.mem.take(need)
	c := b.mem.cell(r)
	setCell(c, b.stamp, len(value))
	if d.ttlMicros > 0 {
		flags |= entryTTL
		setExpiry(c, entryHead, b.clock+d.ttlMicros)
	}
	binary.LittleEndian.PutUint32(c[8:], 0)
	binary.LittleEndian.PutUint32(c[12:], uint32(len(key))|uint32(flags)<<24)
	copy(c[d.headBytes:], key)
	copy(c[d.headBytes+len(key):], value)
	return r
}

// recordEntry enters a new cell in the present generation.
func (b *Backend) recordEntry(s uint32, id state.ID, r ref) {
	if k := b.changed(s); k.g != nil {
		i := k.g.addEntry(entryChange{key: k.i, cell: r, id: id})
		binary.LittleEndian.PutUint32(b.mem.cell(r)[8:], i)
	}
}

// replaceEntry gives an entry a new value, and returns the cell it no longer needs.
func (b *Backend) replaceEntry(s uint32, id state.ID, item entryItem, value []byte) (to, old ref) {
	d := &b.states[id]
	c := b.mem.cell(item.cell)
	b.stats.StateBytes += int64(len(value) - cellLength(c))
	present := cellGeneration(c) == b.now.number
	keyBytes := len(entryKey(c))
	need, room := d.headBytes+keyBytes+len(value), b.mem.capacity(item.cell)
	if present && need <= room && room <= 4*need {
		copy(c[d.headBytes+keyBytes:need], value)
		setCell(c, b.now.number, len(value))
		if d.ttlMicros > 0 {
			setExpiry(c, entryHead, b.clock+d.ttlMicros)
		}
		return item.cell, 0
	}
	var flags uint8
	if present {
		flags = entryFlags(c) & entryBorn
	}
	r := b.newEntry(d, entryKey(c), value, flags)
	if present {
		i := entryChangeOf(c)
		binary.LittleEndian.PutUint32(b.mem.cell(r)[8:], i)
		b.now.entries.at(i).cell = r
	} else {
		b.recordEntry(s, id, r)
	}
	b.reindexEntry(s, id, r)
	return r, item.cell
}

// DeleteEntry takes an entry away.
func (b *Backend) DeleteEntry(s state.Slot, id state.ID, key []byte) {
	if *b.slots.cell(uint32(s), id) == 0 {
		return
	}
	if c := b.Collection(s, id); c != nil {
		c.Delete(key)
		return
	}
	if item, ok := b.unindexEntry(uint32(s), id, key); ok {
		b.deletedEntry(id, item)
	}
}

func (b *Backend) deleteEntry(id state.ID, item entryItem) {
	b.unindexEntry(item.slot, id, b.itemKey(item.cell))
	b.deletedEntry(id, item)
}

// deletedEntry does what follows from an entry's leaving its tree.
func (b *Backend) deletedEntry(id state.ID, item entryItem) {
	s := item.slot
	c := b.mem.cell(item.cell)
	b.stats.StateBytes -= int64(len(entryKey(c)) + cellLength(c))
	switch present := cellGeneration(c) == b.now.number; {
	case present && entryFlags(c)&entryBorn != 0:
		b.now.dropEntry(entryChangeOf(c))
		b.mem.give(item.cell)
	case present:
		b.now.entries.at(entryChangeOf(c)).tomb = true
		b.now.tombs = append(b.now.tombs, item.cell)
	default:
		// The old cell stays, for its key, until this generation is released, and
		// those before, one of which may still show it.
		if k := b.changed(s); k.g != nil {
			k.g.addEntry(entryChange{key: k.i, cell: item.cell, id: id, tomb: true})
			k.g.tombs = append(k.g.tombs, item.cell)
		} else {
			b.mem.give(item.cell)
		}
	}
	if b.headOf(s, id).count() == 0 {
		b.dropHead(s, b.slots.cell(s, id))
	}
}

func (b *Backend) dropHead(s uint32, p *ref) {
	b.mem.give(*p)
	*p = 0
	b.queueIfEmpty(s, b.slots.at(s))
}

func (b *Backend) clearEntries(s uint32, id state.ID) {
	p := b.slots.cell(s, id)
	if *p == 0 {
		return
	}
	if c := b.Collection(state.Slot(s), id); c != nil {
		c.Clear()
		return
	}
	b.unindexAll(s, id)
	b.changed(s).clear(id)
	for _, item := range b.items {
		c := b.mem.cell(item.cell)
		b.stats.StateBytes -= int64(len(entryKey(c)) + cellLength(c))
		if cellGeneration(c) == b.now.number {
			b.now.dropEntry(entryChangeOf(c))
			b.mem.give(item.cell)
		} else {
			b.drop(item.cell)
		}
	}
	b.dropHead(s, p)
}
