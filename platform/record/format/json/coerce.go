package json

import (
	"bytes"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format/scalar"
	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// coerce appends an invalid value that Flink's JSON format converts, and reports whether it did. Without it, a lenient
// decoder would silently return NULL where Flink returns a value.
func (d *Decoder) coerce(n *node) bool {
	c, kind := d.blanks(), n.typ.Kind
	if c == '-' || c-'0' <= 9 {
		t, err := d.number()
		return err == nil && (kind == schema.Int32 || kind == schema.Int64) && appendTruncated(n, t)
	}
	if c != '"' {
		return false
	}
	t, _, err := d.text()
	if err != nil {
		return false
	}
	t = bytes.TrimSpace(t)
	switch {
	case kind == schema.Bool:
		v, ok := scalar.ParseBool(t)
		if ok {
			n.col.AppendBool(v)
		}
		return ok
	case kind.Integer(), kind == schema.Decimal, kind == schema.Float32, kind == schema.Float64:
		t, reason := d.numbers.Plain(t)
		_, p := sqlvalue.FloorDecimal(t, int128.MaxDigits, 0) // excludes spellings that only Go accepts, such as inf
		return reason == "" && p != sqlvalue.NotANumber && d.numberText(n, d.pos, t) == nil
	}
	return false
}

// appendTruncated appends the integer part of a number, and reports whether it is in range.
func appendTruncated(n *node, number []byte) bool {
	magnitude, negative := bytes.CutPrefix(number, []byte("-"))
	whole, p := sqlvalue.FloorDecimal(magnitude, int128.MaxDigits, 0)
	if negative {
		whole = whole.Neg()
	}
	v, ok := whole.Int64()
	return p == "" && ok && n.col.AppendInt(v)
}
