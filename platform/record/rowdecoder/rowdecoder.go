// Package rowdecoder turns the records of one split into the rows of a fetch. It decodes a record, appends its metadata
// columns, records its offset and trace context, and describes a record that cannot be decoded.
package rowdecoder

import (
	"errors"

	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/recordmeta"
)

// webHeader is trace.Header as Go's HTTP server spells it, and therefore as it appears in webhook records.
const webHeader = "Traceparent"

// Config describes a split.
type Config struct {
	// Origin and Partition identify the split in batches and dead letters.
	Origin    string
	Partition int32
	// Metadata lists the last columns, which the format does not decode. Topic is the value of recordmeta.Topic.
	Metadata []recordmeta.Column
	Topic    string
	// Traces is set if the caller requests trace contexts; see connector.Caller.Follows. Changelogs have none.
	Traces bool
	// NumberChanges gives the rows of a changelog record consecutive row numbers. Otherwise they share their record's.
	NumberChanges bool
	// Complete, if set, is called when the format has appended the columns of a record's rows. It can append further
	// columns, or reject the record with an error. kinds is nil unless the format is a changelog.
	Complete func(r *format.Record, rows int, kinds []batch.Kind) error
}

// Decoder collects the rows of the next fetch. A reader can also append rows to the Builder directly, as it does with a
// format.RunDecoder. One goroutine uses a Decoder at a time.
type Decoder struct {
	*batch.Builder
	cfg     Config
	decoder format.Decoder
	changes format.Changes     // nil if each record is one row
	traced  []connector.Traced // of the rows in the Builder
}

// New returns a Decoder that appends to rows. The decoder can be nil if Decode is never called.
func New(rows *batch.Builder, decoder format.Decoder, cfg Config) *Decoder {
	changes, _ := decoder.(format.Changes)
	return &Decoder{Builder: rows, cfg: cfg, decoder: decoder, changes: changes}
}

// SetTopic changes Config.Topic and Config.Partition, for a caller that decodes single records of several splits.
func (d *Decoder) SetTopic(topic string, partition int32) {
	d.cfg.Topic, d.cfg.Partition = topic, partition
}

// Decode appends the rows of a record, or none if it fails. After a *format.Unready error, the caller must read the record
// again. After any other error, the record is invalid; see Reject.
//
// r escapes to the heap, so a caller should reuse one format.Record.
func (d *Decoder) Decode(r *format.Record, at connector.Offset) (err error) {
	var kinds []batch.Kind
	rows := 1
	if d.changes == nil {
		err = d.decoder.Decode(d.Builder, r)
	} else {
		kinds, err = d.changes.DecodeChanges(d.Builder, r)
		rows = len(kinds)
	}
	if err != nil {
		return err
	}
	if d.cfg.Complete != nil {
		if err := d.cfg.Complete(r, rows, kinds); err != nil {
			d.Cancel()
			return err
		}
	}
	if len(d.cfg.Metadata) > 0 {
		d.AppendMetadata(r, at.Sequence, rows)
	}
	if d.changes == nil {
		d.EndRecord(r, at)
	}
	for _, kind := range kinds {
		d.EndReadChange(r.TimeMicros, at.Sequence, at.Row, kind)
		if d.cfg.NumberChanges {
			at.Row++
		}
	}
	return nil
}

// AppendMetadata appends the metadata columns of a record's rows. Only rows that bypass Decode require it.
func (d *Decoder) AppendMetadata(r *format.Record, sequence uint64, rows int) {
	first := d.Schema().Len() - len(d.cfg.Metadata)
	values := recordmeta.Record{Key: r.Key, TimeMicros: r.TimeMicros, Headers: r.Headers, Topic: d.cfg.Topic, Partition: d.cfg.Partition, Offset: int64(sequence)}
	for i, column := range d.cfg.Metadata {
		column.Append(d.Column(first+i), &values, rows)
	}
}

// EndRecord ends the only row of a record, and records its trace context. Only rows that bypass Decode require it.
func (d *Decoder) EndRecord(r *format.Record, at connector.Offset) {
	d.EndRead(r.TimeMicros, at.Sequence, at.Row)
	if !d.cfg.Traces || len(r.Headers) == 0 {
		return
	}
	header, ok := r.Headers[trace.Header]
	if !ok {
		header = r.Headers[webHeader]
	}
	if c := trace.Parse(header); c.On() {
		d.traced = append(d.traced, connector.Traced{Row: int32(d.Len() - 1), Context: c})
	}
}

// Reject describes an invalid record. The result refers to the record's key, value and headers without copying them.
// position locates the record for users.
func (d *Decoder) Reject(r *format.Record, at connector.Offset, position string, err error) connector.Rejected {
	return connector.Rejected{
		Record: connector.Raw{
			Key: r.Key, Value: r.Value, TimeMicros: r.TimeMicros, Headers: r.Headers,
			Topic: d.cfg.Origin, Partition: d.cfg.Partition, Sequence: at.Sequence, Row: at.Row,
		},
		Reason: err.Error(), Position: position, Fatal: format.Fatal(err), Opaque: errors.Is(err, format.ErrForeignKey),
	}
}

// Take moves the rows and their trace contexts to a fetch, if there are any.
func (d *Decoder) Take(fetch *connector.Fetch) {
	if d.Len() > 0 {
		fetch.Batch = d.Finish(d.cfg.Origin, d.cfg.Partition)
		fetch.Traced, d.traced = d.traced, nil
	}
}

// Reset discards the rows and their trace contexts.
func (d *Decoder) Reset() {
	d.Builder.Reset()
	d.traced = nil
}
