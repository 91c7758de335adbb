// Package hashkey hashes and compares the keys of batch operators one column at a time, without encoding rows. Keys are
// equal by the grouping equality of package sqlvalue. The hashes are never stored or sent.
package hashkey

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// nullWord is hashed in place of NULL.
const nullWord = 0x5bd1e9955bd1e995

// Mix scrambles a word. It is a bijection, so the hash of a single word identifies the word.
func Mix(x uint64) uint64 {
	x = (x ^ x>>32) * 0xd6e8feb86659fd93
	x = (x ^ x>>32) * 0xd6e8feb86659fd93
	return x ^ x>>32
}

// Key hashes the key columns of batches. It reuses its memory.
type Key struct {
	// Columns are the key columns of the last batch.
	Columns []frame.Column

	indexes []int
	scales  []int // at which decimal columns are hashed
	hashes  []uint64
	words   []uint64
}

// New returns the key that consists of the named columns, which must exist.
func New(s *schema.Schema, names []string) *Key {
	k := &Key{Columns: make([]frame.Column, len(names))}
	for _, name := range names {
		at := s.Index(name)
		k.indexes, k.scales = append(k.indexes, at), append(k.scales, s.Fields[at].Type.Scale)
	}
	return k
}

// Align makes two keys with the same number of columns hash equal decimals equally.
func Align(a, b *Key) {
	for i := range a.scales {
		scale := max(a.scales[i], b.scales[i])
		a.scales[i], b.scales[i] = scale, scale
	}
}

// Load sets Columns from all columns of a batch.
func (k *Key) Load(columns []frame.Column) {
	for i, at := range k.indexes {
		k.Columns[i] = columns[at]
	}
}

// Hash loads the key columns and returns the hashes of the listed rows. They are valid until the next call.
func (k *Key) Hash(columns []frame.Column, rows []int32) []uint64 {
	k.Load(columns)
	k.hashes = slices.Grow(k.hashes[:0], len(rows))[:len(rows)]
	k.words = slices.Grow(k.words[:0], len(rows))[:len(rows)]
	hashes := k.hashes
	clear(hashes)
	for i := range k.Columns {
		toWords(k.words, &k.Columns[i], rows, k.scales[i])
		for j, word := range k.words[:len(hashes)] {
			hashes[j] = Mix(hashes[j] + word)
		}
	}
	return hashes
}

// Exact reports whether the hashes of the loaded columns identify their keys.
func (k *Key) Exact() bool { return exact(k.Columns) }

// MayBeTooLong reports whether the encoded key of some row of a batch could exceed key.MaxBytes. An encoded column has
// at most two bytes per byte of its value, and a constant overhead.
func (k *Key) MayBeTooLong(columns []frame.Column) bool {
	const overhead = 16
	k.Load(columns)
	return 2*WidestRow(k.Columns)+overhead*len(k.Columns) > key.MaxBytes
}

// toWords reduces each listed value to 64 bits. Only strings and decimals lose information.
func toWords(words []uint64, c *frame.Column, rows []int32, scale int) {
	words = words[:len(rows)]
	switch kind := c.Type.Kind; {
	case kind.VarLen():
		offsets := c.Offsets()
		for i, r := range rows {
			words[i] = stringWord(c.Bytes[offsets[r]:offsets[r+1]])
		}
	case kind == schema.Decimal:
		for i, r := range rows {
			v, _ := decimalAt(c, r, scale)
			words[i] = v.Lo ^ uint64(v.Hi)*nullWord
		}
	case kind.Width() == 8 && kind != schema.Float64:
		widen(words, c.Int64s(), rows)
	case kind.Width() == 4 && kind != schema.Float32:
		widen(words, c.Int32s(), rows)
	default:
		for i, r := range rows {
			words[i] = wordAt(c, r)
		}
	}
	if c.Validity != nil {
		for i, r := range rows {
			if c.Null(int(r)) {
				words[i] = nullWord
			}
		}
	}
}

func widen[T int32 | int64](words []uint64, values []T, rows []int32) {
	for i, r := range rows {
		words[i] = uint64(values[r])
	}
}

func stringWord(s []byte) uint64 {
	switch n := len(s); {
	case n > 16:
		return xxhash.Sum64(s)
	case n >= 8:
		return Mix(binary.LittleEndian.Uint64(s)+uint64(n)) + binary.LittleEndian.Uint64(s[n-8:])
	}
	word := uint64(1)
	for _, b := range s {
		word = word<<8 | uint64(b)
	}
	return word
}

// wordAt returns a boolean, an integer or a floating-point number in a canonical form.
func wordAt(c *frame.Column, row int32) uint64 {
	switch c.Type.Kind {
	case schema.Bool:
		return uint64(c.Values[row>>3] >> (row & 7) & 1)
	case schema.Float32, schema.Float64:
		return math.Float64bits(sqlvalue.CanonicalFloat(c.FloatAt(int(row))))
	default:
		return uint64(c.IntAt(int(row)))
	}
}

// decimalAt returns a decimal at a scale that is at least its own, or false if it overflows.
func decimalAt(c *frame.Column, row int32, scale int) (int128.Int, bool) {
	v := sqlvalue.DecimalAt(c, int(row))
	if scale == c.Type.Scale {
		return v, true
	}
	return v.Rescale(c.Type.Scale, scale)
}

// Sequence provides the row numbers 0, 1, 2 and so on. The zero value is ready to use.
type Sequence struct{ rows []int32 }

// First returns the first n row numbers, which must not be modified.
func (s *Sequence) First(n int) []int32 {
	for len(s.rows) < n {
		s.rows = append(s.rows, int32(len(s.rows)))
	}
	return s.rows[:n]
}

// Of returns the selected rows of a batch, which must not be modified.
func (s *Sequence) Of(b *batch.Batch) []int32 {
	if b.Sel != nil {
		return b.Sel
	}
	return s.First(b.Len())
}

// nestedSkew is how many times larger than the average the largest nested value is assumed to be.
const nestedSkew = 16

// WidestRow returns an upper bound of the size of a row in bytes. The size of nested values is estimated.
func WidestRow(columns []frame.Column) int {
	total := 0
	for i := range columns {
		switch c := &columns[i]; {
		case c.Type.Kind.VarLen():
			offsets, longest := c.Offsets(), int32(0)
			for j, end := range offsets[1:] {
				longest = max(longest, end-offsets[j])
			}
			total += int(longest) + 4
		case c.Type.Kind.Nested():
			total += nestedSkew * c.Size() / max(c.Length, nestedSkew)
		default:
			total += max(c.Type.Kind.Width(), 1)
		}
	}
	return total
}
