package nats

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/connectors/shared/readahead"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
	"github.com/weirstream/weir/platform/topics/jsdomain"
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
	log     *slog.Logger
	dial    dialer
	budget  *readahead.Budget // of all connections
}

const connectFor = 10 * time.Second

type dialer func(ctx context.Context, network, address string) (net.Conn, error)

// Dial implements nats.CustomDialer.
func (d dialer) Dial(network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), connectFor)
	defer cancel()
	c, err := d(ctx, network, address)
	if err != nil {
		return nil, outage.Unreachable{Err: err}
	}
	return c, nil
}

func serverOf(spec connector.Spec, env connector.Env, v connector.Values) (s server, err error) {
	s.url, s.domain, s.log = v.Text("url"), v.Text("domain"), env.Log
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
	s.dial, s.budget = dialer(env.Dial), readahead.New(env.Memory)
	s.options = []nats.Option{nats.Name("weir"), nats.Timeout(connectFor), nats.NoReconnect(),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { // for example, messages dropped for a slow consumer
			env.Log.Warn("NATS connection error", "server", s.url, "error", err)
		})}
	secure, err := tlsoptions.Config(spec, v)
	if err != nil {
		return s, err
	}
	if v.Has("ca") || v.Has("certificate") { // otherwise, the URL or the server selects TLS
		s.options = append(s.options, nats.Secure(secure))
	}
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
func (s *server) connect(d nats.CustomDialer) (*nats.Conn, error) {
	nc, err := nats.Connect(s.url, append(slices.Clip(s.options), nats.SetCustomDialer(d))...)
	if err != nil {
		return nil, s.explain(err)
	}
	jsdomain.Set(nc, s.domain)
	return nc, nil
}

func (s *server) explain(err error) error {
	return outage.Explain(err, s.url, func(err error) error {
		switch {
		case errors.Is(err, nats.ErrAuthorization):
			return connector.Permanentf(err, "authentication failed at NATS server %s: %v", s.url, err)
		case errors.Is(err, jetstream.ErrStreamNotFound):
			return connector.Permanentf(err, "stream not found at %s: run nats stream ls to list the streams", s.url)
		case errors.Is(err, nats.ErrNoResponders) && s.domain != "": // the leaf node connection may be down
			return &connector.Fault{Text: "JetStream domain " + s.domain + " does not respond at " + s.url + "; check the domain option and the leaf node connection", Err: err}
		case errors.Is(err, nats.ErrNoServers):
			return &connector.Fault{Text: "cannot connect to NATS server " + s.url, Err: err}
		case errors.Is(err, nats.ErrPermissionViolation), errors.Is(err, jetstream.ErrJetStreamNotEnabled), errors.Is(err, nats.ErrBadSubject), errors.Is(err, jetstream.ErrInvalidStreamName):
			return connector.Permanentf(err, "NATS server %s: %v", s.url, err)
		}
		return nil
	})
}
