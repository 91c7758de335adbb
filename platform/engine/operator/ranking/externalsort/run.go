package externalsort

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
)

// run buffers rows and then sorts them.
type run struct {
	bytes       []byte // for each row: its sort key, then the row
	rows        []at
	newestFirst bool // among rows with equal sort keys
	from        int
	split       int
}

// at locates a row. Most comparisons require only the start of its sort key.
type at struct {
	first     uint64
	from      uint32
	place     uint32 // the size of the sort key
	whole     uint32 // the size of the sort key and the row
	takesBack bool
}

func (r *run) begin()   { r.from = len(r.bytes) }
func (r *run) ordered() { r.split = len(r.bytes) }

// end completes the current row and returns its size. With retractions, equal rows must be adjacent, so the row is part
// of its sort key.
func (r *run) end(changes, takesBack bool) int {
	a := at{from: uint32(r.from), place: uint32(r.split - r.from), whole: uint32(len(r.bytes) - r.from), takesBack: takesBack}
	place := r.bytes[r.from:r.split]
	if changes {
		place = r.bytes[r.from:]
	}
	a.first = beginning(place)
	r.rows = append(r.rows, a)
	return int(a.whole)
}

// drop discards the last row.
func (r *run) drop() {
	r.rows = r.rows[:len(r.rows)-1]
	r.bytes = r.bytes[:r.from]
}

// beginning returns the first eight bytes of a sort key as an order-preserving integer.
func beginning(place []byte) uint64 {
	if len(place) >= 8 {
		return binary.BigEndian.Uint64(place)
	}
	var b [8]byte
	copy(b[:], place)
	return binary.BigEndian.Uint64(b[:])
}

func (r *run) sort(changes bool) {
	slices.SortFunc(r.rows, func(a, b at) int {
		if a.first != b.first {
			return cmp.Compare(a.first, b.first)
		}
		x, y := a.place, b.place
		if changes {
			x, y = a.whole, b.whole
		}
		if c := bytes.Compare(r.bytes[a.from:a.from+x], r.bytes[b.from:b.from+y]); c != 0 {
			return c
		}
		if r.newestFirst {
			return cmp.Compare(b.from, a.from)
		}
		return cmp.Compare(a.from, b.from)
	})
}

func (r *run) reset() { r.bytes, r.rows = r.bytes[:0], r.rows[:0] }

// A block contains sorted rows, each encoded as
//
//	| sort key size << 1, plus 1 for a retraction | row size | sort key | row |
//
// with the sizes as varints.
func appendRow(dst, place, row []byte, takesBack bool) []byte {
	head := uint64(len(place)) << 1
	if takesBack {
		head |= 1
	}
	dst = binary.AppendUvarint(dst, head)
	dst = binary.AppendUvarint(dst, uint64(len(row)))
	return append(append(dst, place...), row...)
}

func readRow(b []byte) (place, row []byte, takesBack bool, rest []byte, ok bool) {
	head, n := binary.Uvarint(b)
	if n <= 0 {
		return nil, nil, false, nil, false
	}
	b = b[n:]
	size, n := binary.Uvarint(b)
	if n <= 0 || head>>1 > uint64(len(b)) || size > uint64(len(b)) || uint64(n)+head>>1+size > uint64(len(b)) {
		return nil, nil, false, nil, false
	}
	b = b[n:]
	place, b = b[:head>>1], b[head>>1:]
	return place, b[:size], head&1 != 0, b[size:], true
}
