package mqtt

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"sync"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"

	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
)

const (
	connectTimeout  = 10 * time.Second
	responseTimeout = 30 * time.Second
	// keepAliveSeconds applies unless the broker requests another interval.
	keepAliveSeconds = 30
	bufferSize       = 64 << 10
)

// client is one connection to a broker. It does not reconnect: its owner replaces it after a failure.
type client struct {
	*broker
	paho    *paho.Client
	conn    *packetConn
	connack *paho.Connack
	// alive is canceled with the cause when the connection fails or is closed.
	alive context.Context
	fail  context.CancelCauseFunc
}

// clientOptions configures a connection.
type clientOptions struct {
	id     string
	expiry time.Duration // the session expiry interval; 0 starts a session that ends with the connection
	config paho.ClientConfig
	// beforeRead, if set, is called before each read from the network and may block to apply backpressure.
	beforeRead func(alive context.Context)
}

func (b *broker) connect(ctx context.Context, o clientOptions) (*client, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	socket, err := b.dial(ctx, "tcp", b.address)
	if err != nil {
		return nil, b.explain(outage.Unreachable{Err: err})
	}
	conn := socket
	if b.tls != nil {
		conn = tls.Client(socket, b.tls)
	}
	c := &client{broker: b}
	c.alive, c.fail = context.WithCancelCause(context.WithoutCancel(ctx))
	context.AfterFunc(c.alive, func() { _ = socket.Close() })
	defer context.AfterFunc(ctx, func() { c.fail(ctx.Err()) })()

	c.conn = &packetConn{Conn: conn, client: c, beforeRead: o.beforeRead, in: bufio.NewReaderSize(conn, bufferSize), out: bufio.NewWriterSize(conn, bufferSize)}
	o.config.Conn, o.config.PacketTimeout = c.conn, responseTimeout
	o.config.OnClientError = func(err error) {
		if errors.Is(err, io.EOF) { // the end of the connection is not the end of the input
			err = io.ErrUnexpectedEOF
		}
		c.fail(err)
	}
	o.config.OnServerDisconnect = func(d *paho.Disconnect) {
		c.fail(reasonError{d.ReasonCode, (&packets.Disconnect{ReasonCode: d.ReasonCode}).Reason()})
	}
	c.paho = paho.NewClient(o.config)
	seconds, window := uint32(min(o.expiry/time.Second, math.MaxUint32)), uint16(math.MaxUint16)
	c.connack, err = c.paho.Connect(ctx, &paho.Connect{
		ClientID: o.id, KeepAlive: keepAliveSeconds, CleanStart: o.expiry == 0,
		Username: b.user, UsernameFlag: b.user != "", Password: []byte(b.password), PasswordFlag: b.password != "",
		Properties: &paho.ConnectProperties{SessionExpiryInterval: &seconds, ReceiveMaximum: &window, RequestProblemInfo: true},
	})
	if err != nil {
		c.fail(err)
		return nil, b.connectError(c.connack, context.Cause(c.alive))
	}
	return c, nil
}

func (b *broker) connectError(connack *paho.Connack, err error) error {
	if connack == nil || connack.ReasonCode == packets.ConnackSuccess {
		return b.explain(fmt.Errorf("the broker did not send an MQTT 5 response to the connection request: %w", err))
	}
	reason := reasonError{connack.ReasonCode, (&packets.Connack{ReasonCode: connack.ReasonCode}).Reason()}
	if reason.code == packets.ConnackBadUsernameOrPassword || reason.code == packets.ConnackNotAuthorized {
		return connector.Permanentf(reason, "authentication failed for user %q at MQTT broker %s: check the username and password", b.user, b.address)
	}
	return b.explain(reason)
}

// cause returns the reason why the connection failed, if Paho has shut it down, and otherwise err. Paho's methods only
// report that the connection is gone; the broker's reason arrives through a callback shortly afterward.
func (c *client) cause(ctx context.Context, err error) error {
	if errors.Is(err, paho.ErrInvalidArguments) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	timeout := time.NewTimer(connectTimeout)
	defer timeout.Stop()
	select {
	case <-c.alive.Done():
		return context.Cause(c.alive)
	case <-ctx.Done():
		return ctx.Err()
	case <-timeout.C:
		return err
	}
}

// Close disconnects. The session remains on the broker until it expires.
func (c *client) Close() { c.disconnect(&paho.Disconnect{}) }

func (c *client) disconnect(d *paho.Disconnect) {
	if c.alive.Err() == nil {
		_, _ = d.Packet().WriteTo(c.conn)
	}
	c.fail(net.ErrClosed)
	<-c.paho.Done()
}

// packetConn buffers a connection. Paho holds the lock while it writes the fragments of a packet, so Unlock sends each
// packet with one system call.
type packetConn struct {
	net.Conn
	client     *client
	beforeRead func(alive context.Context)
	in         *bufio.Reader

	mu  sync.Mutex
	out *bufio.Writer
}

func (c *packetConn) Read(p []byte) (int, error) {
	if c.beforeRead != nil && c.in.Buffered() == 0 {
		c.beforeRead(c.client.alive)
	}
	return c.in.Read(p)
}

func (c *packetConn) Write(p []byte) (int, error) { return c.out.Write(p) }

// Lock starts a packet.
func (c *packetConn) Lock() {
	c.mu.Lock()
	_ = c.SetWriteDeadline(time.Now().Add(responseTimeout)) // fails only if the write fails too
}

// Unlock sends the packet.
func (c *packetConn) Unlock() {
	defer c.mu.Unlock()
	if err := c.out.Flush(); err != nil {
		c.client.fail(err)
	}
}
