package batch

import (
	"bytes"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
)

// LastPerKey keeps only the last row of each key in a batch. It reuses its memory and is not safe for
// concurrent use.
type LastPerKey struct {
	keyer *Keyer
	// hashes are computed from the keys, because the hashes that a batch carries may be for other columns.
	hashes     []uint64
	entries    []newestEntry
	generation uint32
	last       []int32
}

type newestEntry struct {
	generation uint32
	at         int32 // in the batch
}

const leastNewest = 64

// NewLastPerKey returns a LastPerKey for a schema and key.
func NewLastPerKey(s *schema.Schema, columns []string) (*LastPerKey, error) {
	k, err := NewKeyer(s, columns)
	return &LastPerKey{keyer: k}, err
}

// Of returns the last row of each key, in order. It takes the caller's reference to b and returns a
// reference to the result. Refuse is as in Keyer.EncodeFitting.
func (n *LastPerKey) Of(b *Batch, refuse func(reason string, b *Batch, row int) error) (*Batch, error) {
	b, err := n.keyer.EncodeFitting(b, refuse)
	if err != nil {
		return nil, err
	}
	keys := &n.keyer.Keys
	n.hashes = key.HashAll(keys, n.hashes)
	n.begin(len(n.hashes))
	n.last = n.last[:0]
	mask := uint64(len(n.entries) - 1)
	for i := len(n.hashes) - 1; i >= 0; i-- {
		at := n.hashes[i] & mask
		for n.entries[at].generation == n.generation && !n.same(keys, int(n.entries[at].at), i) {
			at = (at + 1) & mask
		}
		if e := &n.entries[at]; e.generation != n.generation {
			*e = newestEntry{n.generation, int32(i)}
			n.last = append(n.last, int32(i))
		}
	}
	if len(n.last) == b.Len() {
		return b, nil
	}
	v := b.View()
	sel := v.Select(len(n.last))
	for i, at := range n.last {
		sel[len(sel)-1-i] = int32(b.Row(int(at)))
	}
	return v, nil
}

// AppendHashes appends the key hashes of the rows that Of has last returned, in any order.
func (n *LastPerKey) AppendHashes(to []uint64) []uint64 {
	for _, at := range n.last {
		to = append(to, n.hashes[at])
	}
	return to
}

func (n *LastPerKey) same(keys *key.Keys, a, b int) bool {
	return n.hashes[a] == n.hashes[b] && bytes.Equal(keys.Key(a), keys.Key(b))
}

func (n *LastPerKey) begin(rows int) {
	size := leastNewest
	for size < 2*rows {
		size *= 2
	}
	if len(n.entries) < size {
		n.entries, n.generation = make([]newestEntry, size), 0
	}
	if n.generation++; n.generation == 0 { // wrapped: old entries would look new
		clear(n.entries)
		n.generation = 1
	}
}
