package packed

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

const cacheLineBytes = 64

// Prefetch loads columns into the CPU cache before the given number of their rows is packed out of order. A batch that
// has waited in a queue is no longer cached, and a sequential pass is several times cheaper than a cache miss per value.
func Prefetch(columns []frame.Column, rows int) {
	for i := range columns {
		if c := &columns[i]; 4*rows >= c.Length {
			touch(c.Values)
			touch(c.Bytes)
		}
	}
}

// touch reads a byte of each cache line. If it were inlined, the compiler would remove the reads.
//
//go:noinline
func touch(b []byte) (sum byte) {
	for at := 0; at < len(b); at += cacheLineBytes {
		sum += b[at]
	}
	return sum
}

// Canonical reports whether packing preserves all values of the columns, so that a copy can replace packing and
// unpacking. It can return false for columns that it would preserve.
func Canonical(columns []frame.Column) bool {
	for i := range columns {
		c := &columns[i]
		if !Canonical(c.Children) {
			return false
		}
		if c.Type.Kind != schema.Float32 && c.Type.Kind != schema.Float64 {
			continue
		}
		for row := range c.Length {
			if v := c.FloatAt(row); math.Float64bits(v) != math.Float64bits(sqlvalue.CanonicalFloat(v)) {
				return false
			}
		}
	}
	return true
}

// FixedSize returns the size of every packed row if all columns are 64-bit integers without NULLs, and otherwise 0.
func (f *Format) FixedSize(columns []frame.Column) int {
	for i := range f.fields {
		if c := &columns[i]; !isWord(c.Type.Kind) || c.Validity != nil || f.added > 0 {
			return 0
		}
	}
	return f.bitmap + 8*len(f.fields)
}

// AppendFixed packs rows that have a FixedSize, column by column. Each row follows a copy of prefix.
func (f *Format) AppendFixed(dst, prefix []byte, columns []frame.Column, rows []int32) []byte {
	if len(rows) == 0 {
		return dst
	}
	start := len(dst)
	dst = f.Append(append(dst, prefix...), columns, int(rows[0]))
	stride := len(dst) - start
	dst = slices.Grow(dst, stride*len(rows))[:start+stride*len(rows)]
	out := dst[start:]
	for filled := stride; filled < len(out); filled *= 2 { // repeats the prefix and the bitmap
		copy(out[filled:], out[:filled])
	}
	for i := range f.fields {
		values, at := columns[i].Int64s(), len(prefix)+f.bitmap+8*i
		for _, row := range rows {
			binary.LittleEndian.PutUint64(out[at:at+8], uint64(values[row]))
			at += stride
		}
	}
	return dst
}
