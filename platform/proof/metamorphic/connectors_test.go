package metamorphic

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"math/big"
	"path"
	"slices"
	"strconv"
	"sync"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// memoryTopic replaces a topic in virtual time, where sockets cannot be used. Its records pass through the real formats.
type memoryTopic struct {
	name      string
	fetchRows int

	mu         sync.Mutex
	partitions [][]storedRecord
	closed     bool
	changed    chan struct{}
}

// storedRecord is a record with its sequence, which orders the records of all partitions.
type storedRecord struct {
	model.Record
	sequence uint64
}

func (t *memoryTopic) update(change func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change()
	close(t.changed)
	t.changed = make(chan struct{})
}

type memorySource struct {
	topic      *memoryTopic
	rows       *schema.Schema
	newDecoder func() format.Decoder
}

func openMemorySource(topics map[string]*memoryTopic, options json.RawMessage, rows *schema.Schema) (connector.Source, error) {
	spec, err := connectors.SourceSpec(connectors.Topic)
	if err != nil {
		return nil, err
	}
	v, err := spec.Read(options)
	if err != nil {
		return nil, err
	}
	newDecoder, err := formatoptions.Decoders(v.Text("format"), rows, formatoptions.WithKey(v, rows))
	return &memorySource{topics[path.Base(v.Text("topic"))], rows, newDecoder}, err
}

func (s *memorySource) Splits(context.Context) (splits []connector.Split, _ error) {
	for i := range s.topic.partitions {
		splits = append(splits, connector.Split{ID: strconv.Itoa(i)})
	}
	return splits, nil
}

func (s *memorySource) Open(_ context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	r := &memoryReader{memorySource: s, decoder: s.newDecoder()}
	r.partition, _ = strconv.Atoi(split.ID)
	r.next, _ = strconv.Atoi(string(after))
	return r, nil
}

func (s *memorySource) Close() error { return nil }

type memoryReader struct {
	*memorySource
	decoder         format.Decoder
	partition, next int
	reported        bool // that the partition is drained
}

func (r *memoryReader) Position() connector.Position { return []byte(strconv.Itoa(r.next)) }

func (r *memoryReader) Next(ctx context.Context) (connector.Fetch, error) {
	for {
		r.topic.mu.Lock()
		unread, closed, changed := r.topic.partitions[r.partition][r.next:], r.topic.closed, r.topic.changed
		r.topic.mu.Unlock()
		switch {
		case len(unread) == 0 && closed:
			return connector.Fetch{}, io.EOF
		case len(unread) > 0 || !r.reported:
			n := min(len(unread), cmp.Or(r.topic.fetchRows, len(unread)))
			fetch := r.decode(unread[:n])
			fetch.After, fetch.Lag, fetch.Drained, r.reported = r.Position(), uint64(len(unread)-n), n == len(unread), true
			return fetch, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return connector.Fetch{}, ctx.Err()
		}
	}
}

func (r *memoryReader) decode(records []storedRecord) (fetch connector.Fetch) {
	b := batch.NewBuilder(r.rows)
	for _, record := range records {
		r.next++
		input := format.Record{Key: record.Key, Value: record.Value}
		var err error
		if changes, ok := r.decoder.(format.Changes); ok {
			var kinds []batch.Kind
			kinds, err = changes.DecodeChanges(b, &input)
			for _, kind := range kinds {
				b.EndReadChange(0, record.sequence, 0, kind)
			}
		} else if err = r.decoder.Decode(b, &input); err == nil {
			b.EndRead(0, record.sequence, 0)
		}
		if err != nil {
			raw := connector.Raw{Key: record.Key, Value: record.Value, Topic: r.topic.name, Partition: int32(r.partition), Sequence: record.sequence}
			fetch.Rejected = append(fetch.Rejected, connector.Rejected{Record: raw, Reason: err.Error()})
		}
	}
	if b.Len() > 0 {
		fetch.Batch = b.Finish(r.topic.name, int32(r.partition))
	}
	return fetch
}

// memoryLookup replaces an external table.
type memoryLookup struct {
	records []storedRecord
	key     []string
	rows    *schema.Schema
}

func (l *memoryLookup) Find(_ context.Context, keys *batch.Batch) (*batch.Batch, []int32, error) {
	decoder, err := formats.NewDecoder("json", l.rows, format.Options{AnyText: true})
	if err != nil {
		return nil, nil, err
	}
	var keyColumns []int
	for _, name := range l.key {
		keyColumns = append(keyColumns, l.rows.Index(name))
	}
	found, scratch, of := batch.NewBuilder(l.rows), batch.NewBuilder(l.rows), []int32{}
	for _, record := range l.records {
		if err := decoder.Decode(scratch, &format.Record{Value: record.Value}); err != nil {
			return nil, nil, err
		}
		scratch.EndRow(batch.NoTime)
	}
	all := scratch.Finish("", 0)
	defer all.Release()
	for i := range keys.Len() {
		for j, record := range l.records {
			if model.Key(rowOf(all, j).Pick(keyColumns)) == model.Key(rowOf(keys, keys.Row(i))) {
				decoder.Decode(found, &format.Record{Value: record.Value})
				found.EndRow(batch.NoTime)
				of = append(of, int32(i))
			}
		}
	}
	if len(of) == 0 {
		return nil, nil, nil
	}
	return found.Finish("", 0), of, nil
}

func (l *memoryLookup) Close() error { return nil }

// change is a row that a sink has written.
type change struct {
	Row      model.Row
	Retracts bool
}

// memoryDestination is a transactional destination.
type memoryDestination struct {
	mu        sync.Mutex
	changes   []change
	published map[string]bool // transactions
	ephemeral bool            // there are no checkpoints, so rows are published at the end of the input
}

func (d *memoryDestination) Open(_ context.Context, id connector.WriterID) (connector.Writer, error) {
	return &memoryWriter{destination: d, id: id}, nil
}

func (d *memoryDestination) Publish(_ context.Context, t connector.Transaction) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	id := t.Writer.String() + "/" + strconv.FormatUint(t.Checkpoint, 10)
	for _, chunk := range t.Chunks {
		var changes []change
		if err := json.Unmarshal(chunk, &changes); err != nil || d.published[id] {
			return err
		}
		d.changes = append(d.changes, changes...)
	}
	d.published[id] = true
	return nil
}

func (d *memoryDestination) Close() error { return nil }

func (d *memoryDestination) written() []change {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.changes)
}

type memoryWriter struct {
	destination *memoryDestination
	id          connector.WriterID
	changes     []change
}

func (w *memoryWriter) Hooks() connector.WriterHooks {
	return connector.WriterHooks{End: w.End}
}

func (w *memoryWriter) Write(b *batch.Batch) error {
	w.changes = append(w.changes, changesOf(b)...)
	return nil
}

func (w *memoryWriter) Prepare(_ context.Context, checkpoint uint64) (connector.Transaction, error) {
	t := connector.Transaction{Writer: w.id, Checkpoint: checkpoint}
	if len(w.changes) == 0 {
		return t, nil
	}
	chunk, err := json.Marshal(w.changes)
	t.Chunks, w.changes = [][]byte{chunk}, nil
	return t, err
}

func (w *memoryWriter) Flush(context.Context) error {
	w.destination.mu.Lock()
	defer w.destination.mu.Unlock()
	w.destination.changes, w.changes = append(w.destination.changes, w.changes...), nil
	return nil
}

func (w *memoryWriter) End() {
	if w.destination.ephemeral {
		w.Flush(context.Background())
	}
}

// Buffered counts each row as one byte.
func (w *memoryWriter) Buffered() int { return len(w.changes) }

func (w *memoryWriter) State() []byte                 { return nil }
func (w *memoryWriter) Restore([]byte) error          { return nil }
func (w *memoryWriter) Recycle(connector.Transaction) {}
func (w *memoryWriter) Close() error                  { return nil }

func changesOf(b *batch.Batch) (changes []change) {
	for i := range b.Len() {
		changes = append(changes, change{rowOf(b, b.Row(i)), batch.TakesBack(b.Kind(b.Row(i)))})
	}
	return changes
}

func rowOf(b *batch.Batch, row int) model.Row { return fieldsOf(b.Columns, row) }

func fieldsOf(columns []frame.Column, row int) model.Row {
	out := make(model.Row, len(columns))
	for i := range columns {
		out[i] = valueOf(&columns[i], row)
	}
	return out
}

func valueOf(c *frame.Column, row int) model.Value {
	if c.Null(row) {
		return nil
	}
	switch c.Type.Kind {
	case schema.Bool:
		return c.Bool(row)
	case schema.Float32, schema.Float64:
		return c.FloatAt(row)
	case schema.Decimal:
		r, _ := new(big.Rat).SetString(string(scalar.AppendText(nil, c, row)))
		return r
	case schema.Utf8:
		return string(c.BytesAt(row))
	case schema.Binary:
		return model.Binary(c.BytesAt(row))
	case schema.Struct:
		return fieldsOf(c.Children, row)
	case schema.List:
		items := model.Row{}
		for from, to := c.Span(row); from < to; from++ {
			items = append(items, valueOf(&c.Children[0], from))
		}
		return items
	case schema.Map:
		entries := model.Entries{}
		for from, to := c.Span(row); from < to; from++ {
			entries = append(entries, fieldsOf(c.Children[0].Children, from))
		}
		return entries
	}
	return c.IntAt(row)
}
