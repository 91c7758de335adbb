package aggfunc

import (
	"bytes"
	"slices"
	"strings"
)

// Held implements Shelves in memory, for groups that exist only for one result.
type Held struct{ groups map[uint32][]heldEntry }

type heldEntry struct {
	key   string
	value []byte
}

func (h *Held) find(group uint32, key string) (int, bool) {
	return slices.BinarySearchFunc(h.groups[group], key, func(e heldEntry, key string) int { return strings.Compare(e.key, key) })
}

// Reset removes all entries.
func (h *Held) Reset() { clear(h.groups) }

// Get implements Shelves.
func (h *Held) Get(group uint32, key []byte) ([]byte, bool) {
	if at, ok := h.find(group, string(key)); ok {
		return h.groups[group][at].value, true
	}
	return nil, false
}

// Put implements Shelves.
func (h *Held) Put(group uint32, key, value []byte) error {
	if h.groups == nil {
		h.groups = map[uint32][]heldEntry{}
	}
	at, ok := h.find(group, string(key))
	if ok {
		h.groups[group][at].value = bytes.Clone(value)
		return nil
	}
	h.groups[group] = slices.Insert(h.groups[group], at, heldEntry{string(key), bytes.Clone(value)})
	return nil
}

// Delete implements Shelves.
func (h *Held) Delete(group uint32, key []byte) {
	if at, ok := h.find(group, string(key)); ok {
		h.groups[group] = slices.Delete(h.groups[group], at, at+1)
	}
}

// Each implements Shelves.
func (h *Held) Each(group uint32, prefix []byte, visit func(key, value []byte) bool) {
	at, _ := h.find(group, string(prefix))
	for _, e := range h.groups[group][at:] {
		if !strings.HasPrefix(e.key, string(prefix)) || !visit([]byte(e.key), e.value) {
			return
		}
	}
}
