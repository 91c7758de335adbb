package frame

import (
	"encoding/binary"
	"slices"
)

// AppendRows appends the values that rows lists, as AppendFrom would one by one.
func (c *ColumnBuilder) AppendRows(col *Column, rows []int32) {
	switch kind := col.Type.Kind; {
	case len(rows) == 0:
		return
	case kind.VarLen() && col.Validity == nil:
		offsets, end := extend(&c.values, len(rows)*4), len(c.bytes)
		extend(&c.bytes, selectedBytes(col, rows, len(rows)))
		gatherStrings(offsets, c.bytes, end, col, rows)
	case kind.VarLen():
		offsets := extend(&c.values, len(rows)*4)
		src, end := col.Offsets(), len(c.bytes)
		extend(&c.bytes, selectedBytes(col, rows, len(rows)))
		for i, r := range rows {
			binary.LittleEndian.PutUint32(offsets[i*4:], uint32(end))
			if !col.Null(int(r)) {
				end += copy(c.bytes[end:], col.Bytes[src[r]:src[r+1]])
			}
		}
	case kind.Width() > 0:
		values := extend(&c.values, len(rows)*kind.Width())
		gatherFixed(values, col, rows, len(rows))
		if col.Validity != nil {
			clearNulls(values, kind.Width(), col, rows, len(rows))
		}
	default:
		for _, r := range rows {
			c.AppendFrom(col, int(r))
		}
		return
	}
	c.appendValidity(col, rows, 0, len(rows))
}

// AppendRange appends the values from index from up to, but not including, index to, as AppendFrom would one by one.
func (c *ColumnBuilder) AppendRange(col *Column, from, to int) {
	switch kind := col.Type.Kind; {
	case from == to:
		return
	case kind.VarLen() && col.Validity == nil:
		src := col.Offsets()
		offsets, shift := extend(&c.values, (to-from)*4), int32(len(c.bytes))-src[from]
		for i, start := range src[from:to] {
			binary.LittleEndian.PutUint32(offsets[i*4:], uint32(start+shift))
		}
		copy(extend(&c.bytes, int(src[to]-src[from])), col.Bytes[src[from]:])
	case kind.Width() > 0:
		width := kind.Width()
		values := extend(&c.values, (to-from)*width)
		copy(values, col.Values[from*width:to*width])
		for i := from; col.Validity != nil && i < to; i++ {
			if col.Null(i) {
				clear(values[(i-from)*width:][:width])
			}
		}
	default:
		for i := from; i < to; i++ {
			c.AppendFrom(col, i)
		}
		return
	}
	c.appendValidity(col, nil, from, to-from)
}

// AppendDecimals appends the unscaled values that rows lists, or all if it is nil, to a decimal column.
func (c *ColumnBuilder) AppendDecimals(values []int64, rows []int32) {
	n := len(values)
	if rows != nil {
		n = len(rows)
	}
	out := decimalBytes(extend(&c.values, n*16))
	for i := range out {
		v := values[at(rows, i)]
		binary.LittleEndian.PutUint64(out[i][:8], uint64(v))
		binary.LittleEndian.PutUint64(out[i][8:], uint64(v>>63))
	}
	c.appendValidity(&Column{}, nil, 0, n)
}

// Reserve makes room for the given number of further values, whose strings have the given total size.
func (c *ColumnBuilder) Reserve(values, bytes int) {
	if kind := c.typ.Kind; kind.VarLen() {
		c.values, c.bytes = slices.Grow(c.values, (values+1)*4), slices.Grow(c.bytes, bytes)
	} else {
		c.values = slices.Grow(c.values, values*kind.Width())
	}
}

// appendValidity completes the append of n values of col: those that rows lists or, if it is nil, those from first on.
func (c *ColumnBuilder) appendValidity(col *Column, rows []int32, first, n int) {
	if c.validity == nil && (col.Validity == nil || !c.typ.Nullable) {
		c.length += n
		return
	}
	for i := range n {
		if col.Null(first + at(rows, i)) {
			c.absent()
		} else {
			c.present()
		}
	}
}

// extend lengthens a buffer by n bytes of undefined content and returns them. The capacity at least doubles when it
// grows, so that large columns are copied only a few times.
func extend(b *[]byte, n int) []byte {
	at := len(*b)
	if cap(*b)-at < n {
		*b = slices.Grow(*b, max(n, at))
	}
	*b = (*b)[:at+n]
	return (*b)[at:]
}
