package jetstream

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/rowdecoder"
)

// decoding turns a partition's messages into batches of the declared columns.
type decoding struct {
	cfg       SourceConfig
	partition int
	raw       bool             // the declared columns are those of a plain byte stream
	follows   bool             // somebody wants to know with which traces records come
	copies    []connector.Copy // of the records that append has seen
	trace     trace.Context    // of the frame at hand

	keys *format.KeyWatch // can be nil
	// requiresKeys is set if a retraction must be in the partition of its row, and scattered if only a record key ensures
	// that for the current message.
	requiresKeys, scattered bool
	replayed                bool // the current record is a replayed dead letter

	decoder format.Decoder
	input   format.Record // a local variable would be allocated for each record
	runs    format.Runs
	builder *rowdecoder.Decoder
	frames  frame.StoredDecoder
	fitting *projection // for the last foreign schema
	kinds   []byte      // of the rows that convert gathers

	// The frame at hand.
	stored   frame.Stored
	mode     mode
	whole    *batch.Batch // the frame as a batch; its columns are the declared ones with asIs only
	bad      error        // why no row of it can be read
	data     []byte
	delivery delivery
	row      int
	rows     int
	numbers  rowNumbers
}

// mode is what has to be done with the rows of the frame at hand.
type mode uint8

const (
	asIs        mode = iota // nothing: its columns are the declared ones
	decodeRows              // each is a record with a value to decode
	convertRows             // columns have to widen, or nulls to be looked for
)

func newDecoding(cfg SourceConfig, partition int, follows bool) *decoding {
	d := &decoding{follows: follows, cfg: cfg, partition: partition, raw: cfg.Schema.Equal(schema.Raw())}
	if cfg.NewDecoder != nil {
		d.decoder = cfg.NewDecoder()
		d.runs = format.NewRuns(d.decoder)
	}
	rows := rowdecoder.Config{Origin: cfg.Topic.Name, Partition: int32(partition), Topic: cfg.Topic.Name, Metadata: cfg.Metadata, Traces: follows}
	if _, changelog := d.decoder.(format.Changes); changelog {
		rows.Complete = d.checkRetractions
	}
	d.builder = rowdecoder.New(batch.NewBuilder(cfg.Schema), d.decoder, rows)
	return d
}

var errScatteredRetraction = &format.Error{Fatal: true, Reason: "the retraction has no record key, so it can overtake its row in another partition " +
	"and leave an outdated row in the sink; declare the PRIMARY KEY of the source table, publish with a key, use a topic with one partition, " +
	"or set the option unordered_keys if all changes of a row are in one partition"}

// noteProducer examines a message before its records are decoded. A sink writes a retraction to the partition of its row.
func (d *decoding) noteProducer(m *nats.Msg) {
	d.scattered = d.requiresKeys && !isFromPipeline(m.Subject, d.cfg.Topic.prefixLength(d.partition))
}

func micros(d delivery) int64 { return d.timeNanos / 1000 }

// record decodes a message that is one record.
func (d *decoding) record(m *nats.Msg, at delivery, fetch *connector.Fetch) {
	d.noteProducer(m)
	r, err := readRecord(m, micros(at))
	opaque := err != nil
	if err == nil {
		err = d.append(&r, at.stream, 0)
	}
	if err != nil {
		fetch.Rejected = append(fetch.Rejected, d.reject(r, at.stream, 0, err, opaque))
	}
}

// append decodes a record into the batch at hand.
func (d *decoding) append(r *record, sequence uint64, row int32) error {
	copies := len(d.copies)
	if len(r.headers) > 0 {
		d.noteCopy(r, sequence, row)
	}
	d.replayed = len(d.copies) > copies
	d.input = format.Record{Key: r.key, Value: r.value, TimeMicros: r.timeMicros, Headers: r.headers, Keys: d.keys}
	at := connector.Offset{Sequence: sequence, Row: row}
	switch {
	case d.decoder != nil:
		return d.builder.Decode(&d.input, at)
	case !d.raw:
		return fmt.Errorf("cannot decode the record: it is not in Weir's columnar format, and the source specifies no other format; set the format option")
	}
	appendRaw(d.builder.Builder, r)
	d.builder.EndRecord(&d.input, at)
	return nil
}

// checkRetractions implements rowdecoder.Config.Complete.
func (d *decoding) checkRetractions(r *format.Record, _ int, kinds []batch.Kind) error {
	if d.scattered && len(r.Key) == 0 && !d.replayed && slices.ContainsFunc(kinds, batch.TakesBack) {
		return errScatteredRetraction
	}
	return nil
}

func appendRaw(b *batch.Builder, r *record) {
	appendNullable(b.Column(rawKey), r.key)
	appendNullable(b.Column(rawValue), r.value)
	b.Column(rawTime).AppendInt64(r.timeMicros)
	headers := b.Column(rawHeaders)
	if len(r.headers) == 0 {
		headers.AppendNull()
		return
	}
	headers.AppendMap()
	for name, value := range r.headers {
		headers.AppendEntry()
		headers.MapKey().AppendString(name)
		headers.MapValue().AppendBytes(value)
	}
}

func (d *decoding) reject(r record, sequence uint64, row int32, err error, opaque bool) connector.Rejected {
	position := fmt.Sprintf("%s partition %d sequence %d row %d", d.cfg.Topic.Name, d.partition, sequence, row)
	record := format.Record{Key: r.key, Value: r.value, TimeMicros: r.timeMicros, Headers: r.headers}
	rejected := d.builder.Reject(&record, connector.Offset{Sequence: sequence, Row: row}, position, err)
	rejected.Opaque = rejected.Opaque || opaque
	return rejected
}

// finish puts what append gathered into a fetch, if there is anything.
func (d *decoding) finish(fetch *connector.Fetch) {
	fetch.Copies, d.copies = d.copies, nil
	d.builder.Take(fetch)
}

// open takes a message that is a frame; its rows come by next, without the
// first ones.
func (d *decoding) open(m *nats.Msg, at delivery, skip int32) {
	d.noteProducer(m)
	d.data, d.delivery, d.bad, d.numbers = m.Data, at, nil, parseRowNumbers(m.Header)
	if d.follows {
		d.trace = trace.Parse([]byte(m.Header.Get(trace.Header)))
	}
	buf := frameBuffer(m.Data)
	var room []byte
	if buf != nil {
		room = buf.Bytes
	}
	if d.stored.Schema != nil && d.stored.Schema.Nested() {
		// Batches share their nested columns' views with what the decoder keeps.
		d.stored = frame.Stored{}
	}
	_, err := d.frames.Decode(m.Data, room, &d.stored)
	if err == nil {
		err = frame.ValidateUTF8(d.stored.Columns)
	}
	if err != nil {
		d.stored.Schema = nil
		d.bad, d.row, d.rows = err, 0, 1
		if buf != nil {
			buf.Release()
		}
		return
	}
	d.row, d.rows = min(d.numbers.row(skip), d.stored.Rows), d.stored.Rows
	d.fit(buf)
}

// frameBuffer is memory for a frame that cannot be read where it stands.
func frameBuffer(data []byte) *batch.Buffer {
	if len(data) < abi.StoredHeaderSize {
		return nil
	}
	if frame.Codec(data[5]) == frame.CodecNone && isAligned(data) {
		return nil
	}
	size := binary.LittleEndian.Uint32(data[20:])
	if size > frame.MaxStoredRaw {
		return nil
	}
	return batch.NewBuffer(int(size))
}

// more tells whether the frame at hand has rows left.
func (d *decoding) more() bool { return d.row < d.rows }

// left returns the number of unread rows in the current frame.
func (d *decoding) left() uint64 { return uint64(max(d.rows-d.row, 0)) }

// next gives the next rows of the frame at hand.
func (d *decoding) next(limit *fetchsize.Limit) connector.Fetch {
	fetch := connector.Fetch{Bytes: len(d.data)}
	if d.row > 0 {
		fetch.Bytes = 0
	}
	if d.bad != nil {
		d.row = d.rows
		fetch.Rejected = append(fetch.Rejected, d.reject(record{value: d.data, timeMicros: micros(d.delivery)}, d.delivery.stream, 0, d.bad, true))
		return fetch
	}
	n := limit.Take(min(d.rows-d.row, connector.MaxBatchRows))
	if d.mode == asIs {
		fetch.Batch = d.slice(n)
		for i := 0; i < n && d.trace.On(); i++ {
			fetch.Traced = append(fetch.Traced, connector.Traced{Row: int32(d.row + i), Context: d.trace})
		}
	} else {
		d.convert(n, &fetch)
	}
	d.row += n
	if !d.more() {
		d.drop()
	}
	return fetch
}

// slice gives rows of the frame as they stand in it.
func (d *decoding) slice(n int) *batch.Batch {
	if n == d.whole.Physical() {
		return d.whole.Retain()
	}
	v := d.whole.Retain().View()
	for i, rows := 0, v.Select(n); i < n; i++ {
		rows[i] = int32(d.row + i)
	}
	return v
}

func (d *decoding) drop() {
	if d.whole != nil {
		d.whole.Release()
		d.whole = nil
	}
	d.data = nil
}

func (d *decoding) close() {
	d.row = d.rows
	d.drop()
}
