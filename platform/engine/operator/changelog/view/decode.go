package view

import (
	"bytes"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
)

// Decoder converts the stored form of single rows to columns. It is not safe for concurrent use.
type Decoder struct {
	format     *packed.Format
	keys, rest *frame.Builder
	// positions are those in the input of the key's columns, followed by those of the other columns.
	positions []int
	columns   []frame.Column
}

// NewDecoder returns a decoder for an operator with the given configuration, input and key.
func NewDecoder(c *Config, in *schema.Schema, by []string) (*Decoder, error) {
	l, err := newLayout(in, by)
	if err != nil {
		return nil, err
	}
	d := &Decoder{format: packed.NewExtended(l.rest, c.Added), keys: frame.NewBuilder(l.key), rest: frame.NewBuilder(l.rest), columns: make([]frame.Column, in.Len())}
	for _, name := range by {
		d.positions = append(d.positions, in.Index(name))
	}
	d.positions = append(d.positions, l.restAt...)
	return d, nil
}

// Decode returns the input's columns with one row. They are valid until the next call.
func (d *Decoder) Decode(by, rest []byte) ([]frame.Column, error) {
	d.keys.Reset()
	if err := key.Decode(by, d.keys); err != nil {
		return nil, DamageError{err}
	}
	keys := d.keys.Columns()
	for i := range keys {
		d.columns[d.positions[i]] = keys[i]
	}
	if d.format.Len() == 0 {
		return d.columns, nil
	}
	d.rest.Reset()
	if err := d.format.Read(rest, d.rest, 0); err != nil {
		return nil, DamageError{err}
	}
	for i, c := range d.rest.Columns() {
		d.columns[d.positions[len(keys)+i]] = c
	}
	return d.columns, nil
}

// Diff visits the changes that turn the rows of one stored value of a key into those of another, retractions first. A nil
// value has no rows. Each change applies count times; rest is the argument of Decoder.Decode.
func (c *Config) Diff(before, after []byte, visit func(kind batch.Kind, rest []byte, count int64) error) error {
	switch {
	case c.Counted:
		if err := visitSurplus(before, after, batch.Delete, visit); err != nil {
			return err
		}
		return visitSurplus(after, before, batch.Insert, visit)
	case before == nil && after == nil:
		return nil
	case before == nil:
		return visit(batch.Insert, after, 1)
	case after == nil:
		return visit(batch.Delete, before, 1)
	case bytes.Equal(before, after):
		return nil
	}
	if err := visit(batch.UpdateBefore, before, 1); err != nil {
		return err
	}
	return visit(batch.UpdateAfter, after, 1)
}

// visitSurplus visits the rows that occur more often in bag than in other.
func visitSurplus(bag, other []byte, kind batch.Kind, visit func(batch.Kind, []byte, int64) error) error {
	counts := map[string]int64{}
	for len(other) > 0 {
		count, row, rest, err := cutBag(other)
		if err != nil {
			return DamageError{err}
		}
		counts[string(row)], other = max(count, 0), rest
	}
	for len(bag) > 0 {
		count, row, rest, err := cutBag(bag)
		if err != nil {
			return DamageError{err}
		}
		if surplus := count - counts[string(row)]; surplus > 0 {
			if err := visit(kind, row, surplus); err != nil {
				return err
			}
		}
		bag = rest
	}
	return nil
}
