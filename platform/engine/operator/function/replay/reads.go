package replay

import (
	"bytes"
	"fmt"
	"sort"
)

// Broadcast state and state with a TTL can change while a handler is suspended. The journal therefore records ("pins") what
// the handler reads from them, and answers the same reads in each replay.

// PinnedScan contains the first entries of a map or list, as a handler saw them when it iterated.
type PinnedScan struct {
	Entries  []PinnedEntry `json:"entries"`
	Complete bool          `json:"complete"` // there were no further entries
}

// PinnedEntry is an entry of a PinnedScan.
type PinnedEntry struct {
	Key   []byte `json:"key"`
	Value []byte `json:"value"`
}

// Pin returns the value that a read of a state, or of its entry, first returned to the running handler.
func (r *Replay) Pin(name string, entry, value []byte, ok bool) ([]byte, bool) {
	name = fmt.Sprintf("%s %x", name, entry)
	if pinned, found := r.reads[name]; found {
		return pinned, pinned != nil
	}
	if r.reads == nil {
		r.reads = map[string][]byte{}
	}
	r.reads[name], r.pinned = nil, r.pinned+len(name)+len(value)
	if ok {
		r.reads[name] = append([]byte{}, value...)
	}
	return value, ok
}

// cursor iterates over the entries of a state: first the pinned entries, and then the backend's.
type cursor struct {
	backend Entries
	pinned  *PinnedScan
	next    int // in pinned.Entries
	after   []byte
	bytes   *int // Replay.pinned
}

// Entries iterates over the entries of a state in the order of their keys.
type Entries interface {
	Next() (key, value []byte, ok bool)
}

// Scan returns the entries of a state after a key, as the running handler first saw them. stored scans the backend.
func (r *Replay) Scan(name string, after []byte, stored func(after []byte) Entries) Entries {
	if !r.active {
		return stored(after)
	}
	j := r.journal
	if j.Scans == nil {
		j.Scans = map[string]*PinnedScan{}
	}
	if j.Scans[name] == nil {
		j.Scans[name] = &PinnedScan{}
	}
	c, entries := &r.cursor, j.Scans[name].Entries
	c.pinned, c.after, after = j.Scans[name], after, nil
	c.next = sort.Search(len(entries), func(i int) bool { return c.wants(entries[i].Key) })
	if len(entries) > 0 {
		after = nonNil(entries[len(entries)-1].Key)
	}
	c.backend, c.bytes = stored(after), &r.pinned
	return c
}

func nonNil(b []byte) []byte {
	if b == nil {
		return []byte{}
	}
	return b
}

func (c *cursor) wants(key []byte) bool {
	return c.after == nil || bytes.Compare(key, c.after) > 0
}

// Next returns the next entry, or false if there is none.
func (c *cursor) Next() (key, value []byte, ok bool) {
	s := c.pinned
	for c.next < len(s.Entries) || !s.Complete {
		if c.next == len(s.Entries) {
			if key, value, ok = c.backend.Next(); !ok {
				s.Complete = true
				break
			}
			s.Entries = append(s.Entries, PinnedEntry{bytes.Clone(key), bytes.Clone(value)})
			*c.bytes += len(key) + len(value)
		}
		e := s.Entries[c.next]
		if c.next++; c.wants(e.Key) {
			return nonNil(e.Key), nonNil(e.Value), true
		}
	}
	return nil, nil, false
}
