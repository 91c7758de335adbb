package embednats

import (
	"cmp"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/nats-io/nats-server/v2/server"
)

// pushIndex finds the push consumer that a subscription starts. It has those that the port's clients have created, and those
// with files. An outdated entry causes only a needless reservation.
type pushIndex struct {
	bySubject *lru.Cache[string, pushConsumer]
}

type pushConsumer struct {
	id     consumerID
	demand demand
}

func newPushIndex() *pushIndex {
	bySubject, _ := lru.New[string, pushConsumer](maxGuardedReaders) // fails only for an invalid size
	return &pushIndex{bySubject}
}

// add ignores a pull consumer.
func (x *pushIndex) add(stream string, c *server.ConsumerConfig) {
	if c.DeliverSubject != "" && len(c.DeliverSubject)+len(c.Durable)+len(c.Name) <= server.MAX_CONTROL_LINE_SIZE {
		x.bySubject.Add(c.DeliverSubject, pushConsumer{consumerID{stream, cmp.Or(c.Durable, c.Name)}, demandOf(c)})
	}
}

// demandOf returns what a push consumer sends before it waits for its client.
func demandOf(c *server.ConsumerConfig) (d demand) {
	if c.AckPolicy != server.AckNone {
		d.messages = int64(max(cmp.Or(c.MaxAckPending, server.JsDefaultMaxAckPending), 0))
	}
	if c.FlowControl {
		d.bytes = server.JsFlowControlMaxPending
	}
	return d
}
