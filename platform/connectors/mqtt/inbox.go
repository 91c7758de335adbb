package mqtt

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
	"github.com/eclipse/paho.golang/paho/session/state"

	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/connectors/shared/readahead"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

// The inbox stops reading from the network while its queue exceeds one of these limits, or its memory budget.
const (
	maxQueuedMessages = 4096
	maxQueuedBytes    = 16 << 20
)

// deferredAcks is a Paho session that ignores the client's automatic acknowledgments, so that the inbox can send them
// after a checkpoint. Paho's own manual mode takes quadratic time in the number of unacknowledged messages.
type deferredAcks struct{ *state.State }

// Ack does nothing.
func (deferredAcks) Ack(*packets.Publish) error { return nil }

// unacked is a QoS 1 message that has not been acknowledged.
type unacked struct {
	packetID uint16
	after    uint64 // it is acknowledged once a checkpoint contains this many messages
}

// inbox queues the messages of one connection.
type inbox struct {
	*client
	subscription *subscription
	previous     string // the filter of the previous connection, if any
	session      *state.State
	pinger       *paho.DefaultPinger

	arrived    chan struct{} // signaled when a message is queued
	consumed   chan struct{} // signaled when a message is dequeued
	backlogged chan struct{} // signaled when the queue is full

	mu          sync.Mutex
	queue       []*paho.Publish
	queuedBytes int
	budget      *readahead.Budget // nil once the inbox is closed
	received    uint64            // messages queued so far
	committed   uint64            // messages contained in committed checkpoints
	unacked     []unacked
	foreign     string // the topic of the first discarded message that no filter of this source matches
}

func newInbox(s *subscription, previous string) *inbox {
	return &inbox{
		subscription: s, budget: readahead.New(s.memory), previous: previous, session: state.NewInMemory(), pinger: paho.NewDefaultPinger(),
		arrived: make(chan struct{}, 1), consumed: make(chan struct{}, 1), backlogged: make(chan struct{}, 1),
	}
}

func (in *inbox) config() paho.ClientConfig {
	return paho.ClientConfig{Session: deferredAcks{in.session}, PingHandler: in.pinger, OnPublishReceived: []func(paho.PublishReceived) (bool, error){in.enqueue}}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (in *inbox) enqueue(r paho.PublishReceived) (bool, error) {
	p := r.Packet
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.subscription.owns(p) {
		in.queue = append(in.queue, p)
		in.queuedBytes += len(p.Payload)
		in.budget.Add(len(p.Payload))
		in.received++
		signal(in.arrived)
	} else if in.foreign == "" && (in.previous == "" || !matches(in.previous, p.Topic)) {
		in.foreign = p.Topic
		signal(in.arrived)
	}
	if p.QoS > 0 { // MQTT requires acknowledgments in order, so even a discarded message waits for earlier ones
		in.unacked = append(in.unacked, unacked{p.PacketID, in.received})
	}
	return true, in.sendAcks()
}

// sendAcks acknowledges the messages that committed checkpoints cover. The caller holds in.mu.
func (in *inbox) sendAcks() error {
	for ; len(in.unacked) > 0 && in.unacked[0].after <= in.committed; in.unacked = in.unacked[1:] {
		if err := in.session.Ack(&packets.Publish{QoS: 1, PacketID: in.unacked[0].packetID}); err != nil {
			return err
		}
	}
	return nil
}

func (in *inbox) full() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return len(in.queue) >= maxQueuedMessages || in.queuedBytes >= maxQueuedBytes || in.budget.Full()
}

// Close disconnects, and releases the queue's memory.
func (in *inbox) Close() {
	in.client.Close()
	in.mu.Lock()
	defer in.mu.Unlock()
	in.budget.Add(-in.queuedBytes)
	in.budget = nil
}

// throttle blocks while the queue is full. Ping responses cannot be read meanwhile, which must not count as a timeout.
func (in *inbox) throttle(alive context.Context) {
	for in.full() && alive.Err() == nil {
		signal(in.backlogged)
		in.pinger.PingResp()
		select {
		case <-in.consumed:
		case <-alive.Done():
		case <-time.After(time.Second / 2): // shorter than any keep-alive interval
		}
	}
}

func (in *inbox) dequeue() *paho.Publish {
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.queue) == 0 {
		return nil
	}
	p := in.queue[0]
	in.queue[0], in.queue = nil, in.queue[1:]
	in.queuedBytes -= len(p.Payload)
	in.budget.Add(-len(p.Payload))
	signal(in.consumed)
	return p
}

// Receive returns the next message.
func (in *inbox) Receive(ctx context.Context) (messaging.Message, error) {
	for {
		if p := in.dequeue(); p != nil {
			return messaging.Message{Record: format.Record{Key: []byte(p.Topic), Value: p.Payload, TimeMicros: time.Now().UnixMicro()}}, nil
		}
		if in.unreportedForeign() != "" {
			return messaging.Message{}, messaging.ErrAdvanced // the reader then calls TakeGap
		}
		select {
		case <-in.arrived:
		case <-in.alive.Done():
			if !in.Waits() && in.unreportedForeign() == "" {
				return messaging.Message{}, in.subscription.explainDisconnect(context.Cause(in.alive))
			}
		case <-ctx.Done():
			return messaging.Message{}, ctx.Err()
		}
	}
}

// Waits reports whether a message is queued.
func (in *inbox) Waits() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return len(in.queue) > 0
}

// Ack acknowledges the first n messages.
func (in *inbox) Ack(n uint64) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.committed = max(in.committed, n)
	return in.explain(in.sendAcks())
}

// Place returns the filter. The next connection uses it to detect a lost session or a changed filter.
func (in *inbox) Place() string { return in.subscription.filter }

// unreportedForeign returns the topic of a discarded message that may have been meant for another client with the same
// identifier. A source reports only the first one.
func (in *inbox) unreportedForeign() string {
	if in.subscription.clientID == "" || in.subscription.foreignReported {
		return ""
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.foreign
}

// TakeGap implements messaging.GapReporter.
func (in *inbox) TakeGap() *connector.DataLost {
	s := in.subscription
	if topic := in.unreportedForeign(); s.gap == nil && topic != "" {
		s.foreignReported = true
		return &connector.DataLost{Split: s.filter, Reason: fmt.Sprintf("the session of client %s also receives topic %.200q, whose messages are discarded; "+
			"unless this source read that topic before, another client uses the same client_id and is losing these messages", s.clientID, topic)}
	}
	gap := s.gap
	s.gap = nil
	return gap
}
