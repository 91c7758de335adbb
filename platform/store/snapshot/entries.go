package snapshot

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"

	"github.com/weirstream/weir/platform/store/state"
)

// blockEntries reads the entries of a raw page, one at a time.
type blockEntries struct {
	d      decoder
	states []string
	fresh  bool // there is no previous entry to share a prefix with
	entry  state.Entry
	key    []byte
	sub    []byte
}

func (r *blockEntries) reset(raw []byte, states []string) {
	r.d, r.states, r.fresh = decoder{b: raw}, states, true
	if r.sub == nil {
		r.sub = []byte{}
	}
}

// next reads an entry, and returns false at the end or on an error. The entry's slices are valid until the next call.
func (r *blockEntries) next() bool {
	if len(r.d.b) == 0 {
		return false
	}
	d := r.d // on the stack, where changing it costs nothing
	r.read(&d)
	r.d = d
	return d.err == nil
}

func (r *blockEntries) read(d *decoder) {
	flags := d.u8()
	number := d.uvarint()
	if flags > entryKnownFlags || number >= uint64(len(r.states)) || r.fresh && flags&(entrySameHash|entrySameKey) != 0 {
		d.fail(errors.New("an entry has unknown flags or refers to an unknown state"))
		return
	}
	e := &r.entry
	hadSub := e.Sub != nil
	if r.fresh {
		r.key, r.sub, hadSub, r.fresh = r.key[:0], r.sub[:0], false, false
	}
	if flags&entrySameHash == 0 {
		e.Hash = d.u64()
	}
	if flags&entrySameKey == 0 {
		r.key = d.shared(r.key)
	}
	e.State, e.Key, e.Sub, e.Value, e.Expires, e.Tombstone = r.states[number], r.key, nil, nil, 0, flags&entryTombstone != 0
	if flags&entryHasSub != 0 {
		if !hadSub {
			r.sub = r.sub[:0]
		}
		r.sub = d.shared(r.sub)
		e.Sub = r.sub
	}
	if flags&entryExpires != 0 {
		e.Expires = int64(d.u64())
	}
	if !e.Tombstone {
		e.Value = d.bytes()
	}
}

func (d *decoder) shared(last []byte) []byte {
	n := d.uvarint()
	if n > uint64(len(last)) {
		d.fail(errors.New("an entry's shared prefix is longer than the previous key"))
		return last[:0]
	}
	return append(last[:n], d.bytes()...)
}

// Compare compares two entries in the order in which segments store them.
func Compare(x, y *state.Entry) int {
	if x.Hash != y.Hash {
		if x.Hash < y.Hash {
			return -1
		}
		return 1
	}
	if c := strings.Compare(x.State, y.State); c != 0 {
		return c
	}
	if c := bytes.Compare(x.Key, y.Key); c != 0 {
		return c
	}
	switch {
	case x.Sub == nil && y.Sub == nil:
		return 0
	case x.Sub == nil:
		return -1
	case y.Sub == nil:
		return 1
	}
	return bytes.Compare(x.Sub, y.Sub)
}

// skipBelow skips entries whose hashes are below a hash, faster than next. It leaves unusual and invalid entries to next,
// which must be called before the entry is used again.
func (r *blockEntries) skipBelow(hash uint64) {
	b, key, sub := r.d.b, r.key, r.sub
	last, hasSub, fresh := r.entry.Hash, r.entry.Sub != nil, r.fresh
	if fresh {
		key, hasSub = key[:0], false
	}
	for len(b) > 2+8 && b[0] <= entryKnownFlags && b[1] < largeVarint && (!fresh || b[0]&(entrySameHash|entrySameKey) == 0) {
		flags, own, at := b[0], last, 2
		if flags&entrySameHash == 0 {
			own, at = binary.LittleEndian.Uint64(b[at:]), at+8
		}
		if own >= hash {
			break
		}
		if !hasSub {
			sub = sub[:0]
		}
		keyAt := at
		if flags&entrySameKey == 0 {
			at = shortKeyEnd(b, at, key)
		}
		subAt := at
		if flags&entryHasSub != 0 {
			at = shortKeyEnd(b, at, sub)
		}
		subEnd := at
		if at += int(flags&entryExpires) / entryExpires * 8; at >= len(b) {
			break
		}
		if flags&entryTombstone == 0 {
			length, n := binary.Uvarint(b[at:])
			if n <= 0 || length > uint64(len(b)-at-n) {
				break
			}
			at += n + int(length)
		}
		if keyAt < subAt {
			key = append(key[:b[keyAt]], b[keyAt+2:subAt]...)
		}
		if hasSub = subAt < subEnd; hasSub {
			sub = append(sub[:b[subAt]], b[subAt+2:subEnd]...)
		}
		b, last, fresh = b[at:], own, false
	}
	if len(b) < len(r.d.b) {
		if r.d.b, r.key, r.sub, r.entry.Hash, r.entry.Sub, r.fresh = b, key, sub, last, nil, false; hasSub {
			r.entry.Sub = sub
		}
	}
}

// shortKeyEnd returns the end of the key at an offset. That is at least len(b) if the key is long or invalid.
func shortKeyEnd(b []byte, at int, previous []byte) int {
	if at+2 > len(b) || b[at]|b[at+1] >= largeVarint || int(b[at]) > len(previous) {
		return len(b)
	}
	return at + 2 + int(b[at+1])
}

// largeVarint is the least first byte of a varint of several bytes.
const largeVarint = 0x80

// Position is a copy of the fields that order an entry. The zero value precedes all entries.
type Position struct {
	state.Entry
	sub []byte
}

// Set copies the position of an entry, and reuses the memory of the previous one.
func (p *Position) Set(e *state.Entry) {
	p.Hash, p.State, p.Key = e.Hash, e.State, append(p.Key[:0], e.Key...)
	switch {
	case e.Sub == nil:
		p.Sub = nil
	case len(e.Sub) == 0:
		p.Sub = []byte{}
	default:
		p.sub = append(p.sub[:0], e.Sub...)
		p.Sub = p.sub
	}
}

// SetAfter sets the position that follows all entries with the key and state of an entry.
func (p *Position) SetAfter(e *state.Entry) {
	p.Hash, p.State, p.Key, p.Sub = e.Hash, e.State, append(append(p.Key[:0], e.Key...), 0), nil
}

// SameCollection reports whether two entries have the same key and state.
func SameCollection(x, y *state.Entry) bool {
	return x.Hash == y.Hash && x.State == y.State && bytes.Equal(x.Key, y.Key)
}
