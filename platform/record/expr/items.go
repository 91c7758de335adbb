package expr

import (
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// Nested values are trees of Constants. Their parts are in the program's memory, and are valid until the next batch.

// parts allocates the parts of a nested value.
func (e *Eval) parts(n int) []Constant {
	if len(e.items)+n > cap(e.items) { // earlier parts keep the old memory
		e.items = make([]Constant, 0, max(2*cap(e.items), n, 256))
	}
	from := len(e.items)
	e.items = e.items[:from+n]
	out := e.items[from : from+n : from+n]
	clear(out)
	return out
}

// read returns one value of a column.
func (e *Eval) read(c *frame.Column, i int) Constant {
	if c.Null(i) {
		return Constant{Null: true}
	}
	switch c.Type.Kind {
	case schema.Bool:
		return Constant{Int: int64(truth(c.Bool(i)))}
	case schema.Float32, schema.Float64:
		return Constant{Real: c.FloatAt(i)}
	case schema.Decimal:
		return Constant{Wide: sqlvalue.DecimalAt(c, i)}
	case schema.Utf8, schema.Binary:
		return Constant{Text: c.StringAt(i)}
	case schema.Struct:
		out := Constant{Parts: e.parts(len(c.Children))}
		for f := range c.Children {
			out.Parts[f] = e.read(&c.Children[f], i)
		}
		return out
	case schema.List:
		from, to := c.Span(i)
		e.spend((to - from) * constantBytes)
		out := Constant{Parts: e.parts(to - from)}
		for at := range out.Parts {
			out.Parts[at] = e.read(&c.Children[0], from+at)
		}
		return out
	case schema.Map:
		from, to := c.Span(i)
		e.spend(2 * (to - from) * constantBytes)
		out := Constant{Parts: e.parts(2 * (to - from))}
		entries := c.Children[0].Children
		for at := range to - from {
			out.Parts[2*at], out.Parts[2*at+1] = e.read(&entries[0], from+at), e.read(&entries[1], from+at)
		}
		return out
	}
	return Constant{Int: c.IntAt(i)}
}

// itemColumn writes nested values as a column.
func (v *Vector) itemColumn(t *schema.Type, rows int, sel []int32, keep *batch.Batch) frame.Column {
	s := schema.Must(schema.New(schema.Field{Name: "v", Type: *t})) // the type is already part of a schema
	b := frame.NewBuilder(s)
	next := 0
	put := func(row int32) {
		for ; next < int(row); next++ {
			b.Column(0).AppendNull()
		}
		next++
		if v.Null(row) {
			b.Column(0).AppendNull()
			return
		}
		write(b.Column(0), &v.Items[row])
	}
	if !slices.IsSorted(sel) {
		sel = slices.Sorted(slices.Values(sel))
	}
	walk(rows, sel, put)
	for ; next < rows; next++ {
		b.Column(0).AppendNull()
	}
	buf := batch.NewBuffer(b.Size())
	keep.Keep(buf)
	b.WriteTo(buf.Bytes)
	columns, _, err := frame.Decode(s, buf.Bytes)
	if err != nil {
		panic("expr: cannot decode a newly encoded block: " + err.Error())
	}
	columns[0].Type = t
	return columns[0]
}

func write(c *frame.ColumnBuilder, v *Constant) {
	if v.Null {
		c.AppendNull()
		return
	}
	switch t := c.Type(); t.Kind {
	case schema.Bool:
		c.AppendBool(v.Int != 0)
	case schema.Float32, schema.Float64:
		sqlvalue.AppendFloat(c, v.Real)
	case schema.Decimal:
		c.AppendDecimal(v.Wide.Hi, v.Wide.Lo)
	case schema.Utf8, schema.Binary:
		c.AppendString(v.Text)
	case schema.Struct:
		c.AppendStruct()
		for i := range v.Parts {
			write(c.Child(i), &v.Parts[i])
		}
	case schema.List:
		c.AppendList()
		for i := range v.Parts {
			write(c.Child(0), &v.Parts[i])
		}
	case schema.Map:
		c.AppendMap()
		for i := 0; i+1 < len(v.Parts); i += 2 {
			c.AppendEntry()
			write(c.MapKey(), &v.Parts[i])
			write(c.MapValue(), &v.Parts[i+1])
		}
	default:
		c.AppendInt(v.Int) // in the width of the column's type
	}
}

// item returns a row's value.
func (v *Vector) item(s storage, row int32) Constant {
	if v.Null(row) {
		return Constant{Null: true}
	}
	switch s {
	case inBools:
		return Constant{Int: int64(truth(v.Bools[row]))}
	case inReals:
		return Constant{Real: v.Reals[row]}
	case inWides:
		return Constant{Wide: v.Wides[row]}
	case inTexts:
		return Constant{Text: v.Texts[row]}
	case inItems:
		return v.Items[row]
	}
	return Constant{Int: v.Ints[row]}
}

// put sets a row to a value that is not NULL.
func (v *Vector) put(s storage, row int32, c *Constant) {
	switch s {
	case inBools:
		v.Bools[row] = c.Int != 0
	case inInts:
		v.Ints[row] = c.Int
	case inReals:
		v.Reals[row] = c.Real
	case inWides:
		v.Wides[row] = c.Wide
	case inTexts:
		v.Texts[row] = c.Text
	case inItems:
		v.Items[row] = *c
	}
}

// give sets a row's result to a value, which can be NULL.
func (u *unit) give(e *Eval, row int32, c *Constant) {
	if c.Null {
		u.null(e, row)
		return
	}
	u.out.put(u.storage, row, c)
}

// part returns the type of a part of a nested value.
func part(t sqltype.Type, i int) sqltype.Type { return *sqlvalue.PartType(&t, i) }

// appendItem writes a value as text, as CAST does: [a, b], {k=v} and (x, y).
func appendItem(dst []byte, t sqltype.Type, v *Constant) []byte {
	if v.Null {
		return append(dst, "NULL"...)
	}
	if !t.Kind.Nested() {
		s := storageOf(t)
		var one Vector
		one.grow(s, 1)
		one.put(s, 0, v)
		return appendValue(dst, t, &one, 0)
	}
	ends := map[sqltype.Kind]string{sqltype.Array: "[]", sqltype.Map: "{}", sqltype.Multiset: "{}", sqltype.Row: "()"}[t.Kind]
	dst = append(dst, ends[0])
	for i := range v.Parts {
		switch {
		case i == 0:
		case ends == "{}" && i%2 == 1:
			dst = append(dst, '=')
		default:
			dst = append(dst, ", "...)
		}
		dst = appendItem(dst, part(t, i), &v.Parts[i])
	}
	return append(dst, ends[1])
}

// keepsParts reports whether the parts of one nested type are valid for another without conversion.
func keepsParts(from, to sqltype.Type) bool {
	n := 2
	if from.Kind == sqltype.Row {
		if n = len(from.Fields); n != len(to.Fields) {
			return false
		}
	}
	for i := range n {
		a, b := part(from, i), part(to, i)
		if storageOf(a) != storageOf(b) || !keeps(a, b) {
			return false
		}
	}
	return true
}

// castItem casts the parts of a nested value.
func (e *Eval) castItem(u *unit, from, to sqltype.Type, v Constant) (Constant, bool) {
	if v.Null || storageOf(from) == storageOf(to) && keeps(from, to) {
		return v, true
	}
	if !from.Kind.Nested() || !to.Kind.Nested() {
		if (from.Kind == sqltype.TimestampLTZ) == (to.Kind == sqltype.TimestampLTZ) && !from.Kind.Nested() {
			u = &unit{node: u.node, args: u.args} // the time zone is for other parts
		}
		var in, out Vector
		in.grow(storageOf(from), 1)
		out.grow(storageOf(to), 1)
		in.put(storageOf(from), 0, &v)
		ok := e.castValue(u, from, to, &in, &out, 0)
		return out.item(storageOf(to), 0), ok
	}
	out := Constant{Parts: e.parts(len(v.Parts))}
	for i := range v.Parts {
		if from.Kind == sqltype.Row && i >= len(to.Fields) {
			return out, false
		}
		c, ok := e.castItem(u, part(from, i), part(to, i), v.Parts[i])
		if !ok {
			return out, false
		}
		out.Parts[i] = c
	}
	return out, true
}
