package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/rabbitmq/amqp091-go"

	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/connectors/shared/readahead"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

func openSource(spec connector.Spec, env connector.Env, v connector.Values) (string, func(context.Context, messaging.StartPosition) (messaging.Inbox, error), error) {
	s, err := serverOf(spec, env, v)
	queue, most := v.Text("queue"), v.Number("prefetch")
	if err == nil && (most < 1 || most > 1<<16-1) {
		err = spec.Fault("prefetch", "must be between 1 and %d", 1<<16-1)
	}
	return "rabbitmq:" + queue, func(ctx context.Context, from messaging.StartPosition) (messaging.Inbox, error) {
		return s.consume(ctx, queue, int(most), from.Temporary)
	}, err
}

// subscriptionOf returns the queue, whose messages the broker divides among its consumers.
func subscriptionOf(v connector.Values) connector.Subscription {
	u, err := amqp091.ParseURI(v.Text("url"))
	if err != nil {
		return connector.Subscription{}
	}
	return connector.Subscription{Name: fmt.Sprintf("queue %q in virtual host %q at RabbitMQ broker %s:%d", v.Text("queue"), u.Vhost, u.Host, u.Port)}
}

// inbox takes messages from a queue.
type inbox struct {
	*link
	withholding *withholding // nil unless the reader never acknowledges

	mu    sync.Mutex // Ack is called from another goroutine
	acked uint64
}

func (s *server) consume(ctx context.Context, queue string, most int, adHoc bool) (messaging.Inbox, error) {
	if fitting := int(s.fitting.Load()); fitting > 0 {
		most = min(most, fitting)
	}
	l, err := s.open(ctx, newDeliveryQueue(readahead.New(s.memory), &s.fitting))
	if err != nil {
		return nil, err
	}
	if err = l.channel.Qos(most, 0, false); err == nil {
		_, err = l.channel.QueueDeclarePassive(queue, false, false, false, false, nil)
	}
	in := &inbox{link: l}
	if adHoc {
		in.withholding = &withholding{link: l, queue: queue, limit: maxWithheld}
	}
	var deliveries <-chan amqp091.Delivery
	if err == nil {
		deliveries, err = l.channel.Consume(queue, "", false, false, false, false, nil)
	}
	if err != nil {
		l.Close()
		return nil, s.explain(err)
	}
	go l.inbound.fill(l.channel, deliveries) // ends with the connection
	s.existed.Store(true)
	return in, nil
}

var (
	errClosed   = errors.New("the broker closed the channel")
	errCanceled = errors.New("the broker canceled the subscription to the queue")
)

// Receive returns the next message.
func (in *inbox) Receive(ctx context.Context) (messaging.Message, error) {
	d, ok, err := in.inbound.take(ctx)
	if err != nil {
		return messaging.Message{}, err
	}
	if !ok {
		if err := in.withholding.failure(); err != nil {
			return messaging.Message{}, err
		}
		return messaging.Message{}, in.why()
	}
	in.withholding.start(&d)
	m := messaging.Message{Record: format.Record{Key: []byte(d.RoutingKey), Value: d.Body, TimeMicros: time.Now().UnixMicro()}, Sequence: d.DeliveryTag}
	if !d.Timestamp.IsZero() {
		m.TimeMicros = d.Timestamp.UnixMicro()
	}
	for name, value := range d.Headers {
		if m.Headers == nil {
			m.Headers = make(map[string][]byte, len(d.Headers))
		}
		m.Headers[name] = headerValue(value)
	}
	return m, nil
}

// why returns the reason why the channel was closed.
func (l *link) why() error {
	if !l.channel.IsClosed() { // the queue was deleted, or its node is down
		return l.explain(errCanceled)
	}
	select {
	case err := <-l.closed: // follows shortly after the channel is marked as closed
		if err != nil {
			return l.explain(err)
		}
	case <-time.After(connectFor):
	}
	return l.explain(errClosed)
}

// Waits reports whether another message is available.
func (in *inbox) Waits() bool { return !in.inbound.empty() }

// Ack acknowledges the first n messages, whose delivery tags are 1 to n.
func (in *inbox) Ack(n uint64) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	if n <= in.acked {
		return nil
	}
	if err := in.channel.Ack(n, true); err != nil {
		return in.explain(err)
	}
	in.acked = n
	return nil
}
