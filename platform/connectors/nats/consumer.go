package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nuid"

	"github.com/weirstream/weir/platform/topics/jsdomain"
	"github.com/weirstream/weir/platform/topics/natslimits"
)

const (
	// A consumer has at most two pull requests' worth of messages in flight. pullBytes applies to the average message size.
	pullMessages = 256
	pullBytes    = 4 << 20
	// pullLifetime makes a request outlast idle periods. An expired request causes a reconnection.
	pullLifetime = 365 * 24 * time.Hour
	// consumerLifetime is how long the server keeps the consumer of a failed process, which counts toward max_consumers.
	// interestLifetime applies if the consumer's interest retains messages.
	consumerLifetime = 30 * time.Second
	interestLifetime = 5 * time.Minute
	deleteTimeout    = time.Second

	idleHeartbeat = 500 * time.Millisecond
	// boundedHeartbeat is shorter, because a filtered read can learn only from a heartbeat that it has ended.
	boundedHeartbeat = 50 * time.Millisecond
)

// consumer is an ephemeral pull consumer without acknowledgments. Unlike the client library's, it exposes heartbeats,
// which report how far the server has searched the stream, and it is never replaced unnoticed.
type consumer struct {
	*client
	stream, name string
	sub          *nats.Subscription
	request      []byte
	batch        uint64
	keep         bool // its interest retains messages during a restart

	requested, received uint64
	pending             uint64 // the matching messages that followed the last one when it was sent
	starvedAt           uint64 // the number of messages after which the server last had no request
	waiting             bool   // see delivery.awaited
}

// delivery is a message or, if the subject is empty, a report that no more messages match up to the sequence number.
type delivery struct {
	message
	// awaited is set if the server has had a request since the previous delivery, so that no message had to wait.
	awaited bool
	// shrunk is set if messages have disappeared from the backlog since the previous delivery.
	shrunk bool
}

func (c *client) consume(ctx context.Context, info *jetstream.StreamInfo, cfg jetstream.ConsumerConfig, heartbeat time.Duration) (*consumer, error) {
	ctx, cancel := context.WithTimeout(ctx, connectFor)
	defer cancel()
	n := &consumer{client: c, stream: info.Config.Name, name: nuid.Next(), keep: info.Config.Retention == jetstream.InterestPolicy}
	cfg.Name, cfg.AckPolicy, cfg.MemoryStorage = n.name, jetstream.AckNonePolicy, true
	lifetime := interestLifetime
	if !n.keep {
		cfg.Replicas, lifetime = 1, consumerLifetime
	}
	cfg.InactiveThreshold = min(lifetime, cmp.Or(info.Config.ConsumerLimits.InactiveThreshold, lifetime))
	created, err := c.js.CreateOrUpdateConsumer(ctx, n.stream, cfg)
	if err != nil {
		return nil, err
	}
	n.pending = created.CachedInfo().NumPending
	average := info.State.Bytes/max(info.State.Msgs, 1) + 1
	n.batch = min(uint64(natslimits.PullMaxMessages(created, pullMessages)), uint64(c.budget.PerReader(2*pullBytes))/2/average+1)
	n.request = fmt.Appendf(nil, `{"batch":%d,"expires":%d,"idle_heartbeat":%d}`, n.batch, pullLifetime, heartbeat)
	if n.sub, err = c.nc.SubscribeSync(c.nc.NewInbox()); err != nil {
		return nil, err
	}
	c.inbox.watch(n.sub, 0)
	return n, errors.Join(n.sub.SetPendingLimits(nats.DefaultSubPendingMsgsLimit, -1), n.pull())
}

// buffered returns the number of deliveries that have arrived.
func buffered(sub *nats.Subscription) uint64 {
	n, _, _ := sub.Pending() // the next read reports an error
	return uint64(max(n, 0))
}

func (n *consumer) pull() error {
	for n.requested-n.received <= n.batch {
		starved := n.received+max(buffered(n.sub), n.pending) >= n.requested
		if err := n.nc.PublishRequest(jsdomain.Subject(n.nc, "CONSUMER.MSG.NEXT."+n.stream+"."+n.name), n.sub.Subject, n.request); err != nil {
			return err
		}
		if !starved && n.received > 0 { // the last requested messages can be in transit
			if err := n.nc.FlushTimeout(connectFor); err != nil {
				return err
			}
			starved = n.received+buffered(n.sub) >= n.requested
		}
		if starved {
			n.starvedAt = n.requested
		}
		n.requested += n.batch
	}
	return nil
}

func (n *consumer) next(ctx context.Context) (delivery, error) {
	if buffered(n.sub) == 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, connectFor)
		defer cancel()
	}
	m, err := n.sub.NextMsgWithContext(ctx)
	if err != nil {
		return delivery{}, err
	}
	if m.Reply == "" {
		return n.heartbeat(m.Header)
	}
	meta, err := m.Metadata()
	if err != nil {
		return delivery{}, err
	}
	if n.received++; meta.Sequence.Consumer != n.received {
		return delivery{}, errDropped
	}
	d := delivery{message{m.Subject, m.Header, m.Data, meta.Sequence.Stream, meta.Timestamp.UnixNano()}, n.waiting, meta.NumPending+1 < n.pending}
	n.pending, n.waiting = meta.NumPending, n.received != n.starvedAt
	return d, n.pull()
}

var errDropped = errors.New("messages were dropped in transit")

func (n *consumer) heartbeat(h nats.Header) (d delivery, err error) {
	switch {
	case h.Get("Status") != "100":
		return d, fmt.Errorf("the consumer has stopped: %s %s", h.Get("Status"), h.Get("Description"))
	case h.Get("Nats-Last-Consumer") != strconv.FormatUint(n.received, 10):
		return d, errDropped
	}
	d.sequence, err = strconv.ParseUint(h.Get("Nats-Last-Stream"), 10, 64)
	d.awaited, d.shrunk = n.waiting, n.pending > 0
	n.pending, n.waiting = 0, true
	return d, err
}

// stop deletes the consumer, which can be nil.
func (n *consumer) stop() {
	if n == nil || n.keep {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), deleteTimeout)
	defer cancel()
	_ = n.js.DeleteConsumer(ctx, n.stream, n.name) // otherwise it expires
}
