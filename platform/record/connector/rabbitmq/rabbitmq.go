// Package rabbitmq is the connector to RabbitMQ, and to what speaks AMQP 0.9.1: to queues, whose
// messages are acknowledged once a checkpoint has them, and to exchanges. It must not know when a
// checkpoint is taken.
package rabbitmq

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rabbitmq/amqp091-go"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
	"github.com/weirstream/weir/platform/record/connector/messaging"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
	"github.com/weirstream/weir/platform/record/format"
)

// Kind is the line of the table.
var Kind = messaging.Kind{
	Name: "rabbitmq",
	Doc:  "Queues and exchanges of RabbitMQ, and of what speaks AMQP 0.9.1.",
	Example: `
CREATE TABLE orders (id BIGINT, country STRING, amount DOUBLE) WITH (
  'connector' = 'rabbitmq', 'url' = 'amqp://localhost:5672', 'username' = 'guest', 'password' = '${secret:rabbit}',
  'queue' = 'orders'
);
CREATE TABLE large (id BIGINT, country STRING) WITH (
  'connector' = 'rabbitmq', 'url' = 'amqp://localhost:5672', 'username' = 'guest', 'password' = '${secret:rabbit}',
  'exchange' = 'large', 'route_by' = 'country'
);
INSERT INTO large SELECT id, country FROM orders WHERE amount > 1000;`,
	Source: &messaging.Reading{
		Doc: "Takes messages from a queue, at least once: they are acknowledged when a checkpoint has them, and come again if the pipeline fails between both. Pipelines with one queue share its messages.",
		Fields: slices.Concat(serverFields, []connector.Field{
			{Name: "queue", Type: connector.Text, Public: true, Required: true, Doc: "The queue, which is there."},
			{Name: "unacknowledged", Type: connector.Number, Default: "20000", Doc: "How many messages may wait for a checkpoint, 65535 at most. No more are taken until then."}}),
		Open: openSource,
	},
	Sink: &messaging.Writing{
		Doc: "Sends rows to an exchange, or right to a queue, until the server confirms them: at least once. They outlive its restart. What no queue is bound for, the exchange drops.",
		Fields: slices.Concat(serverFields, []connector.Field{
			{Name: "exchange", Type: connector.Text, Public: true, Doc: "The exchange, which is there."},
			{Name: "queue", Type: connector.Text, Public: true, Doc: "In place of an exchange: the queue."},
			{Name: "routing_key", Type: connector.Text, Public: true, Doc: "By which the exchange chooses queues."},
			{Name: "route_by", Type: connector.Text, Public: true, Doc: "The column that has it for each row."}}),
		Open: openSink,
	},
}

var serverFields = slices.Concat([]connector.Field{
	{Name: "url", Type: connector.Text, Required: true, Public: true, Doc: "Where the server is: amqp://rabbit.example.com:5672, with /name behind it for a virtual host; amqps:// with TLS."},
	{Name: "username", Type: connector.Text, Default: "guest", Doc: "Who logs in."},
	{Name: "password", Type: connector.Secret, Doc: "The password."},
}, tlsoptions.Fields)

const (
	connectFor = 10 * time.Second
	heartbeat  = 10 * time.Second
	confirmFor = 30 * time.Second
)

type server struct {
	url, host      string
	user, password string
	tls            *tls.Config // nil: connections are plain
	dial           func(ctx context.Context, network, address string) (net.Conn, error)
}

func serverOf(spec connector.Spec, env connector.Env, v connector.Values) (*server, error) {
	u, err := url.Parse(v.Text("url"))
	if err != nil || u.Scheme != "amqp" && u.Scheme != "amqps" || u.Hostname() == "" {
		return nil, spec.Fault("url", "it is no address of a server, such as amqp://rabbit.example.com:5672")
	}
	if _, has := u.User.Password(); has {
		return nil, spec.Fault("url", "it has a password in it, which would show: set it by weir secret set NAME, and write password: ${secret:NAME}")
	}
	secure, err := tlsoptions.Of(spec, v, u.Scheme, "amqps")
	return &server{url: u.String(), host: u.Host, user: v.Text("username"), password: v.Text("password"), tls: secure, dial: env.Dial}, err
}

// link is a connection with a channel.
type link struct {
	*server
	conn    *amqp091.Connection
	channel *amqp091.Channel
	closed  chan *amqp091.Error
}

func (s *server) connect(ctx context.Context) (*link, error) {
	conn, err := s.login(ctx)
	if errors.Is(err, amqp091.ErrCredentials) {
		// Servers end the connection without a word, as one does that is just dying. Who asks again knows.
		conn, err = s.login(ctx)
	}
	if err != nil {
		return nil, s.explain(err)
	}
	l := &link{server: s, conn: conn, closed: make(chan *amqp091.Error, 1)}
	if l.channel, err = conn.Channel(); err != nil {
		_ = conn.Close()
		return nil, s.explain(err)
	}
	l.channel.NotifyClose(l.closed)
	return l, nil
}

func (s *server) login(life context.Context) (*amqp091.Connection, error) {
	awaited := func() bool { return true }
	defer func() { awaited() }()
	cfg := amqp091.Config{
		SASL: []amqp091.Authentication{&amqp091.PlainAuth{Username: s.user, Password: s.password}}, Heartbeat: heartbeat, TLSClientConfig: s.tls.Clone(),
		Properties: amqp091.Table{"connection_name": "weir"},
		Dial: func(network, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(life, connectFor)
			defer cancel()
			c, err := s.dial(ctx, network, address)
			if err != nil {
				return nil, database.Unreachable{Err: err}
			}
			awaited = context.AfterFunc(life, func() { _ = c.Close() }) // a server may say nothing
			return c, c.SetDeadline(time.Now().Add(connectFor))         // of the login; heartbeats move it on
		},
	}
	return amqp091.DialConfig(s.url, cfg)
}

func (s *server) explain(err error) error {
	return database.Explain(err, s.host, func(err error) error {
		var said *amqp091.Error
		if errors.Is(err, amqp091.ErrCredentials) || errors.Is(err, amqp091.ErrSASL) {
			return database.Lasting(err, "the server at %s does not let user %q in: is the password right?", s.host, s.user)
		}
		if errors.Is(err, amqp091.ErrVhost) { // a server that refuses one says why
			return &database.Fault{Text: fmt.Sprintf("the server at %s has ended the connection", s.host), Err: err}
		}
		if !errors.As(err, &said) {
			return nil
		}
		text := fmt.Sprintf("the server at %s: %s", s.host, said.Reason)
		switch said.Code {
		case amqp091.NotFound, amqp091.AccessRefused, amqp091.PreconditionFailed, amqp091.NotAllowed, amqp091.ResourceLocked:
			return database.Lasting(err, "%s", text)
		}
		return &database.Fault{Text: text, Err: err}
	})
}

// Close ends the connection. What was not acknowledged goes back to the queue.
func (l *link) Close() { _ = l.conn.Close() }

func openSource(spec connector.Spec, env connector.Env, v connector.Values) (string, func(context.Context, messaging.From) (messaging.Inbox, error), error) {
	s, err := serverOf(spec, env, v)
	queue, most := v.Text("queue"), v.Number("unacknowledged")
	if err == nil && (most < 1 || most > 1<<16-1) {
		err = spec.Fault("unacknowledged", "there are 1 to %d", 1<<16-1)
	}
	return "rabbitmq:" + queue, func(ctx context.Context, _ messaging.From) (messaging.Inbox, error) {
		return s.consume(ctx, queue, int(most))
	}, err
}

// inbox takes messages from a queue.
type inbox struct {
	*link
	deliveries <-chan amqp091.Delivery
	ahead      *amqp091.Delivery // taken to see whether there is one

	mu    sync.Mutex // Ack comes from elsewhere
	acked uint64
}

func (s *server) consume(ctx context.Context, queue string, most int) (messaging.Inbox, error) {
	l, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	if err = l.channel.Qos(most, 0, false); err == nil {
		_, err = l.channel.QueueDeclarePassive(queue, false, false, false, false, nil)
	}
	in := &inbox{link: l}
	if err == nil {
		in.deliveries, err = l.channel.Consume(queue, "", false, false, false, false, nil)
	}
	if err != nil {
		l.Close()
		return nil, s.explain(err)
	}
	return in, nil
}

var errClosed = errors.New("the server has ended the connection")

// Receive gives the next message.
func (in *inbox) Receive(ctx context.Context) (messaging.Message, error) {
	d := in.ahead
	in.ahead = nil
	if d == nil {
		select {
		case got, ok := <-in.deliveries:
			if !ok {
				return messaging.Message{}, in.why()
			}
			d = &got
		case <-ctx.Done():
			return messaging.Message{}, ctx.Err()
		}
	}
	m := messaging.Message{Record: format.Record{Key: []byte(d.RoutingKey), Value: d.Body, TimeMicros: time.Now().UnixMicro()}, Sequence: d.DeliveryTag}
	if !d.Timestamp.IsZero() {
		m.TimeMicros = d.Timestamp.UnixMicro()
	}
	for name, value := range d.Headers {
		if m.Headers == nil {
			m.Headers = make(map[string][]byte, len(d.Headers))
		}
		m.Headers[name] = fmt.Append(nil, value)
	}
	return m, nil
}

// why is what ended the channel.
func (l *link) why() error {
	select {
	case err := <-l.closed:
		if err != nil {
			return l.explain(err)
		}
	default:
	}
	return l.explain(errClosed)
}

// Waits tells whether another one is there.
func (in *inbox) Waits() bool {
	if in.ahead != nil {
		return true
	}
	select {
	case d, ok := <-in.deliveries:
		if ok {
			in.ahead = &d
		}
		return ok
	default:
		return false
	}
}

// Ack acknowledges the first n: their tags are their numbers.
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

func openSink(spec connector.Spec, env connector.Env, v connector.Values) (string, func(context.Context) (messaging.Outbox, error), error) {
	s, err := serverOf(spec, env, v)
	exchange, queue := v.Text("exchange"), v.Text("queue")
	switch {
	case err != nil:
	case (exchange == "") == (queue == ""):
		err = spec.Fault("exchange", "name either an exchange or a queue")
	case queue != "" && (v.Has("routing_key") || v.Has("route_by")):
		err = spec.Fault("routing_key", "an exchange chooses by it, and rows go right to the queue")
	}
	key := v.Text("routing_key") + queue
	return strings.TrimSuffix("rabbitmq:"+exchange+"/"+queue, "/"), func(ctx context.Context) (messaging.Outbox, error) { return s.publish(ctx, exchange, key, queue) }, err
}

// outbox sends to an exchange.
type outbox struct {
	*link
	exchange, key string
	sent          []*amqp091.DeferredConfirmation
}

func (s *server) publish(ctx context.Context, exchange, key, queue string) (messaging.Outbox, error) {
	l, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	if queue != "" {
		_, err = l.channel.QueueDeclarePassive(queue, false, false, false, false, nil)
	} else {
		err = l.channel.ExchangeDeclarePassive(exchange, "direct", false, false, false, false, nil)
	}
	if err == nil {
		err = l.channel.Confirm(false)
	}
	if err != nil {
		l.Close()
		return nil, s.explain(err)
	}
	return &outbox{link: l, exchange: exchange, key: key}, nil
}

// Send sends a message.
func (o *outbox) Send(ctx context.Context, key string, value []byte) error {
	if key == "" {
		key = o.key
	}
	c, err := o.channel.PublishWithDeferredConfirmWithContext(ctx, o.exchange, key, false, false, amqp091.Publishing{DeliveryMode: amqp091.Persistent, Timestamp: time.Now(), Body: value})
	if err != nil {
		return o.explain(err)
	}
	o.sent = append(o.sent, c)
	return nil
}

// Confirm waits until the server has all of them.
func (o *outbox) Confirm(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, confirmFor)
	defer cancel()
	for _, c := range o.sent {
		select {
		case <-c.Done():
			if !c.Acked() {
				return o.why()
			}
		case err := <-o.closed:
			if err == nil {
				return o.explain(errClosed)
			}
			return o.explain(err)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	o.sent = o.sent[:0]
	return nil
}

// Most is 0: the server has no usual limit that it tells.
func (o *outbox) Most() int { return 0 }
