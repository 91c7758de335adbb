package rabbitmq

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rabbitmq/amqp091-go"

	"github.com/weirstream/weir/platform/connectors/shared/readahead"
)

const (
	// maxQueuedBytes limits the received messages that the task has not taken yet, if the memory budget does not.
	maxQueuedBytes = 128 << 20
	// deliveryOverhead is roughly the memory that a message requires besides its body.
	deliveryOverhead = 512
)

// deliveryQueue holds the received messages of a consumer. The client library would buffer them without a limit, and the
// prefetch count limits only their number, so a full queue stops reading from the network.
//
// A broker disconnects a client that does not read for about 30 seconds. The next connection then uses a prefetch count
// that fits, so that this does not repeat.
type deliveryQueue struct {
	budget         *readahead.Budget
	fitting        *atomic.Int64 // receives that prefetch count
	arrived, taken chan struct{}

	mu       sync.Mutex // guards what follows
	messages []amqp091.Delivery
	bytes    int
	ended    bool // no more messages are added
}

func newDeliveryQueue(budget *readahead.Budget, fitting *atomic.Int64) *deliveryQueue {
	return &deliveryQueue{budget: budget, fitting: fitting, arrived: make(chan struct{}, 1), taken: make(chan struct{}, 1)}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// fill adds the messages of a consumer until that ends. They remain if only the consumer was canceled, because their queue
// may have been deleted.
func (q *deliveryQueue) fill(channel *amqp091.Channel, deliveries <-chan amqp091.Delivery) {
	for d := range deliveries {
		q.mu.Lock()
		if !q.ended {
			q.messages = append(q.messages, d)
			q.resize(len(d.Body) + deliveryOverhead)
		}
		q.mu.Unlock()
		signal(q.arrived)
	}
	q.end(channel.IsClosed())
}

func (q *deliveryQueue) resize(bytes int) {
	q.bytes += bytes
	q.budget.Add(bytes)
}

// end stops adding messages. The broker delivers discarded ones again.
func (q *deliveryQueue) end(discard bool) {
	q.mu.Lock()
	if q.ended = true; discard {
		q.messages = nil
		q.resize(-q.bytes)
	}
	q.mu.Unlock()
	signal(q.arrived)
	signal(q.taken)
}

func (q *deliveryQueue) empty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.messages) == 0
}

// take waits for a message. It returns false if the queue has ended.
func (q *deliveryQueue) take(ctx context.Context) (d amqp091.Delivery, ok bool, err error) {
	for {
		q.mu.Lock()
		if ok = len(q.messages) > 0; ok {
			d, q.messages[0], q.messages = q.messages[0], amqp091.Delivery{}, q.messages[1:]
			q.resize(-len(d.Body) - deliveryOverhead)
		}
		ended := q.ended
		q.mu.Unlock()
		if ok || ended {
			signal(q.taken)
			return d, ok, nil
		}
		select {
		case <-q.arrived:
		case <-ctx.Done():
			return d, false, ctx.Err()
		}
	}
}

func (q *deliveryQueue) full() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.bytes > maxQueuedBytes || q.bytes > 0 && q.budget.Full()
}

func (q *deliveryQueue) notePause() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.messages) > 0 {
		q.fitting.Store(int64(len(q.messages)))
	}
}

// throttledConn does not read while a queue is full.
type throttledConn struct {
	net.Conn
	queue *deliveryQueue
}

func (c throttledConn) Read(p []byte) (int, error) {
	for c.queue.full() {
		c.queue.notePause()
		<-c.queue.taken
		if err := c.SetReadDeadline(time.Now().Add(2 * heartbeat)); err != nil { // the broker's heartbeats were not read meanwhile
			return 0, err
		}
	}
	return c.Conn.Read(p)
}
