// Package aggfunc has the aggregate functions of SQL. Rows are taken into
// accumulators of a fixed width and, of a stream of changes, out of them again;
// accumulators of two parts of a window are merged. What has no fixed width stands
// on shelves. The package must not know how groups are made, nor when results leave.
package aggfunc

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// MaxCalls bounds the aggregates of one operator: a shelf's keys begin with the number of a call.
const MaxCalls = 100

// MaxValueBytes is the longest value that can be told apart from others on a shelf.
const MaxValueBytes = 4000

// Call is one aggregate over the rows of a group.
type Call struct {
	Fn        string       `json:"fn"`
	Column    string       `json:"column,omitempty"` // empty: of COUNT(*)
	Filter    string       `json:"filter,omitempty"` // a column: only rows where it is TRUE count
	Distinct  bool         `json:"distinct,omitempty"`
	Separator string       `json:"separator,omitempty"` // of LISTAGG
	Fractions []float64    `json:"fractions,omitempty"` // of PERCENTILE
	Type      sqltype.Type `json:"type"`                // of the result
	As        string       `json:"as"`
	// Quick: what has no fixed width has a form that is read and written less. It is for
	// rows that are never taken back, of groups that are never merged, and distinct values
	// in it are never forgotten.
	Quick bool `json:"quick,omitempty"`
	// Module and Function compute it, if Fn is the name of a function of a module: "fees.wasm#typical".
	Module   string `json:"module,omitempty"`
	Function string `json:"function,omitempty"`
}

// Outside tells whether a function of a module computes the aggregate.
func (c *Call) Outside() bool { return strings.Contains(c.Fn, "#") }

// Shelves keep what has no fixed width: for each group an ordered map of byte
// strings. Slices that they give hold until the next call that writes.
type Shelves interface {
	Get(group uint32, key []byte) ([]byte, bool)
	Put(group uint32, key, value []byte) error
	Delete(group uint32, key []byte)
	// Each visits the entries whose keys begin with prefix, in their order, until
	// visit says false. Nothing may be written meanwhile.
	Each(group uint32, prefix []byte, visit func(key, value []byte) bool)
}

// Rows are on their way into accumulators.
type Rows struct {
	Columns []frame.Column
	Rows    []int32  // physical rows
	Groups  []uint32 // of each row
	Signs   []int8   // of each row: -1 takes it back; nil: all are new
	Accs    [][]byte // by group
	Shelves Shelves  // may be nil if the Set needs none
	Values  *Values  // likewise
	// Expiring is set if state has a TTL and the input has retractions.
	Expiring bool
}

func (r *Rows) sign(i int) int64 {
	if r.Signs == nil {
		return 1
	}
	return int64(r.Signs[i])
}

// function is one aggregate function over a column.
type function interface {
	width() int
	// add takes rows in or back.
	add(r *Rows) error
	// merge takes over what another accumulator of the same function has.
	merge(m *merging) error
	// write appends the result.
	write(acc []byte, s Shelves, group uint32, out *frame.ColumnBuilder) error
}

// merging is the two groups that become one: from is left as it is.
type merging struct {
	into, from       []byte
	shelves, other   Shelves
	group, fromGroup uint32
}

// Set is the aggregates of one operator. The accumulator of a group begins with
// the number of its rows.
type Set struct {
	Results []schema.Field

	calls   []call
	once    []*once
	folds   []*folded
	texts   []int // columns whose values stand in keys of a shelf
	width   int
	shelved bool

	explicit bool // there is more than the number of rows
	apart    bool // not all functions are additive

	groups, values trimmer
}

const rowsBytes = 8

var zero = []byte{0}

type call struct {
	function
	offset  int
	implied bool // its result is the number of rows, which is counted anyway
	once    bool // its rows come by one of Set.once
	filter  int  // a column, or -1
	over    int  // its column, or -1
	accs    [][]byte
	sub     Rows
}

// New makes the set for the rows of a schema. With changes rows may be taken back.
func New(calls []Call, in *schema.Schema, changes bool) (*Set, error) {
	if len(calls) > MaxCalls {
		return nil, fmt.Errorf("%d aggregates exceed the limit of %d: split the query with a view", len(calls), MaxCalls)
	}
	s := &Set{width: rowsBytes}
	for i, c := range calls {
		at := -1
		if c.Column != "" {
			if at = in.Index(c.Column); at < 0 {
				return nil, fmt.Errorf("aggregate %s: unknown column %q", c.Fn, c.Column)
			}
		}
		out := call{offset: s.width, filter: -1, over: at}
		if c.Filter != "" {
			if out.filter = in.Index(c.Filter); out.filter < 0 {
				return nil, fmt.Errorf("aggregate %s: unknown column %q", c.Fn, c.Filter)
			}
		}
		f, err := functionOf(&c, byte(i), at, in, changes)
		if err != nil {
			return nil, err
		}
		switch distinct := c.Distinct && !sameOfDistinct[c.Fn]; {
		case distinct && c.Outside():
			return nil, fmt.Errorf("aggregate %s: %w", c.Fn, errDistinct)
		case distinct && c.Quick && !changes:
			out.once = true
			s.onceOf(i, at, in)
		case distinct:
			f = newDistinct(f, byte(i), at, in)
		}
		if of, ok := f.(*folded); ok {
			s.folds = append(s.folds, of)
		}
		sh, keeps := f.(shelved)
		keeps = keeps && sh.needsShelf()
		s.shelved = s.shelved || keeps
		if (keeps && !c.Outside() || out.once) && at >= 0 && in.Fields[at].Type.Kind.VarLen() && !slices.Contains(s.texts, at) {
			s.texts = append(s.texts, at)
		}
		out.function = f
		if _, all := f.(countRows); all && out.filter < 0 { // every accumulator begins with that
			out.offset, out.implied = 0, true
		} else {
			s.width += f.width()
		}
		if _, adds := f.(additive); !adds || out.once {
			s.apart = true
		}
		s.explicit = s.explicit || !out.implied
		s.calls = append(s.calls, out)
		t, err := c.Type.Columns()
		if err != nil {
			return nil, fmt.Errorf("aggregate %s: %w", c.Fn, err)
		}
		s.Results = append(s.Results, schema.Field{Name: c.As, Type: t})
	}
	return s, nil
}

// sameOfDistinct are the functions to which it makes no difference that a value comes twice.
var sameOfDistinct = map[string]bool{"MIN": true, "MAX": true}

type shelved interface{ needsShelf() bool }

// Width is the size of a group's accumulator.
func (s *Set) Width() int { return s.width }

// Shelved tells whether the functions need shelves.
func (s *Set) Shelved() bool { return s.shelved }

// Valued tells whether the functions need Values.
func (s *Set) Valued() bool { return len(s.once) > 0 }

// additive are functions whose accumulators are words that add up, so that a part can be taken out of a whole.
type additive interface{ addsUp() }

func (countRows) addsUp()   {}
func (countValues) addsUp() {}
func (sumInts) addsUp()     {}

// Additive tells whether AddWords merges accumulators and takes them apart.
func (s *Set) Additive() bool { return !s.apart }

// RowsAlone tells whether the number of rows is all that is wanted: then Bump takes a row in.
func (s *Set) RowsAlone() bool { return !s.explicit }

// Bump counts a row.
func Bump(acc []byte) { bump(acc, 1) }

// AddWords adds one accumulator to another, or with the sign -1 takes it out.
func AddWords(into, from []byte, sign int64) {
	from = from[:len(into)]
	for at := 0; at+8 <= len(into); at += 8 {
		store(into[at:], load(into[at:])+sign*load(from[at:]))
	}
}

// Count is the number of rows in a group.
func Count(acc []byte) int64 { return load(acc) }

// Refuses says why a row cannot be taken in; empty: it can.
func (s *Set) Refuses(columns []frame.Column, row int) string {
	for _, at := range s.texts {
		if columns[at].Null(row) {
			continue
		}
		text := columns[at].BytesAt(row)
		if 2*len(text) <= MaxValueBytes {
			continue
		}
		if n := len(text) + bytes.Count(text, zero); n > MaxValueBytes { // a zero takes two bytes in a key
			return fmt.Sprintf("%s: a string of %d bytes exceeds the limit of %d; shorten it with LEFT", s.nameOver(at), n, MaxValueBytes)
		}
	}
	return ""
}

// Add takes rows into the accumulators of their groups.
func (s *Set) Add(r *Rows) error {
	if r.Signs == nil {
		for _, g := range r.Groups {
			bump(r.Accs[g], 1)
		}
	} else {
		for i, g := range r.Groups {
			bump(r.Accs[g], int64(r.Signs[i]))
		}
	}
	for i := range s.calls {
		c := &s.calls[i]
		if c.implied || c.once {
			continue
		}
		in := r
		if c.filter >= 0 {
			in = c.filtered(r)
		}
		if _, counts := c.function.(counted); counts && r.Expiring {
			in = s.values.trim(in, c.offset, c.width(), c.over)
		}
		if err := c.at(in, func(in *Rows) error { return c.add(in) }); err != nil {
			return err
		}
	}
	for _, o := range s.once {
		if err := o.add(s, r); err != nil {
			return err
		}
	}
	return nil
}

// at shows a function its own part of the accumulators.
func (c *call) at(r *Rows, do func(*Rows) error) error {
	c.accs = c.accs[:0]
	for _, acc := range r.Accs {
		c.accs = append(c.accs, acc[c.offset:])
	}
	sub := *r
	sub.Accs = c.accs
	return do(&sub)
}

func (c *call) filtered(r *Rows) *Rows {
	f := &c.sub
	f.Columns, f.Accs, f.Shelves, f.Expiring = r.Columns, r.Accs, r.Shelves, r.Expiring
	f.Rows, f.Groups = f.Rows[:0], f.Groups[:0]
	signs := f.Signs[:0]
	column := &r.Columns[c.filter]
	for i, row := range r.Rows {
		if column.Null(int(row)) || !column.Bool(int(row)) {
			continue
		}
		f.Rows, f.Groups = append(f.Rows, row), append(f.Groups, r.Groups[i])
		if r.Signs != nil {
			signs = append(signs, r.Signs[i])
		}
	}
	out := *f
	out.Signs = nil
	if r.Signs != nil {
		out.Signs = signs
	}
	return &out
}

// Merge takes what another group has into one. The other is left as it is.
func (s *Set) Merge(into, from []byte, shelves Shelves, group uint32, other Shelves, fromGroup uint32) error {
	if s.Additive() {
		AddWords(into, from[:len(into)], 1)
		return nil
	}
	if len(s.once) > 0 {
		return errMerge
	}
	bump(into, load(from))
	for i := range s.calls {
		c := &s.calls[i]
		if c.implied {
			continue
		}
		m := merging{into: into[c.offset:], from: from[c.offset:], shelves: shelves, other: other, group: group, fromGroup: fromGroup}
		if err := c.merge(&m); err != nil {
			return err
		}
	}
	return nil
}

// Write appends the results of a group to the columns of a builder from first on.
func (s *Set) Write(acc []byte, shelves Shelves, group uint32, out *batch.Builder, first int) error {
	for i := range s.calls {
		c := &s.calls[i]
		if err := c.write(acc[c.offset:], shelves, group, out.Column(first+i)); err != nil {
			return err
		}
	}
	return nil
}
