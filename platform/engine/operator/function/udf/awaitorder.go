package udf

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/engine/operator/support/rowqueue"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// A function without a key awaits in one task. Each row has its own queue, whose key is the row's sequence number, so all
// rows run concurrently. The output of a row is held until all earlier rows have completed. Checkpoints store a held row
// with its journal but not its output, which a replay produces again without a request.
//
// The state belongs to the key without columns. Its map keys are canonical binary keys, so they start with the tag 2:
//
//	queue:   | 2 | sequence number 8 | part 2 | -> a part of a storedQueue
//	counter: | 2 |                              -> the next sequence number (big-endian)
//	counter: | 2 | counter 2 |                  -> see rowqueue.NextRowID

// rowOrder restores the input order of the output. It replaces the operator's output.
type rowOrder struct {
	operator.Output
	a     *awaiter
	queue async.Queue[*keyQueue]
	saved uint64 // the stored value of queue.Next
}

type heldBatch struct {
	output int
	*batch.Batch
}

const rowKeyBytes = 9

var (
	emptyKeyHash = key.Hash(nil)
	keyTag       = []byte{2}
)

// add returns the queue of a new row.
func (r *rowOrder) add() *keyQueue {
	return r.queueAt(binary.BigEndian.AppendUint64(slices.Clone(keyTag), r.queue.Next))
}

// identify sets the ID of a new row.
func (r *rowOrder) identify(c *cause, origin *batch.Origin) (err error) {
	ctx := r.a.ctx
	state.MakeRoom(ctx.State)
	c.ID, err = rowqueue.NextRowID(ctx, ownKey(ctx.State, nil)[0], r.a.stateID(stateCounter), origin, c.Time, c.Block)
	if !rowqueue.HasRepeatableID(ctx, origin) {
		c.epoch = r.a.gate.Epoch()
	}
	return err
}

func (r *rowOrder) queueAt(sequence []byte) *keyQueue {
	q := r.a.queueOf(sequence, emptyKeyHash)
	r.queue.Push(binary.BigEndian.Uint64(sequence[len(keyTag):]), q)
	return q
}

// Emit holds a batch of the running handler.
func (r *rowOrder) Emit(output int, b *batch.Batch) error {
	q := r.a.running
	q.held = append(q.held, heldBatch{output, b})
	r.a.resize(q, q.Running, causeOverhead+b.Size())
	return nil
}

// complete marks a row as completed, and emits the output that no longer waits for an earlier row.
func (r *rowOrder) complete(q *keyQueue) error {
	q.completed = true
	return r.queue.Release(r.emitHead)
}

func (r *rowOrder) emitHead(q *keyQueue) (emitted bool, err error) {
	if !q.completed {
		return false, nil
	}
	for len(q.held) > 0 {
		held := q.held[0]
		q.held = q.held[1:]
		if err := r.Output.Emit(held.output, held.Batch); err != nil {
			return false, err
		}
	}
	r.a.finish(q)
	return true, nil
}

func (r *rowOrder) close() {
	for _, q := range r.queue.Rows {
		for _, held := range q.held {
			held.Release()
		}
	}
	r.queue.Rows = nil
}

// store replaces the stored copy of a row. A nil value deletes it.
func (r *rowOrder) store(q *keyQueue, slot state.Slot, encoded []byte) error {
	backend, id := r.a.ctx.State, r.a.stateID(stateQueue)
	entry := func(part int) []byte { return binary.BigEndian.AppendUint16([]byte(q.key), uint16(part)) }
	parts := slices.Collect(slices.Chunk(encoded, state.MaxValueBytes))
	for part := len(parts); part < q.parts; part++ {
		backend.DeleteEntry(slot, id, entry(part))
	}
	q.parts = len(parts)
	for part, value := range parts {
		if err := backend.PutEntry(slot, id, entry(part), value); err != nil {
			return err
		}
	}
	return nil
}

// storeCounter keeps sequence numbers unique across restarts.
func (r *rowOrder) storeCounter() error {
	if r.saved == r.queue.Next {
		return nil
	}
	r.saved = r.queue.Next
	backend := r.a.ctx.State
	return backend.PutEntry(ownKey(backend, nil)[0], r.a.stateID(stateCounter), keyTag, binary.BigEndian.AppendUint64(nil, r.queue.Next))
}

func (r *rowOrder) restore() error {
	backend := r.a.ctx.State
	slot := ownKey(backend, nil)[0]
	if value, _ := backend.GetEntry(slot, r.a.stateID(stateCounter), keyTag); len(value) == 8 {
		r.queue.Next = binary.BigEndian.Uint64(value)
	}
	r.saved = r.queue.Next
	var encoded [][]byte // by row
	for entry, part := range backend.Scan(slot, r.a.stateID(stateQueue), nil) {
		if len(entry) < rowKeyBytes {
			return errors.New("a stored row has no sequence number")
		}
		if r.a.queues[string(entry[:rowKeyBytes])] == nil {
			r.queueAt(entry[:rowKeyBytes])
			encoded = append(encoded, nil)
		}
		last := len(r.queue.Rows) - 1
		encoded[last] = append(encoded[last], part...)
		r.queue.Rows[last].parts++
	}
	for i, q := range r.queue.Rows {
		if err := r.a.decode(q, encoded[i]); err != nil {
			return err
		}
	}
	return nil
}
