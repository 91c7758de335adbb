package rabbitmq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/rabbitmq/amqp091-go"

	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/connector"
)

// maxRoutingKey is the length limit of an AMQP short string.
const maxRoutingKey = math.MaxUint8

// destination is where a sink publishes: either an exchange or a queue.
type destination struct {
	exchange, queue string
	key             string // the routing key of rows that have none
	routed          bool   // routing keys come from rows
	mandatory       bool   // the broker returns unroutable messages instead of discarding them
}

func openSink(spec connector.Spec, env connector.Env, v connector.Values) (string, func(context.Context) (messaging.Outbox, error), error) {
	s, err := serverOf(spec, env, v)
	to := destination{exchange: v.Text("exchange"), queue: v.Text("queue"), routed: v.Has("route_by")}
	to.key, to.mandatory = cmp.Or(to.queue, v.Text("routing_key")), to.queue != "" || v.Flag("mandatory")
	switch {
	case err != nil:
	case (to.exchange == "") == (to.queue == ""):
		err = spec.Fault("exchange", "specify either 'exchange' or 'queue', but not both")
	case to.queue != "" && (v.Has("routing_key") || to.routed):
		err = spec.Fault("routing_key", "routing_key and route_by require an exchange and cannot be combined with queue")
	case len(to.key) > maxRoutingKey:
		err = spec.Fault("routing_key", "a routing key or queue name must not exceed %d bytes", maxRoutingKey)
	}
	name := strings.TrimSuffix("rabbitmq:"+to.exchange+"/"+to.queue, "/")
	return name, func(ctx context.Context) (messaging.Outbox, error) { return s.publish(ctx, to) }, err
}

// outbox publishes with publisher confirms.
type outbox struct {
	*link
	destination
	returns chan amqp091.Return // has room for all unconfirmed messages, so it never blocks the connection
	sent    []published
}

// published is an unconfirmed message.
type published struct {
	key          string
	confirmation *amqp091.DeferredConfirmation
}

func (s *server) publish(ctx context.Context, to destination) (messaging.Outbox, error) {
	l, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	if to.queue != "" {
		_, err = l.channel.QueueDeclarePassive(to.queue, false, false, false, false, nil)
	} else {
		err = l.channel.ExchangeDeclarePassive(to.exchange, "direct", false, false, false, false, nil)
	}
	if err == nil {
		err = l.channel.Confirm(false)
	}
	if err != nil {
		l.Close()
		return nil, s.explain(err)
	}
	s.existed.Store(true)
	return &outbox{link: l, destination: to, returns: l.channel.NotifyReturn(make(chan amqp091.Return, messaging.MaxUnconfirmed))}, nil
}

// Most returns 0, because the broker does not announce its limit.
func (o *outbox) Most() int { return 0 }

// Validate implements messaging.Validator.
func (o *outbox) Validate(key string, _ []byte) error {
	if len(key) > maxRoutingKey {
		return fmt.Errorf("the routing key is %d bytes long, but the limit is %d", len(key), maxRoutingKey)
	}
	return nil
}

// Send publishes a message.
func (o *outbox) Send(ctx context.Context, key string, value []byte) error {
	key = cmp.Or(key, o.key)
	c, err := o.channel.PublishWithDeferredConfirmWithContext(ctx, o.exchange, key, o.mandatory, false, amqp091.Publishing{DeliveryMode: amqp091.Persistent, Timestamp: time.Now(), Body: value})
	if errors.Is(err, amqp091.ErrClosed) {
		return o.failure()
	}
	if err != nil {
		return o.explain(err)
	}
	o.sent = append(o.sent, published{key, c})
	return nil
}

// Confirm waits for the broker's confirmations.
func (o *outbox) Confirm(ctx context.Context) error {
	sent := o.sent
	o.sent = nil
	timeout := time.NewTimer(confirmFor)
	defer timeout.Stop()
	for _, m := range sent {
		select {
		case <-m.confirmation.Done():
		case <-timeout.C:
			return o.transient("no confirmation within %s; the broker may be blocking publishers because of a resource alarm", confirmFor)
		case <-ctx.Done():
			return ctx.Err()
		}
		switch {
		case m.confirmation.Acked():
		case o.channel.IsClosed():
			return o.failure()
		default:
			return o.transient("a message was not accepted; a queue may be full or unavailable")
		}
	}
	return o.unroutable(sent)
}

// unroutable reports the returned messages. The broker returns a message before it confirms it.
func (o *outbox) unroutable(sent []published) error {
	returned := map[string]bool{}
	for len(o.returns) > 0 {
		returned[(<-o.returns).RoutingKey] = true
	}
	switch {
	case len(returned) == 0:
		return nil
	case o.queue != "":
		return o.transient("queue %q no longer exists", o.queue)
	case !o.routed:
		return o.transient("exchange %q has no binding for routing key %q", o.exchange, o.key)
	}
	rejected := messaging.Rejections{}
	for i, m := range sent {
		if returned[m.key] {
			rejected[i] = fmt.Errorf("exchange %q has no binding for routing key %q", o.exchange, m.key)
		}
	}
	return rejected
}

func (o *outbox) transient(format string, args ...any) error {
	return &connector.Fault{Text: "RabbitMQ broker " + o.host + ": " + fmt.Sprintf(format, args...)}
}

// failure returns the reason why the channel was closed. The broker closes it when a message exceeds max_message_size.
func (o *outbox) failure() error {
	err := o.why()
	var reply *amqp091.Error
	if errors.As(err, &reply) && reply.Code == amqp091.PreconditionFailed && strings.Contains(reply.Reason, "message size") {
		return fmt.Errorf("%w: %s", messaging.ErrBadMessage, reply.Reason)
	}
	return err
}
