package sink

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// spilledOutput is the packed output of a transaction in the object store.
type spilledOutput struct {
	store  operator.OutputStore
	pieces []snapshot.Chunk
	chunks int
}

func (s *spilledOutput) size() (total int64) {
	for _, p := range s.pieces {
		total += p.Length
	}
	return total
}

// Load implements connector.ChunkLoader.
func (s *spilledOutput) Load(ctx context.Context) ([][]byte, error) {
	stream, err := readPieces(ctx, s.store, s.pieces)
	if err != nil {
		return nil, fmt.Errorf("cannot read the spilled output: %w", err)
	}
	chunks, err := unpack(stream, s.chunks)
	if err != nil {
		return nil, fmt.Errorf("cannot read the spilled output: %w: %w", connector.ErrPermanent, err)
	}
	return chunks, nil
}

func readPieces(ctx context.Context, store operator.OutputStore, pieces []snapshot.Chunk) ([]byte, error) {
	stream := make([]byte, 0, (&spilledOutput{pieces: pieces}).size())
	for _, p := range pieces {
		b, err := store.Read(ctx, p)
		if err != nil {
			return nil, err
		}
		stream = append(stream, b...)
	}
	return stream, nil
}

// prepare ends the open transactions of the sink's writer and of its dead letters. The lock is held.
func (o *Operator) prepare(id uint64) ([]connector.Transaction, error) {
	o.lastID = id
	t, err := o.writer.Prepare(o.background, id)
	if err := o.settle(nil, err); err != nil {
		return nil, err
	}
	o.keys.prepare(id, o.oldestUnpublished(id))
	more, err := o.letters.prepare(o.background, id)
	return append([]connector.Transaction{t}, more...), err
}

// spill ends the open transactions without a barrier and moves their output to the object store. They are committed
// with the next checkpoint, and published one after the other like those of separate checkpoints. The lock is held.
func (o *Operator) spill() error {
	prepared, err := o.prepare(o.lastID + 1)
	if err != nil {
		return err
	}
	// The ID is claimed only by storing output under it, and an unclaimed one must not delay the barrier's.
	o.lastID--
	for _, t := range prepared {
		if len(t.Chunks) == 0 {
			continue
		}
		pieces, err := o.storeOutput(t)
		if err != nil {
			return err
		}
		o.recycle([]connector.Transaction{t})
		t.Chunks, t.Spilled = nil, &spilledOutput{store: o.ctx.OutputStore, pieces: pieces, chunks: len(t.Chunks)}
		o.spilled, o.lastID = append(o.spilled, t), t.Checkpoint
		o.ctx.Meter.SpilledBytes.Add(uint64(sizeOf(t)))
	}
	return nil
}

// storeOutput writes a transaction's output to the object store, and retries until the task stops. It releases the lock
// meanwhile, so that the committer can finish earlier epochs.
func (o *Operator) storeOutput(t connector.Transaction) ([]snapshot.Chunk, error) {
	o.mu.Unlock()
	defer o.mu.Lock()
	retry := backoff.Policy{Initial: firstRetry, Max: longestWait}.Start()
	for retried := false; ; retried = true {
		pieces, err := o.ctx.OutputStore.Write(o.background, t.Checkpoint, pack(t.Chunks))
		if err == nil {
			if retried {
				o.ctx.Meter.Hear("")
			}
			return pieces, nil
		}
		o.ctx.Meter.Hear("cannot spill output to the object store: " + err.Error())
		if !retry.Wait(o.background) {
			return nil, operator.UnlessCanceled(o.background, err)
		}
	}
}
