package kafka

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// writer buffers records in their published form until their checkpoint is committed.
type writer struct {
	*keyPlacement
	sink     *Sink
	id       connector.WriterID
	encoding *encoding
	lane     *lane            // of the last record; nil if there was none
	lanes    map[string]*lane // by the topic that records name; empty for the sink's own topic
	sealed   [][]byte
	bytes    int // of all parts, sealed or not
	since    uint64
	free     [][]byte // memory of parts that were published
	// filled counts the parts of this transaction that became full and have no successor yet.
	filled int
}

// lane holds the open parts of one topic.
type lane struct {
	topic  string
	traits *traits
	choose kgo.TopicPartitioner
	parts  []part // by partition; a part without memory has not been started
	any    int    // the partition of records without a key, until its part is full
}

// partitioner chooses partitions by keys as Kafka's own clients do.
var partitioner = kgo.StickyKeyPartitioner(nil)

// Hooks implements connector.HookProvider.
func (w *writer) Hooks() connector.WriterHooks {
	return connector.WriterHooks{TableID: w.TableID, CheckReplacement: w.CheckReplacement}
}

// Write encodes the rows of b.
func (w *writer) Write(b *batch.Batch) error { return w.encoding.rows(b, w.add) }

func (w *writer) add(r *kgo.Record, t *traits) error {
	l := w.lane
	if l == nil || l.topic != r.Topic {
		if l = w.lanes[r.Topic]; l == nil {
			l = &lane{topic: r.Topic, choose: partitioner.ForTopic(r.Topic)}
			w.lanes[r.Topic] = l
		}
		w.lane = l
	}
	if l.traits != t {
		w.turn(l, t)
	}
	at := l.any
	if r.Key != nil {
		at = l.choose.Partition(r, len(l.parts))
	} else if w.sink.cfg.Changelog {
		at = 0
	}
	p := &l.parts[at]
	if t.largest > 0 && len(p.bytes)+sizeOf(r) > t.largest { // the topic accepts the record in a batch of its own
		w.seal(p)
	}
	if p.bytes == nil {
		p.reset(l.topic, int32(at), w.room())
	}
	w.bytes += sizeOf(r)
	if p.add(r); len(p.bytes) < partTarget {
		return nil
	}
	w.seal(p)
	w.filled++
	l.any = rand.IntN(len(l.parts))
	return nil
}

// Buffered implements connector.Buffer.
func (w *writer) Buffered() int { return w.bytes }

// turn adapts a lane to a topic that may have gained partitions or been recreated.
func (w *writer) turn(l *lane, t *traits) {
	l.traits, w.topicID = t, t.id
	w.observe(len(t.leaders))
	for i := len(t.leaders); i < len(l.parts); i++ {
		w.seal(&l.parts[i])
	}
	l.parts = slices.Grow(l.parts, len(t.leaders))[:len(t.leaders)]
	l.any = rand.IntN(len(l.parts))
}

// room returns memory for a part. The successor of a full part is allocated at its full size, because growing it would
// copy its records several times.
func (w *writer) room() []byte {
	followsFull := w.filled > 0
	w.filled = max(w.filled-1, 0)
	if n := len(w.free); n > 0 {
		b := w.free[n-1]
		w.free = w.free[:n-1]
		return b
	}
	if followsFull {
		return make([]byte, 0, partTarget+partTarget/64) // the last record exceeds the target
	}
	return nil
}

func (w *writer) seal(p *part) {
	if p.bytes != nil {
		w.sealed = append(w.sealed, p.seal())
		p.bytes = nil
	}
}

// Prepare returns the transaction, with the current state of its commit marker; see publisher.
func (w *writer) Prepare(ctx context.Context, checkpoint uint64) (connector.Transaction, error) {
	t := connector.Transaction{Writer: w.id, Checkpoint: checkpoint}
	for _, l := range w.lanes {
		for i := range l.parts {
			w.seal(&l.parts[i])
		}
	}
	w.encoding.renew()
	w.filled = 0
	if w.since == 0 {
		w.since = checkpoint
	}
	if len(w.sealed) == 0 {
		return t, nil
	}
	meta, err := w.sink.publisher.prepare(ctx, w.id)
	if err == nil {
		t.Meta, err = json.Marshal(meta)
	}
	if err != nil {
		return t, fmt.Errorf("cannot prepare transaction %d of %s: %w", checkpoint, w.id, err)
	}
	t.Chunks, w.sealed, w.bytes = w.sealed, nil, 0
	t.Marks = w.sink.marksOf(&t)
	return t, nil
}

// Flush does nothing, because rows become visible only after their checkpoint.
func (w *writer) Flush(context.Context) error { return nil }

// State returns nil, because all written rows are in the transaction.
func (w *writer) State() []byte { return nil }

// Restore does nothing.
func (w *writer) Restore([]byte) error { return nil }

// maxFree bounds the memory that a writer keeps for later parts.
const maxFree = 16 << 20

// Recycle reuses the memory of full parts. The memory of a restored transaction does not belong to the writer.
func (w *writer) Recycle(t connector.Transaction) {
	if w.since == 0 || t.Checkpoint < w.since {
		return
	}
	for _, b := range t.Chunks {
		if cap(b) >= partTarget/4 && len(w.free) < maxFree/partTarget {
			w.free = append(w.free, b[:0])
		}
	}
}

// Close discards the rows that were not prepared.
func (w *writer) Close() error { return nil }
