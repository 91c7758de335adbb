package expr

import (
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/int128"
)

// column binds a unit to the input. A 64-bit column is used without copying.
func (p *Program) column(u *unit) error {
	at := p.input.Index(u.node.Name)
	if at < 0 {
		return fmt.Errorf("column %q not found in the input", u.node.Name)
	}
	t := p.input.Fields[at].Type
	var load func(out *Vector, c *frame.Column)
	switch t.Kind {
	case schema.Bool:
		load = func(out *Vector, c *frame.Column) {
			for i := range out.Bools {
				out.Bools[i] = c.Bool(i)
			}
		}
	case schema.Int8:
		load = func(out *Vector, c *frame.Column) { widen(out.Ints, c.Int8s()) }
	case schema.Int16:
		load = func(out *Vector, c *frame.Column) { widen(out.Ints, c.Int16s()) }
	case schema.Int32, schema.Date32:
		load = func(out *Vector, c *frame.Column) { widen(out.Ints, c.Int32s()) }
	case schema.Int64, schema.Timestamp, schema.DateTime, schema.Time:
		u.view = true
		load = func(out *Vector, c *frame.Column) { out.Ints = c.Int64s() }
	case schema.Float32:
		load = func(out *Vector, c *frame.Column) { widen(out.Reals, c.Float32s()) }
	case schema.Float64:
		u.view = true
		load = func(out *Vector, c *frame.Column) { out.Reals = c.Float64s() }
	case schema.Decimal:
		load = func(out *Vector, c *frame.Column) {
			wides := out.Wides
			values := c.Decimals()[:len(wides)]
			for i := range values {
				wides[i] = int128.Load(&values[i])
			}
		}
	case schema.Utf8, schema.Binary:
		load = loadTexts
	case schema.List, schema.Map, schema.Struct:
		load = func(out *Vector, c *frame.Column) {
			for i := range out.Items {
				out.Items[i] = p.eval.read(c, i)
			}
		}
	default:
		return fmt.Errorf("column %q has type %s, which expressions do not support", u.node.Name, t)
	}
	if storageOf(u.node.Type) != storageOfColumn(t.Kind) {
		return fmt.Errorf("column %q has type %s, but had type %s when the pipeline was planned; apply the pipeline again", u.node.Name, t, u.node.Type.Plain())
	}
	u.run = func(e *Eval, u *unit, _ []int32) {
		c := &e.batch.Columns[at]
		load(&u.out, c)
		u.out.Valid = nil
		if c.Validity == nil {
			return
		}
		u.out.valid = room(u.out.valid, words(e.rows)) // a frame's bitmap need not be whole words
		clear(u.out.valid[copy(u.out.valid, c.Validity):])
		u.out.Valid = u.out.valid
	}
	return nil
}

func storageOfColumn(k schema.Kind) storage {
	switch k {
	case schema.Bool:
		return inBools
	case schema.Float32, schema.Float64:
		return inReals
	case schema.Decimal:
		return inWides
	case schema.Utf8, schema.Binary:
		return inTexts
	case schema.List, schema.Map, schema.Struct:
		return inItems
	}
	return inInts
}

func widen[D int64 | float64, S int8 | int16 | int32 | int64 | float32](dst []D, src []S) {
	for i, v := range src {
		dst[i] = D(v)
	}
}

func loadTexts(out *Vector, c *frame.Column) {
	offsets := c.Offsets()
	if len(offsets) <= 1 {
		return
	}
	all := view(c.Bytes)
	texts := out.Texts[:len(offsets)-1]
	from := offsets[0]
	for i := range texts {
		to := offsets[i+1]
		texts[i] = all[from:to]
		from = to
	}
}

// fill repeats a constant, so that kernels require no special case for it. Its memory is written only once.
func fill(e *Eval, u *unit, _ []int32) {
	v := u.node.Value
	if e.rows <= u.filled {
		return
	}
	u.filled = e.rows
	switch u.storage {
	case inBools:
		repeat(u.out.Bools, v.Int != 0)
	case inInts:
		repeat(u.out.Ints, v.Int)
	case inReals:
		repeat(u.out.Reals, v.Real)
	case inWides:
		repeat(u.out.Wides, v.Wide)
	case inTexts:
		repeat(u.out.Texts, v.Text)
	case inItems:
		repeat(u.out.Items, *v)
	}
	u.out.Valid = nil
	if v.Null {
		clear(u.out.allValid(e.rows))
	}
}

func repeat[T any](dst []T, v T) {
	for i := range dst {
		dst[i] = v
	}
}
