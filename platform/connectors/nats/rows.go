package nats

import (
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/recordmeta"
)

// rows converts messages to the rows of a fetch.
type rows struct {
	*batch.Builder
	origin   string
	decoder  format.Decoder
	metadata []recordmeta.Column
	traces   bool // the caller requires the trace contexts of messages
	fetch    connector.Fetch
	record   format.Record
}

// subjectless hides the subject, which is the key of a record, from the raw format's key column.
type subjectless struct{ format.Decoder }

func (d subjectless) Decode(b *batch.Builder, r *format.Record) error {
	subject := r.Key
	r.Key = nil
	err := d.Decoder.Decode(b, r)
	r.Key = subject
	return err
}

func newDecoder(name string, columns *schema.Schema, o format.Options) (format.Decoder, error) {
	d, err := formats.NewDecoder(name, columns, o)
	if name == "raw" {
		d = subjectless{d}
	}
	return d, err
}

// decode appends the rows of a message.
func (r *rows) decode(m *message) (err error) {
	r.fetch.Bytes += len(m.data) + 1
	r.record = format.Record{Key: append(r.record.Key[:0], m.subject...), Value: m.data, TimeMicros: m.time / 1000}
	if len(m.header) > 0 {
		r.record.Headers = make(map[string][]byte, len(m.header))
		for name := range m.header {
			r.record.Headers[name] = []byte(m.header.Get(name))
		}
	}
	before := r.Len()
	if changes, ok := r.decoder.(format.Changes); ok {
		var kinds []batch.Kind
		kinds, err = changes.DecodeChanges(r.Builder, &r.record)
		for i, kind := range kinds {
			r.EndReadChange(r.record.TimeMicros, m.sequence, int32(i), kind)
		}
	} else if err = r.decoder.Decode(r.Builder, &r.record); err == nil {
		r.EndRead(r.record.TimeMicros, m.sequence, 0)
		if r.traces && len(m.header) > 0 {
			r.fetch.Traced = connector.AppendTraced(r.fetch.Traced, before, r.record.Headers)
		}
	}
	meta := recordmeta.Record{Key: r.record.Key, TimeMicros: r.record.TimeMicros, Headers: r.record.Headers, Offset: int64(m.sequence)}
	for i, column := range r.metadata {
		column.Append(r.Column(r.Schema().Len()-len(r.metadata)+i), &meta, r.Len()-before)
	}
	return err
}

// add appends the rows of a message, or rejects it.
func (r *rows) add(m *message) {
	if err := r.decode(m); err != nil {
		r.reject(m, err)
	}
}

// reject records the failure of the last call of decode.
func (r *rows) reject(m *message, err error) {
	raw := connector.Raw{Key: []byte(m.subject), Value: m.data, TimeMicros: r.record.TimeMicros, Headers: r.record.Headers, Topic: r.origin, Sequence: m.sequence}
	r.fetch.Rejected = append(r.fetch.Rejected, connector.Rejected{Record: raw, Reason: err.Error(), Fatal: format.Fatal(err), Position: fmt.Sprintf("%s, message %d", r.origin, m.sequence)})
}

func (r *rows) count() int { return r.Len() + len(r.fetch.Rejected) }

func (r *rows) full(limit *fetchsize.Limit) bool {
	return r.count() >= connector.MaxBatchRows || r.fetch.Bytes >= connector.MaxBatchBytes || limit.Reached(r.Len())
}

func (r *rows) take() connector.Fetch {
	f := r.fetch
	if r.fetch = (connector.Fetch{}); r.Len() > 0 {
		f.Batch = r.Finish(r.origin, 0)
	}
	return f
}
