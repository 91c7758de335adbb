package udf

import (
	"bytes"
	"fmt"
	"sort"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/platform/store/state"
)

// Broadcast state and state with a TTL can change while a handler is suspended. The journal therefore records ("pins") what
// the handler reads from them, and answers the same reads in each replay.

// pinnedScan contains the first entries of a map or list, as a handler saw them when it iterated.
type pinnedScan struct {
	Entries  []pinnedEntry `json:"entries"`
	Complete bool          `json:"complete"` // there were no further entries
}

type pinnedEntry struct {
	Key   []byte `json:"key"`
	Value []byte `json:"value"`
}

// volatileName returns the name of a state if it can change while a handler is suspended, and otherwise "".
func (r *replay) volatileName(p hostedPlace) string {
	switch {
	case p.slot == abi.BroadcastSlot:
		return r.function.BroadcastState[p.id].Name
	case r.function.State[p.id].TTLMs > 0:
		return r.function.State[p.id].Name
	}
	return ""
}

// pin returns the value that a read first returned to the running handler.
func (r *replay) pin(p hostedPlace, entry, value []byte, ok bool) ([]byte, bool) {
	name := r.volatileName(p)
	if name == "" {
		return value, ok
	}
	name = fmt.Sprintf("%s %x", name, entry)
	if pinned, found := r.reads[name]; found {
		return pinned, pinned != nil
	}
	if r.reads == nil {
		r.reads = map[string][]byte{}
	}
	r.reads[name] = nil
	if ok {
		r.reads[name] = append([]byte{}, value...)
	}
	return value, ok
}

// scanOf returns the pinned entries of a state, or nil if the state needs none.
func (r *replay) scanOf(p hostedPlace) *pinnedScan {
	name, j := r.volatileName(p), r.journal
	if name == "" || !r.active {
		return nil
	}
	if j.Scans == nil {
		j.Scans = map[string]*pinnedScan{}
	}
	if j.Scans[name] == nil {
		j.Scans[name] = &pinnedScan{}
	}
	return j.Scans[name]
}

// storedCursor iterates over the stored entries of a state: first the pinned entries, and then the backend's.
type storedCursor struct {
	backend state.Cursor
	pinned  *pinnedScan // nil if nothing is recorded
	next    int         // in pinned.Entries
	after   []byte
}

func (c *storedCursor) begin(h *overlay, p hostedPlace, after []byte) {
	if c.pinned = nil; h.o.replay != nil {
		c.pinned = h.o.replay.scanOf(p)
	}
	if c.pinned != nil {
		entries := c.pinned.Entries
		c.after, after = after, nil
		c.next = sort.Search(len(entries), func(i int) bool { return c.wants(entries[i].Key) })
		if len(entries) > 0 {
			after = present(entries[len(entries)-1].Key)
		}
	}
	stored, slot := h.stands(p)
	c.backend.Begin(stored, slot, p.id, after)
}

func (c *storedCursor) wants(key []byte) bool {
	return c.after == nil || bytes.Compare(key, c.after) > 0
}

// Next returns the next entry, or false if there is none.
func (c *storedCursor) Next() (key, value []byte, ok bool) {
	s := c.pinned
	if s == nil {
		return c.backend.Next()
	}
	for c.next < len(s.Entries) || !s.Complete {
		if c.next == len(s.Entries) {
			if key, value, ok = c.backend.Next(); !ok {
				s.Complete = true
				break
			}
			s.Entries = append(s.Entries, pinnedEntry{bytes.Clone(key), bytes.Clone(value)})
		}
		e := s.Entries[c.next]
		if c.next++; c.wants(e.Key) {
			return present(e.Key), present(e.Value), true
		}
	}
	return nil, nil, false
}
