package aggfunc

import (
	"bytes"
	"strings"

	"github.com/tidwall/btree"
)

// MemoryMaps implements GroupMaps in memory.
type MemoryMaps struct {
	groups map[uint32]*btree.Map[string, []byte]
}

// Reset removes all entries.
func (h *MemoryMaps) Reset() { clear(h.groups) }

// Get implements GroupMaps.
func (h *MemoryMaps) Get(group uint32, key []byte) ([]byte, bool) {
	if entries := h.groups[group]; entries != nil {
		return entries.Get(string(key))
	}
	return nil, false
}

// Put implements GroupMaps.
func (h *MemoryMaps) Put(group uint32, key, value []byte) error {
	if h.groups == nil {
		h.groups = map[uint32]*btree.Map[string, []byte]{}
	}
	entries := h.groups[group]
	if entries == nil {
		entries = new(btree.Map[string, []byte])
		h.groups[group] = entries
	}
	entries.Set(string(key), bytes.Clone(value))
	return nil
}

// Delete implements GroupMaps.
func (h *MemoryMaps) Delete(group uint32, key []byte) {
	if entries := h.groups[group]; entries != nil {
		entries.Delete(string(key))
	}
}

// Each implements GroupMaps.
func (h *MemoryMaps) Each(group uint32, prefix []byte, visit func(key, value []byte) bool) {
	if entries, first := h.groups[group], string(prefix); entries != nil {
		entries.Ascend(first, func(key string, value []byte) bool {
			return strings.HasPrefix(key, first) && visit([]byte(key), value)
		})
	}
}
