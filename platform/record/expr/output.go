package expr

import (
	"unsafe"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
)

// Column converts a vector to an ABI column, in memory that the batch owns. Rows outside the
// selection have unspecified values.
func (v *Vector) Column(t *schema.Type, rows int, sel []int32, keep *batch.Batch) frame.Column {
	out := frame.Column{Type: t, Length: rows}
	if v.Valid != nil {
		buf := batch.NewBuffer((rows + 7) / 8)
		copy(buf.Bytes, v.Valid)
		keep.Keep(buf)
		out.Validity = buf.Bytes
	}
	if t.Kind.Nested() {
		return v.itemColumn(t, rows, sel, keep)
	}
	if t.Kind.VarLen() {
		v.textColumn(&out, rows, sel, keep)
		return out
	}
	if t.Kind == schema.Bool {
		buf := batch.NewBuffer((rows + 7) / 8)
		packBools(buf.Bytes, v.Bools[:rows])
		keep.Keep(buf)
		out.Values = buf.Bytes
		return out
	}
	buf := batch.NewBuffer(rows * t.Kind.Width())
	keep.Keep(buf)
	out.Values = buf.Bytes
	switch t.Kind {
	case schema.Int8:
		shrink(out.Int8s(), v.Ints)
	case schema.Int16:
		shrink(out.Int16s(), v.Ints)
	case schema.Int32, schema.Date32:
		shrink(out.Int32s(), v.Ints)
	case schema.Float32:
		shrink(out.Float32s(), v.Reals)
	case schema.Float64:
		copy(out.Float64s(), v.Reals)
	case schema.Decimal:
		values := out.Decimals()
		for i, w := range v.Wides[:len(values)] {
			w.Store(&values[i])
		}
	default:
		copy(out.Int64s(), v.Ints)
	}
	return out
}

func shrink[D int8 | int16 | int32 | float32, S int64 | float64](dst []D, src []S) {
	src = src[:len(dst)]
	for i, v := range src {
		dst[i] = D(v)
	}
}

// textColumn copies the strings of the selected rows, which can be in any order. All other rows are empty.
func (v *Vector) textColumn(out *frame.Column, rows int, sel []int32, keep *batch.Batch) {
	ends := batch.NewBuffer((rows + 1) * 4)
	keep.Keep(ends)
	out.Values = ends.Bytes
	clear(out.Values)
	if rows == 0 {
		return
	}
	offsets := out.Offsets()
	if sel == nil && v.Valid == nil {
		bytes := concatenate(v.Texts[:rows], offsets[1:])
		keep.Keep(bytes)
		out.Bytes = bytes.Bytes
		return
	}
	walk(rows, sel, func(i int32) {
		if !v.Null(i) {
			offsets[i+1] = int32(len(v.Texts[i]))
		}
	})
	for i := range rows {
		offsets[i+1] += offsets[i]
	}
	bytes := batch.NewBuffer(int(offsets[rows]))
	keep.Keep(bytes)
	out.Bytes = bytes.Bytes
	walk(rows, sel, func(i int32) {
		if !v.Null(i) {
			copy(out.Bytes[offsets[i]:], v.Texts[i])
		}
	})
}

// concatenate copies one or more strings to a buffer, and sets the end of each.
func concatenate(texts []string, ends []int32) *batch.Buffer {
	ends = ends[:len(texts)]
	size := 0
	for i, s := range texts {
		size += len(s)
		ends[i] = int32(size)
	}
	buf := batch.NewBuffer(size)
	out, first, repeats := buf.Bytes, texts[0], 1
	// Constants and formatted dates are the same string in many rows.
	for repeats < len(texts) && len(texts[repeats]) == len(first) && unsafe.StringData(texts[repeats]) == unsafe.StringData(first) {
		repeats++
	}
	at := copy(out, first)
	for end := repeats * len(first); at < end; {
		at += copy(out[at:end], out[:at])
	}
	for _, s := range texts[repeats:] {
		at += copy(out[at:], s)
	}
	return buf
}

func walk(rows int, sel []int32, f func(i int32)) {
	if sel == nil {
		for i := range int32(rows) {
			f(i)
		}
		return
	}
	for _, i := range sel {
		f(i)
	}
}

// packBools writes a bit for each value.
func packBools(bits []byte, values []bool) {
	for ; len(values) >= 8; bits, values = bits[1:], values[8:] {
		b := values[:8]
		bits[0] = byte(truth(b[0]) | truth(b[1])<<1 | truth(b[2])<<2 | truth(b[3])<<3 | truth(b[4])<<4 | truth(b[5])<<5 | truth(b[6])<<6 | truth(b[7])<<7)
	}
	clear(bits)
	for i, b := range values {
		bits[0] |= byte(truth(b)) << i
	}
}
