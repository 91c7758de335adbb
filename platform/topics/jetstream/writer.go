package jetstream

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// writer encodes rows to the exact messages that are published. With exactly
// once they wait for the commit as chunks; with at least once they go at once.
type writer struct {
	sink    *Sink
	id      connector.WriterID
	scatter *scatter
	flight  *flight // at least once only
	encoder frame.StoredEncoder
	forgets []bool // by shard, the stream has limits: how far transactions have come is noted beside it
	largest int64  // message that the stream takes; 0: what the server takes
	late    bool   // the topic may have no stream yet

	arena  arena
	chunks [][]byte
	bytes  int    // of chunks
	sent   uint64 // bytes, at least once only
	closed bool
	end    streamEnd
}

// open looks at the stream, and gets ready to write to it.
func (w *writer) open(ctx context.Context) error {
	s := w.sink
	states, err := s.cfg.Topic.states(func(shard Topic) (state, error) { return shard.verify(ctx, s.nc) })
	if err != nil {
		return fmt.Errorf("cannot open writer %s: %w", w.id, err)
	}
	w.forgets = make([]bool, len(states))
	for i, stream := range states {
		if w.largest == 0 || stream.largest > 0 && stream.largest < w.largest {
			w.largest = stream.largest
		}
		s.pubs[i].batches.observe(stream)
		if w.forgets[i] = stream.forgets && s.cfg.Guarantee != connector.AtLeastOnce; w.forgets[i] && err == nil {
			_, err = s.pubs[i].ledger(ctx, w.id) // read now, and not at the first barrier
		}
	}
	w.scatter = newScatter(s.cfg, w.limit())
	if s.cfg.Guarantee == connector.AtLeastOnce {
		w.flight, err = newFlight(s.nc)
	}
	if err != nil {
		return fmt.Errorf("cannot open writer %s: %w", w.id, err)
	}
	return nil
}

// Hooks implements connector.HookProvider.
func (w *writer) Hooks() connector.WriterHooks {
	return connector.WriterHooks{Push: w.Push, Mark: w.Mark, Sent: w.Sent, CommitsCheaply: true}
}

// Write encodes the rows of b.
func (w *writer) Write(b *batch.Batch) error {
	if w.closed {
		return errClosed
	}
	if w.late {
		ctx, cancel := context.WithTimeout(context.Background(), apiTimeout)
		defer cancel()
		if err := errors.Join(w.sink.cfg.Topic.make(ctx, w.sink.nc), w.open(ctx)); err != nil {
			return err
		}
		w.late = false
	}
	if w.flight == nil {
		w.end.ask(w.sink)
	}
	return w.scatter.write(b, w)
}

// limit is the size of the largest message.
func (w *writer) limit() int64 {
	if limit := w.sink.nc.MaxPayload(); w.largest == 0 || limit < w.largest {
		return limit
	}
	return w.largest
}

// frame closes the frame of a partition.
func (w *writer) frame(partition int, a *accumulator) error {
	if a.len() == 0 {
		return nil
	}
	defer a.reset()
	return w.encode(partition, a.stored(), a.bytes)
}

// encode makes one message of rows, or several where one would be too large: how
// much nested values take is known for sure only here.
func (w *writer) encode(partition int, f frame.Stored, bytes int) error {
	room := bytes + bytes/2 + 4096
	dst := appendChunkHeader(w.arena.room(room), chunkFrame, partition)
	dst, err := w.encoder.Append(dst, &f, w.sink.cfg.Codec)
	if errors.Is(err, frame.ErrTooLarge) {
		err = fmt.Errorf("%w: %w", errTooLarge, err)
	}
	if size, limit := len(dst)-chunkHeader+maxHeaderBytes, w.limit(); err == nil && int64(size) > limit {
		err = tooLarge(size, limit)
	}
	if err == nil {
		return w.chunk(partition, dst)
	}
	if !errors.Is(err, errTooLarge) {
		return fmt.Errorf("cannot write to topic %s: %w", w.sink.cfg.Topic.Name, err)
	}
	if f.Selection == nil {
		for row := range f.Rows {
			f.Selection = append(f.Selection, int32(row))
		}
	}
	rows := f.Selection
	if len(rows) == 1 {
		return err
	}
	for _, half := range [][]int32{rows[:len(rows)/2], rows[len(rows)/2:]} {
		f.Selection = half
		if err := w.encode(partition, f, bytes/2); err != nil {
			return err
		}
	}
	return nil
}

// record writes a message of one record.
func (w *writer) record(partition int, r record) error {
	if err := checkRecord(r, w.limit()); err != nil {
		return err
	}
	size := 64 + len(r.key) + len(r.value)
	for name, value := range r.headers {
		size += len(name) + len(value) + 20
	}
	return w.chunk(partition, appendRecordChunk(w.arena.room(size), partition, r))
}

func (w *writer) chunk(partition int, c []byte) error {
	if w.flight == nil {
		w.bytes += len(c) + chunkOverhead
		w.chunks = append(w.chunks, w.arena.keep(c))
		return nil
	}
	h := nats.Header{}
	data, err := chunkMessage(c, h)
	if err != nil {
		return err
	}
	pad(h)
	// The connection copies the message, so the arena's memory is free again.
	p := w.sink.pubs[partition%len(w.sink.pubs)]
	if err := p.topic.awaitRoom(context.Background(), p.nc, p.watch, len(data), w.flight); err != nil {
		return err
	}
	if err := w.flight.send(context.Background(), w.sink.cfg.Topic.sinkSubject(partition), h, data); err != nil {
		return fmt.Errorf("cannot write to topic %s: %w", w.sink.cfg.Topic.Name, err)
	}
	w.sent += uint64(len(data))
	return nil
}

// Sent counts the bytes that went at once.
func (w *writer) Sent() uint64 { return w.sent }

// chunkOverhead is the memory that a chunk requires in addition to its bytes.
const chunkOverhead = 32

// Buffered implements connector.Buffer.
func (w *writer) Buffered() int { return w.bytes }

// Prepare closes all frames and notes where the stream ends: nothing of the
// transaction stands before that.
func (w *writer) Prepare(ctx context.Context, checkpoint uint64) (connector.Transaction, error) {
	t := connector.Transaction{Writer: w.id, Checkpoint: checkpoint}
	if w.flight != nil {
		return t, w.Flush(ctx)
	}
	if err := w.scatter.flush(w); err != nil {
		return t, err
	}
	if len(w.chunks) == 0 {
		return t, nil
	}
	meta, err := w.meta(ctx, checkpoint)
	if err != nil {
		return t, fmt.Errorf("cannot prepare transaction %d of %s: %w", checkpoint, w.id, err)
	}
	if t.Meta, err = json.Marshal(meta); err != nil {
		return t, err
	}
	t.Chunks = w.chunks
	t.Marks = w.sink.marksOf(&t, meta)
	w.chunks, w.bytes = nil, 0
	w.arena.seal(checkpoint)
	return t, nil
}

// meta returns the metadata of the transaction that is being prepared, and starts the ledgers that it requires.
func (w *writer) meta(ctx context.Context, checkpoint uint64) (txnMeta, error) {
	states, err := w.end.get(ctx, w.sink)
	if err != nil {
		return txnMeta{}, err
	}
	shards := make([]txnMeta, len(states))
	for i, s := range states {
		p := w.sink.pubs[i]
		if s.incarnation != p.topic.Incarnation {
			return txnMeta{}, fmt.Errorf("stream %s was deleted and recreated (its ID is %d, expected %d): %w", p.topic.Stream, s.incarnation, p.topic.Incarnation, ErrUnfit)
		}
		p.batches.observe(s)
		p.sends.prepared(w.id, checkpoint)
		if w.forgets[i] {
			l, err := p.ledger(ctx, w.id)
			if err == nil {
				err = l.ensure(ctx, checkpoint)
			}
			if err != nil {
				return txnMeta{}, err
			}
		}
		shards[i] = txnMeta{Stream: p.topic.Stream, Incarnation: s.incarnation, Last: s.last, Noted: w.forgets[i]}
	}
	if len(shards) == 1 {
		return shards[0], nil
	}
	return txnMeta{Shards: shards}, nil
}

// Push sends what was written and does not wait until it is stored.
func (w *writer) Push(context.Context) error {
	if w.flight == nil {
		return nil
	}
	return w.scatter.flush(w)
}

// Mark sends what was written; the function waits until it is stored.
func (w *writer) Mark(context.Context) (func(context.Context) error, error) {
	if w.flight == nil { // an exactly-once writer shows nothing before the commit
		return func(context.Context) error { return nil }, nil
	}
	if err := w.scatter.flush(w); err != nil {
		return nil, err
	}
	number := w.flight.sent()
	return func(ctx context.Context) error {
		if err := w.flight.settled(ctx, number); err != nil {
			return fmt.Errorf("cannot flush records to topic %s: %w", w.sink.cfg.Topic.Name, err)
		}
		return nil
	}, nil
}

// Flush sends what was written and waits until it is stored.
func (w *writer) Flush(ctx context.Context) error {
	stored, err := w.Mark(ctx)
	if err != nil {
		return err
	}
	return stored(ctx)
}

// State is nil: everything written is in the transaction.
func (w *writer) State() []byte { return nil }

// Restore has nothing to take back.
func (w *writer) Restore(state []byte) error {
	if len(state) > 0 {
		return fmt.Errorf("cannot restore writer %s: a topic writer is stateless, but the checkpoint contains %d bytes of state for it", w.id, len(state))
	}
	return nil
}

// Recycle takes the memory of a published transaction back.
func (w *writer) Recycle(t connector.Transaction) { w.arena.recycle(t.Checkpoint) }

// Close drops what was not prepared.
func (w *writer) Close() error {
	w.closed = true
	w.end.close()
	if w.flight != nil {
		return w.flight.close()
	}
	return nil
}

// arena is the memory of chunks, in blocks that are used again once the
// transaction they belong to is published.
type arena struct {
	block []byte
	size  int // of blocks: it grows with what an epoch needs, since most have little to say
	full  [][]byte
	epoch []sealed
	free  [][]byte
}

type sealed struct {
	checkpoint uint64
	blocks     [][]byte
}

const (
	firstBlock   = 4 << 10
	arenaBlock   = 256 << 10
	maxFreeBlock = 64 // blocks kept for the next transaction: 16 MiB
)

// room gives an empty slice with that capacity at the end of the current block.
func (a *arena) room(n int) []byte {
	n += 8
	if cap(a.block)-len(a.block) < n {
		if len(a.block) > 0 {
			a.full = append(a.full, a.block)
		}
		if cap(a.block) > 0 {
			a.size = min(2*a.size, arenaBlock)
		}
		a.size = max(a.size, firstBlock)
		a.block = nil
		if last := len(a.free) - 1; last >= 0 && cap(a.free[last]) >= n {
			a.block, a.free = a.free[last][:0], a.free[:last]
		} else {
			a.block = make([]byte, 0, max(a.size, n))
		}
	}
	at := (len(a.block) + 7) &^ 7 // frames are read where they stand
	return a.block[at:at:cap(a.block)]
}

// keep makes what was appended to room's slice stay.
func (a *arena) keep(c []byte) []byte {
	at := (len(a.block) + 7) &^ 7
	if end := at + len(c); end <= cap(a.block) && len(c) > 0 && &a.block[:at+1][at] == &c[0] {
		a.block = a.block[:end]
	}
	return c[:len(c):len(c)]
}

// seal ties all blocks to a transaction.
func (a *arena) seal(checkpoint uint64) {
	if len(a.block) > 0 {
		a.full = append(a.full, a.block)
		a.block = nil
	}
	a.epoch = append(a.epoch, sealed{checkpoint, a.full})
	a.full = nil
}

func (a *arena) recycle(checkpoint uint64) {
	for i, e := range a.epoch {
		if e.checkpoint != checkpoint {
			continue
		}
		for _, b := range e.blocks {
			if len(a.free) < maxFreeBlock && cap(b) == a.size {
				a.free = append(a.free, b[:0])
			}
		}
		a.epoch = slices.Delete(a.epoch, i, i+1)
		return
	}
}
