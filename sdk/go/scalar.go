package weir

import (
	"errors"
	"reflect"
	"slices"
	"unsafe"

	"github.com/weirstream/weir/sdk/go/internal/abi"
	"github.com/weirstream/weir/sdk/go/internal/guest"
	"github.com/weirstream/weir/sdk/go/internal/record"
	"github.com/weirstream/weir/sdk/go/internal/wire"
)

// result is the output row of a scalar function.
type result[R any] struct {
	Value R `weir:"value,struct"`
}

// Rows of unnamed arguments.
type (
	one[A any] struct {
		A A `weir:"a,struct"`
	}
	two[A, B any] struct {
		A A `weir:"a,struct"`
		B B `weir:"b,struct"`
	}
	three[A, B, C any] struct {
		A A `weir:"a,struct"`
		B B `weir:"b,struct"`
		C C `weir:"c,struct"`
	}
)

// Scalar declares a scalar function for SQL: CREATE FUNCTION upper(s STRING) RETURNS STRING LANGUAGE
// WASM AS 'texts.wasm#upper'. If the argument is a struct, each field is a SQL argument. A NULL
// argument makes the result NULL, unless the argument is a pointer or a Null.
func Scalar[A, R any](name string, fn func(A) (R, error), opts ...FunctionOption) *Function {
	if record.IsRow(reflect.TypeFor[A]()) {
		return scalar(name, opts, func(rows []A, out []result[R]) (int, error) {
			for i := range rows {
				guest.Progress++
				v, err := fn(rows[i])
				if err != nil {
					return i, err
				}
				out[i].Value = v
			}
			return len(rows), nil
		})
	}
	return scalar(name, opts, func(rows []one[A], out []result[R]) (int, error) {
		for i := range rows {
			guest.Progress++
			v, err := fn(rows[i].A)
			if err != nil {
				return i, err
			}
			out[i].Value = v
		}
		return len(rows), nil
	})
}

// Scalar2 is Scalar with two arguments.
func Scalar2[A, B, R any](name string, fn func(A, B) (R, error), opts ...FunctionOption) *Function {
	return scalar(name, opts, func(rows []two[A, B], out []result[R]) (int, error) {
		for i := range rows {
			guest.Progress++
			v, err := fn(rows[i].A, rows[i].B)
			if err != nil {
				return i, err
			}
			out[i].Value = v
		}
		return len(rows), nil
	})
}

// Scalar3 is Scalar with three arguments. For more arguments, use a struct.
func Scalar3[A, B, C, R any](name string, fn func(A, B, C) (R, error), opts ...FunctionOption) *Function {
	return scalar(name, opts, func(rows []three[A, B, C], out []result[R]) (int, error) {
		for i := range rows {
			guest.Progress++
			v, err := fn(rows[i].A, rows[i].B, rows[i].C)
			if err != nil {
				return i, err
			}
			out[i].Value = v
		}
		return len(rows), nil
	})
}

// loop calls a function for rows, and returns how many produced a value. Each loop is defined where the function's
// argument types are known, because in a module a call costs more than most of the work per row.
type loop[A, R any] func(rows []A, out []result[R]) (int, error)

// values runs a function that takes one row at a time.
type values[A, R any] struct {
	loop   loop[A, R]
	in     *record.Columns
	gives  *record.Columns
	out    *guest.Output
	rows   []A
	made   []result[R]
	causes []uint32
	fixed  int  // the size of a value; 0 if it varies or a value may not fit
	shares bool // the function can modify a value after returning it
}

func scalar[A, R any](name string, opts []FunctionOption, fn loop[A, R]) *Function {
	f := Process(name, opts...)
	h := &values[A, R]{loop: fn}
	var err error
	h.in, err = record.ColumnsOf(reflect.TypeFor[A]())
	f.fn.Fail(err)
	h.gives, err = record.ColumnsOf(reflect.TypeFor[result[R]]())
	f.fn.Fail(err)
	if g := h.gives; g != nil {
		h.shares = g.Mutable || g.Nested
		if !h.shares && !slices.Contains(g.Kinds, wire.Utf8) && !g.HasDecimals() {
			h.fixed = perRow + g.Size(unsafe.Pointer(new(result[R])))
		}
	}
	h.out = &guest.Output{Name: "out", Columns: h.gives, Rows: h}
	f.fn.AddInput(&guest.Input{Name: "in", Columns: h.in, Handled: true, Handler: h})
	f.fn.AddOutput(h.out)
	return f
}

// Run implements guest.RowHandler.
func (h *values[A, R]) Run(c *guest.Call) {
	n, most := c.Rows.Rows, loadRows
	if h.fixed > 0 {
		n = c.Bulk(h.fixed)
	}
	if h.shares {
		most = 1 // it is copied before the next one is made
	}
	for from := 0; from < n; from += most {
		k := min(most, n-from)
		h.load(c, from, k)
		guest.Progress = uint32(from) - 1
		done, err := h.loop(h.rows[:k], h.made[from:from+k])
		if h.fixed > 0 {
			h.keep(from + done)
		} else if !h.measure(c, from, done) {
			return
		}
		if err != nil {
			c.Begin(uint32(from + done))
			c.End(err)
			return
		}
	}
}

// load decodes rows into Go values, and allocates their results.
func (h *values[A, R]) load(c *guest.Call, from, n int) {
	if h.rows == nil {
		h.rows = make([]A, loadRows)
	}
	if err := h.in.Load(unsafe.Pointer(&h.rows[0]), unsafe.Sizeof(h.rows[0]), &c.Rows, from, n); err != nil {
		guest.Fatal("arguments: " + err.Error())
	}
	for len(h.causes) < from+n {
		h.causes = append(h.causes, uint32(len(h.causes)))
	}
	h.made = slices.Grow(h.made[:from], n)[:from+n]
}

// keep adds n values to the output.
func (h *values[A, R]) keep(n int) {
	h.made, h.out.Causes = h.made[:n], h.causes[:n]
}

// measure checks that the results of rows fit their column and the call. False ends the call.
func (h *values[A, R]) measure(c *guest.Call, from, n int) bool {
	made := h.made[:from+n]
	for i := from; i < from+n; i++ {
		c.Begin(uint32(i))
		p := unsafe.Pointer(&made[i])
		if h.shares {
			h.gives.Own(p, &c.Arena)
		}
		if err := h.gives.Check(p); err != nil {
			c.Fault(abi.CodeUser, err)
		}
		c.Bytes += perRow + h.gives.Size(p)
		h.made = made
		h.keep(i + 1)
		if !c.Quiet() && !c.End(nil) {
			return false
		}
	}
	return true
}

// One implements guest.RowHandler.
func (*values[A, R]) One(*guest.Call, int) error { return errListed }

// Truncate implements guest.Rows.
func (h *values[A, R]) Truncate(n int) { h.made = h.made[:n] }

// Store implements guest.Rows.
func (h *values[A, R]) Store(b *wire.Builder) {
	h.gives.Store(b, unsafe.Pointer(unsafe.SliceData(h.made)), unsafe.Sizeof(h.made[0]), len(h.made))
}

var errListed = errors.New("this function accepts only rows, not a list of causes")
