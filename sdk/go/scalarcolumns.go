package weir

import (
	"reflect"
	"unsafe"

	"github.com/weirstream/weir/sdk/go/internal/guest"
	"github.com/weirstream/weir/sdk/go/internal/record"
	"github.com/weirstream/weir/sdk/go/internal/wire"
)

// Number is the set of column types that vectorized scalar functions support.
type Number interface {
	int8 | int16 | int32 | int64 | float32 | float64
}

// ScalarColumns declares a vectorized scalar function: out[i] is the result for a[i]. It receives up
// to a few thousand rows at a time, which is much faster than one call per row. A panic fails only
// the row that causes it, which Weir finds by retrying with fewer rows.
func ScalarColumns[A, R Number](name string, fn func(a []A, out []R), opts ...FunctionOption) *Function {
	return columnar[one[A]](name, opts, func(b *wire.Block, out []R) { fn(numbers[A](b, 0, len(out)), out) })
}

// ScalarColumns2 is ScalarColumns with two arguments.
func ScalarColumns2[A, B, R Number](name string, fn func(a []A, b []B, out []R), opts ...FunctionOption) *Function {
	return columnar[two[A, B]](name, opts, func(b *wire.Block, out []R) {
		fn(numbers[A](b, 0, len(out)), numbers[B](b, 1, len(out)), out)
	})
}

// ScalarColumns3 is ScalarColumns with three arguments.
func ScalarColumns3[A, B, C, R Number](name string, fn func(a []A, b []B, c []C, out []R), opts ...FunctionOption) *Function {
	return columnar[three[A, B, C]](name, opts, func(b *wire.Block, out []R) {
		fn(numbers[A](b, 0, len(out)), numbers[B](b, 1, len(out)), numbers[C](b, 2, len(out)), out)
	})
}

func numbers[T Number](b *wire.Block, column, n int) []T {
	return unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(b.Columns[column].Values))), n)
}

// columns runs a vectorized scalar function.
type columns[R Number] struct {
	fn     func(*wire.Block, []R)
	out    *guest.Output
	values []R
	causes []uint32
}

func columnar[A any, R Number](name string, opts []FunctionOption, fn func(*wire.Block, []R)) *Function {
	f := Process(name, opts...)
	in, err := record.ColumnsOf(reflect.TypeFor[A]())
	f.fn.Fail(err)
	gives, err := record.ColumnsOf(reflect.TypeFor[result[R]]())
	f.fn.Fail(err)
	h := &columns[R]{fn: fn}
	h.out = &guest.Output{Name: "out", Columns: gives, Rows: h}
	f.fn.AddInput(&guest.Input{Name: "in", Columns: in, Handled: true, Handler: h})
	f.fn.AddOutput(h.out)
	return f
}

// Run implements guest.RowHandler.
func (h *columns[R]) Run(c *guest.Call) {
	n := c.Bulk(perRow + int(unsafe.Sizeof(*new(R))))
	for len(h.causes) < n {
		h.causes = append(h.causes, uint32(len(h.causes)))
	}
	if cap(h.values) < n {
		h.values = make([]R, n)
	}
	h.values = h.values[:n]
	clear(h.values)
	h.fn(&c.Rows, h.values)
	h.out.Causes = h.causes[:n]
}

// One implements guest.RowHandler.
func (*columns[R]) One(*guest.Call, int) error { return errListed }

// Truncate implements guest.Rows.
func (h *columns[R]) Truncate(n int) { h.values = h.values[:n] }

// Store implements guest.Rows.
func (h *columns[R]) Store(b *wire.Builder) {
	w := b.Block(len(h.values), 1)
	w.Node(len(h.values))
	size := len(h.values) * int(unsafe.Sizeof(*new(R)))
	copy(w.Values(size), unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(h.values))), size))
	w.Finish()
}
