// Package timeprecision truncates the times of external rows to the precision of their SQL types. A schema has no
// precision, so connectors and formats always return microseconds.
package timeprecision

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// Limit is the precision of a column, or of the times nested in it.
type Limit struct {
	Column string `json:"column"`
	Path   []int  `json:"path,omitempty"` // indexes into frame.Column.Children
	Digits int    `json:"digits"`
	// Key is set for a column of a primary key, whose truncation could merge rows.
	Key bool `json:"key,omitempty"`
}

// Limits returns the limits of a column. The keys of maps have none, because they must remain distinct.
func Limits(column string, t sqltype.Type, path ...int) (limits []Limit) {
	switch k := t.Kind; {
	case (k.Instant() || k == sqltype.Time) && sqlvalue.PrecisionUnit(t.Precision) > 1:
		return []Limit{{Column: column, Path: slices.Clone(path), Digits: t.Precision}}
	case k == sqltype.Array:
		return Limits(column, *t.Elem, append(path, 0)...)
	case k == sqltype.Map:
		return Limits(column, *t.Elem, append(path, 0, 1)...)
	}
	for i, f := range t.Fields {
		limits = append(limits, Limits(column, f.Type, append(path, i)...)...)
	}
	return limits
}

// Truncator applies limits to the batches of one schema. The zero value has no limits.
type Truncator struct {
	limits []Limit
	paths  [][]int // of each limit, starting with the index of its column
}

// New returns a truncator.
func New(limits []Limit, s *schema.Schema) (Truncator, error) {
	t := Truncator{limits: limits}
	for _, l := range limits {
		at := s.Index(l.Column)
		if at < 0 {
			return t, fmt.Errorf("column %q has a precision, but is not read", l.Column)
		}
		t.paths = append(t.paths, append([]int{at}, l.Path...))
	}
	return t, nil
}

// Truncate returns the rows with truncated times. It takes ownership of b, and copies only the columns that change.
// Keys remain as they are.
func (t *Truncator) Truncate(b *batch.Batch) *batch.Batch {
	for i, l := range t.limits {
		if !l.Key && exceeds(leaf(b.Columns, t.paths[i]).Int64s(), l.Digits) {
			columns := truncated(b.Columns, t.paths[i], l.Digits)
			b = b.View()
			b.SetColumns(columns, b.Physical())
		}
	}
	return b
}

// HasInexactKeys reports whether InexactKey can find anything in a batch.
func (t *Truncator) HasInexactKeys(b *batch.Batch) bool {
	for i, l := range t.limits {
		if l.Key && exceeds(leaf(b.Columns, t.paths[i]).Int64s(), l.Digits) {
			return true
		}
	}
	return false
}

// InexactKey returns the limit that the key of a row exceeds, or nil.
func (t *Truncator) InexactKey(b *batch.Batch, row int) *Limit {
	for i, l := range t.limits {
		if c := leaf(b.Columns, t.paths[i]); l.Key && !c.Null(row) && exceeds(c.Int64s()[row:row+1], l.Digits) {
			return &t.limits[i]
		}
	}
	return nil
}

func leaf(columns []frame.Column, path []int) *frame.Column {
	if len(path) == 1 {
		return &columns[path[0]]
	}
	return leaf(columns[path[0]].Children, path[1:])
}

// exceeds reports whether a time has more digits.
func exceeds(times []int64, digits int) bool {
	var rest int64
	switch unit := sqlvalue.PrecisionUnit(digits); unit {
	case 1000: // a constant divisor is several times faster
		for _, t := range times {
			rest |= t % 1000
		}
	default:
		for _, t := range times {
			rest |= t % unit
		}
	}
	return rest != 0
}

func truncated(columns []frame.Column, path []int, digits int) []frame.Column {
	columns = slices.Clone(columns)
	c := &columns[path[0]]
	if len(path) > 1 {
		c.Children = truncated(c.Children, path[1:], digits)
		return columns
	}
	values := make([]byte, 0, 8*c.Length)
	for _, t := range c.Int64s() {
		values = binary.LittleEndian.AppendUint64(values, uint64(sqlvalue.FloorTime(t, digits)))
	}
	c.Values = values
	return columns
}
