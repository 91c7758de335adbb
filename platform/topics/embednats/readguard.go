package embednats

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/topics/embednats/verification"
)

const (
	// recentAge is how long a server has a new message in memory, and how long a verification applies.
	recentAge = 10 * time.Second
	// maxGuardedReaders limits the remembered consumers and streams. A forgotten one is verified from its start.
	maxGuardedReaders = 1 << 14
	// A failed verification is retried for checkTimeout. The connection then ends, because its other output waits too.
	checkRetry   = 200 * time.Millisecond
	checkTimeout = 5 * time.Second
	// A consumer that has announced more messages is checked at silenceInterval while it delivers none, up to maxSilence.
	silenceInterval = time.Second
	maxSilence      = time.Minute
	// silentReplica is the time without a heartbeat after which a replica is not asked, because it may hang.
	silentReplica = 3 * time.Second
)

// errDamaged ends the connection of a client that would otherwise receive a wrong message, or miss one.
var errDamaged = errors.New("a stream is damaged")

// readGuard has the files verified before a plain client receives stored messages, because JetStream skips a corrupt message,
// or reports it as not found. See ADR 200.
type readGuard struct {
	guard     *storeGuard
	api       consumerDirectory
	recentAge time.Duration
	// readers has the consumers, and for the requests for single messages, the streams with an empty consumer name.
	readers *lru.Cache[consumerID, *guardedReader]
}

// guardedReader is shared by all connections, so that a consumer's next delivery continues the check of the previous one.
type guardedReader struct {
	mu sync.Mutex
	// passed is the highest sequence that has reached a client, or 0 if that is unknown. stored is that message's time.
	passed uint64
	stored int64
	// These describe the last delivery: its time, its consumer sequence, and whether it has announced more messages.
	deliveredAt time.Time
	delivery    uint64
	announced   bool
	// The last verification covers from and through.
	from, through uint64
	verifiedAt    time.Time
}

// forgetOutdated drops the position if other servers have passed the consumer's deliveries for some time.
func (r *guardedReader) forgetOutdated(c *server.ConsumerInfo) {
	if c.Config.AckPolicy != server.AckNone && c.AckFloor.Consumer > r.delivery && time.Since(r.deliveredAt) > maxSilence {
		r.passed = 0
	}
}

// deliveries summarizes some messages of a consumer.
type deliveries struct {
	consumerID
	first, last    uint64 // the lowest and the highest sequence
	oldest, newest int64  // their times
	pending        uint64 // after the highest one
	delivery       uint64 // the last consumer sequence
	restarted      bool   // the consumer is new, or has been reset
}

func (d *deliveries) add(m ackSubject) {
	d.delivery, d.restarted = m.consumerSequence, d.restarted || m.consumerSequence == 1
	if d.first == 0 || m.sequence < d.first {
		d.first, d.oldest = m.sequence, m.stored
	}
	if m.sequence > d.last {
		d.last, d.newest, d.pending = m.sequence, m.stored, m.pending
	}
}

func newReadGuard(g *storeGuard, api consumerDirectory) *readGuard {
	readers, _ := lru.New[consumerID, *guardedReader](maxGuardedReaders) // fails only for an invalid size
	return &readGuard{guard: g, api: api, recentAge: recentAge, readers: readers}
}

// lock returns a reader whose lock the caller must release.
func (g *readGuard) lock(id consumerID) *guardedReader {
	r, ok := g.readers.Get(id)
	if !ok {
		r = &guardedReader{}
		if other, found, _ := g.readers.PeekOrAdd(id, r); found {
			r = other
		}
	}
	r.mu.Lock()
	return r
}

func (g *readGuard) isRecent(t time.Time) bool { return time.Since(t) < g.recentAge }

func (g *readGuard) isVerified(r *guardedReader, from, to uint64) bool {
	return from >= r.from && to <= r.through && g.isRecent(r.verifiedAt)
}

// checkDeliveries returns nil if the messages are intact, and their consumer has skipped no damaged one.
func (g *readGuard) checkDeliveries(ctx context.Context, d *deliveries) error {
	r := g.lock(d.consumerID)
	defer r.mu.Unlock()
	if d.restarted {
		r.passed = 0
	}
	from, oldest := min(r.passed+1, d.first), d.oldest
	if from < d.first {
		oldest = min(oldest, r.stored)
	}
	if r.passed == 0 || !g.isRecent(time.Unix(0, oldest)) && !g.isVerified(r, from, d.last) {
		end := time.Now().Add(checkTimeout)
		err := g.verifyDeliveries(ctx, r, d, from)
		for err != nil && !errors.Is(err, errDamaged) && time.Now().Before(end) && backoff.Sleep(ctx, checkRetry) {
			err = g.verifyDeliveries(ctx, r, d, from)
		}
		if err != nil {
			return err
		}
	}
	if d.last > r.passed {
		r.passed, r.stored, r.announced = d.last, d.newest, d.pending > 0
	}
	r.deliveredAt, r.delivery = time.Now(), d.delivery
	return nil
}

// run finds the consumers that have skipped their last message, which no later delivery reveals.
func (g *readGuard) run(ctx context.Context) {
	for backoff.Sleep(ctx, silenceInterval) {
		for _, id := range g.readers.Keys() {
			if r, ok := g.readers.Peek(id); ok && ctx.Err() == nil {
				g.checkSilence(ctx, id, r)
			}
		}
	}
}

// checkSilence verifies the rest of a stream if a consumer has announced more messages, and has reached the end without any.
func (g *readGuard) checkSilence(ctx context.Context, id consumerID, r *guardedReader) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if silence := time.Since(r.deliveredAt); !r.announced || silence < silenceInterval || silence > maxSilence {
		return
	}
	c, err := g.api.info(id)
	if err == nil && (c == nil || c.NumPending == 0) {
		if r.announced = false; c != nil { // the server reports any damage
			_ = g.verifyFor(ctx, r, c, verification.Request{Stream: id.stream, From: r.passed + 1, To: math.MaxUint64})
		}
	}
}

func (g *readGuard) verifyDeliveries(ctx context.Context, r *guardedReader, d *deliveries, from uint64) error {
	c, err := g.api.info(d.consumerID)
	if c == nil {
		return err
	}
	r.forgetOutdated(c)
	q := verification.Request{Stream: d.stream, From: from, To: d.last}
	if r.passed == 0 {
		q = firstRange(c, d)
	}
	if g.isRecent(q.Since) || q.From == d.first && g.isRecent(time.Unix(0, d.oldest)) {
		return nil
	}
	return g.verifyFor(ctx, r, c, q)
}

// verifyFor asks the server whose files a consumer reads, and rewinds the consumer if they are damaged.
func (g *readGuard) verifyFor(ctx context.Context, r *guardedReader, c *server.ConsumerInfo, q verification.Request) error {
	leader := ""
	if g.guard.options.Cluster != nil && c.Cluster != nil {
		if leader = c.Cluster.Leader; leader == "" {
			return fmt.Errorf("consumer %s of stream %s has no leader", c.Name, c.Stream)
		}
	}
	err := g.verify(ctx, r, q, leader)
	if errors.Is(err, errDamaged) {
		g.rewind(c, r.passed)
	}
	return err
}

// firstRange returns the messages that a consumer may have read up to its first known deliveries.
func firstRange(c *server.ConsumerInfo, d *deliveries) verification.Request {
	q := verification.Request{Stream: d.stream, From: 1, To: d.last}
	switch policy := c.Config.DeliverPolicy; {
	case c.Config.AckPolicy != server.AckNone && c.AckFloor.Stream > 0:
		q.From = min(c.AckFloor.Stream+1, d.first)
	case policy == server.DeliverByStartSequence:
		q.From = min(c.Config.OptStartSeq, d.first)
	case policy == server.DeliverByStartTime && c.Config.OptStartTime != nil:
		q.Since = *c.Config.OptStartTime
	case policy == server.DeliverNew:
		q.Since = c.Created
	case policy == server.DeliverLast: // its creation has verified the rest
		q.From = d.first
	}
	return q
}

// checkGet returns an error if a range is damaged on any server that may read it for a request.
func (g *readGuard) checkGet(ctx context.Context, stream string, from, to uint64) error {
	if g.guard.options.Cluster == nil && g.guard.streamStore(stream) == nil { // the response is an error
		return nil
	}
	r := g.lock(consumerID{stream: stream})
	defer r.mu.Unlock()
	if g.isVerified(r, from, to) {
		return nil
	}
	if err := g.verify(ctx, r, verification.Request{Stream: stream, From: from, To: to}, g.replicaServers(stream)...); errors.Is(err, errDamaged) || ctx.Err() != nil {
		return err
	}
	return nil // a server without the open stream does not respond either
}

// replicaServers returns the names of the running servers that have a stream.
func (g *readGuard) replicaServers(stream string) []string {
	var info server.JSApiStreamInfoResponse
	if g.guard.options.Cluster == nil || g.api.request(fmt.Sprintf(server.JSApiStreamInfoT, stream), nil, &info) != nil || info.StreamInfo == nil || info.Cluster == nil {
		return []string{g.guard.verifyName()}
	}
	names := []string{info.Cluster.Leader}
	for _, replica := range info.Cluster.Replicas {
		if !replica.Offline && replica.Active < silentReplica {
			names = append(names, replica.Name)
		}
	}
	return names
}

// verify asks some servers about a range, and remembers a success.
func (g *readGuard) verify(ctx context.Context, r *guardedReader, q verification.Request, servers ...string) (failures error) {
	through := uint64(math.MaxUint64) // after the end of the stream, all messages are recent
	q.Quick = true
	for _, name := range servers {
		switch response, err := verification.AskAll(ctx, g.api.conn, name, q); {
		case response.Damage != "":
			return fmt.Errorf("%w: %s: %s", errDamaged, q.Stream, response.Damage)
		case errors.Is(err, verification.ErrUnsupported):
		case err != nil:
			failures = errors.Join(failures, err)
		case !response.End:
			through = min(through, response.Through)
		}
	}
	if failures == nil {
		r.from, r.through, r.verifiedAt = q.From, through, time.Now()
	}
	return failures
}
