package aggfunc

import (
	"bytes"

	"github.com/weirstream/weir/platform/store/state"
)

// StateMaps implements GroupMaps in an operator's keyed state of the form Entries. A group's keys can have
// a prefix, such as their pane.
type StateMaps struct {
	Backend state.Backend
	ID      state.ID
	Slots   []state.Slot // by group
	Prefix  [][]byte     // by group; nil if none has one

	key    []byte
	cursor state.Cursor
}

func (k *StateMaps) of(group uint32, key []byte) []byte {
	if k.Prefix == nil {
		return key
	}
	k.key = append(append(k.key[:0], k.Prefix[group]...), key...)
	return k.key
}

// Get implements GroupMaps.
func (k *StateMaps) Get(group uint32, key []byte) ([]byte, bool) {
	return k.Backend.GetEntry(k.Slots[group], k.ID, k.of(group, key))
}

// Put implements GroupMaps.
func (k *StateMaps) Put(group uint32, key, value []byte) error {
	return k.Backend.PutEntry(k.Slots[group], k.ID, k.of(group, key), value)
}

// Delete implements GroupMaps.
func (k *StateMaps) Delete(group uint32, key []byte) {
	k.Backend.DeleteEntry(k.Slots[group], k.ID, k.of(group, key))
}

// Each implements GroupMaps.
func (k *StateMaps) Each(group uint32, prefix []byte, visit func(key, value []byte) bool) {
	k.eachAfter(group, prefix, nil, visit)
}

// eachAfter is like Each, but starts after the given key unless it is nil.
func (k *StateMaps) eachAfter(group uint32, prefix, after []byte, visit func(key, value []byte) bool) {
	own := 0
	if k.Prefix != nil {
		own = len(k.Prefix[group])
	}
	whole := bytes.Clone(k.of(group, prefix))
	start := before(whole)
	if after != nil {
		start = bytes.Clone(k.of(group, after))
	}
	k.cursor.Begin(k.Backend, k.Slots[group], k.ID, start)
	for key, value, ok := k.cursor.Next(); ok; key, value, ok = k.cursor.Next() {
		if !bytes.HasPrefix(key, whole) {
			if string(key) < string(whole) {
				continue
			}
			return
		}
		if !visit(key[own:], value) {
			return
		}
	}
}

// The limits of a page that eachCopy holds in memory.
const (
	copiedEntries = 256
	copiedBytes   = 1 << 20
)

// eachCopy visits copies of the values whose keys begin with prefix. Unlike with Each, visit can read and write the maps.
func (k *StateMaps) eachCopy(group uint32, prefix []byte, visit func(value []byte) error) error {
	var last []byte
	var page [][]byte
	for full := true; full; {
		page, full = page[:0], false
		size := 0
		k.eachAfter(group, prefix, last, func(key, value []byte) bool {
			last, page, size = append(last[:0], key...), append(page, bytes.Clone(value)), size+len(value)
			full = len(page) == copiedEntries || size >= copiedBytes
			return !full
		})
		for _, value := range page {
			if err := visit(value); err != nil {
				return err
			}
		}
	}
	return nil
}

// before returns a key that sorts just before all keys with a prefix.
func before(prefix []byte) []byte {
	if len(prefix) == 0 {
		return nil
	}
	last := len(prefix) - 1
	if prefix[last] == 0 {
		return prefix[:last]
	}
	out := append([]byte(nil), prefix...)
	out[last]--
	return append(out, 0xff, 0xff, 0xff, 0xff)
}

// Clear removes all entries of a group.
func (k *StateMaps) Clear(group uint32) {
	if k.Prefix == nil {
		k.Backend.Clear(k.Slots[group], k.ID)
		return
	}
	const keysAtOnce = 1 << 14
	var keys [][]byte
	for more := true; more; more = len(keys) == keysAtOnce {
		keys = keys[:0]
		k.Each(group, nil, func(key, _ []byte) bool {
			keys = append(keys, bytes.Clone(key))
			return len(keys) < keysAtOnce
		})
		for _, key := range keys {
			k.Delete(group, key)
		}
	}
}
