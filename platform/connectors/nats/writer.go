package nats

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

const (
	chunkBytes = 1 << 20
	// headerBytes is reserved for the headers of a message, in addition to the name of its stream.
	headerBytes = 320
)

// writer collects the messages of a transaction.
type writer struct {
	connector.DirectWriter
	client
	sink    *sink
	id      connector.WriterID
	encoder format.Encoder

	stream   *jetstream.StreamInfo
	maxValue int

	subject string // of the last message
	value   []byte
	chunks  [][]byte
	size    int
}

// locate finds the stream that stores the sink's subjects.
func (w *writer) locate(ctx context.Context) error {
	if w.sink.bucket != "" {
		return w.inspect(w.bucketInfo(ctx, w.sink.bucket))
	}
	ctx, cancel := context.WithTimeout(ctx, connectFor)
	defer cancel()
	var names []string
	list := w.js.StreamNames(ctx, jetstream.WithStreamListSubject(w.sink.pattern))
	for name := range list.Name() {
		names = append(names, name)
	}
	if err := list.Err(); err != nil {
		return err
	}
	if len(names) != 1 {
		return connector.Permanentf(nil, "exactly-once delivery requires one stream that stores subject %q, but %s has %d", w.sink.pattern, w.url, len(names))
	}
	return w.inspect(w.info(ctx, names[0]))
}

// inspect records the state and the limits of the stream.
func (w *writer) inspect(info *jetstream.StreamInfo, err error) error {
	if err != nil {
		return err
	}
	c, limit := &info.Config, int(w.nc.MaxPayload())
	if c.NoAck || c.SubjectTransform != nil {
		return connector.Permanentf(nil, "exactly-once delivery is not supported for stream %q, because it has no_ack or a subject transform", c.Name)
	}
	if c.MaxMsgSize > 0 {
		limit = min(limit, int(c.MaxMsgSize))
	}
	if w.stream, w.maxValue = info, limit-headerBytes-len(c.Name); w.maxValue <= 0 {
		return connector.Permanentf(nil, "stream %q limits messages to %d bytes, but the sink's headers require %d", c.Name, limit, limit-w.maxValue)
	}
	return requireLimits(info, "exactly-once delivery")
}

// Write implements connector.Writer.
func (w *writer) Write(b *batch.Batch) error {
	var refused []connector.RefusedRow
	for i := range b.Len() {
		if err := w.encode(b, b.Row(i)); err != nil {
			refused = append(refused, connector.RefusedRow{Of: b, Row: b.Row(i), Why: err})
		}
	}
	if refused != nil {
		return &connector.Refused{Rows: refused}
	}
	return nil
}

func (w *writer) encode(b *batch.Batch, row int) error {
	subject, err := w.sink.subjectOf(b, row)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(w.stream.Config.Subjects, func(pattern string) bool { return matches(pattern, subject) }) {
		return fmt.Errorf("stream %q does not store subject %q", w.stream.Config.Name, subject)
	}
	e := entry{subject: []byte(subject), deletes: w.sink.bucket != "" && batch.TakesBack(b.Kind(row))}
	if !e.deletes {
		if e.value, err = w.encodeValue(b, row); err != nil {
			return err
		}
	}
	if len(w.chunks) == 0 || len(w.chunks[len(w.chunks)-1]) >= chunkBytes {
		w.chunks = append(w.chunks, nil)
	}
	last := &w.chunks[len(w.chunks)-1]
	*last = e.append(*last)
	w.subject = subject
	w.size += entryHeader + len(e.subject) + len(e.value)
	return nil
}

func (w *writer) encodeValue(b *batch.Batch, row int) ([]byte, error) {
	if err := format.Check(w.encoder, b.Columns, row); err != nil {
		return nil, err
	}
	if changes, ok := w.encoder.(format.ChangeEncoder); ok {
		w.value = changes.AppendChange(w.value[:0], b.Columns, row, b.Kind(row))
	} else {
		w.value = w.encoder.Append(w.value[:0], b.Columns, row)
	}
	if len(w.value) > w.maxValue {
		return nil, fmt.Errorf("the encoded row is %d bytes long, but stream %q accepts at most %d", len(w.value), w.stream.Config.Name, w.maxValue)
	}
	return w.value, nil
}

// Buffered implements connector.Buffer.
func (w *writer) Buffered() int { return w.size }

// Prepare implements connector.Writer.
func (w *writer) Prepare(ctx context.Context, checkpoint uint64) (connector.Transaction, error) {
	t, name := connector.Transaction{Writer: w.id, Checkpoint: checkpoint}, w.stream.Config.Name
	if w.size == 0 {
		return t, nil
	}
	err := w.persist(ctx, "write to nats:"+name, func() error { return w.inspect(w.info(ctx, name)) })
	if err != nil {
		return t, err
	}
	t.Chunks, w.chunks, w.size = w.chunks, nil, 0
	to := destination{name, w.sink.pattern, w.sink.bucket != "", w.stream.Created.UnixNano(), w.stream.State.LastSeq, w.stream.State.NumDeleted}
	mark := t.NewMark()
	mark.Detail, _ = json.Marshal(markDetail{to, w.subject}) // cannot fail
	t.Marks = []connector.Mark{mark}
	t.Meta, err = json.Marshal(to)
	return t, err
}

// Flush implements connector.Writer.
func (w *writer) Flush(context.Context) error {
	if w.size > 0 {
		return connector.Permanentf(nil, "the sink publishes only at checkpoints; remove its at_least_once guarantee")
	}
	return nil
}

// Close implements connector.Writer.
func (w *writer) Close() error {
	w.close()
	return nil
}
