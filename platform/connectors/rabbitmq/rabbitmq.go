// Package rabbitmq is the connector for RabbitMQ and other AMQP 0.9.1 brokers. It consumes queues, acknowledging messages
// after a checkpoint, and publishes to queues and exchanges.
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
	"sync/atomic"
	"time"

	"github.com/rabbitmq/amqp091-go"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
)

// Kind describes the connector.
var Kind = messaging.Kind{
	Name: "rabbitmq",
	Doc:  "Consumes from queues and publishes to exchanges on RabbitMQ and other AMQP 0.9.1 brokers.",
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
	Source: &messaging.SourceSpec{
		Capabilities: connector.SourceCapabilities{Consumes: true},
		Doc:          "Consumes messages from a queue with at-least-once delivery. Messages are acknowledged after the checkpoint that contains them is committed, and are redelivered if the pipeline fails before that. Pipelines that consume the same queue share its messages.",
		Fields: slices.Concat(serverFields, []connector.Field{
			{Name: "queue", Type: connector.Text, Role: connector.RoleLocation, Public: true, Required: true, Doc: "The queue to consume. It must already exist."},
			{Name: "prefetch", Type: connector.Number, Role: connector.RoleTuning, Default: "20000", Doc: "The prefetch count: the maximum number of " +
				"unacknowledged messages waiting for a checkpoint, up to 65535. When this limit is reached, the source pauses until the next checkpoint."}}),
		Open: openSource, Subscription: subscriptionOf,
	},
	Sink: &messaging.SinkSpec{
		Doc: "Publishes rows as persistent messages to an exchange or directly to a queue, and resends them until the broker confirms them (at least once). If mandatory is false, an exchange discards messages that do not match any binding. A row that has an invalid routing key or exceeds the broker's size limit becomes a dead letter.",
		Fields: slices.Concat(serverFields, []connector.Field{
			{Name: "exchange", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The exchange to publish to. It must already exist."},
			{Name: "queue", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The queue to publish to, as an alternative to an exchange. It must already exist."},
			{Name: "routing_key", Type: connector.Text, Role: connector.RoleSelection, Public: true, Doc: "The routing key, which the exchange uses to select queues."},
			{Name: "route_by", Type: connector.Text, Role: connector.RoleSelection, Public: true, Doc: "The column that contains the routing key of each row."},
			{Name: "mandatory", Type: connector.Flag, Safeguard: true, Role: connector.RoleTuning, Doc: "Prevents the exchange from discarding messages that do not match any binding. With route_by, the affected rows become dead letters; otherwise, the sink retries until a binding exists."},
		}),
		Open: openSink,
	},
}

var serverFields = slices.Concat([]connector.Field{
	{Name: "url", Type: connector.Text, Role: connector.RoleAddress, Required: true, Public: true, Doc: "The broker URL, such as amqp://rabbit.example.com:5672. Append /NAME to select a virtual host, and use amqps:// for TLS."},
	{Name: "username", Type: connector.Text, Role: connector.RoleAccess, Default: "guest", Doc: "The user name."},
	{Name: "password", Type: connector.Secret, Role: connector.RoleAccess, Doc: "The password."},
}, tlsoptions.Fields)

const (
	connectFor = 10 * time.Second
	heartbeat  = 10 * time.Second
	confirmFor = 30 * time.Second
)

type server struct {
	url, host      string
	user, password string
	tls            *tls.Config // nil if connections are plain
	dial           func(ctx context.Context, network, address string) (net.Conn, error)
	// existed is set once the queue or exchange has been found. If it disappears later, its owner may declare it again.
	existed atomic.Bool
	memory  *memory.Account
	fitting atomic.Int64 // see deliveryQueue
}

func serverOf(spec connector.Spec, env connector.Env, v connector.Values) (*server, error) {
	u, err := url.Parse(v.Text("url"))
	if err != nil || u.Scheme != "amqp" && u.Scheme != "amqps" || u.Hostname() == "" {
		return nil, spec.Fault("url", "invalid broker URL: expected a URL such as amqp://rabbit.example.com:5672")
	}
	if _, has := u.User.Password(); has {
		return nil, spec.Fault("url", "the URL must not contain a password: store it with weir secret set NAME and set password to ${secret:NAME}")
	}
	secure, err := tlsoptions.Of(spec, v, u.Scheme, "amqps")
	return &server{url: u.String(), host: u.Host, user: v.Text("username"), password: v.Text("password"), tls: secure, dial: env.Dial, memory: env.Memory}, err
}

// link is a connection with a channel.
type link struct {
	*server
	conn    *amqp091.Connection
	channel *amqp091.Channel
	closed  chan *amqp091.Error
	inbound *deliveryQueue // nil unless the link consumes
}

func (s *server) connect(ctx context.Context) (*link, error) { return s.open(ctx, nil) }

// open returns a link that stops reading while a queue is full. The queue can be nil.
func (s *server) open(ctx context.Context, queue *deliveryQueue) (*link, error) {
	conn, err := s.login(ctx, queue)
	if errors.Is(err, amqp091.ErrCredentials) {
		// The server closed the connection without a reason, which a server that is crashing also does. A retry distinguishes the cases.
		conn, err = s.login(ctx, queue)
	}
	if err != nil {
		return nil, s.explain(err)
	}
	l := &link{server: s, conn: conn, inbound: queue, closed: make(chan *amqp091.Error, 1)}
	if l.channel, err = conn.Channel(); err != nil {
		_ = conn.Close()
		return nil, s.explain(err)
	}
	l.channel.NotifyClose(l.closed)
	return l, nil
}

func (s *server) login(life context.Context, queue *deliveryQueue) (*amqp091.Connection, error) {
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
				return nil, outage.Unreachable{Err: err}
			}
			if queue != nil {
				c = throttledConn{c, queue}
			}
			awaited = context.AfterFunc(life, func() { _ = c.Close() }) // a server may never respond
			return c, c.SetDeadline(time.Now().Add(connectFor))         // for the login; heartbeats extend it
		},
	}
	return amqp091.DialConfig(s.url, cfg)
}

func (s *server) explain(err error) error {
	return outage.Explain(err, s.host, func(err error) error {
		var said *amqp091.Error
		if errors.Is(err, amqp091.ErrCredentials) || errors.Is(err, amqp091.ErrSASL) {
			return connector.Permanentf(err, "authentication failed for user %q at RabbitMQ broker %s: check the username and password", s.user, s.host)
		}
		if errors.Is(err, amqp091.ErrVhost) { // a server that rejects a virtual host reports a reason
			return &connector.Fault{Text: fmt.Sprintf("RabbitMQ broker %s closed the connection", s.host), Err: err}
		}
		if !errors.As(err, &said) {
			return nil
		}
		return &connector.Fault{Text: fmt.Sprintf("RabbitMQ broker %s: %s", s.host, said.Reason), Err: err, Permanent: s.permanent(said)}
	})
}

// permanent reports whether a broker's error requires a configuration change. RabbitMQ uses the same reply codes for
// outages and for mistakes, so only its text tells them apart.
func (s *server) permanent(e *amqp091.Error) bool {
	switch e.Code {
	case amqp091.AccessRefused, amqp091.ResourceLocked:
		return true
	case amqp091.NotFound: // also means that the queue's node is down
		missing := strings.Contains(e.Reason, "no queue '") || strings.Contains(e.Reason, "no exchange '")
		return missing && !s.existed.Load()
	case amqp091.NotAllowed:
		return !strings.Contains(e.Reason, "limit") // of connections or channels
	case amqp091.PreconditionFailed:
		return !strings.Contains(e.Reason, "timed out") // the consumer timeout; the messages are redelivered
	}
	return false
}

// Close closes the connection. The broker requeues unacknowledged messages.
func (l *link) Close() {
	if l.inbound != nil {
		l.inbound.end(true) // so that the broker's response is read
	}
	_ = l.conn.CloseDeadline(time.Now().Add(connectFor))
}
