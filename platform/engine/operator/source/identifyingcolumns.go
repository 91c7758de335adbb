package source

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/projection"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// A retraction check compares all declared columns, although a query can use fewer, because different rows can be equal
// in the columns that the query reads. An invalid value in the others must not cost the query its row. It becomes NULL in
// the row and in its retraction, so the two still match.

func (d *partialDecoder) openIdentifying() {
	fields, names := slices.Clone(d.schema.Fields), []string(nil)
	for i := range fields {
		if fields[i].Type = fields[i].Type.Null(); !slices.Contains(d.identifying, fields[i].Name) {
			names = append(names, fields[i].Name)
		}
	}
	if all, err := schema.New(fields...); err == nil {
		d.all = d.project(all)
	}
	if queried := projection.Columns(d.schema, names); queried != nil && len(d.identifying) > 0 {
		d.queried = d.project(queried)
	}
}

// decodeLeniently returns all columns of a record with NULL for its invalid values, or nil.
func (d *partialDecoder) decodeLeniently(r connector.Raw) *batch.Batch {
	if d.all == nil {
		return nil
	}
	r.Lenient = true
	return d.all(&r)
}

// appendIdentified reports whether only the identifying columns of a record are invalid. It has then called precede and appended
// the record's rows.
func (d *partialDecoder) appendIdentified(r connector.Raw, precede func(*connector.Raw)) bool {
	if d.queried == nil {
		return false
	}
	valid := d.queried(&r)
	if valid == nil {
		return false
	}
	valid.Release()
	b := d.decodeLeniently(r)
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
