package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/localuser"
	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/upgrade"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jsdomain"
)

// Limits of what this process asks of controllers.
const (
	askRetry        = 200 * time.Millisecond
	askedInVain     = 5 // times, after which the log says so
	idleConnections = 4
	pingAfter       = 2 * time.Second // of silence on a connection that many calls share
	pongLimit       = 4 * time.Second // for the answer to that; a process that is so busy has lost its lease
)

// natsPath is where a controller with an embedded NATS takes its cluster's
// connections to it, by an upgrade to natsProtocol.
const (
	natsPath     = auth.InternalPath + "nats"
	natsProtocol = "weir-nats"
)

// reach prepares the connections to other processes. A single controller connects only to its workers.
func (s *process) reach() error {
	single := s.options.has(RoleController) && s.options.RaftListen == ""
	files := tlsfiles.Files{Cert: s.options.TLS.Cert, Key: s.options.TLS.Key, CA: cmp.Or(s.options.Trust, s.options.TLS.CA)}
	if single && !files.Any() {
		return nil
	}
	var err error
	if s.trust, err = tlsfiles.Open(files, s.options.Log.With("part", "tls")); err != nil {
		return err
	}
	urls := s.controllerURLs()
	hosts := make([]string, len(urls))
	for i, u := range urls {
		hosts[i] = hostOf(u)
	}
	s.trust.SetClusterNames(hosts...)
	if !single {
		s.toControllers = &http.Client{Transport: &shown{secret: s.secret, next: localuser.Transport{Next: s.transport()}}}
		s.client = cluster.NewClient(s.toControllers, urls...)
	}
	return nil
}

// controllerURLs returns the controllers that this process contacts first.
func (s *process) controllerURLs() []string {
	if s.options.has(RoleController) {
		return []string{s.advertised()}
	}
	urls := slices.Clone(s.options.Join)
	for i, u := range urls {
		if !strings.Contains(u, "://") {
			urls[i] = "http://" + u
		}
	}
	return urls
}

// hostOf returns the host name or IP address in a URL, or an empty string if the URL is invalid.
func hostOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

// bracketIPv6 adds the brackets that HOST:PORT lacks if a template has inserted an IPv6 address as the host.
func bracketIPv6(address string) string {
	if i := strings.LastIndexByte(address, ':'); i > 0 && net.ParseIP(address[:i]) != nil {
		return net.JoinHostPort(address[:i], address[i+1:])
	}
	return address
}

// transport calls other processes of the cluster, one call at a time on a connection.
func (s *process) transport() *http.Transport {
	var speaks http.Protocols
	speaks.SetHTTP1(true)
	return s.speaking(speaks)
}

// passing is the transport by which calls of others are passed on: gRPC needs trailers,
// streams need both ways. Many calls share a connection, so none of them ends one whose
// other end went away without a word.
func (s *process) passing() rpc.Forwarder {
	var speaks http.Protocols
	speaks.SetHTTP2(true)
	speaks.SetUnencryptedHTTP2(true)
	t := s.speaking(speaks)
	t.HTTP2 = &http.HTTP2Config{SendPingTimeout: pingAfter, PingTimeout: pongLimit, MaxReceiveBufferPerStream: admission.ResponseWindow}
	return rpc.Forwarder{Next: t}
}

func (s *process) speaking(speaks http.Protocols) *http.Transport {
	t := s.trust.Transport(&net.Dialer{Timeout: upgrade.DialLimit}, speaks)
	t.MaxIdleConnsPerHost = idleConnections
	return t
}

// secret is what this process shows to controllers: its token, or, if it is one
// of them, the cluster's key.
func (s *process) secret() string {
	if s.options.Token == "" && s.node != nil {
		return s.node.View().Settings.ExchangeKey
	}
	return s.options.Token
}

// shown sends a secret with every request.
type shown struct {
	secret func() string
	next   http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (b *shown) RoundTrip(r *http.Request) (*http.Response, error) {
	if secret := b.secret(); secret != "" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", auth.Bearer(secret))
	}
	return b.next.RoundTrip(r)
}

// advertised is the URL where other processes reach this one.
func (s *process) advertised() string {
	if s.tls != nil {
		return "https://" + s.address()
	}
	return "http://" + s.address()
}

// ask learns from the controllers where log and objects are, and waits for one that leads.
func (s *process) ask(ctx context.Context) error {
	for tries := 1; ; tries++ {
		about, err := s.client.About(ctx)
		if err == nil {
			s.about, s.options.NATSDomain = about, about.NATSDomain
			if s.options.NATSURL == "" {
				s.options.NATSURL = about.NATSURL
			}
			s.warnIfSecretsAreDenied(ctx)
			return nil
		}
		if errors.Is(err, cluster.ErrRefused) {
			return err
		}
		if tries == askedInVain {
			s.log().Warn("no controller is reachable yet; retrying", "join", strings.Join(s.options.Join, ","), "error", err)
		}
		if !backoff.Sleep(ctx, askRetry) {
			return fmt.Errorf("no controller at %s responded within %s: %w; check that a server is running and that this is its API address", strings.Join(s.options.Join, ", "), startLimit, err)
		}
	}
}

// connectNATS connects to an external NATS server with the cluster's credentials and JetStream domain.
func (s *process) connectNATS(urls, name string, extra ...nats.Option) (*nats.Conn, error) {
	conn, err := embednats.ConnectExternal(urls, name, s.options.NATSLogin, extra...)
	if err == nil {
		jsdomain.Set(conn, s.options.NATSDomain)
	}
	return conn, err
}

// reachNATS connects to the embedded NATS of the controller, through its API's port.
func (s *process) reachNATS() (*nats.Conn, error) {
	conn, err := nats.Connect("nats://weir", append(embednats.Patient("weir"), nats.SetCustomDialer(&natsDialer{s}), nats.SkipHostLookup())...)
	if err != nil {
		return nil, fmt.Errorf("cannot connect to NATS through the controller: %w", err)
	}
	return conn, nil
}

// natsDialer dials whatever controller is known to lead.
type natsDialer struct{ s *process }

// Dial opens a tunnel; the address is of no account.
func (d *natsDialer) Dial(string, string) (net.Conn, error) {
	leader, err := url.Parse(d.s.client.URL() + natsPath)
	if err != nil {
		return nil, err
	}
	token := d.s.secret()
	if token == "" {
		token, leader = localuser.FindToken(leader)
	}
	return upgrade.Dial(context.Background(), upgrade.Target{
		URL: leader.String(), Protocol: natsProtocol, Header: http.Header{"Authorization": {auth.Bearer(token)}},
		TLS: d.s.trust.PeerConfig(leader.Hostname(), "http/1.1"),
	})
}

// tunnelNATS serves such connections.
func (s *process) tunnelNATS(w http.ResponseWriter, r *http.Request) {
	inside, err := s.nats.Pipe()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	outside, err := upgrade.Accept(w, r, natsProtocol)
	if err != nil {
		_ = inside.Close()
		return
	}
	embednats.Join(inside, outside)
}
