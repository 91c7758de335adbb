package expr

import (
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// Callee is a function that is not built in, such as a UDF. It receives whole columns, with all
// rows that require its value.
type Callee interface {
	// Takes lists the argument columns. If a non-nullable argument is NULL, the result is NULL.
	Takes() *schema.Schema
	// Call computes the given rows of the columns, or the first n rows if the list is nil. An error stops the whole
	// program.
	Call(columns []frame.Column, n int, rows []int32, answers *Answers) error
}

// Invoke returns a call of a UDF. Its arguments are cast like those of built-in functions.
func Invoke(name string, varies bool, result sqltype.Type, takes []sqltype.Type, zone string, args ...*Node) (*Node, error) {
	b := binding{name: "the function", args: slices.Clone(args), zone: zone}
	for i, t := range takes {
		if err := b.want(i, t); err != nil {
			return nil, err
		}
	}
	return &Node{Op: OpCall, Name: name, Varies: varies, Type: result.Or(result.Nullable || b.nullable()), Args: b.args}, nil
}

// Calls visits every UDF call.
func (n *Node) Calls(visit func(*Node)) {
	if n == nil {
		return
	}
	if n.Op == OpCall && lookup(n.Name) == nil {
		visit(n)
	}
	for _, a := range n.Args {
		a.Calls(visit)
	}
}

// Answers receives a callee's results.
type Answers struct {
	e *Eval
	c *called
}

// Set copies values. The value at index i belongs to row rows[i], or to row from+i if rows is nil.
func (a *Answers) Set(values *frame.Column, from int, rows []int32) {
	e, out := a.e, &a.c.out
	switch values.Type.Kind {
	case schema.Bool:
		each(values.Length, from, rows, func(i int, row int32) { out.Bools[row] = values.Bool(i) })
	case schema.Int8:
		put(out.Ints, values.Int8s(), from, rows)
	case schema.Int16:
		put(out.Ints, values.Int16s(), from, rows)
	case schema.Int32, schema.Date32:
		put(out.Ints, values.Int32s(), from, rows)
	case schema.Float32:
		put(out.Reals, values.Float32s(), from, rows)
	case schema.Float64:
		put(out.Reals, values.Float64s(), from, rows)
	case schema.Decimal:
		each(values.Length, from, rows, func(i int, row int32) { out.Wides[row] = sqlvalue.DecimalAt(values, i) })
	case schema.Utf8, schema.Binary:
		start := len(e.bytes)
		e.bytes = append(e.bytes, values.Bytes...)
		all, ends := view(e.bytes[start:]), values.Offsets()
		each(values.Length, from, rows, func(i int, row int32) { out.Texts[row] = all[ends[i]:ends[i+1]] })
	case schema.List, schema.Map, schema.Struct:
		each(values.Length, from, rows, func(i int, row int32) { out.Items[row] = e.read(values, i).Clone() })
	default:
		put(out.Ints, values.Int64s(), from, rows)
	}
	if values.HasNulls() {
		each(values.Length, from, rows, func(i int, row int32) {
			if values.Null(i) {
				a.Null(row)
			}
		})
	}
}

// Null sets a row's result to NULL.
func (a *Answers) Null(row int32) {
	a.c.nulls = true
	a.c.out.setNull(row)
}

// Fail fails a row with a reason.
func (a *Answers) Fail(row int32, reason string) { a.e.fail(row, "%s", reason) }

func each(n, from int, rows []int32, f func(i int, row int32)) {
	if rows == nil {
		for i := range n {
			f(i, int32(from+i))
		}
		return
	}
	for i, row := range rows[:n] {
		f(i, row)
	}
}

func put[D int64 | float64, S int8 | int16 | int32 | int64 | float32 | float64](dst []D, src []S, from int, rows []int32) {
	if rows == nil {
		dst = dst[from:][:len(src)]
		for i, v := range src {
			dst[i] = D(v)
		}
		return
	}
	for i, row := range rows[:len(src)] {
		dst[row] = D(src[i])
	}
}
