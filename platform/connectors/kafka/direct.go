package kafka

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// directWriter sends records immediately, with an at-least-once guarantee.
type directWriter struct {
	connector.DirectWriter
	*keyPlacement
	id       connector.WriterID
	encoding *encoding
	client   *client
	flight   *flight // the records sent since the last mark
	room     []byte  // buffer for record bytes, which the client owns until they are acknowledged
}

// roomBytes is the allocation size of the record buffer.
const roomBytes = 64 << 10

// keep copies b to memory that is not overwritten.
func (w *directWriter) keep(b []byte) []byte {
	if b == nil {
		return nil
	}
	if w.room == nil || cap(w.room)-len(w.room) < len(b) { // an empty key or value must not become nil
		w.room = make([]byte, 0, max(roomBytes, len(b)))
	}
	at := len(w.room)
	w.room = append(w.room, b...)
	return w.room[at:len(w.room):len(w.room)]
}

// flight is a group of sent records that checkpoints treat as a unit.
type flight struct {
	done chan struct{} // closed when the flight is marked and every record has a response

	mu     sync.Mutex
	open   int // records without a response, plus 1 until the flight is marked
	failed error
}

func newFlight() *flight { return &flight{done: make(chan struct{}), open: 1} }

// send adds n outstanding records.
func (f *flight) send(n int) {
	f.mu.Lock()
	f.open += n
	f.mu.Unlock()
}

// answer records the response to one outstanding record.
func (f *flight) answer(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.failed == nil {
		f.failed = err
	}
	if f.open--; f.open == 0 {
		close(f.done)
	}
}

func (f *flight) err() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.failed
}

// land waits until every record of a marked flight has a response. The Kafka client would wait indefinitely for a broker that may have
// stored a record without acknowledging it.
func (f *flight) land(ctx context.Context, c *client) error {
	select {
	case <-f.done:
	case <-c.alive.Done():
		return context.Cause(c.alive)
	case <-ctx.Done():
		return ctx.Err()
	}
	return f.err()
}

// Hooks implements connector.HookProvider.
func (w *directWriter) Hooks() connector.WriterHooks {
	return connector.WriterHooks{Mark: w.Mark, TableID: w.TableID, CheckReplacement: w.CheckReplacement}
}

// Write sends the rows of b. It blocks while too much data is unacknowledged.
func (w *directWriter) Write(b *batch.Batch) error {
	if err := w.flight.err(); err != nil {
		return w.client.explain(err)
	}
	records := make([]kgo.Record, 0, b.Len())
	refused := w.encoding.rows(b, func(r *kgo.Record, _ *traits) error {
		kept := kgo.Record{Topic: r.Topic, Timestamp: r.Timestamp, Key: w.keep(r.Key), Value: w.keep(r.Value)}
		for _, h := range r.Headers {
			kept.Headers = append(kept.Headers, kgo.RecordHeader{Key: h.Key, Value: w.keep(h.Value)})
		}
		records = append(records, kept)
		return nil
	})
	f := w.flight
	f.send(len(records))
	answer := func(_ *kgo.Record, err error) { f.answer(err) }
	for i := range records {
		w.client.Produce(w.client.alive, &records[i], answer)
	}
	return refused
}

// Prepare returns an empty transaction.
func (w *directWriter) Prepare(ctx context.Context, checkpoint uint64) (connector.Transaction, error) {
	return connector.Transaction{Writer: w.id, Checkpoint: checkpoint}, w.Flush(ctx)
}

// Mark lets the task continue while the written rows are in flight.
func (w *directWriter) Mark(context.Context) (func(context.Context) error, error) {
	f := w.flight
	w.flight = newFlight()
	f.answer(nil)
	return func(ctx context.Context) error {
		if err := f.land(ctx, w.client); err != nil {
			return w.client.explain(err)
		}
		return nil
	}, nil
}

// Flush waits until the brokers have stored all written rows.
func (w *directWriter) Flush(ctx context.Context) error {
	stored, err := w.Mark(ctx)
	if err != nil {
		return err
	}
	return stored(ctx)
}

// Close discards the unacknowledged rows. They are written again after recovery.
func (w *directWriter) Close() error {
	w.client.Close()
	return nil
}
