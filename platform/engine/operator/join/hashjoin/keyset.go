package hashjoin

import (
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
)

// A keySet can have keySetBits per row, which indexBytes includes. A small table gets sparseBits per row in addition, up to
// maxSparseBits.
const (
	keySetBits    = 24
	sparseBits    = 4096
	maxSparseBits = 8 << 20
)

// keySet is a bitmap of the values in an integer key column of a table. It rejects probe rows before they are hashed. It is
// smaller than the buckets, and sorted input reads it sequentially.
type keySet struct {
	column int
	first  int64
	words  []uint64 // the last one is zero
}

// newKeySet returns the set of the first key column whose range is small enough, or nil.
func newKeySet(keys []frame.Column, nullsMatch []int) (s *keySet) {
	for i := range keys {
		switch c := &keys[i]; {
		case c.Length == 0 || slices.Contains(nullsMatch, i):
		case c.Type.Kind == schema.Int64:
			s = keySetOf(i, c.Int64s())
		case c.Type.Kind == schema.Int32:
			s = keySetOf(i, c.Int32s())
		}
		if s != nil {
			break
		}
	}
	return s
}

// keySetOf also adds the placeholders of NULL. That is harmless, because the hash table decides which rows match.
func keySetOf[T int32 | int64](column int, values []T) *keySet {
	first, rows := int64(slices.Min(values)), uint64(len(values))
	span := uint64(int64(slices.Max(values)) - first)
	if span > keySetBits*rows+min(sparseBits*rows, maxSparseBits) {
		return nil
	}
	s := &keySet{column: column, first: first, words: make([]uint64, span/64+2)}
	for _, v := range values {
		bit := uint64(int64(v) - first)
		s.words[bit/64] |= 1 << (bit % 64)
	}
	return s
}

// filter returns the listed rows that may have a partner. It can write them to out, which must be as long as rows.
func (s *keySet) filter(out []int32, keys []frame.Column, rows []int32) []int32 {
	switch c := &keys[s.column]; c.Type.Kind {
	case schema.Int64:
		return members(s, out, c.Int64s(), rows)
	case schema.Int32:
		return members(s, out, c.Int32s(), rows)
	default:
		return rows
	}
}

func members[T int32 | int64](s *keySet, out []int32, values []T, rows []int32) []int32 {
	n, first, words := 0, s.first, s.words
	for _, row := range rows {
		bit := uint64(int64(values[row]) - first)
		out[n] = row
		n += int(words[min(bit/64, uint64(len(words)-1))] >> (bit % 64) & 1)
	}
	return out[:n]
}
