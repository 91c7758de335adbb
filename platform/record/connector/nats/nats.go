// Package nats is the connector for external NATS servers. It supports core subjects, which deliver only to current
// subscribers, and JetStream streams.
package nats

import (
	"context"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
	"github.com/weirstream/weir/platform/record/connector/messaging"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/store/jsdomain"
)

// Kind describes the connector.
var Kind = messaging.Kind{
	Name: "nats",
	Doc:  "Reads and writes subjects and JetStream streams on external NATS servers. For Weir's own NATS server, use topics.",
	Example: `
CREATE TABLE orders (id BIGINT, country STRING, amount DOUBLE) WITH (
  'connector' = 'nats', 'url' = 'nats://localhost:4222', 'stream' = 'ORDERS'
);
CREATE TABLE large (id BIGINT, country STRING) WITH (
  'connector' = 'nats', 'url' = 'nats://localhost:4222', 'subject' = 'orders.large', 'route_by' = 'country'
);
INSERT INTO large SELECT id, country FROM orders WHERE amount > 1000;`,
	Source: &messaging.SourceSpec{
		Doc: "Reads a JetStream stream exactly once, or subscribes to a subject. If no stream is set, messages published while the pipeline is stopped or restarting are lost.",
		Fields: slices.Concat(serverFields, []connector.Field{
			{Name: "stream", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The stream to read."},
			{Name: "subject", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The subject to subscribe to, which may contain the wildcards * and >. If a stream is " +
				"set, the subject filters the stream's messages."},
			{Name: "start", Type: connector.Text, Role: connector.RoleSelection, Public: true, Default: earliest, Doc: "The position in the stream at which to start if there is no checkpoint.", Choices: []connector.Choice{{Name: earliest}, {Name: latest, Doc: "after the last stored message"}}},
			{Name: "on_data_lost", Type: connector.Text, Role: connector.RoleTuning, Default: string(connector.FailOnLoss), Doc: "The action to take when messages were removed from the stream before they were read.",
				Choices: []connector.Choice{{Name: string(connector.FailOnLoss), Doc: "fail the job"}, {Name: string(connector.SkipLoss), Doc: "continue and show a warning in the pipeline status"}}},
		}),
		Open: openSource,
	},
	Sink: &messaging.SinkSpec{
		Doc: "Publishes rows to a subject. If a JetStream stream stores the subject, each row is resent until the stream acknowledges it (at least once). Otherwise, only the current subscribers receive the row (at most once). A row that has an invalid subject or exceeds the size limit becomes a dead letter.",
		Fields: slices.Concat(serverFields, []connector.Field{
			{Name: "subject", Type: connector.Text, Role: connector.RoleLocation, Public: true, Required: true, Doc: "The subject to publish to."},
			{Name: "route_by", Type: connector.Text, Role: connector.RoleSelection, Public: true, Doc: "A column whose value is appended to the subject after a dot."},
			{Name: "stored", Renamed: "wait_for_ack", Type: connector.Flag, Role: connector.RoleTuning, Doc: "Whether to wait until a stream has stored each message. If true, the job fails if no stream stores the subject. By default, the sink waits for the streams that it can list when it connects."}}),
		Open: openSink,
	},
}

const (
	earliest = "earliest"
	latest   = "latest"
)

var serverFields = slices.Concat([]connector.Field{
	{Name: "url", Type: connector.Text, Role: connector.RoleAddress, Required: true, Public: true, Doc: "The server URL, such as nats://nats.example.com:4222, or a comma-separated list of URLs. Use tls:// for TLS."},
	{Name: "domain", Type: connector.Text, Role: connector.RoleAddress, Public: true, Doc: "The JetStream domain of the stream. Required if the stream is on the other side of a leaf node connection."},
	{Name: "username", Type: connector.Text, Role: connector.RoleAccess, Doc: "The user name."},
	{Name: "password", Type: connector.Secret, Role: connector.RoleAccess, Doc: "The password."},
	{Name: "token", Type: connector.Secret, Role: connector.RoleAccess, Doc: "An authentication token, as an alternative to a user name and password."},
	{Name: "credentials", Type: connector.Secret, Role: connector.RoleAccess, Doc: "The contents of a credentials (.creds) file, as an alternative to a user name and password."},
}, tlsoptions.Fields)

// server holds the address of a server and the credentials for it.
type server struct {
	url     string
	domain  string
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
	s.url, s.domain = v.Text("url"), v.Text("domain")
	if err := jsdomain.Validate(s.domain); err != nil {
		return s, spec.Fault("domain", "%v", err)
	}
	for part := range strings.SplitSeq(s.url, ",") {
		u, err := url.Parse(strings.TrimSpace(part))
		if err != nil || u.Scheme != "nats" && u.Scheme != "tls" || u.Host == "" {
			return s, spec.Fault("url", "invalid server URL: expected a URL such as nats://nats.example.com:4222")
		}
		if _, has := u.User.Password(); has {
			return s, spec.Fault("url", "the URL must not contain a password: store it with weir secret set NAME and set password to ${secret:NAME}")
		}
	}
	s.options = []nats.Option{nats.Name("weir"), nats.SetCustomDialer(dialer(env.Dial)), nats.Timeout(connectFor), nats.NoReconnect(),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { // for example, messages dropped for a slow consumer
			env.Log.Warn("NATS connection error", "server", s.url, "error", err)
		})}
	secure, err := tlsoptions.Config(spec, v)
	if err != nil {
		return s, err
	}
	s.options = append(s.options, func(o *nats.Options) error { // a server may require TLS regardless of the URL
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

// connect opens a connection and authenticates. The caller reconnects when the connection is lost.
func (s *server) connect() (*nats.Conn, error) {
	nc, err := nats.Connect(s.url, s.options...)
	if err != nil {
		return nil, s.explain(err)
	}
	jsdomain.Set(nc, s.domain)
	return nc, nil
}

func (s *server) explain(err error) error {
	return database.Explain(err, s.url, func(err error) error {
		switch {
		case errors.Is(err, nats.ErrAuthorization):
			return database.Permanent(err, "authentication failed at NATS server %s: %v", s.url, err)
		case errors.Is(err, jetstream.ErrStreamNotFound):
			return database.Permanent(err, "stream not found at %s: run nats stream ls to list the streams", s.url)
		case errors.Is(err, nats.ErrNoResponders) && s.domain != "": // the leaf node connection may be down
			return &database.Fault{Text: "JetStream domain " + s.domain + " does not respond at " + s.url + "; check the domain option and the leaf node connection", Err: err}
		case errors.Is(err, nats.ErrNoServers):
			return &database.Fault{Text: "cannot connect to NATS server " + s.url, Err: err}
		case errors.Is(err, nats.ErrPermissionViolation), errors.Is(err, jetstream.ErrJetStreamNotEnabled), errors.Is(err, nats.ErrBadSubject):
			return database.Permanent(err, "NATS server %s: %v", s.url, err)
		}
		return nil
	})
}

func openSource(spec connector.Spec, env connector.Env, v connector.Values) (string, func(context.Context, messaging.StartPosition) (messaging.Inbox, error), error) {
	s, err := serverOf(spec, env, v)
	stream, subject := v.Text("stream"), v.Text("subject")
	if err == nil && stream == "" && subject == "" {
		err = spec.Fault("stream", "specify the 'stream' or 'subject' option")
	}
	if stream == "" {
		return "nats:" + subject, func(context.Context, messaging.StartPosition) (messaging.Inbox, error) { return s.listen(subject) }, err
	}
	return "nats:" + stream, func(ctx context.Context, from messaging.StartPosition) (messaging.Inbox, error) {
		return s.follow(ctx, stream, subject, v.Text("start"), from, connector.LostPolicy(v.Text("on_data_lost")))
	}, err
}

// listener receives the messages of a subject.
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
		err = nc.LastError() // a missing permission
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

// Receive returns the next message.
func (l *listener) Receive(ctx context.Context) (messaging.Message, error) {
	m, err := l.sub.NextMsgWithContext(ctx)
	if err != nil {
		return messaging.Message{}, l.explain(err)
	}
	return messaging.Message{Record: record(m.Data, m.Header, time.Now())}, nil
}

// Waits reports whether another message is available.
func (l *listener) Waits() bool {
	n, _, err := l.sub.Pending()
	return err == nil && n > 0
}

// Ack does nothing, because core NATS has no acknowledgments.
func (l *listener) Ack(uint64) error { return nil }

// Close closes the connection.
func (l *listener) Close() { l.nc.Close() }
