package sink

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// An at-least-once sink can write a result that no checkpoint contains. Recovery does not necessarily produce that
// result again: batches end at other rows, and the inputs of a join interleave differently, so an insert and its delete
// can cancel out. A keyed table would then keep the row permanently.
//
// A deferred sink therefore stores its rows in the checkpoint, and passes them to the connector's at-least-once writer
// after the commit. Recovery can repeat these upserts, which leaves the table unchanged.

// deferredMeta marks the transactions of a deferredWriter.
var deferredMeta = []byte(`{"deferred":true}`)

func isDeferred(t connector.Transaction) bool { return bytes.Equal(t.Meta, deferredMeta) }

// deferredWriter collects the rows of an epoch, with one chunk per batch.
type deferredWriter struct {
	id     connector.WriterID
	frames frame.StoredEncoder
	chunks [][]byte
	size   int
}

func (w *deferredWriter) Write(b *batch.Batch) error {
	if b.Len() == 0 {
		return nil
	}
	chunk, err := rowbuffer.EncodeChanges(&w.frames, b)
	if err != nil {
		return fmt.Errorf("buffer rows until the checkpoint: %w: %w", connector.ErrPermanent, err)
	}
	w.chunks, w.size = append(w.chunks, chunk), w.size+len(chunk)
	return nil
}

func (w *deferredWriter) Prepare(_ context.Context, checkpoint uint64) (connector.Transaction, error) {
	t := connector.Transaction{Writer: w.id, Checkpoint: checkpoint, Meta: deferredMeta, Chunks: w.chunks}
	w.chunks, w.size = nil, 0
	return t, nil
}

func (w *deferredWriter) Buffered() int               { return w.size }
func (*deferredWriter) Flush(context.Context) error   { return nil }
func (*deferredWriter) State() []byte                 { return nil }
func (*deferredWriter) Restore([]byte) error          { return nil }
func (*deferredWriter) Recycle(connector.Transaction) {}
func (*deferredWriter) Close() error                  { return nil }

// publishDeferred writes a committed transaction of a deferredWriter. Only the committer calls it.
func (o *Operator) publishDeferred(ctx context.Context, t *connector.Transaction) error {
	err := o.writeDeferred(ctx, t)
	if err != nil && o.direct != nil { // the retry must not see what the writer has buffered
		err = errors.Join(err, o.direct.Close())
		o.direct = nil
	}
	if !errors.Is(err, connector.ErrPermanent) {
		return err
	}
	if t.Doubt == connector.AssumePublished {
		return nil
	}
	return fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
}

func (o *Operator) writeDeferred(ctx context.Context, t *connector.Transaction) error {
	if o.guarantee != connector.AtLeastOnce {
		return fmt.Errorf("%w: the output was prepared for an at-least-once sink", connector.ErrPermanent)
	}
	if o.direct == nil {
		w, err := o.sink.Open(ctx, o.writerID())
		if err != nil {
			return err
		}
		o.direct = w
	}
	if beginDeferred := connector.WriterHooksOf(o.direct).BeginDeferred; beginDeferred != nil {
		beginDeferred(t.Writer, t.Checkpoint)
	}
	for _, chunk := range t.Chunks {
		if err := o.writeChunk(ctx, chunk); err != nil {
			return err
		}
	}
	return o.settleLate(ctx, nil, o.direct.Flush(ctx))
}

func (o *Operator) writeChunk(ctx context.Context, chunk []byte) error {
	b, err := rowbuffer.DecodeChanges(chunk)
	if err != nil {
		return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	defer b.Release()
	if !b.Schema.Equal(o.ctx.Inputs[0]) {
		return fmt.Errorf("%w: the output has the columns %s, but the sink now has %s", connector.ErrPermanent, b.Schema, o.ctx.Inputs[0])
	}
	return o.settleLate(ctx, b, o.direct.Write(b))
}

// settleLate is like settle for rows whose checkpoint is already committed.
func (o *Operator) settleLate(ctx context.Context, b *batch.Batch, err error) error {
	if refused := (*connector.Refused)(nil); errors.As(err, &refused) {
		_, err = o.letters.takeLate(ctx, b, refused)
	}
	return err
}
