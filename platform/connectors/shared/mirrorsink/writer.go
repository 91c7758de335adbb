package mirrorsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// writer keeps events until their checkpoint is committed. A chunk is a batch of mirror.Events in the format of package
// rowbuffer. Chunks are not compressed, because a snapshot is limited by the CPU.
type writer struct {
	id     connector.WriterID
	chunks [][]byte
	bytes  int
}

var errNotAnEvent = errors.New("a mirror accepts only the events of its source; run weir pipeline resync instead of replaying dead letters")

// Write copies the events.
func (w *writer) Write(b *batch.Batch) error {
	var refused []connector.RefusedRow
	valid := slices.DeleteFunc(database.Every(b), func(row int32) bool {
		missing := b.Columns[0].Null(int(row))
		if missing {
			refused = append(refused, connector.RefusedRow{Row: int(row), Why: errNotAnEvent})
		}
		return missing
	})
	if refused != nil {
		b = selection(b, valid)
		defer b.Release()
	}
	if len(valid) > 0 {
		chunk := rowbuffer.Append(nil, b)
		w.chunks, w.bytes = append(w.chunks, chunk), w.bytes+len(chunk)
	}
	if refused != nil {
		return &connector.Refused{Rows: refused}
	}
	return nil
}

// Buffered implements connector.Buffer.
func (w *writer) Buffered() int { return w.bytes }

// Prepare returns the events since the previous call as a transaction.
func (w *writer) Prepare(_ context.Context, checkpoint uint64) (connector.Transaction, error) {
	t := connector.Transaction{Writer: w.id, Checkpoint: checkpoint, Chunks: w.chunks}
	if w.chunks, w.bytes = nil, 0; len(t.Chunks) > 0 {
		t.Marks = []connector.Mark{t.NewMark()}
	}
	return t, nil
}

func (*writer) Flush(context.Context) error   { return nil }
func (*writer) State() []byte                 { return nil }
func (*writer) Restore([]byte) error          { return nil }
func (*writer) Recycle(connector.Transaction) {}
func (*writer) Close() error                  { return nil }

// eachEvent decodes chunks.
func eachEvent(d *mirror.Decoder, chunks [][]byte, visit func(mirror.Event) error) (failed error) {
	for _, chunk := range chunks {
		err := rowbuffer.Each(chunk, mirror.Events, func(b *batch.Batch) error {
			return d.Each(b, func(e mirror.Event) error {
				failed = visit(e)
				return failed
			})
		})
		if err != nil {
			return cmp.Or(failed, fmt.Errorf("%w: %w", connector.ErrUnpublishable, err))
		}
	}
	return nil
}
