package server

import (
	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jsdomain"
)

// natsClient is the connection of a controller or a worker to NATS.
type natsClient struct {
	*node
	conn *nats.Conn
	disk *embednats.Disk
	// url returns the address for NATS clients, or an empty string. It may contain credentials.
	url func() string
	// embedded is set if the server runs in this process.
	embedded bool
	// syncsAlways is set if NATS syncs every message before it acknowledges the message to this process.
	syncsAlways bool
}

// newNATSClient returns a client that is not connected yet.
func newNATSClient(n *node) *natsClient {
	return &natsClient{node: n, url: func() string { return n.options.NATSURL }, syncsAlways: n.options.NATSSyncsAlways || n.options.clustersNATS()}
}

// use takes ownership of a new connection, unless err is set.
func (c *natsClient) use(conn *nats.Conn, err error) error {
	if err != nil {
		return err
	}
	c.conn, c.disk = conn, embednats.NewDisk(conn)
	c.shutdown.do(stepNATSConnection, conn.Close)
	return nil
}

// connectNATS connects to an external NATS server with the cluster's credentials and JetStream domain.
func (c *natsClient) connectNATS(urls, name string, extra ...nats.Option) (*nats.Conn, error) {
	conn, err := embednats.ConnectExternal(urls, name, c.options.NATSLogin, extra...)
	if err == nil {
		jsdomain.Set(conn, c.options.NATSDomain)
	}
	return conn, err
}
