package rabbitmq

import (
	"sync/atomic"
	"time"

	"github.com/rabbitmq/amqp091-go"

	"github.com/weirstream/weir/platform/record/connector"
)

// maxWithheld is how long an ad hoc query can keep messages from the other consumers of a queue.
const maxWithheld = time.Minute

// withholding ends an ad hoc query that blocks other consumers. The query cannot requeue its messages and continue,
// because it would receive them again, and they have no identity by which it could skip them.
type withholding struct {
	link    *link
	queue   string
	limit   time.Duration
	started bool
	expired atomic.Bool
}

// start starts the time limit at the first message. A stream delivers its messages to all consumers, and has no limit.
func (w *withholding) start(d *amqp091.Delivery) {
	if w != nil && !w.started && d.Headers["x-stream-offset"] == nil {
		w.started = true
		time.AfterFunc(w.limit, w.check) // independent of the reader, which can be blocked by its client
	}
}

// check closes the connection, which requeues its messages, if the queue has another consumer.
func (w *withholding) check() {
	switch q, err := w.link.channel.QueueDeclarePassive(w.queue, false, false, false, false, nil); {
	case err != nil: // the channel is closed
	case q.Consumers > 1:
		w.expired.Store(true)
		w.link.Close()
	default:
		time.AfterFunc(w.limit, w.check)
	}
}

// failure returns an error if check has closed the connection.
func (w *withholding) failure() error {
	if w == nil || !w.expired.Load() {
		return nil
	}
	return connector.Permanentf(nil, "the query has withheld messages from the other consumers of queue %q for %s, and has returned them to the queue; "+
		"add a LIMIT, or bind another queue to the exchange and query that one", w.queue, w.limit)
}
