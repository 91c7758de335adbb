package disk

import (
	"bytes"
	"encoding/binary"
	"math"
	"strings"
	"sync"

	"github.com/tidwall/btree"

	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
)

// collection is the entries of one key and state that were too large to be read into the tier. They stay in the LSM and
// count as cold bytes. Writes are buffered in changes until spillCollections writes them, and the key is pinned
// meanwhile.
type collection struct {
	b    *Backend
	slot state.Slot
	info *stateInfo
	key  []byte
	hash uint64

	changes *btree.Map[string, version] // nil if there are none
	cleared bool                        // the rows in the LSM are obsolete
	shrunk  bool                        // changes can have left the collection empty

	// floor is a key below which there is no entry. It keeps a queue from scanning the deletions at its head repeatedly.
	floor string
	// next is the key of the next entry of a list. It includes the rows in the LSM once nextKnown is true.
	next      uint64
	nextKnown bool
}

var _ arena.Collection = (*collection)(nil)

// version is the newest state of an entry.
type version struct {
	value   []byte
	expires int64
	exists  bool
}

func (v version) live(clock int64) bool { return v.exists && (v.expires == 0 || v.expires > clock) }

// afterAllKeys is the floor of an empty collection.
var afterAllKeys = sync.OnceValue(func() string { return strings.Repeat("\xff", state.MaxEntryKeyBytes+1) })

// at returns the position of an entry.
func (c *collection) at(key []byte) *state.Entry {
	if key == nil {
		key = []byte{}
	}
	return &state.Entry{Hash: c.hash, State: c.info.name, Key: c.key, Sub: key}
}

// seek returns the first stored entry from a key on, or nil.
func (c *collection) seek(key []byte) *state.Entry {
	return c.own(c.b.paged.iter.SeekGE(c.at(key), c.hash))
}

// own returns the result of the iterator if it belongs to the collection, or else nil.
func (c *collection) own(e *state.Entry) *state.Entry {
	if c.b.check(c.b.paged.iter.Err()); e == nil || e.State != c.info.name || !bytes.Equal(e.Key, c.key) {
		return nil
	}
	return e
}

func (c *collection) storedVersion(e *state.Entry) version {
	return version{e.Value, c.info.expiry(e, c.b.restoredAt), true}
}

func (c *collection) lookup(key []byte) version {
	if c.changes != nil {
		if v, ok := c.changes.Get(string(key)); ok {
			return v
		}
	}
	if c.cleared || c.nextKnown && isIndex(key) && binary.BigEndian.Uint64(key) >= c.next {
		return version{}
	}
	p := &c.b.paged
	if p.last.of != c || !bytes.Equal(p.last.key, key) { // most writes follow a read of the same entry
		p.last.of, p.last.key, p.last.version = c, append(p.last.key[:0], key...), version{}
		if e := c.own(p.iter.Get(c.at(key))); e != nil {
			p.last.version = c.storedVersion(e)
			p.last.value = p.keep(p.last.value)
		}
	}
	return p.last.version
}

// isIndex reports whether a key can be that of a list entry which has a successor.
func isIndex(key []byte) bool { return len(key) == 8 && binary.BigEndian.Uint64(key) != math.MaxUint64 }

// each visits the entries from a key on, including expired ones. The slices are valid during the visit, which must not
// access any collection.
func (c *collection) each(from string, visit func(key []byte, v version) bool) {
	fromFirst := from <= c.floor
	if from = max(from, c.floor); from == afterAllKeys() {
		return
	}
	var changes btree.MapIter[string, version]
	var row *state.Entry
	moreChanges := false
	if c.changes != nil {
		changes = c.changes.Iter()
		moreChanges = changes.Seek(from)
	}
	if !c.cleared {
		row = c.seek([]byte(from))
	}
	changedKey := make([]byte, 0, 64)
	for moreChanges || row != nil {
		var key []byte
		var v version
		if row != nil {
			key = row.Sub
		}
		changed := moreChanges && (row == nil || changes.Key() <= string(key))
		stored := !changed || row != nil && changes.Key() == string(key)
		if changed {
			changedKey = append(changedKey[:0], changes.Key()...)
			key, v = changedKey, changes.Value()
		} else {
			v = c.storedVersion(row)
		}
		if v.exists && fromFirst {
			c.floor, fromFirst = string(key), false
		}
		if v.exists && !visit(key, v) {
			return
		}
		if changed {
			moreChanges = changes.Next()
		}
		if stored {
			row = c.own(c.b.paged.iter.Next())
		}
	}
	if fromFirst {
		c.floor = afterAllKeys()
	}
}

func (c *collection) empty() bool {
	c.each("", func([]byte, version) bool { return false })
	return c.floor == afterAllKeys()
}

func (c *collection) Get(key []byte) ([]byte, bool) {
	v := c.lookup(key)
	if !v.live(c.b.clock) {
		return nil, false
	}
	if d := c.info; d.renewedOnRead && v.expires != c.b.clock+d.ttlMicros {
		c.Put(key, v.value)
	}
	return v.value, true
}

func (c *collection) Page(after []byte, limit int, visit func(key, value []byte, expires int64)) {
	from, p := "", &c.b.paged
	if after != nil {
		from = string(after) + "\x00"
	}
	c.each(from, func(key []byte, v version) bool {
		if v.live(c.b.clock) {
			visit(p.keep(key), p.keep(v.value), v.expires)
			limit--
		}
		return limit > 0
	})
}

// NextIndex finds the last stored index by exponential search, because segments are read only forward.
func (c *collection) NextIndex() uint64 {
	for step := uint64(0); !c.nextKnown; {
		e := c.seek(binary.BigEndian.AppendUint64(nil, c.next+min(step, math.MaxUint64-c.next)))
		for e != nil && !isIndex(e.Sub) {
			e = c.own(c.b.paged.iter.Next())
		}
		if e != nil {
			c.next, step = binary.BigEndian.Uint64(e.Sub)+1, 2*step+1
		} else {
			c.nextKnown, step = step == 0, step/4
		}
	}
	return c.next
}

func (c *collection) Put(key, value []byte) {
	v := version{value: append(make([]byte, 0, len(value)), value...), exists: true}
	if ttl := c.info.ttlMicros; ttl > 0 {
		v.expires = c.b.clock + ttl
	}
	if old := c.lookup(key); old.exists {
		c.b.cold.bytes += int64(len(value) - len(old.value))
	} else {
		c.b.cold.bytes += int64(len(key) + len(value))
		c.b.expiry.gone++
	}
	if isIndex(key) {
		c.next = max(c.next, binary.BigEndian.Uint64(key)+1)
	}
	name := string(key)
	c.floor = min(c.floor, name)
	c.write(name, v)
}

func (c *collection) Delete(key []byte) {
	if old := c.lookup(key); old.exists {
		c.b.cold.bytes -= int64(len(key) + len(old.value))
		c.shrunk = true
		c.write(string(key), version{})
	}
}

// expire deletes an entry if it has expired.
func (c *collection) expire(key []byte) {
	if v := c.lookup(key); v.exists && !v.live(c.b.clock) {
		c.b.paged.expired++
		c.Delete(key)
	}
}

func (c *collection) Clear() {
	c.each("", func(key []byte, v version) bool {
		c.b.cold.bytes -= int64(len(key) + len(v.value))
		return true
	})
	c.markChanged()
	c.changes.Clear()
	c.cleared, c.shrunk, c.floor, c.next, c.nextKnown = true, true, afterAllKeys(), 0, true
}

func (c *collection) markChanged() {
	if c.changes == nil {
		c.changes = new(btree.Map[string, version])
		c.b.paged.changed = append(c.b.paged.changed, c)
		c.b.hot.Pin(c.slot)
	}
}

// write buffers a change. The collection can be detached afterward.
func (c *collection) write(key string, v version) {
	c.markChanged()
	c.changes.Set(key, v)
	p := &c.b.paged
	if p.buffered += int64(len(key) + len(v.value) + bufferedChangeBytes); p.buffered > c.b.limit()/bufferShare {
		c.b.spillCollections()
	}
}
