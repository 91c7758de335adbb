// Package nats is the connector to NATS servers other than Weir's own: to subjects, whose messages
// only those get who listen, and to streams of JetStream, which keep them. It must not know Weir's topics.
package nats

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
	"github.com/weirstream/weir/platform/record/connector/messaging"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
	"github.com/weirstream/weir/platform/record/format"
)

// Kind is the line of the table.
var Kind = messaging.Kind{
	Name: "nats",
	Doc:  "Subjects and streams of other NATS servers. Those of Weir's own are topics.",
	Example: `
CREATE TABLE orders (id BIGINT, country STRING, amount DOUBLE) WITH (
  'connector' = 'nats', 'url' = 'nats://localhost:4222', 'stream' = 'ORDERS'
);
CREATE TABLE large (id BIGINT, country STRING) WITH (
  'connector' = 'nats', 'url' = 'nats://localhost:4222', 'subject' = 'orders.large', 'route_by' = 'country'
);
INSERT INTO large SELECT id, country FROM orders WHERE amount > 1000;`,
	Source: &messaging.Reading{
		Doc: "Reads a stream, each message once, or listens to a subject: what is sent there while the pipeline stands still or restarts is lost.",
		Fields: slices.Concat(serverFields, []connector.Field{
			{Name: "stream", Type: connector.Text, Public: true, Doc: "The stream to read."},
			{Name: "subject", Type: connector.Text, Public: true, Doc: "The subject to listen to, which may have * and > in it; with a stream, which of its messages are read."},
			{Name: "start", Type: connector.Text, Public: true, Default: earliest, Doc: "Where to begin in a stream without a checkpoint.", Choices: []connector.Choice{{Name: earliest}, {Name: latest, Doc: "behind what is there"}}}}),
		Open: openSource,
	},
	Sink: &messaging.Writing{
		Doc: "Sends rows to a subject. If a stream has it, each is sent until that has stored it, and again after a failure; else those get them who listen then.",
		Fields: slices.Concat(serverFields, []connector.Field{
			{Name: "subject", Type: connector.Text, Public: true, Required: true, Doc: "Where rows go."},
			{Name: "route_by", Type: connector.Text, Public: true, Doc: "A column whose text stands behind the subject, with a dot between them."},
			{Name: "stored", Type: connector.Flag, Doc: "Wait until a stream has stored what is sent. The job fails if none has the subject."}}),
		Open: openSink,
	},
}

const (
	earliest = "earliest"
	latest   = "latest"
)

var serverFields = slices.Concat([]connector.Field{
	{Name: "url", Type: connector.Text, Required: true, Public: true, Doc: "Where servers are: nats://nats.example.com:4222, or several with commas between them; tls:// with TLS."},
	{Name: "username", Type: connector.Text, Doc: "Who logs in."},
	{Name: "password", Type: connector.Secret, Doc: "The password."},
	{Name: "token", Type: connector.Secret, Doc: "A token to log in by instead."},
	{Name: "credentials", Type: connector.Secret, Doc: "The text of a file of credentials (.creds) to log in by instead."},
}, tlsoptions.Fields)

// server is where to connect, and who logs in.
type server struct {
	url     string
	options []nats.Option
}

const connectFor = 10 * time.Second

type dialer func(ctx context.Context, network, address string) (net.Conn, error)

// Dial implements nats.CustomDialer.
func (d dialer) Dial(network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), connectFor)
	defer cancel()
	c, err := d(ctx, network, address)
	if err != nil {
		return nil, database.Unreachable{Err: err}
	}
	return c, nil
}

func serverOf(spec connector.Spec, env connector.Env, v connector.Values) (s server, err error) {
	s.url = v.Text("url")
	for part := range strings.SplitSeq(s.url, ",") {
		u, err := url.Parse(strings.TrimSpace(part))
		if err != nil || u.Scheme != "nats" && u.Scheme != "tls" || u.Host == "" {
			return s, spec.Fault("url", "it is no address of a server, such as nats://nats.example.com:4222")
		}
		if _, has := u.User.Password(); has {
			return s, spec.Fault("url", "it has a password in it, which would show: set it by weir secret set NAME, and write password: ${secret:NAME}")
		}
	}
	s.options = []nats.Option{nats.Name("weir"), nats.SetCustomDialer(dialer(env.Dial)), nats.Timeout(connectFor), nats.NoReconnect(),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { // such as messages that were dropped because nobody took them
			env.Log.Warn("the server's connection has a trouble", "server", s.url, "error", err)
		})}
	secure, err := tlsoptions.Config(spec, v)
	if err != nil {
		return s, err
	}
	s.options = append(s.options, func(o *nats.Options) error { // servers may want TLS whatever the address says
		o.TLSConfig = secure
		return nil
	})
	switch {
	case v.Has("credentials"):
		s.options = append(s.options, nats.UserCredentialBytes([]byte(v.Text("credentials"))))
	case v.Has("token"):
		s.options = append(s.options, nats.Token(v.Text("token")))
	case v.Has("username"):
		s.options = append(s.options, nats.UserInfo(v.Text("username"), v.Text("password")))
	}
	return s, nil
}

// connect logs in. Whoever uses the connection makes a new one when it ends.
func (s *server) connect() (*nats.Conn, error) {
	nc, err := nats.Connect(s.url, s.options...)
	return nc, s.explain(err)
}

func (s *server) explain(err error) error {
	return database.Explain(err, s.url, func(err error) error {
		switch {
		case errors.Is(err, nats.ErrAuthorization):
			return database.Lasting(err, "the server at %s does not let anybody in who logs in like this: %v", s.url, err)
		case errors.Is(err, jetstream.ErrStreamNotFound):
			return database.Lasting(err, "there is no such stream at %s: nats stream ls shows those that there are", s.url)
		case errors.Is(err, nats.ErrNoServers):
			return &database.Fault{Text: "no server is reached at " + s.url, Err: err}
		case errors.Is(err, nats.ErrPermissionViolation), errors.Is(err, jetstream.ErrJetStreamNotEnabled), errors.Is(err, nats.ErrBadSubject):
			return database.Lasting(err, "the server at %s: %v", s.url, err)
		case errors.Is(err, jetstream.ErrNoStreamResponse), errors.Is(err, nats.ErrNoResponders):
			return database.Lasting(err, "no stream at %s has the subject: make one, or leave stored out", s.url)
		}
		return nil
	})
}

func openSource(spec connector.Spec, env connector.Env, v connector.Values) (string, func(context.Context, messaging.From) (messaging.Inbox, error), error) {
	s, err := serverOf(spec, env, v)
	stream, subject := v.Text("stream"), v.Text("subject")
	if err == nil && stream == "" && subject == "" {
		err = spec.Fault("stream", "name a stream, or a subject to listen to")
	}
	if stream == "" {
		return "nats:" + subject, func(context.Context, messaging.From) (messaging.Inbox, error) { return s.listen(subject) }, err
	}
	return "nats:" + stream, func(ctx context.Context, from messaging.From) (messaging.Inbox, error) {
		return s.follow(ctx, stream, subject, v.Text("start"), from.Place)
	}, err
}

// listener hears a subject.
type listener struct {
	*server
	nc  *nats.Conn
	sub *nats.Subscription
}

func (s *server) listen(subject string) (messaging.Inbox, error) {
	nc, err := s.connect()
	if err != nil {
		return nil, err
	}
	sub, err := nc.SubscribeSync(subject)
	if err == nil {
		err = nc.FlushTimeout(connectFor)
	}
	if err == nil {
		err = nc.LastError() // a right that is missing
	}
	if err != nil {
		nc.Close()
		return nil, s.explain(err)
	}
	return &listener{s, nc, sub}, nil
}

func record(data []byte, headers nats.Header, at time.Time) format.Record {
	r := format.Record{Value: data, TimeMicros: at.UnixMicro()}
	if len(headers) > 0 {
		r.Headers = make(map[string][]byte, len(headers))
		for name, values := range headers {
			r.Headers[name] = []byte(values[0])
		}
	}
	return r
}

// Receive gives the next message.
func (l *listener) Receive(ctx context.Context) (messaging.Message, error) {
	m, err := l.sub.NextMsgWithContext(ctx)
	if err != nil {
		return messaging.Message{}, l.explain(err)
	}
	return messaging.Message{Record: record(m.Data, m.Header, time.Now())}, nil
}

// Waits tells whether there is one.
func (l *listener) Waits() bool {
	n, _, err := l.sub.Pending()
	return err == nil && n > 0
}

// Ack has nobody to tell.
func (l *listener) Ack(uint64) error { return nil }

// Close stops listening.
func (l *listener) Close() { l.nc.Close() }

// follower reads a stream by its sequences, so that nothing needs to be acknowledged.
type follower struct {
	*server
	nc       *nats.Conn
	messages jetstream.MessagesContext
	pending  uint64
}

func (s *server) follow(ctx context.Context, stream, subject, start, place string) (messaging.Inbox, error) {
	nc, err := s.connect()
	if err != nil {
		return nil, err
	}
	f := &follower{server: s, nc: nc}
	if err := f.open(ctx, stream, subject, start, place); err != nil {
		nc.Close()
		return nil, s.explain(err)
	}
	return f, nil
}

func (f *follower) open(ctx context.Context, name, subject, start, place string) error {
	js, err := jetstream.New(f.nc)
	if err != nil {
		return err
	}
	stream, err := js.Stream(ctx, name)
	if err != nil {
		return err
	}
	state := stream.CachedInfo().State
	cfg := jetstream.OrderedConsumerConfig{DeliverPolicy: jetstream.DeliverAllPolicy}
	if subject != "" {
		cfg.FilterSubjects = []string{subject}
	}
	if place != "" {
		last, err := strconv.ParseUint(place, 10, 64)
		if err != nil {
			return fmt.Errorf("%w: %q is no place in a stream", connector.ErrPermanent, place)
		}
		if last > state.LastSeq || last+1 < state.FirstSeq {
			return database.Unrecoverable(&connector.DataLost{Split: name, From: last + 1, To: max(state.FirstSeq, 1) - 1,
				Reason: fmt.Sprintf("the stream has messages %d to %d, and was read up to %d: they were deleted before they were read, or another stream has its name", state.FirstSeq, state.LastSeq, last)})
		}
		cfg.DeliverPolicy, cfg.OptStartSeq = jetstream.DeliverByStartSequencePolicy, last+1
	} else if start == latest {
		cfg.DeliverPolicy, cfg.OptStartSeq = jetstream.DeliverByStartSequencePolicy, state.LastSeq+1
	}
	consumer, err := js.OrderedConsumer(ctx, name, cfg)
	if err != nil {
		return err
	}
	info, err := consumer.Info(ctx)
	if err != nil {
		return err
	}
	f.pending = info.NumPending
	f.messages, err = consumer.Messages()
	return err
}

// Receive gives the next message.
func (f *follower) Receive(ctx context.Context) (messaging.Message, error) {
	m, err := f.messages.Next(jetstream.NextContext(ctx))
	if err != nil {
		return messaging.Message{}, f.explain(err)
	}
	about, err := m.Metadata()
	if err != nil {
		return messaging.Message{}, err
	}
	f.pending = about.NumPending
	return messaging.Message{Record: record(m.Data(), m.Headers(), about.Timestamp), Place: strconv.FormatUint(about.Sequence.Stream, 10), Sequence: about.Sequence.Stream}, nil
}

// Waits tells whether there is one.
func (f *follower) Waits() bool { return f.pending > 0 }

// Ack has nobody to tell.
func (f *follower) Ack(uint64) error { return nil }

// Close ends the connection.
func (f *follower) Close() {
	f.messages.Stop()
	f.nc.Close()
}

func openSink(spec connector.Spec, env connector.Env, v connector.Values) (string, func(context.Context) (messaging.Outbox, error), error) {
	s, err := serverOf(spec, env, v)
	subject := v.Text("subject")
	return "nats:" + subject, func(ctx context.Context) (messaging.Outbox, error) {
		nc, err := s.connect()
		if err != nil {
			return nil, err
		}
		o := &outbox{server: &s, nc: nc, subject: subject}
		if v.Flag("stored") {
			o.closed = nc.StatusChanged(nats.CLOSED)
			o.js, err = jetstream.New(nc)
			if err == nil && !v.Has("route_by") && connector.WhoOf(ctx).Once { // others learn it by what they send
				err = o.stored(ctx)
			}
			if err != nil {
				nc.Close()
				return nil, err
			}
		}
		return o, nil
	}, err
}

// outbox sends to a subject.
type outbox struct {
	*server
	nc      *nats.Conn
	js      jetstream.JetStream // nil: nobody stores anything
	closed  <-chan nats.Status
	subject string
	sent    []jetstream.PubAckFuture
}

// stored looks for the stream that has the subject, which not everybody may who may send.
func (o *outbox) stored(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, connectFor)
	defer cancel()
	if _, err := o.js.StreamNameBySubject(ctx, o.subject); errors.Is(err, jetstream.ErrStreamNotFound) {
		return o.explain(jetstream.ErrNoStreamResponse)
	}
	return nil
}

// Send sends a message.
func (o *outbox) Send(_ context.Context, key string, value []byte) error {
	subject := o.subject
	if key != "" {
		subject += "." + key
	}
	if o.js == nil {
		return o.explain(o.nc.Publish(subject, value))
	}
	ack, err := o.js.PublishAsync(subject, value)
	if err == nil {
		o.sent = append(o.sent, ack)
	}
	return o.explain(err)
}

// Confirm waits until the server has all of them.
func (o *outbox) Confirm(ctx context.Context) error {
	if o.js == nil {
		ctx, cancel := context.WithTimeout(ctx, connectFor)
		defer cancel()
		err := o.nc.FlushWithContext(ctx)
		if err == nil {
			err = o.nc.LastError()
		}
		return o.explain(err)
	}
	for _, ack := range o.sent {
		select {
		case <-ack.Ok():
		case err := <-ack.Err():
			return o.explain(err)
		case <-o.closed: // no other answer will come
			return o.explain(nats.ErrConnectionClosed)
		case <-time.After(connectFor):
			return o.explain(nats.ErrTimeout)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	o.sent = o.sent[:0]
	return nil
}

// Most is what the server says.
func (o *outbox) Most() int { return int(o.nc.MaxPayload()) }

// Close ends the connection.
func (o *outbox) Close() { o.nc.Close() }
