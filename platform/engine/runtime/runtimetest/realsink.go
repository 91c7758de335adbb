package runtimetest

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/engine/operator"
	sinkoperator "github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// publishTakes leaves time for a failure between the transactions of one checkpoint.
const publishTakes = 2 * time.Millisecond

func (w *World) newRealSink() operator.Operator {
	return sinkoperator.New(sinkoperator.Deps{
		BufferBytes: w.BufferRows * rowBytes,
		Open: func(context.Context, string, json.RawMessage, *schema.Schema, connector.SinkPlan) (connector.Sink, error) {
			return worldSink{w}, nil
		},
	})
}

// worldSink publishes to a World. Like a database or Kafka, it skips a transaction unless its ID exceeds the writer's
// last one, so an ID that is used twice loses rows.
type worldSink struct{ world *World }

func (worldSink) Open(_ context.Context, id connector.WriterID) (connector.Writer, error) {
	return &worldWriter{id: id}, nil
}

func (s worldSink) Publish(ctx context.Context, t connector.Transaction) error {
	if !backoff.Sleep(ctx, publishTakes) {
		return ctx.Err()
	}
	if s.world.Outages.Load() > 0 {
		return errors.New("the destination is unavailable")
	}
	s.world.show(t.Writer.Sink, t.Writer.Task, t.Checkpoint, decodeRows(t.Chunks))
	return nil
}

// Hooks makes checkpoints retain the output, so that folds and garbage collection have to preserve it.
func (worldSink) Hooks() connector.SinkHooks { return connector.SinkHooks{Republishes: true} }

func (worldSink) Close() error { return nil }

// worldWriter encodes each row as a chunk.
type worldWriter struct {
	connector.DirectWriter
	id     connector.WriterID
	chunks [][]byte
}

func (w *worldWriter) Write(b *batch.Batch) error {
	keys, seqs, ns := b.Columns[0].Int64s(), b.Columns[1].Int64s(), b.Columns[2].Int64s()
	for i := range b.Len() {
		row := b.Row(i)
		w.chunks = append(w.chunks, encodeRows([]Row{{keys[row], seqs[row], ns[row]}})...)
	}
	return nil
}

func (w *worldWriter) Prepare(_ context.Context, id uint64) (connector.Transaction, error) {
	t := connector.Transaction{Writer: w.id, Checkpoint: id, Chunks: w.chunks}
	w.chunks = nil
	return t, nil
}

func (w *worldWriter) Buffered() int { return len(w.chunks) * rowBytes }

func (*worldWriter) Hooks() connector.WriterHooks { return connector.WriterHooks{CommitsCheaply: true} }
