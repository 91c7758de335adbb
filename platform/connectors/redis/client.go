package redis

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	goredis "github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
)

const (
	connectTimeout  = 10 * time.Second
	responseTimeout = 30 * time.Second
	// poolSize is the number of connections per node: one for commands and one for a transaction or a topology refresh.
	poolSize = 2
)

// silenceLibrary stops go-redis from logging to standard error. It also returns the errors that it logs.
var silenceLibrary = sync.OnceFunc(logging.Disable)

// client connects to a standalone server or to a cluster. It follows cluster redirections but does not retry after a
// failure: its owner closes it and connects again. It is used by one goroutine.
type client struct {
	goredis.UniversalClient
	server *Server
	// hidesTopology is set if the user may not ask whether the server is part of a cluster.
	hidesTopology bool
	closed        bool
}

// connect authenticates and detects whether the server is part of a cluster.
func (s *Server) connect(ctx context.Context) (*client, error) {
	silenceLibrary()
	db, _ := strconv.Atoi(s.Database) // validated by serverOf; empty means 0
	noNotifications := &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
	c := &client{server: s, UniversalClient: goredis.NewClient(&goredis.Options{
		Addr: s.Address, DB: db, Dialer: s.dial, Username: s.User, Password: s.Password,
		Protocol: 2, DisableIdentity: true, MaintNotificationsConfig: noNotifications,
		MaxRetries: -1, DialerRetries: 1, PoolSize: poolSize, PipelinePoolSize: -1,
		DialTimeout: connectTimeout, ReadTimeout: responseTimeout, WriteTimeout: responseTimeout,
	})}
	clustered := false
	err := c.call(ctx, func() error {
		if err := c.Ping(ctx).Err(); err != nil {
			return err
		}
		err := c.Do(ctx, "cluster", "slots").Err()
		if code, _ := reply(err); code == "ERR" || code == "NOPERM" {
			c.hidesTopology = code == "NOPERM"
			return nil
		}
		clustered = err == nil
		return err
	})
	if err != nil {
		c.close()
		return nil, err
	}
	if !clustered {
		return c, nil
	}
	c.close()
	return &client{server: s, UniversalClient: goredis.NewClusterClient(&goredis.ClusterOptions{
		Addrs: []string{s.Address}, Dialer: s.dial, Username: s.User, Password: s.Password,
		Protocol: 2, DisableIdentity: true, MaintNotificationsConfig: noNotifications,
		MaxRetries: -1, DialerRetries: 1, PoolSize: poolSize, PipelinePoolSize: -1,
		DialTimeout: connectTimeout, ReadTimeout: responseTimeout, WriteTimeout: responseTimeout,
	})}, nil
}

// dial makes every connection, so that the namespace's host limits also apply to the nodes that a cluster announces.
func (s *Server) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := s.Dial(ctx, network, address)
	if err != nil {
		return nil, outage.Unreachable{Err: err}
	}
	if s.TLS == nil {
		return conn, nil
	}
	// Nodes that announce an IP address must present the certificate of the host in the URL.
	cfg := s.TLS.Clone()
	if host, _, err := net.SplitHostPort(address); err == nil && net.ParseIP(host) == nil {
		cfg.ServerName = host
	}
	secure := tls.Client(conn, cfg)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return secure, nil
}

// call runs commands and classifies their error. go-redis does not interrupt a read when its context is canceled, so
// call closes the client in that case.
func (c *client) call(ctx context.Context, commands func() error) error {
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	err := commands()
	if !stop() {
		c.closed = true
		return ctx.Err()
	}
	if code, _ := reply(err); code == "MOVED" && c.hidesTopology {
		return connector.Permanentf(err, "Redis server %s is part of a cluster, but the cluster topology could not be read; allow user %q to run CLUSTER SLOTS", c.server.Address, c.server.User)
	}
	if errors.Is(err, database.ErrTransactionConflict) {
		return err
	}
	return c.server.explain(err)
}

// usable reports whether c, which may be nil, can run commands.
func (c *client) usable() bool { return c != nil && !c.closed }

// close closes all connections of c, which may be nil.
func (c *client) close() {
	if c != nil {
		_ = c.Close()
		c.closed = true
	}
}

func (c *client) clustered() bool {
	_, ok := c.UniversalClient.(*goredis.ClusterClient)
	return ok
}

// dedicated returns a connection to the node that owns key. The caller closes it.
func (c *client) dedicated(ctx context.Context, key string) (*goredis.Conn, error) {
	cluster, ok := c.UniversalClient.(*goredis.ClusterClient)
	if !ok {
		return c.UniversalClient.(*goredis.Client).Conn(), nil
	}
	node, err := cluster.MasterForKey(ctx, key)
	if err != nil {
		return nil, err
	}
	return node.Conn(), nil
}

// checkStream fails if the key exists and is not a stream.
func (c *client) checkStream(ctx context.Context, key string) error {
	return c.call(ctx, func() error {
		kind, err := c.Type(ctx, key).Result()
		if err == nil && kind != "none" && kind != "stream" {
			return connector.Permanentf(nil, "key %s at Redis server %s has type %s, expected a stream", key, c.server.Address, kind)
		}
		return err
	})
}

// hashTag returns the part of a key between braces that selects its cluster slot, or an empty string if there is none.
func hashTag(key string) string {
	_, rest, _ := strings.Cut(key, "{")
	if tag, _, closed := strings.Cut(rest, "}"); closed {
		return tag
	}
	return ""
}
