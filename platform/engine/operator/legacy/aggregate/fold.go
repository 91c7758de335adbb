package aggregate

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/exactsum"
	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/store/state"
)

// rowsBytes is the count of rows that stands first in a key's accumulators.
const rowsBytes = 8

// work is one batch on its way into the accumulators. Keys are numbered in the
// order in which the batch brings them.
type work struct {
	columns []frame.Column
	rows    []int32      // physical rows
	keys    []uint32     // of each row: its key's number
	signs   []int8       // of each row: 1, or -1 for one that is taken back; nil: all 1
	accs    [][]byte     // by key number
	slots   []state.Slot // by key number
	backend state.Backend
	before  bool // the value before each row is wanted too

	// What the batch has done so far, for isolate: rows that were counted, folders
	// that took in all of them, and rows that the next one took. Settled: the rest is output.
	counted, folders, folded int
	settled                  bool
}

func (w *work) sign(i int) int64 {
	if w.signs == nil {
		return 1
	}
	return int64(w.signs[i])
}

// folder is one aggregate.
type folder interface {
	shape() string // what the accumulator's bytes mean, for drift
	width() int
	place(offset int)
	// fold takes in a row.
	fold(w *work, i int) error
	// read writes the present value of a key.
	read(w *work, key uint32, v *vector, at int) error
}

// quick is a folder with a loop of its own over rows that are all inserts and
// of which only the value after each is wanted.
type quick interface {
	foldInserts(w *work, v *vector) error
}

// foldRows takes in all rows and writes the value after each, and before.
func foldRows(f folder, w *work, v *vector) error {
	if q, ok := f.(quick); ok && w.signs == nil && !w.before {
		return q.foldInserts(w, v)
	}
	at := 0
	for i, k := range w.keys {
		w.folded = i
		if w.before {
			if err := f.read(w, k, v, at); err != nil {
				return err
			}
			at++
		}
		if err := f.fold(w, i); err != nil {
			return err
		}
		w.folded = i + 1
		if err := f.read(w, k, v, at); err != nil {
			return err
		}
		at++
	}
	return nil
}

// column is what aggregates of a column have in common. Their accumulator
// begins with the number of values that are not null.
type column struct {
	index      int
	aggregate  Aggregate
	typ        schema.Type
	retracting bool
	offset     int
}

const valuesBytes = 8

func (c *column) place(offset int) { c.offset = offset }
func (c *column) width() int       { return valuesBytes }
func (c *column) shape() string {
	return fmt.Sprintf("%s(%s:%s)", c.aggregate.Fn, c.aggregate.Column, c.typ)
}

// value finds a row's accumulator and counts the row; false if it is null.
func (c *column) value(w *work, i int) (acc []byte, col *frame.Column, ok bool) {
	col = &w.columns[c.index]
	if col.Null(int(w.rows[i])) {
		return nil, col, false
	}
	acc = w.accs[w.keys[i]][c.offset:]
	bump(acc, w.sign(i))
	return acc[valuesBytes:], col, true
}

// acc is a key's accumulator; false if no value is in it.
func (c *column) acc(w *work, key uint32) ([]byte, bool) {
	acc := w.accs[key][c.offset:]
	return acc[valuesBytes:], load(acc) > 0
}

// overflow refuses a row that was counted. Over a changelog that lasts: whoever
// takes the row back would take back what was never added.
func (c *column) overflow(w *work, i int, limit string) error {
	c.uncount(w, i)
	return c.over(limit)
}

// uncount takes back what value did for a row that is refused.
func (c *column) uncount(w *work, i int) { bump(w.accs[w.keys[i]][c.offset:], -w.sign(i)) }

func (c *column) over(limit string) error {
	return &native.RowError{Text: fmt.Sprintf("%s: the %s of column %s overflows %s; cast the column to a wider type or to decimal upstream", c.aggregate.As, c.aggregate.Fn, c.aggregate.Column, limit), Permanent: c.retracting}
}

// countRows counts rows, whatever is in them.
type countRows struct{ offset int }

func (*countRows) shape() string      { return "count()" }
func (*countRows) width() int         { return 8 }
func (c *countRows) place(offset int) { c.offset = offset }

func (c *countRows) fold(w *work, i int) error {
	bump(w.accs[w.keys[i]][c.offset:], w.sign(i))
	return nil
}

func (c *countRows) read(w *work, key uint32, v *vector, at int) error {
	v.ints[at] = load(w.accs[key][c.offset:])
	return nil
}

func (c *countRows) foldInserts(w *work, v *vector) error {
	out := v.ints[:len(w.keys)]
	for i, k := range w.keys {
		acc := w.accs[k][c.offset : c.offset+8]
		n := load(acc) + 1
		store(acc, n)
		out[i] = n
	}
	return nil
}

type countValues struct{ column }

func (c *countValues) fold(w *work, i int) error {
	c.value(w, i)
	return nil
}

func (c *countValues) read(w *work, key uint32, v *vector, at int) error {
	v.ints[at] = load(w.accs[key][c.offset:])
	return nil
}

type sumInt struct{ column }

func (s *sumInt) width() int { return valuesBytes + 8 }

func (s *sumInt) fold(w *work, i int) error {
	acc, col, ok := s.value(w, i)
	if !ok {
		return nil
	}
	old, v := load(acc), col.IntAt(int(w.rows[i]))
	sum := old + v
	if w.sign(i) < 0 {
		sum = old - v
		v = ^v // the other sign, also of the least integer
	}
	if (old^sum)&(v^sum) < 0 {
		return s.overflow(w, i, "int64")
	}
	store(acc, sum)
	return nil
}

func (s *sumInt) read(w *work, key uint32, v *vector, at int) error {
	if acc, ok := s.acc(w, key); ok {
		v.ints[at] = load(acc)
	} else {
		v.null(at)
	}
	return nil
}

// foldInserts is the loop that most pipelines run.
func (s *sumInt) foldInserts(w *work, v *vector) error {
	col := &w.columns[s.index]
	if col.Validity != nil || col.Type.Kind != schema.Int64 {
		for i, k := range w.keys {
			w.folded = i
			if err := s.fold(w, i); err != nil {
				return err
			}
			if err := s.read(w, k, v, i); err != nil {
				return err
			}
		}
		return nil
	}
	values, out := col.Int64s(), v.ints[:len(w.keys)]
	for i, k := range w.keys {
		acc := w.accs[k][s.offset : s.offset+valuesBytes+8]
		old, n := load(acc[valuesBytes:]), values[w.rows[i]]
		sum := old + n
		if (old^sum)&(n^sum) < 0 {
			w.folded = i
			return s.over("int64")
		}
		store(acc, load(acc)+1)
		store(acc[valuesBytes:], sum)
		out[i] = sum
	}
	return nil
}

// avgInt sums in 128 bits, so that only the mean has to fit.
type avgInt struct{ column }

func (a *avgInt) width() int { return valuesBytes + wideBytes }

func (a *avgInt) fold(w *work, i int) error {
	acc, col, ok := a.value(w, i)
	if !ok {
		return nil
	}
	v := int128.Of(col.IntAt(int(w.rows[i])))
	if w.sign(i) < 0 {
		v = v.Neg()
	}
	sum, _ := loadWide(acc).Add(v) // more than 2^63 rows would be needed
	storeWide(acc, sum)
	return nil
}

func (a *avgInt) read(w *work, key uint32, v *vector, at int) error {
	acc, ok := a.acc(w, key)
	if !ok {
		v.null(at)
		return nil
	}
	v.float(at, loadWide(acc).Float(0)/float64(load(w.accs[key][a.offset:])))
	return nil
}

// decimals is the sum or the mean of a decimal column.
type decimals struct {
	column
	scale int // of the result
	mean  bool
}

func (d *decimals) width() int { return valuesBytes + wideBytes }

func (d *decimals) fold(w *work, i int) error {
	acc, col, ok := d.value(w, i)
	if !ok {
		return nil
	}
	var v int128.Int
	v.Hi, v.Lo = col.Decimal(int(w.rows[i]))
	if w.sign(i) < 0 {
		v = v.Neg()
	}
	sum, ok := loadWide(acc).Add(v)
	if !ok || !sum.Fits(int128.MaxDigits) {
		return d.overflow(w, i, "the 38 digits of a decimal")
	}
	storeWide(acc, sum)
	return nil
}

func (d *decimals) read(w *work, key uint32, v *vector, at int) error {
	acc, ok := d.acc(w, key)
	if !ok {
		v.null(at)
		return nil
	}
	sum := loadWide(acc)
	if d.mean {
		sum, ok = sum.DivRound(int128.Of(load(w.accs[key][d.offset:])), d.scale-d.typ.Scale)
		if !ok || !sum.Fits(int128.MaxDigits) {
			return d.over("the 38 digits of a decimal")
		}
	}
	v.decimal(at, sum)
	return nil
}

// floats is the sum or the mean of a float column. Rows that can be taken back
// are summed exactly, because x + y - x is not y in floating point.
type floats struct {
	column
	mean bool
}

func (f *floats) width() int {
	if f.retracting {
		return valuesBytes + exactsum.Bytes
	}
	return valuesBytes + 8
}

func (f *floats) shape() string {
	if f.retracting {
		return f.column.shape() + " exact"
	}
	return f.column.shape()
}

func (f *floats) fold(w *work, i int) error {
	acc, col, ok := f.value(w, i)
	if !ok {
		return nil
	}
	v := col.FloatAt(int(w.rows[i]))
	if f.retracting {
		exactsum.Add(acc, v, w.sign(i))
		return nil
	}
	store(acc, int64(math.Float64bits(math.Float64frombits(uint64(load(acc)))+v)))
	return nil
}

func (f *floats) read(w *work, key uint32, v *vector, at int) error {
	acc, ok := f.acc(w, key)
	if !ok {
		v.null(at)
		return nil
	}
	var sum float64
	if f.retracting {
		sum = exactsum.Value(acc)
	} else {
		sum = math.Float64frombits(uint64(load(acc)))
	}
	if f.mean {
		sum /= float64(load(w.accs[key][f.offset:]))
	}
	v.float(at, sum)
	return nil
}

func load(b []byte) int64     { return int64(binary.LittleEndian.Uint64(b)) }
func store(b []byte, v int64) { binary.LittleEndian.PutUint64(b, uint64(v)) }
func bump(b []byte, by int64) { store(b, load(b)+by) }
