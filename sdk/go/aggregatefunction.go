package weir

import (
	"errors"
	"reflect"
	"unsafe"

	"github.com/weirstream/weir/sdk/go/internal/abi"
	"github.com/weirstream/weir/sdk/go/internal/guest"
	"github.com/weirstream/weir/sdk/go/internal/record"
	"github.com/weirstream/weir/sdk/go/internal/wire"
)

// Accumulator defines an aggregate function with argument type A, accumulator type Acc and result
// type R.
type Accumulator[A, Acc, R any] struct {
	// Add adds values, in order. The accumulator of a new group is the zero value.
	Add func(into *Acc, values []A) error
	// Remove retracts values that were added. Without it, the function accepts only append-only
	// input.
	Remove func(from *Acc, values []A) error
	// Merge adds another accumulator of the same group. Session windows require it.
	Merge func(into, part *Acc) error
	// Result returns the result of the group.
	Result func(acc *Acc) (R, error)
}

// group is an input row of an aggregate function.
type group[A any] struct {
	State  []byte   `weir:"state,null"`
	Add    []A      `weir:"add"`
	Remove []A      `weir:"remove"`
	Merge  [][]byte `weir:"merge"`
}

// grouped is the output row for one group.
type grouped[R any] struct {
	State []byte `weir:"state"`
	Value R      `weir:"value,struct"`
}

// AggregateFunction declares an aggregate function for SQL: CREATE AGGREGATE FUNCTION median
// LANGUAGE WASM AS 'stats.wasm#median'. Weir stores only the accumulator of each group, encoded like
// a state value, so you can add and remove its fields but not rename them. If A is a struct, each
// field is an argument.
func AggregateFunction[A, Acc, R any](name string, a Accumulator[A, Acc, R], opts ...FunctionOption) *Function {
	f := Process(name, opts...)
	if a.Add == nil || a.Result == nil {
		f.fn.Fail(errors.New("an accumulator requires Add and Result"))
	}
	h := &grouping[A, Acc, R]{Accumulator: a}
	var err error
	h.in, err = record.ColumnsOf(reflect.TypeFor[group[A]]())
	f.fn.Fail(err)
	h.gives, err = record.ColumnsOf(reflect.TypeFor[grouped[R]]())
	f.fn.Fail(err)
	h.acc, err = record.RowOf(reflect.TypeFor[Acc]())
	f.fn.Fail(err)
	switch reflect.TypeFor[A]().Kind() {
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64, reflect.Float32, reflect.Float64:
		h.whole = true
	}
	h.out = &guest.Output{Name: "out", Columns: h.gives, Rows: h}
	f.fn.Aggregate = &guest.Aggregate{Removes: a.Remove != nil, Merges: a.Merge != nil}
	f.fn.AddInput(&guest.Input{Name: "in", Columns: h.in, Handled: true, Handler: h})
	f.fn.AddOutput(h.out)
	return f
}

// grouping runs an aggregate function.
type grouping[A, Acc, R any] struct {
	Accumulator[A, Acc, R]
	in, gives *record.Columns
	acc       *record.Row
	out       *guest.Output
	whole     bool // the call stores the values in the layout of a slice
	row       group[A]
	made      []grouped[R]
	packed    []byte
}

// Run implements guest.RowHandler. Each row is a group.
func (h *grouping[A, Acc, R]) Run(c *guest.Call) {
	h.packed = h.packed[:0]
	for i := range c.Rows.Rows {
		c.Begin(uint32(i))
		err := h.load(c, i)
		if err == nil {
			err = h.group(c)
		}
		if !c.End(err) {
			return
		}
	}
}

// Column positions in a call with numeric values.
const (
	addNode    = 1
	removeNode = 3
	mergeNode  = 5
)

// load decodes a group into Go values.
func (h *grouping[A, Acc, R]) load(c *guest.Call, i int) error {
	if !h.whole {
		return h.in.Load(unsafe.Pointer(&h.row), unsafe.Sizeof(h.row), &c.Rows, i, 1)
	}
	b := c.Rows.Columns
	h.row = group[A]{Merge: h.row.Merge[:0]}
	ok := true
	if !b[0].IsNull(i) {
		h.row.State, ok = b[0].Slice(i)
	}
	h.row.Add = numbersOf[A](&b[addNode], &b[addNode+1], i, &ok)
	h.row.Remove = numbersOf[A](&b[removeNode], &b[removeNode+1], i, &ok)
	from, to, fits := b[mergeNode].Span(i)
	for at := from; ok && fits && at < to && at < b[mergeNode+1].Length; at++ {
		var state []byte
		state, ok = b[mergeNode+1].Slice(at)
		h.row.Merge = append(h.row.Merge, state)
	}
	if !ok || !fits {
		return errors.New("the call has invalid offsets")
	}
	return nil
}

// numbersOf returns the numbers of a list without copying them.
func numbersOf[A any](list, items *wire.Column, i int, ok *bool) []A {
	from, to, fits := list.Span(i)
	if !fits || to > items.Length {
		*ok = false
		return nil
	}
	return unsafe.Slice((*A)(unsafe.Pointer(unsafe.SliceData(items.Values))), items.Length)[from:to:to]
}

func (h *grouping[A, Acc, R]) group(c *guest.Call) error {
	var acc Acc
	if h.row.State != nil {
		if err := h.acc.Decode(unsafe.Pointer(&acc), h.row.State); err != nil {
			c.Fault(abi.CodeStateUndecodable, errors.New("decode the state of a group: "+err.Error()))
			return nil //nolint:nilerr // Fault reports it
		}
	}
	if len(h.row.Add) > 0 {
		if err := h.Add(&acc, h.row.Add); err != nil {
			return err
		}
	}
	if len(h.row.Remove) > 0 {
		if h.Remove == nil {
			return errors.New("the function does not support retractions")
		}
		if err := h.Remove(&acc, h.row.Remove); err != nil {
			return err
		}
	}
	for _, state := range h.row.Merge {
		if h.Merge == nil {
			return errors.New("the function does not support merging accumulators")
		}
		var part Acc
		if err := h.acc.Decode(unsafe.Pointer(&part), state); err != nil {
			return errors.New("decode an accumulator to merge: " + err.Error())
		}
		if err := h.Merge(&acc, &part); err != nil {
			return err
		}
	}
	value, err := h.Result(&acc)
	if err != nil {
		return err
	}
	from := len(h.packed)
	h.packed = h.acc.Append(h.packed, unsafe.Pointer(&acc))
	h.made = append(h.made, grouped[R]{State: h.packed[from:len(h.packed):len(h.packed)], Value: value})
	p := unsafe.Pointer(&h.made[len(h.made)-1])
	h.gives.Own(p, &c.Arena)
	if err := h.gives.Check(p); err != nil {
		c.Fault(abi.CodeUser, err)
	}
	c.Bytes += perRow + h.gives.Size(p)
	h.out.Causes = append(h.out.Causes, c.Cause)
	return nil
}

// One implements guest.RowHandler.
func (*grouping[A, Acc, R]) One(*guest.Call, int) error { return errListed }

// Truncate implements guest.Rows.
func (h *grouping[A, Acc, R]) Truncate(n int) { h.made = h.made[:n] }

// Store implements guest.Rows.
func (h *grouping[A, Acc, R]) Store(b *wire.Builder) {
	h.gives.Store(b, unsafe.Pointer(unsafe.SliceData(h.made)), unsafe.Sizeof(*new(grouped[R])), len(h.made))
}
