package iceberg

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"unicode/utf8"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/format/typed"
	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// Bounds and partition values are encoded as single values. Integers and times have four or eight bytes, little-endian.
// Strings and bytes are unchanged. Decimals are big-endian two's complement, in the minimum number of bytes.

// width returns the size in bytes of a fixed-width numeric encoding, or 0.
func (t typ) width() int {
	switch t.Name {
	case "boolean":
		return 1
	case "int", "date", "float":
		return 4
	case "long", "time", "timestamp", "timestamptz", "double":
		return 8
	}
	return 0
}

func appendInt(dst []byte, width int, v int64) []byte {
	switch width {
	case 1:
		return append(dst, byte(v))
	case 4:
		return binary.LittleEndian.AppendUint32(dst, uint32(v))
	}
	return binary.LittleEndian.AppendUint64(dst, uint64(v))
}

func appendDecimal(dst []byte, v int128.Int) []byte {
	var all [16]byte
	size := typed.PutBigEndian(&all, v)
	return append(dst, all[16-size:]...)
}

// appendSingle writes a value of a column.
func (t typ) appendSingle(dst []byte, c *frame.Column, row int) []byte {
	switch {
	case t.Name == "boolean":
		if c.Bool(row) {
			return append(dst, 1)
		}
		return append(dst, 0)
	case t.Name == decimalType:
		return appendDecimal(dst, sqlvalue.DecimalAt(c, row))
	case t.width() > 0:
		return appendInt(dst, t.width(), c.IntAt(row))
	}
	return append(dst, c.BytesAt(row)...)
}

// integer decodes a single value that is an integer.
func integer(single []byte) int64 {
	switch len(single) {
	case 1:
		return int64(single[0])
	case 4:
		return int64(int32(binary.LittleEndian.Uint32(single)))
	case 8:
		return int64(binary.LittleEndian.Uint64(single))
	}
	return 0
}

// compare orders single values of a type.
func (t typ) compare(a, b []byte) int {
	if t.Name == decimalType {
		x, _ := typed.BigEndian(a) // a column's decimals have at most 128 bits
		y, _ := typed.BigEndian(b)
		return x.Cmp(y)
	}
	if t.width() > 0 {
		return cmp.Compare(integer(a), integer(b))
	}
	return bytes.Compare(a, b)
}

// maxBound is the number of characters or bytes in the bound of a string, as in Iceberg's own library.
const maxBound = 16

// bounds converts the minimum and maximum in a Parquet column's statistics to single values. Nil means unknown.
func (t typ) bounds(least, most []byte) (lower, upper []byte) {
	if least == nil || most == nil || t.Name == uuidType { // engines disagree about the order of UUIDs
		return nil, nil
	}
	switch t.Name {
	case decimalType:
		return t.decimalBound(least), t.decimalBound(most)
	case "float":
		low, high := math.Float32frombits(binary.LittleEndian.Uint32(least)), math.Float32frombits(binary.LittleEndian.Uint32(most))
		if math.IsNaN(float64(low)) || math.IsNaN(float64(high)) {
			return nil, nil // NaN is not a valid bound
		}
		if low == 0 { // according to the statistics, the file can contain both zeros
			least = binary.LittleEndian.AppendUint32(nil, 1<<31)
		}
		if high == 0 {
			most = make([]byte, 4)
		}
	case "double":
		low, high := math.Float64frombits(binary.LittleEndian.Uint64(least)), math.Float64frombits(binary.LittleEndian.Uint64(most))
		if math.IsNaN(low) || math.IsNaN(high) {
			return nil, nil
		}
		if low == 0 {
			least = binary.LittleEndian.AppendUint64(nil, 1<<63)
		}
		if high == 0 {
			most = make([]byte, 8)
		}
	case "string":
		return prefix(least, maxBound), above(most)
	case "binary":
		return least[:min(len(least), maxBound)], aboveBytes(most)
	}
	return least, most
}

// decimalBound converts a decimal from Parquet's encoding, which is an integer or big-endian bytes.
func (t typ) decimalBound(b []byte) []byte {
	v := int128.Of(integer(b))
	if t.Precision > 18 {
		v, _ = typed.BigEndian(b)
	}
	return appendDecimal(nil, v)
}

// prefix returns the first characters of a string.
func prefix(text []byte, signs int) []byte {
	at := 0
	for ; signs > 0 && at < len(text); signs-- {
		_, size := utf8.DecodeRune(text[at:])
		at += size
	}
	return text[:at]
}

// above returns a short upper bound for a string, or nil if there is none.
func above(text []byte) []byte {
	cut := prefix(text, maxBound)
	if len(cut) == len(text) {
		return text
	}
	for len(cut) > 0 {
		r, size := utf8.DecodeLastRune(cut)
		cut = cut[:len(cut)-size]
		if r++; r == 0xd800 {
			r = 0xe000 // skip the surrogates, which are not characters
		}
		if r <= utf8.MaxRune {
			return utf8.AppendRune(bytes.Clone(cut), r)
		}
	}
	return nil
}

func aboveBytes(b []byte) []byte {
	if len(b) <= maxBound {
		return b
	}
	for cut := bytes.Clone(b[:maxBound]); len(cut) > 0; cut = cut[:len(cut)-1] {
		if cut[len(cut)-1]++; cut[len(cut)-1] > 0 {
			return cut
		}
	}
	return nil
}
