// Package kafka is the connector for Apache Kafka and compatible brokers. It is independent of
// record formats.
package kafka

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
)

// Timeouts and retry intervals for requests to brokers.
const (
	dialFor    = 10 * time.Second
	answerFor  = 20 * time.Second // per request, including retries
	retryEvery = 50 * time.Millisecond
	tellAfter  = time.Second // before an outage is reported: the next attempt may reach another broker
	// Patience is how long all brokers may be unreachable before the job fails. The job then restarts and keeps
	// retrying, and its status reports the cause.
	Patience = time.Minute
)

// Cluster configures the connection to the brokers.
type Cluster struct {
	Brokers   []string
	Dial      func(ctx context.Context, network, address string) (net.Conn, error)
	TLS       *tls.Config // nil means plaintext
	Mechanism string      // empty disables authentication
	Username  string
	Password  string
	OAuth     OAuth
	AWS       AWSKeys
	Kerberos  Kerberos
	Proxy     func(*http.Request) (*url.URL, error) // for requests to identity services; may be nil
	Files     connector.Files                       // for OAuth.TokenFile
	Log       *slog.Logger
	Hear      func(reason string) // if set, receives the reason for an outage, and an empty string when it ends
}

// client is a connection to a cluster that can report why the cluster is unreachable.
type client struct {
	*kgo.Client
	admin   *kadm.Client
	cluster Cluster
	topic   string // empty if there are several topics

	// alive is canceled, with the reason as its cause, when all brokers have been unreachable for too long.
	alive  context.Context
	giveUp context.CancelCauseFunc

	mu      sync.Mutex
	failing *time.Timer // cancels alive; nil while brokers respond
	telling *time.Timer // reports the outage; nil whenever failing is nil
	failure error
}

func (c Cluster) connect(topic string, more ...kgo.Opt) (*client, error) {
	cl := &client{cluster: c, topic: topic}
	cl.alive, cl.giveUp = context.WithCancelCause(context.Background())
	opts := []kgo.Opt{
		kgo.SeedBrokers(c.Brokers...),
		kgo.ClientID("weir"),
		kgo.Dialer(cl.dial),
		kgo.WithHooks(cl),
		kgo.WithLogger(logger{c.Log}),
		// Since 4.0, brokers bump the epoch at the end of a transaction, which producer does not track. The earlier protocol versions
		// provide everything that is required.
		kgo.MaxVersions(kversion.V3_8_0()),
		kgo.MetadataMinAge(250 * time.Millisecond),
	}
	if c.Mechanism != "" {
		m, err := c.mechanism()
		if err != nil {
			return nil, err
		}
		opts = append(opts, kgo.SASL(m))
	}
	var err error
	if cl.Client, err = kgo.NewClient(append(opts, more...)...); err != nil {
		return nil, err
	}
	cl.admin = kadm.NewClient(cl.Client)
	return cl, nil
}

func (c *client) dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialFor)
	defer cancel()
	conn, err := c.cluster.Dial(ctx, network, address)
	if err != nil || c.cluster.TLS == nil {
		return conn, err
	}
	cfg := c.cluster.TLS.Clone()
	if cfg.ServerName == "" {
		if cfg.ServerName, _, err = net.SplitHostPort(address); err != nil {
			return nil, errors.Join(err, conn.Close())
		}
	}
	secure := tls.Client(conn, cfg)
	if err := secure.HandshakeContext(ctx); err != nil {
		hint := ""
		if errors.As(err, new(x509.UnknownAuthorityError)) {
			hint = ": set the ca option to the CA certificate that signed the brokers' certificates"
		}
		return nil, errors.Join(fmt.Errorf("TLS handshake with %s failed: %w%s", address, err, hint), conn.Close())
	}
	return secure, nil
}

// OnBrokerConnect records the reason for a failed connection.
func (c *client) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	c.heard(err)
}

// OnBrokerRead records that a broker has responded.
func (c *client) OnBrokerRead(_ kgo.BrokerMetadata, _ int16, _ int, _, _ time.Duration, err error) {
	if err == nil {
		c.heard(nil)
	}
}

func (c *client) heard(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err != nil && c.failing == nil:
		c.failing = time.AfterFunc(Patience, func() {
			if err := c.away(); err != nil {
				c.giveUp(err)
			}
		})
		c.telling = time.AfterFunc(tellAfter, c.tell)
	case err == nil && c.failing != nil:
		c.failing.Stop()
		c.failing = nil
		if !c.telling.Stop() && c.cluster.Hear != nil {
			c.cluster.Hear("")
		}
	}
	c.failure = err
}

// tell reports the outage if all brokers are still unreachable.
func (c *client) tell() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failing != nil && c.cluster.Hear != nil {
		c.cluster.Hear(c.unreached().Error())
	}
}

// away returns the reason why all brokers are unreachable, or nil if one is reachable.
func (c *client) away() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failure == nil {
		return nil
	}
	return c.unreached()
}

// unreached returns an error that describes the outage. The caller holds the lock.
func (c *client) unreached() error {
	return fmt.Errorf("no broker is reachable at %s: %w", strings.Join(c.cluster.Brokers, ", "), c.failure)
}

// Close closes all connections.
func (c *client) Close() {
	c.Client.Close()
	c.heard(nil)
	c.giveUp(errClosed)
}

var errClosed = errors.New("the connection to the brokers is closed")

// ask runs a request with a timeout, retries it while the brokers are not ready, and explains its error.
func (c *client) ask(ctx context.Context, question func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(ctx, answerFor)
	defer cancel()
	for {
		err := question(bounded)
		if err == nil || ctx.Err() != nil {
			return err
		}
		again := kerr.IsRetriable(err) || errors.Is(err, kerr.ConcurrentTransactions) // the previous transaction is still ending
		if unknown := errors.Is(err, kerr.UnknownTopicOrPartition); !again || unknown || !backoff.Sleep(bounded, retryEvery) {
			if unknown && c.topic != "" {
				return fmt.Errorf("topic %q not found at %s: %s (%w)", c.topic, strings.Join(c.cluster.Brokers, ", "), c.meant(bounded), err)
			}
			return c.explain(err)
		}
	}
}

// meant returns a hint for a topic that does not exist.
func (c *client) meant(ctx context.Context) string {
	all, err := c.admin.ListTopics(ctx)
	if err == nil {
		if near := connector.Nearest(c.topic, all.Names()); near != "" {
			return fmt.Sprintf("did you mean %q?", near)
		}
	}
	return "create the topic first"
}

// explain describes an error in terms of the user's options.
func (c *client) explain(err error) error {
	who := "the client"
	if c.cluster.Username != "" {
		who = fmt.Sprintf("user %q", c.cluster.Username)
	}
	brokers := strings.Join(c.cluster.Brokers, ", ")
	var all *kadm.ShardErrors
	if errors.As(err, &all) && len(all.Errs) > 0 {
		err = all.Errs[0].Err
	}
	switch {
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return fmt.Errorf("the brokers at %s rejected %s (mechanism %s): check the credentials: %w", brokers, who, c.cluster.Mechanism, err)
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return fmt.Errorf("the brokers at %s do not support the SASL mechanism %s: %w", brokers, c.cluster.Mechanism, err)
	case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.GroupAuthorizationFailed),
		errors.Is(err, kerr.ClusterAuthorizationFailed), errors.Is(err, kerr.TransactionalIDAuthorizationFailed):
		return fmt.Errorf("%s is not authorized for this operation%s: %w", who, prefixed(" on topic ", c.topic), err)
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.UnknownTopicID):
		if c.topic == "" {
			return fmt.Errorf("topic not found at %s: %w", brokers, err)
		}
		return fmt.Errorf("topic %q not found at %s: %w", c.topic, brokers, err)
	}
	if why := c.away(); why != nil {
		return why
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("the brokers at %s did not respond within %s", brokers, answerFor)
	}
	return err
}

func prefixed(before, text string) string {
	if text == "" {
		return ""
	}
	return before + text
}

// logger forwards the Kafka client's warnings and errors.
type logger struct{ log *slog.Logger }

// Level returns the minimum log level.
func (logger) Level() kgo.LogLevel { return kgo.LogLevelWarn }

// Log writes a log message.
func (l logger) Log(_ kgo.LogLevel, text string, pairs ...any) { l.log.Warn("kafka: "+text, pairs...) }
