package match

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/record/packed"
)

// digest contains what a reference requires of a sequence of rows. It is immutable, and nil if the reference covers none of the
// rows. The digest of a concatenation follows from those of its parts, so no row is read twice.
type digest struct {
	values      []value
	accumulator []byte
	rows        *span // of a replayed aggregate; they need not be consecutive
	serial      int   // distinguishes the digests with rows
}

// value is a row whose column a reference can return.
type value struct {
	row    int
	null   bool
	packed []byte // only for a tracked reference
	text   []byte // only for byText
}

// method is how the digests of a reference are combined.
type method uint8

const (
	byFirst  method = iota // keep the values up to the offset
	byLast                 // likewise, from the end
	byText                 // keep the least or the greatest string
	byMerge                // merge accumulators
	byReplay               // list the rows, and aggregate them for each use
)

// reference is a Reference that is bound to the input.
type reference struct {
	Reference
	index     int // in Config.References
	column    int
	method    method
	skipsNull bool
	set       *aggfunc.Set
	// format is set if the reference is tracked: a condition reads it, so each run has its digest.
	format *packed.Format
}

func (c *Config) bind(index int, in *schema.Schema, tracked bool) (r *reference, err error) {
	r = &reference{Reference: c.References[index], index: index, column: in.Index(c.References[index].Column), method: byLast}
	switch r.Kind {
	case First:
		r.method = byFirst
	case Aggregate:
		if r.set, err = aggfunc.New([]aggfunc.Call{*r.Call}, in, false); err != nil {
			return nil, err
		}
		r.column, r.skipsNull, r.method = in.Index(r.Call.Column), true, r.aggregateMethod(tracked)
	}
	if tracked && r.column >= 0 {
		one, err := schema.New(in.Fields[r.column])
		if err != nil {
			return nil, err
		}
		r.format = packed.NewWithSignedZero(one)
	}
	return r, nil
}

func (r *reference) aggregateMethod(tracked bool) method {
	switch fn := r.Call.Fn; {
	case fn == "FIRST_VALUE":
		return byFirst
	case fn == "LAST_VALUE":
		return byLast
	case r.set.UsesMaps() && (fn == "MIN" || fn == "MAX"):
		return byText
	case r.set.UsesMaps(), r.rounds() && !tracked: // a tracked reference receives one row at a time anyway
		return byReplay
	}
	return byMerge
}

// rounds reports whether the result depends on how the rows are grouped into partial sums.
func (r *reference) rounds() bool {
	return r.Call != nil && (r.Call.Fn == "SUM" || r.Call.Fn == "AVG") && r.Call.Type.Kind.Approximate()
}

// includes reports whether the reference covers a row of a run, given the row's variable.
func (r *Reference) includes(variable int) bool {
	return variable == r.Variable || r.Variable < 0 && variable != skipped
}

// digestOf returns the digest of consecutive rows.
func (o *Operator) digestOf(r *reference, first, count int) (d *digest) {
	switch {
	case r.method == byReplay:
		o.serial++
		return &digest{rows: &span{first: first, count: count}, serial: o.serial}
	case r.method == byMerge:
		d = &digest{accumulator: make([]byte, r.set.Width())}
		_ = o.accumulate(r, d.accumulator, nil, first, count) // only maps can fail
		return d
	case !r.skipsNull && count > r.Offset+1:
		if r.method == byLast {
			first += count - r.Offset - 1
		}
		count = r.Offset + 1
	}
	for row := first; row < first+count; row++ {
		if v := o.valueAt(r, row); !v.null || !r.skipsNull {
			d = o.concat(r, d, &digest{values: []value{v}})
		}
	}
	return d
}

func (o *Operator) valueAt(r *reference, row int) value {
	v := value{row: row}
	if r.format == nil && !r.skipsNull {
		return v
	}
	b, at := o.rows.get(row)
	if v.null = b.Columns[r.column].Null(at); r.method == byText && !v.null {
		v.text = bytes.Clone(b.Columns[r.column].BytesAt(at))
	}
	if r.format != nil {
		v.packed = r.format.Append(nil, b.Columns[r.column:r.column+1], at)
	}
	return v
}

// accumulate adds consecutive rows to an accumulator.
func (o *Operator) accumulate(r *reference, accumulator []byte, groupMaps aggfunc.GroupMaps, first, count int) error {
	b, at := o.rows.getRange(first, count)
	in := &o.aggregated
	*in = aggfunc.Rows{Columns: b.Columns, Rows: in.Rows[:0], Groups: in.Groups[:0], Accs: append(in.Accs[:0], accumulator), GroupMaps: groupMaps}
	for row := at; row < at+count; row++ {
		in.Rows, in.Groups = append(in.Rows, int32(row)), append(in.Groups, 0)
	}
	return r.set.Add(in)
}

// concat returns the digest of the rows of a followed by those of b.
func (o *Operator) concat(r *reference, a, b *digest) *digest {
	kept := r.Offset + 1
	switch {
	case b == nil, a != nil && r.method == byFirst && len(a.values) == kept:
		return a
	case a == nil, r.method == byLast && len(b.values) == kept:
		return b
	case r.method == byText:
		if bytes.Compare(a.values[0].text, b.values[0].text) < 0 == (r.Call.Fn == "MIN") {
			return a
		}
		return b
	case r.method == byMerge:
		d := &digest{accumulator: bytes.Clone(a.accumulator)}
		_ = r.set.Merge(d.accumulator, b.accumulator, nil, 0, nil, 0) // only maps can fail
		return d
	case r.method == byReplay:
		o.serial++
		if x, y := a.rows, b.rows; x.left == nil && y.left == nil && x.first+x.count == y.first {
			return &digest{rows: &span{first: x.first, count: x.count + y.count}, serial: o.serial}
		}
		return &digest{rows: &span{first: a.rows.first, left: a.rows, right: b.rows}, serial: o.serial}
	}
	values := slices.Concat(a.values, b.values)
	if r.method == byLast {
		return &digest{values: values[max(len(values)-kept, 0):]}
	}
	return &digest{values: values[:min(len(values), kept)]}
}

// selected returns the value at the reference's offset, or nil.
func (r *reference) selected(d *digest) *value {
	switch {
	case d == nil || len(d.values) <= r.Offset:
		return nil
	case r.method == byFirst:
		return &d.values[r.Offset]
	}
	return &d.values[0]
}

// write appends the result of a reference to its column of o.refs.
func (o *Operator) write(r *reference, d *digest) {
	column := r.index + 1
	var err error
	switch v := r.selected(d); {
	case r.method == byMerge && d != nil:
		err = r.set.Write(d.accumulator, nil, 0, o.refs, column)
	case r.method == byMerge, r.method == byReplay:
		accumulator, groupMaps := make([]byte, r.set.Width()), &aggfunc.MemoryMaps{}
		if d != nil {
			o.rows.decodeFrom(d.rows.first)
			d.rows.each(func(s *span) { err = cmp.Or(err, o.accumulate(r, accumulator, groupMaps, s.first, s.count)) })
		}
		if err == nil {
			err = r.set.Write(accumulator, groupMaps, 0, o.refs, column)
		}
	case v == nil:
		o.refs.Column(column).AppendNull()
	case r.format != nil:
		err = r.format.Read(v.packed, o.refs.Rows, column)
	default:
		b, at := o.rows.get(v.row)
		o.refs.Column(column).AppendFrom(&b.Columns[r.column], at)
	}
	if err != nil {
		o.refs.Column(column).AppendNull()
	}
}

// appendTo appends bytes that are equal for two digests of a tracked reference only if they are interchangeable.
func (d *digest) appendTo(dst []byte) []byte {
	if d == nil {
		return append(dst, 0)
	}
	dst = append(binary.AppendUvarint(dst, uint64(1+len(d.values)+d.serial)), d.accumulator...)
	for _, v := range d.values {
		dst = append(binary.AppendUvarint(dst, uint64(len(v.packed))), v.packed...)
	}
	return dst
}
