package weir

import (
	"reflect"
	"unsafe"

	"github.com/weirstream/weir/sdk/go/internal/guest"
	"github.com/weirstream/weir/sdk/go/internal/record"
	"github.com/weirstream/weir/sdk/go/internal/wire"
)

// OnColumns sets a vectorized handler for a function without a key. The handler receives a few
// thousand rows at a time, which is much faster if there is little work per row. In and Out are
// structs of slices, with one field per column:
//
//	type Points struct{ ID []int64; A, B []float64 }
//	type Scores struct{ ID []int64; Score []float64 }
//
//	func init() {
//		weir.OnColumns(weir.Process("score"), func(ctx *weir.Context, in *Points, out *Scores) error {
//			out.ID = in.ID
//			for i := range out.Score {
//				out.Score[i] = 0.3*in.A[i] + 0.7*in.B[i]
//			}
//			return nil
//		})
//	}
//
// The slices of out are preallocated, and you can replace one with a slice of the same length. Do
// not modify the input slices. An error or a panic fails only the row that causes it. Weir finds
// that row by bisection, so the handler must keep nothing between calls. The input and output are
// named "in" and "out".
func OnColumns[In, Out any](f *Function, handler func(ctx *Context, in *In, out *Out) error) {
	in, err := record.SheetOf(reflect.TypeFor[In]())
	f.fn.Fail(err)
	gives, err2 := record.SheetOf(reflect.TypeFor[Out]())
	f.fn.Fail(err2)
	if err != nil || err2 != nil {
		return
	}
	h := &sheets[In, Out]{ctx: f.ctx, on: handler, in: in, gives: gives}
	h.out = &guest.Output{Name: "out", Columns: gives.Row, Rows: h}
	f.fn.AddInput(&guest.Input{Name: "in", Columns: in.Row, Handled: true, Handler: h})
	f.fn.AddOutput(h.out)
}

// sheets runs a vectorized function.
type sheets[In, Out any] struct {
	ctx       *Context
	on        func(*Context, *In, *Out) error
	in, gives *record.Sheet
	out       *guest.Output
	taken     In
	given     Out
	causes    []uint32
}

// Run implements guest.RowHandler.
func (h *sheets[In, Out]) Run(c *guest.Call) {
	rows := c.Rows.Rows
	for len(h.causes) < rows {
		h.causes = append(h.causes, uint32(len(h.causes)))
	}
	h.gives.Begin(rows)
	bad := 0 // a row before this one caused a failure
	for from := 0; from < rows; {
		to := rows
		if from < bad {
			to = from + (bad-from+1)/2
		}
		done, more := h.run(c, from, to)
		switch {
		case !more:
			return
		case done:
			from = to
		default:
			bad = to
		}
	}
}

// run passes the rows from..to to the handler. If the handler fails, the call has no effect and must be retried with
// fewer rows, unless there was only one.
func (h *sheets[In, Out]) run(c *guest.Call, from, to int) (done, more bool) {
	c.Begin(uint32(from))                                      // a trap is attributed to the first row, and the host retries with fewer
	h.gives.Lend(unsafe.Pointer(&h.given), from, to, &c.Arena) // first, because output rows may still alias the memory of the next input
	if err := h.in.Load(unsafe.Pointer(&h.taken), &c.Rows, from, to); err != nil {
		guest.Fatal("columns: " + err.Error())
	}
	before, bytes := c.Bytes, 0
	err := h.on(h.ctx, &h.taken, &h.given)
	if err == nil {
		bytes, err = h.gives.Measure(unsafe.Pointer(&h.given), to-from)
	}
	bytes += perRow * (to - from)
	if to-from > 1 && (err != nil || !c.Fits(bytes)) {
		c.Undo(before)
		return false, true
	}
	if err == nil {
		h.gives.Keep(unsafe.Pointer(&h.given), from, to)
		h.out.Causes = h.causes[:to]
	}
	c.Begin(uint32(to - 1))
	c.Bytes += bytes
	return true, c.End(err)
}

// One implements guest.RowHandler.
func (*sheets[In, Out]) One(*guest.Call, int) error { return errListed }

// Truncate implements guest.Rows.
func (h *sheets[In, Out]) Truncate(n int) { h.gives.Truncate(n) }

// Store implements guest.Rows.
func (h *sheets[In, Out]) Store(b *wire.Builder) { h.gives.Store(b) }
