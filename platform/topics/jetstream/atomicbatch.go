package jetstream

import (
	"errors"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nuid"
)

// A writer cannot pipeline single messages: if one were rejected, the next would still be stored, and a zombie could
// continue another writer's sequence. An atomic batch is stored completely or not at all, so the expected sequence of its
// first message fences all of them. Each batch has a new ID, and a subject has at most one batch in flight.

// The headers of an atomic batch.
const (
	headerBatchID       = "Nats-Batch-Id"
	headerBatchSequence = "Nats-Batch-Sequence"
	headerBatchCommit   = "Nats-Batch-Commit"
)

// Limits of an atomic batch.
const (
	maxAtomicMessages = 1000 // the default limit of NATS
	maxAtomicBytes    = 1 << 20
	// NATS stages the batches of a stream with one replica in a new, synced file, which only pays off for
	// larger batches. A replicated stream stages them in memory.
	minAtomicSingle     = 128
	minAtomicReplicated = 2
	// atomicPause is the longest time for which batches are not used after one was slower than single messages, as on a slow disk.
	atomicPause = 10 * time.Second
)

// The error codes with which NATS rejects an atomic batch as a whole.
const (
	atomicDisabled   nats_js.ErrorCode = 10174
	atomicIncomplete nats_js.ErrorCode = 10176
	atomicTooLarge   nats_js.ErrorCode = 10199
)

// batchLimits is what a publisher has learned about the atomic batches of its stream.
type batchLimits struct {
	least atomic.Int64 // messages from which a batch is worthwhile; 0 if the stream does not allow batches
	most  atomic.Int64 // messages that the server accepts; 0 means maxAtomicMessages

	roundTrip atomic.Int64 // moving average of a single message, in nanoseconds; 0 if it is unknown
	latest    atomic.Pointer[batchTiming]
}

// batchTiming is the duration of a batch per message.
type batchTiming struct {
	at         time.Time
	perMessage int64
}

// timed notes how long it took to store a batch or a single message.
func (l *batchLimits) timed(size int, took time.Duration) {
	switch single := l.roundTrip.Load(); {
	case size == 1 && single == 0:
		l.roundTrip.Store(int64(took))
	case size == 1:
		l.roundTrip.Store(single + (int64(took)-single)/8)
	default:
		l.latest.Store(&batchTiming{time.Now(), int64(took) / int64(size)})
	}
}

// paused reports whether a recent batch was much slower than single messages. The average of those may stem from an idle
// stream, so a pause ends as soon as they turn out to be as slow under the same load.
func (l *batchLimits) paused() bool {
	batch, single := l.latest.Load(), l.roundTrip.Load()
	return batch != nil && single > 0 && batch.perMessage > 2*single && time.Since(batch.at) < atomicPause
}

// observe takes the limits from the stream's configuration.
func (l *batchLimits) observe(s state) {
	switch {
	case !s.atomic:
		l.least.Store(0)
	case s.replicas > 1:
		l.least.Store(minAtomicReplicated)
	default:
		l.least.Store(minAtomicSingle)
	}
}

// size returns how many of the chunks to send at once.
func (l *batchLimits) size(chunks [][]byte) int {
	least, most := int(l.least.Load()), int(l.most.Load())
	if most == 0 {
		most = maxAtomicMessages
	}
	if l.paused() {
		return 1
	}
	n, bytes := 0, 0
	for least > 0 && n < min(most, len(chunks)) && chunks[n][0] == chunkRecord && bytes+len(chunks[n]) <= maxAtomicBytes {
		bytes += len(chunks[n])
		n++
	}
	if n == 0 || n < least {
		return 1
	}
	return n
}

// rejected adapts the limits to the error of a batch, and reports whether the server has certainly stored none of it.
func (l *batchLimits) rejected(err error, size int) bool {
	var api *nats_js.APIError
	if !errors.As(err, &api) {
		return false
	}
	switch api.ErrorCode {
	case atomicDisabled:
		l.least.Store(0)
	case atomicTooLarge:
		l.most.Store(int64(size / 2))
	case atomicIncomplete: // too many batches in flight, a lost message, or a new leader
	default:
		return false
	}
	return true
}

// batchHeaders numbers the messages of one batch.
type batchHeaders struct {
	id   []string
	size int
}

func newBatchHeaders(size int) batchHeaders {
	if size == 1 {
		return batchHeaders{}
	}
	return batchHeaders{[]string{nuid.Next()}, size}
}

// set adds the headers of message i, counted from 0. A single message needs none.
func (b batchHeaders) set(h nats.Header, i int) {
	if b.id == nil {
		return
	}
	h[headerBatchID], h[headerBatchSequence] = b.id, []string{strconv.Itoa(i + 1)}
	if i == b.size-1 {
		h[headerBatchCommit] = []string{"1"}
	}
}
