package parquet

import (
	"errors"
	"io"
	"math"
	"slices"
	"unicode/utf8"

	pq "github.com/parquet-go/parquet-go"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/int128"
)

// values are the values of a page or of a dictionary.
type values struct {
	column frame.Column
	narrow []int64 // decimals that are widened only when they are appended; column then has no values
	widest int     // length of the longest string
}

// converter turns the non-null values of a page into a column. The column can share the page's memory.
type converter struct {
	values values

	builder, nullable *frame.Builder
	hasNull           bool // nullable holds the current values
	offsets           []int32
	words             []int64
	padded            []byte
}

func resetBuilder(b **frame.Builder, t *schema.Type) *frame.ColumnBuilder {
	if *b == nil {
		*b = frame.NewBuilder(&schema.Schema{Fields: []schema.Field{{Type: *t}}})
	}
	(*b).Reset()
	return (*b).Column(0)
}

// withNull returns the values followed by NULL.
func (c *converter) withNull() values {
	if !c.hasNull {
		to := resetBuilder(&c.nullable, c.values.column.Type)
		to.AppendRange(&c.values.column, 0, c.values.column.Length)
		to.AppendNull()
		c.hasNull = true
	}
	return values{column: c.nullable.Columns()[0], widest: c.values.widest}
}

// padStrings lets the last strings of a small dictionary be copied as fast as the others; see frame.ShortString.
func (c *converter) padStrings() {
	if bytes := &c.values.column.Bytes; len(*bytes) > 0 && len(*bytes) < 32*frame.ShortString {
		c.padded = append(append(c.padded[:0], *bytes...), make([]byte, frame.ShortString)...)
		*bytes = c.padded
	}
}

// convert sets c.values. dense is set if each value belongs to exactly one row, and each row has one.
func (c *converter) convert(r *rows, n *node, page pq.Page, dense bool) error {
	c.values, c.hasNull = values{}, false
	data, width := page.Data(), n.column.Kind.Width()
	switch {
	case n.do == int32s && n.ints.Unscaled() && width == 4:
		c.values.column = frame.Fixed(n.column, data.Int32(), nil)
	case n.do == int64s && n.ints.Unscaled() && width == 8:
		c.values.column = frame.Fixed(n.column, data.Int64(), nil)
	case n.do == int32s && n.ints.Unscaled() && n.column.Kind == schema.Decimal:
		return convertDecimals(c, n.column, data.Int32())
	case n.do == int64s && n.ints.Unscaled() && n.column.Kind == schema.Decimal:
		if dense {
			c.values = values{column: frame.Column{Type: n.column, Length: len(data.Int64())}, narrow: data.Int64()}
			return checkDecimals(n.column, data.Int64())
		}
		return convertDecimals(c, n.column, data.Int64())
	case n.do == doubles:
		c.values.column = frame.Fixed(n.column, data.Double(), nil)
	case n.do == text:
		bytes, offsets := data.ByteArray()
		return c.convertStrings(n.column, bytes, offsets)
	default:
		return c.convertEach(r, n, page)
	}
	return nil
}

// maxInt64Digits is the largest precision whose limit fits in an int64.
const maxInt64Digits = 18

func checkDecimals[T int32 | int64](t *schema.Type, unscaled []T) error {
	if t.Precision > maxInt64Digits {
		return nil
	}
	limit := int128.Pow10(t.Precision).Lo - 1
	for _, v := range unscaled {
		if uint64(int64(v))+limit > 2*limit {
			return errRowByRow
		}
	}
	return nil
}

func convertDecimals[T int32 | int64](c *converter, t *schema.Type, unscaled []T) error {
	c.words = slices.Grow(c.words[:0], 2*len(unscaled))[:2*len(unscaled)]
	words := c.words
	for i, v := range unscaled {
		words[2*i], words[2*i+1] = int64(v), int64(v)>>63
	}
	c.values.column = frame.Fixed(t, words, nil)
	c.values.column.Length = len(unscaled)
	return checkDecimals(t, unscaled)
}

func (c *converter) convertStrings(t *schema.Type, bytes []byte, offsets []uint32) error {
	if len(offsets) == 0 {
		offsets = []uint32{0}
	}
	bytes = bytes[:offsets[len(offsets)-1]]
	if len(bytes) > math.MaxInt32 || !utf8.Valid(bytes[offsets[0]:]) {
		return errRowByRow
	}
	c.offsets = slices.Grow(c.offsets[:0], len(offsets))[:len(offsets)]
	previous, widest := offsets[0], uint32(0)
	for i, offset := range offsets {
		if int(offset) < len(bytes) && !utf8.RuneStart(bytes[offset]) { // a character spans two values
			return errRowByRow
		}
		c.offsets[i], widest, previous = int32(offset), max(widest, offset-previous), offset
	}
	c.values = values{column: frame.VarLen(t, c.offsets, bytes, nil), widest: int(widest)}
	return nil
}

// convertEach converts the values one by one, as the row reader does.
func (c *converter) convertEach(r *rows, n *node, page pq.Page) error {
	own := *n
	own.col = resetBuilder(&c.builder, n.column)
	buffer, from := r.leaves[n.leaf].values, page.Values()
	for {
		count, err := from.ReadValues(buffer)
		for i := range buffer[:count] {
			if r.rowBytes = 0; !buffer[i].IsNull() {
				r.scalar(&own, &buffer[i])
			}
			c.values.widest = max(c.values.widest, r.rowBytes)
		}
		switch {
		case r.failed != nil:
			return errRowByRow
		case errors.Is(err, io.EOF):
			c.values.column = c.builder.Columns()[0]
			return nil
		case err != nil:
			return err
		}
	}
}
