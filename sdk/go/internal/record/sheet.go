package record

import (
	"errors"
	"reflect"
	"strconv"
	"unsafe"

	"github.com/weirstream/weir/sdk/go/internal/wire"
)

// Sheet maps a Go struct of slices to columns. Each field contains the values of one column, one per row.
type Sheet struct {
	Row    *Columns // a row of the same columns
	fields []sheetField
}

type sheetField struct {
	name  string
	off   uintptr      // of the slice in the struct
	slice reflect.Type // and its type
	size  uintptr      // of a value
	node  int          // the column's first node in a block
	value *Columns     // one value, as if it were a row
	plain bool         // values have the same layout in a block as in Go
	check bool         // not every value fits

	own    reflect.Value // a slice with capacity for the output of a call
	out    sliceHeader   // the output
	copied int           // how many output values share no memory with the user's code
}

// SheetOf returns the mapping of a struct type.
func SheetOf(t reflect.Type) (*Sheet, error) {
	if t.Kind() != reflect.Struct || t == timeType {
		return nil, errors.New("type " + t.String() + " is not a struct: use a struct with one slice per column")
	}
	s := &Sheet{Row: &Columns{Type: t}}
	for i := range t.NumField() {
		f := t.Field(i)
		if !f.IsExported() || f.Tag.Get("weir") == "-" {
			continue
		}
		if f.Type.Kind() != reflect.Slice {
			return nil, errors.New("type " + t.String() + ": field " + f.Name + " is not a slice: a column must have one value per row")
		}
		value := &Columns{Type: f.Type.Elem()}
		field := sheetField{name: f.Name, off: f.Offset, slice: f.Type, size: value.Type.Size(), node: len(s.Row.Kinds), value: value}
		f.Type, f.Offset = value.Type, 0
		if err := value.addField(f, "", 1); err != nil {
			return nil, errors.New("type " + t.String() + ": " + err.Error())
		}
		value.measure()
		field.plain, field.check = value.plain(), value.Nested || value.HasDecimals()
		s.Row.include(value)
		s.fields = append(s.fields, field)
	}
	return s, s.Row.check()
}

// plain reports whether the column's values have the same layout in a block as in Go.
func (c *Columns) plain() bool {
	col := &c.columns[0]
	number := col.kind >= wire.Int8 && col.kind <= wire.Float64 || col.kind == wire.Date32
	return len(c.columns) == 1 && number && col.null == notNull && c.Type.Size() == uintptr(col.kind.Width())
}

// include appends the columns of another row.
func (c *Columns) include(other *Columns) {
	for _, col := range other.columns {
		col.node += len(c.Kinds)
		c.columns = append(c.columns, col)
	}
	c.Kinds = append(c.Kinds, other.Kinds...)
	c.Nested = c.Nested || other.Nested
}

// Load sets the struct at p to the rows from..to of a block. Numeric slices alias the block.
func (s *Sheet) Load(p unsafe.Pointer, block *wire.Block, from, to int) error {
	n := to - from
	for i := range s.fields {
		f := &s.fields[i]
		nodes := block.Columns[f.node:]
		if to > nodes[0].Length {
			return errors.New("field " + f.name + " has " + strconv.Itoa(nodes[0].Length) + " values of " + strconv.Itoa(block.Rows) + " rows")
		}
		if f.plain {
			*f.in(p) = sliceHeader{unsafe.Add(unsafe.Pointer(unsafe.SliceData(nodes[0].Values)), uintptr(from)*f.size), n, n}
			continue
		}
		f.reserve(n)
		data := f.own.UnsafePointer()
		if err := f.value.Load(data, f.size, &wire.Block{Rows: block.Rows, Columns: nodes}, from, n); err != nil {
			return err
		}
		*f.in(p) = sliceHeader{data, n, n}
	}
	return nil
}

func (f *sheetField) in(p unsafe.Pointer) *sliceHeader { return (*sliceHeader)(unsafe.Add(p, f.off)) }

func (f *sheetField) reserve(n int) {
	if !f.own.IsValid() || f.own.Len() < n {
		f.own = reflect.MakeSlice(f.slice, n, n)
	}
}

// Begin allocates the output of a call with the given number of rows.
func (s *Sheet) Begin(rows int) {
	for i := range s.fields {
		f := &s.fields[i]
		f.reserve(rows)
		f.out, f.copied = sliceHeader{}, 0
	}
}

// Lend sets the struct at p to zeroed space for the rows from..to.
func (s *Sheet) Lend(p unsafe.Pointer, from, to int, arena *wire.Arena) {
	for i := range s.fields {
		f := &s.fields[i]
		f.settle(from, arena)
		room := f.own.Slice(from, to)
		room.Clear()
		*f.in(p) = sliceHeader{room.UnsafePointer(), to - from, to - from}
	}
}

// settle moves the rows before from out of reach of the user's code, which is about to be called again.
func (f *sheetField) settle(from int, arena *wire.Arena) {
	if from == 0 {
		return
	}
	if own := f.own.UnsafePointer(); f.out.data != own {
		reflect.Copy(f.own.Slice(0, from), f.values(&f.out))
		f.out.data = own
	}
	for ; f.value.Mutable && f.copied < from; f.copied++ {
		f.value.Own(unsafe.Add(f.out.data, uintptr(f.copied)*f.size), arena)
	}
}

func (f *sheetField) values(h *sliceHeader) reflect.Value {
	return reflect.NewAt(f.slice, unsafe.Pointer(h)).Elem()
}

// Measure checks that the rows that the user's code has left in the struct at p fit their columns, and returns an upper
// bound on their size in bytes.
func (s *Sheet) Measure(p unsafe.Pointer, rows int) (bytes int, err error) {
	for i := range s.fields {
		f := &s.fields[i]
		given := f.in(p)
		if given.len != rows {
			return 0, errors.New("field " + f.name + " has " + strconv.Itoa(given.len) + " values for " + strconv.Itoa(rows) + " rows")
		}
		if f.plain {
			bytes += rows * int(f.size)
			continue
		}
		for row := range rows {
			value := unsafe.Add(given.data, uintptr(row)*f.size)
			if f.check {
				if err := f.value.Check(value); err != nil {
					return 0, err
				}
			}
			bytes += f.value.Size(value)
		}
	}
	return bytes, nil
}

// Keep adds the contents of the struct at p to the output, as the rows from..to.
func (s *Sheet) Keep(p unsafe.Pointer, from, to int) {
	for i := range s.fields {
		f := &s.fields[i]
		given := f.in(p)
		if from == 0 {
			f.out = *given // not copied, unless the user's code is called again
			continue
		}
		if given.data != unsafe.Add(f.out.data, uintptr(from)*f.size) {
			reflect.Copy(f.own.Slice(from, to), f.values(given))
		}
		f.out.len, f.out.cap = to, to
	}
}

// Truncate keeps the first n rows of the output.
func (s *Sheet) Truncate(n int) {
	for i := range s.fields {
		s.fields[i].out.len = min(n, s.fields[i].out.len)
	}
}

// Store writes the output as a column block.
func (s *Sheet) Store(b *wire.Builder) {
	n := s.fields[0].out.len
	w := b.Block(n, len(s.Row.Kinds))
	for i := range s.fields {
		f := &s.fields[i]
		if !f.plain {
			f.value.storeColumns(&w, f.out.data, f.size, n)
			continue
		}
		w.Node(n)
		copy(w.Values(n*int(f.size)), unsafe.Slice((*byte)(f.out.data), n*int(f.size)))
	}
	w.Finish()
}
