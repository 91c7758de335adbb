package expr

import (
	"encoding/binary"

	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// storage identifies the slice that holds a type's values.
type storage uint8

const (
	inBools storage = iota
	inInts
	inReals
	inWides
	inTexts
	inItems
)

func storageOf(t sqltype.Type) storage {
	switch k := t.Kind; {
	case k == sqltype.Boolean, k == sqltype.Null:
		return inBools
	case k.Approximate():
		return inReals
	case k == sqltype.Decimal:
		return inWides
	case k.Text(), k.Blob(), k == sqltype.Variant:
		return inTexts
	case k.Nested():
		return inItems
	}
	return inInts
}

// Vector holds the values of one expression, by physical row. Only the selected rows are valid.
// Strings alias the batch or the program's memory.
type Vector struct {
	Bools []bool
	Ints  []int64
	Reals []float64
	Wides []int128.Int
	Texts []string
	Items []Constant // arrays, maps and rows
	// Valid has one bit per row, least significant first. It is nil if no value is NULL.
	Valid []byte

	valid []byte // the buffer of Valid, kept for reuse
}

// Null reports whether a row's value is NULL.
func (v *Vector) Null(row int32) bool {
	return v.Valid != nil && v.Valid[row>>3]&(1<<(row&7)) == 0
}

// grow makes room for n rows. Bitmaps are whole words, so that they combine by words.
func (v *Vector) grow(s storage, n int) {
	switch s {
	case inBools:
		v.Bools = room(v.Bools, n)
	case inInts:
		v.Ints = room(v.Ints, n)
	case inReals:
		v.Reals = room(v.Reals, n)
	case inWides:
		v.Wides = room(v.Wides, n)
	case inTexts:
		v.Texts = room(v.Texts, n)
	case inItems:
		v.Items = room(v.Items, n)
	}
}

func room[T any](s []T, n int) []T {
	if cap(s) < n {
		if n == 1 {
			return make([]T, 1)
		}
		return make([]T, n, max(n, min(4*n, 1024)))
	}
	return s[:n]
}

func words(n int) int { return (n + 63) / 64 * 8 }

// allValid returns a bitmap with n bits set, for the caller to clear.
func (v *Vector) allValid(n int) []byte {
	v.valid = room(v.valid, words(n))
	for i := range v.valid {
		v.valid[i] = 0xff
	}
	v.Valid = v.valid
	return v.valid
}

func (v *Vector) setNull(row int32) { v.Valid[row>>3] &^= 1 << (row & 7) }

// both makes a result NULL where either operand is, one word at a time.
func (v *Vector) both(a, b []byte, n int) {
	switch {
	case a == nil:
		a = b
	case b != nil:
		v.valid = room(v.valid, words(n))
		for i := 0; i < len(v.valid); i += 8 {
			binary.LittleEndian.PutUint64(v.valid[i:], binary.LittleEndian.Uint64(a[i:])&binary.LittleEndian.Uint64(b[i:]))
		}
		v.Valid = v.valid
		return
	}
	v.Valid = a
}

// copyRow copies one value.
func (v *Vector) copyRow(s storage, from *Vector, row int32) {
	switch s {
	case inBools:
		v.Bools[row] = from.Bools[row]
	case inInts:
		v.Ints[row] = from.Ints[row]
	case inReals:
		v.Reals[row] = from.Reals[row]
	case inWides:
		v.Wides[row] = from.Wides[row]
	case inTexts:
		v.Texts[row] = from.Texts[row]
	case inItems:
		v.Items[row] = from.Items[row]
	}
}

// copyRows copies the listed values.
func (v *Vector) copyRows(s storage, from *Vector, rows []int32) {
	switch s {
	case inInts:
		copyListed(v.Ints, from.Ints, rows)
	case inTexts:
		copyListed(v.Texts, from.Texts, rows)
	default:
		for _, row := range rows {
			v.copyRow(s, from, row)
		}
	}
}

func copyListed[T any](dst, src []T, rows []int32) {
	for _, row := range rows {
		dst[row] = src[row]
	}
}
