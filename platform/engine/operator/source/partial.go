package source

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/projection"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

// partialDecoder decodes a rejected record once for each of Config.Projections. Queries share a source, and an invalid
// value must remove the record only from the queries that read its column. In an upsert stream, the decoder first deletes
// the key of the record, because the previous row is outdated.
type partialDecoder struct {
	project     func(*schema.Schema) connector.Projection
	schema      *schema.Schema
	columns     [][]string
	key         []string // nil if a rejected record does not delete its key
	identifying []string
	recordKeys  *format.KeyWatch // can be nil

	// These are created for the first rejected record.
	projections  []connector.Projection
	keyColumns   connector.Projection // can be nil
	queried, all connector.Projection // without and with Config.Identifying; can be nil
	rows         *batch.Builder
	updating     bool
}

func (o *Operator) newPartialDecoder(s *split) *partialDecoder {
	d := &partialDecoder{project: o.hooks().Project, recordKeys: s.RecordKeys, schema: o.ctx.Outputs[Rows], columns: o.config.Projections, identifying: o.config.Identifying}
	if o.removesOutdated() {
		d.key = connector.KeyColumns(keyOption(o.config.Options), d.schema)
	}
	if d.project == nil || len(d.columns)+len(d.key)+len(d.identifying) == 0 {
		return nil
	}
	return d
}

func (d *partialDecoder) open() {
	d.rows = batch.NewBuilder(d.schema)
	if columns := projection.Columns(d.schema, d.key); columns != nil {
		d.keyColumns = d.project(columns)
	}
	if len(d.identifying) > 0 || len(d.key) == 0 {
		d.openIdentifying()
	}
	for _, names := range d.columns {
		if columns := projection.Columns(d.schema, names); columns != nil {
			if p := d.project(columns); p != nil {
				d.projections = append(d.projections, p)
			}
		}
	}
}

func isProjectable(r connector.Rejected) bool { return !r.Fatal && (!r.Opaque || r.Record.File != nil) }

// apply inserts the valid parts of the rejected records of a fetch into its batch, in the order of the split.
func (d *partialDecoder) apply(f *fetched) {
	if d == nil || !slices.ContainsFunc(f.Rejected, isProjectable) {
		return
	}
	if d.rows == nil {
		d.open()
	}
	valid, next := f.Batch, 0
	copyValid := func(before *connector.Raw) {
		for ; valid != nil && next < valid.Len(); next++ {
			row := valid.Row(next)
			at := offsetOf(valid, row)
			if before != nil && at.Compare(before.Offset()) > 0 {
				return
			}
			d.rows.Rows.AppendRow(valid.Columns, row)
			d.endRow(valid, row, at)
		}
	}
	from, rejected := f.Rejected[0].Record, f.Rejected
	f.Rejected = nil
	for _, record := range rejected {
		if isProjectable(record) && d.appendIdentified(record.Record, copyValid) {
			continue
		}
		f.Rejected = append(f.Rejected, record)
		r := &f.Rejected[len(f.Rejected)-1]
		if !isProjectable(*r) {
			continue
		}
		d.appendDeletes(&r.Record, copyValid)
		if r.Missing = d.append(&r.Record, copyValid); r.Missing == nil {
			continue
		}
		if at := r.Record.Offset(); f.restricted[at] == nil {
			f.restricted.set(at, &batch.Restriction{Missing: r.Missing})
		} else {
			f.restricted[at].Missing = r.Missing
		}
	}
	if d.rows.Len() == 0 {
		return
	}
	if copyValid(nil); valid != nil {
		valid.Release()
	}
	f.Batch, f.Traced = d.rows.Finish(from.Topic, from.Partition), nil
	if !d.updating {
		f.Batch.Kinds = nil
	}
}

// appendDeletes calls precede and deletes the keys of a record, as far as its value or else its record key contains them.
func (d *partialDecoder) appendDeletes(r *connector.Raw, precede func(*connector.Raw)) {
	if d.keyColumns == nil {
		return
	}
	keys := d.keyColumns(r)
	if keys == nil && d.recordKeys.Trusts(r.Key) {
		tombstone := *r
		tombstone.Value = nil
		keys = d.keyColumns(&tombstone)
	}
	if keys == nil {
		return
	}
	defer keys.Release()
	precede(r)
	for row := range keys.Len() {
		for i, f := range d.schema.Fields {
			if at := keys.Schema.Index(f.Name); at < 0 {
				d.rows.Column(i).AppendNull()
			} else {
				d.rows.Column(i).AppendFrom(&keys.Columns[at], row)
			}
		}
		d.updating = true
		d.rows.EndReadChange(keys.Time(row), r.Sequence, r.Row, batch.Delete)
	}
}

// append returns the columns that no projection of a record has decoded. Unless it returns nil, it has called precede and
// then appended its rows with the other columns.
func (d *partialDecoder) append(r *connector.Raw, precede func(*connector.Raw)) (missing []string) {
	values := make([]*frame.Column, d.schema.Len())
	var first *batch.Batch
	for _, project := range d.projections {
		b := project(r)
		if b == nil {
			continue
		}
		defer b.Release()
		if first = cmp.Or(first, b); !slices.Equal(first.Kinds, b.Kinds) {
			continue
		}
		for i, f := range b.Schema.Fields {
			values[d.schema.Index(f.Name)] = &b.Columns[i]
		}
	}
	for i, c := range values {
		if c == nil {
			missing = append(missing, d.schema.Fields[i].Name)
		}
	}
	if len(missing) == 0 || len(missing) == len(values) {
		return nil
	}
	if all := d.decodeLeniently(*r); all != nil { // for the digests of retraction checks
		defer all.Release()
		for i := range values {
			if all.Len() == first.Len() {
				values[i] = cmp.Or(values[i], &all.Columns[i])
			}
		}
	}
	precede(r)
	for row := range first.Len() {
		for i, c := range values {
			if c == nil {
				d.rows.Column(i).AppendNull()
			} else {
				d.rows.Column(i).AppendFrom(c, row)
			}
		}
		d.endRow(first, row, r.Offset())
	}
	return missing
}

func (d *partialDecoder) endRow(like *batch.Batch, row int, at connector.Offset) {
	d.updating = d.updating || like.Kinds != nil
	d.rows.EndReadChange(like.Time(row), at.Sequence, at.Row, like.Kind(row))
}
