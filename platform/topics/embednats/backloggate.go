package embednats

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"golang.org/x/sync/semaphore"

	"github.com/weirstream/weir/platform/base/backoff"
)

const (
	// Requests for up to clientBytes are not reserved. From exactBytes on, the consumer is asked how many messages it has.
	exactBytes = 1 << 20
	// A reservation ends when the client's relay has received its bytes, when no such relay has received any for
	// gateSilence, or after gateTimeout.
	gatePoll    = 2 * time.Millisecond
	gateSilence = 100 * time.Millisecond
	gateTimeout = 5 * time.Second
	// gateLinger extends the reservation of a client that has left, because its consumer reads on until NATS has noticed that.
	gateLinger = 30 * time.Millisecond
)

// backlogGate limits the stored messages that clients have requested and that have not reached their relays. Each consumer
// reads a whole request into an unbounded queue of its stream, so concurrent requests would fill the memory before any relay
// could disconnect a slow client.
type backlogGate struct {
	reads    *readGuard
	capacity int64
	bytes    *semaphore.Weighted
	progress atomic.Int64 // counts the polls in which a relay with a reservation has received bytes
	turns    sync.Map     // a *semaphore.Weighted by namespace, so that each has one request in the queue of bytes
}

func newBacklogGate(reads *readGuard, capacity int64) *backlogGate {
	return &backlogGate{reads: reads, capacity: capacity, bytes: semaphore.NewWeighted(capacity)}
}

// demand is what a request allows a consumer to send without further input. The value 0 means no limit.
type demand struct{ messages, bytes int64 }

// estimate returns the bytes that a consumer can send. The name is empty if the request addresses no existing consumer.
func (g *backlogGate) estimate(id consumerID, d demand) int64 {
	store := g.reads.guard.streamStore(id.stream)
	if store == nil {
		return 0
	}
	var state server.StreamState
	store.FastState(&state)
	size := func(messages uint64) int64 {
		bytes := int64(min(messages, uint64(cmp.Or(d.messages, int64(messages)))) * (state.Bytes / max(state.Msgs, 1)))
		return min(bytes, cmp.Or(d.bytes, bytes))
	}
	bytes := size(state.Msgs)
	if bytes >= exactBytes && id.name != "" {
		if c, _ := g.reads.api.info(id); c != nil { // otherwise, the request fails too
			bytes = size(c.NumPending + uint64(c.NumAckPending))
		}
	}
	return bytes
}

// admit waits until a client's request can be passed on.
func (g *backlogGate) admit(ctx context.Context, r *relay, namespace string, id consumerID, d demand) error {
	bytes := g.estimate(id, d)
	if bytes <= clientBytes {
		return nil
	}
	value, _ := g.turns.LoadOrStore(namespace, semaphore.NewWeighted(1))
	turn := value.(*semaphore.Weighted)
	if err := turn.Acquire(ctx, 1); err != nil {
		return err
	}
	defer turn.Release(1)
	reserved := min(bytes, g.capacity*3/4) // small requests still pass next to a large one
	if err := g.bytes.Acquire(ctx, reserved); err != nil {
		return err
	}
	end := r.received.Load() + bytes
	r.port.running.Go(func() {
		defer g.bytes.Release(reserved)
		if g.awaitDelivery(ctx, r, end); ctx.Err() != nil {
			time.Sleep(gateLinger)
		}
	})
	return nil
}

// awaitDelivery returns when a reservation ends. The messages of a client can wait in the queue after those of others.
func (g *backlogGate) awaitDelivery(ctx context.Context, r *relay, end int64) {
	began := time.Now()
	received, progress, progressed := r.received.Load(), g.progress.Load(), began
	for received < end && time.Since(progressed) < gateSilence && time.Since(began) < gateTimeout && backoff.Sleep(ctx, gatePoll) {
		if now := r.received.Load(); now > received {
			received = now
			g.progress.Add(1)
		}
		if now := g.progress.Load(); now > progress {
			progress, progressed = now, time.Now()
		}
	}
}
