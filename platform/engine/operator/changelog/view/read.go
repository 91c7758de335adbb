package view

import (
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
)

// The maximum size of a batch.
const (
	portionRows  = 1024
	portionBytes = 1 << 20
)

// Reader converts the view's state in a checkpoint to rows.
type Reader struct {
	give    func(*batch.Batch) error
	bytes   int // of the buffered rows
	counted bool
	clock   int64
	format  *packed.Format
	keys    *batch.Builder
	rest    *batch.Builder // nil if the key has all columns
	wanted  *schema.Schema
	columns []frame.Column
}

// NewReader returns a reader for the state of an operator with the given configuration, input and
// key. It returns the wanted columns in order, and omits rows whose TTL has elapsed at clock. Give
// takes ownership of each batch, and its error is returned by Add.
func NewReader(c *Config, in *schema.Schema, by []string, wanted *schema.Schema, clock int64, give func(*batch.Batch) error) (*Reader, error) {
	l, err := newLayout(in, by)
	if err != nil {
		return nil, err
	}
	for i := range wanted.Fields {
		f := &wanted.Fields[i]
		// SQL can declare a column as nullable that is stored as NOT NULL, such as the output of a table function.
		if at := in.Index(f.Name); at < 0 || in.Fields[at].Type.Nullable && !f.Type.Nullable || !SameValues(&in.Fields[at].Type, &f.Type) {
			return nil, fmt.Errorf("view %s has no column %s:%s", c.Name, f.Name, f.Type)
		}
	}
	r := &Reader{give: give, counted: c.Counted, clock: clock, format: packed.NewExtended(l.rest, c.Added), keys: batch.NewBuilder(l.key), wanted: wanted}
	if l.rest.Len() > 0 {
		r.rest = batch.NewBuilder(l.rest)
	}
	return r, nil
}

// SameValues reports whether a declared type can hold the values of a stored one, apart from a NULL at the top level.
func SameValues(stored, declared *schema.Type) bool {
	if !stored.Kind.Nested() {
		s, d := stored.Null(), declared.Null()
		return s.Equal(&d)
	}
	if stored.Kind != declared.Kind || stored.Children() != declared.Children() {
		return false
	}
	for i := range stored.Children() {
		s, d := stored.Child(i), declared.Child(i)
		if s.Nullable && !d.Nullable || !SameValues(s, d) || stored.Kind == schema.Struct && stored.Fields[i].Name != declared.Fields[i].Name {
			return false
		}
	}
	return true
}

// DamageError reports a state entry that is not a valid row.
type DamageError struct{ error }

func (e DamageError) Unwrap() error { return e.error }

// Add reads a state entry. Reading can continue after a DamageError.
func (r *Reader) Add(e *state.Entry) error {
	if e.State != State || e.Expires != 0 && e.Expires <= r.clock {
		return nil
	}
	if !r.counted {
		return r.row(e.Key, e.Value)
	}
	for bag := e.Value; len(bag) > 0; {
		count, row, rest, err := cutBag(bag)
		if err != nil {
			return DamageError{err}
		}
		bag = rest
		for ; count > 0; count-- {
			if err := r.row(e.Key, row); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *Reader) row(by, rest []byte) error {
	if err := key.Decode(by, r.keys.Rows); err != nil {
		return DamageError{err}
	}
	if r.rest != nil {
		if err := r.format.Read(rest, r.rest.Rows, 0); err != nil {
			r.keys.Cancel()
			r.rest.Cancel()
			return DamageError{err}
		}
		r.rest.EndRow(batch.NoTime)
	}
	r.keys.EndRow(batch.NoTime)
	if r.bytes += len(by) + len(rest); r.keys.Len() < portionRows && r.bytes < portionBytes {
		return nil
	}
	return r.Flush()
}

// Flush emits the buffered rows.
func (r *Reader) Flush() error {
	if r.bytes = 0; r.keys.Len() == 0 {
		return nil
	}
	return r.give(r.take())
}

func (r *Reader) take() *batch.Batch {
	keys := r.keys.Finish("", 0)
	parts := []*batch.Batch{keys}
	if r.rest != nil {
		parts = append(parts, r.rest.Finish("", 0))
	}
	r.columns = r.columns[:0]
	for i := range r.wanted.Fields {
		for _, p := range parts {
			if at := p.Schema.Index(r.wanted.Fields[i].Name); at >= 0 {
				r.columns = append(r.columns, p.Columns[at])
			}
		}
	}
	both := keys.Retain().View()
	both.Schema = r.wanted
	both.SetColumns(r.columns, keys.Len())
	out := both.Clone()
	both.Release()
	for _, p := range parts {
		p.Release()
	}
	return out
}
