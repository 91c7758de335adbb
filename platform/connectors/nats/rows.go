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
	"github.com/weirstream/weir/platform/record/rowdecoder"
)

// rows converts messages to the rows of a fetch.
type rows struct {
	*rowdecoder.Decoder
	origin string
	fetch  connector.Fetch
	record format.Record
}

func newRows(origin string, columns *schema.Schema, d format.Decoder, metadata []recordmeta.Column, traces bool) rows {
	cfg := rowdecoder.Config{Origin: origin, Metadata: metadata, Traces: traces, NumberChanges: true}
	return rows{Decoder: rowdecoder.New(batch.NewBuilder(columns), d, cfg), origin: origin}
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
func (r *rows) decode(m *message) error {
	r.fetch.Bytes += len(m.data) + 1
	r.record = format.Record{Key: append(r.record.Key[:0], m.subject...), Value: m.data, TimeMicros: m.time / 1000}
	if len(m.header) > 0 {
		r.record.Headers = make(map[string][]byte, len(m.header))
		for name := range m.header {
			r.record.Headers[name] = []byte(m.header.Get(name))
		}
	}
	return r.Decode(&r.record, connector.Offset{Sequence: m.sequence})
}

// add appends the rows of a message, or rejects it.
func (r *rows) add(m *message) {
	if err := r.decode(m); err != nil {
		r.reject(m, err)
	}
}

// reject records the failure of the last call of decode.
func (r *rows) reject(m *message, err error) {
	rejected := r.Reject(&r.record, connector.Offset{Sequence: m.sequence}, fmt.Sprintf("%s, message %d", r.origin, m.sequence), err)
	rejected.Record.Key = []byte(m.subject) // decode reuses the memory of the key
	r.fetch.Rejected = append(r.fetch.Rejected, rejected)
}

func (r *rows) count() int { return r.Len() + len(r.fetch.Rejected) }

func (r *rows) full(limit *fetchsize.Limit) bool {
	return r.count() >= connector.MaxBatchRows || r.fetch.Bytes >= connector.MaxBatchBytes || limit.Reached(r.Len())
}

func (r *rows) take() connector.Fetch {
	f := r.fetch
	r.fetch = connector.Fetch{}
	r.Take(&f)
	return f
}
