package source

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/projection"
)

// A retraction check compares all declared columns, although the queries can use fewer. An invalid value in the others must not cost
// the queries their row. It becomes NULL in the row and in its retraction, so the two still match. See ADR 210.

func (d *partialDecoder) openIdentifying() {
	fields, names := slices.Clone(d.schema.Fields), []string(nil)
	for i := range fields {
		if f := &fields[i]; slices.Contains(d.identifying, f.Name) {
			f.Type = f.Type.Null()
		} else {
			names = append(names, f.Name)
		}
	}
	all, err := schema.New(fields...)
	if queried := projection.Columns(d.schema, names); err == nil && queried != nil {
		d.queried, d.all = d.source.Project(queried), d.source.Project(all)
	}
}

// appendIdentified reports whether only the identifying columns of a record are invalid. It has then called precede and appended
// the record's rows.
func (d *partialDecoder) appendIdentified(r connector.Raw, precede func(*connector.Raw)) bool {
	if d.queried == nil || d.all == nil {
		return false
	}
	valid := d.queried(&r)
	if valid == nil {
		return false
	}
	valid.Release()
	r.Lenient = true
	b := d.all(&r)
	if b == nil {
		return false
	}
	defer b.Release()
	precede(&r)
	for row := range b.Len() {
		for i := range b.Columns {
			d.rows.Column(i).AppendFrom(&b.Columns[i], row)
		}
		d.endRow(b, row, r.Offset())
	}
	return true
}
