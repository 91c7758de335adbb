package pgwire

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/auth"
)

const (
	// maxLoginBytes is the maximum size of a message before the client has logged in.
	maxLoginBytes = 8 << 10
	// headerBytes is the size of a message's type and length.
	headerBytes = 5
	// treeBytes estimates the memory of a parsed statement per byte of its text and its parameters.
	treeBytes = 16
	// flushMessages is the number of pipelined messages after which their responses are sent without a Sync.
	flushMessages = 64
)

// peer lets the admission pool end a connection.
type peer struct{ conn net.Conn }

// Interrupt implements admission.Peer.
func (p peer) Interrupt(keepWriting bool) {
	if !keepWriting {
		p.Disconnect()
	}
	_ = p.conn.SetReadDeadline(time.Unix(1, 0)) // fails only if the connection is closed
}

// Disconnect implements admission.Peer.
func (p peer) Disconnect() { _ = p.conn.Close() }

// clientWriter writes to a client, which is disconnected if it stops reading.
type clientWriter struct {
	conn   net.Conn
	client *admission.Client
}

func (w clientWriter) Write(p []byte) (int, error) { return w.client.Write(w.conn, p) }

// messageReader tracks the boundaries of a client's messages. A client can be idle between them, but not within one. It
// reserves memory for each message before the decoder, which allocates the declared length, sees its header.
type messageReader struct {
	ctx    context.Context
	from   io.Reader
	client *admission.Client
	memory admission.Reservation
	limit  int64 // of a message; the decoder rejects larger ones

	header [headerBytes]byte
	filled int   // bytes of header; it starts at 1, because the startup message has no type
	rest   int64 // bytes of the body
}

func (r *messageReader) Read(p []byte) (n int, err error) {
	if r.filled == 0 && r.rest == 0 {
		r.memory.Release()
		n, err = r.from.Read(p)
	} else {
		n, err = r.client.Read(r.from, p)
	}
	if size := r.scan(p[:n]); size > 0 && size <= r.limit {
		if err := r.memory.Resize(r.ctx, admission.Copies*size); err != nil {
			return 0, err
		}
	}
	return n, err
}

// scan advances over received bytes. It returns the size of the last message that starts in them, if that is incomplete.
func (r *messageReader) scan(data []byte) (incomplete int64) {
	for len(data) > 0 {
		if r.rest > 0 {
			n := min(r.rest, int64(len(data)))
			r.rest, data = r.rest-n, data[n:]
			continue
		}
		n := copy(r.header[r.filled:], data)
		if r.filled, data = r.filled+n, data[n:]; r.filled == headerBytes {
			r.filled, r.rest = 0, max(int64(binary.BigEndian.Uint32(r.header[1:]))-4, 0)
			incomplete = r.rest
		}
	}
	if r.rest == 0 {
		return 0
	}
	return incomplete
}

// group identifies the sessions that count toward MaxConnections together. Cluster-wide tokens have their own, so that an
// administrator can connect to a namespace whose own tokens have reached the limit.
type group struct {
	namespace   string
	clusterWide bool
}

func (c *session) group() group {
	return group{c.namespace, c.principal.Namespace == "" && c.principal.ID != auth.Loopback}
}

// admit applies the limits of its namespace to a session that has logged in.
func (c *session) admit() error {
	if !c.server.register(c) {
		return &refusal{code: tooManyConnections, hint: "reduce the size of the connection pool",
			text: fmt.Sprintf("too many clients: namespace %s has reached the limit of %d connections", c.namespace, MaxConnections)}
	}
	if err := c.messages.client.Assign(admission.Namespace(c.namespace)); err != nil {
		return &refusal{code: tooManyConnections, text: "too many clients: " + err.Error(), hint: "reduce the size of the connection pool"}
	}
	c.limitMessages(MaxMessageBytes)
	return nil
}

func (c *session) limitMessages(size int) {
	c.messages.limit = int64(size)
	c.backend.SetMaxBodyLen(size)
}

// retain accounts for a change in the size of the session's prepared statements and portals.
func (c *session) retain(delta int) error {
	if err := c.retained.Resize(c.ctx, treeBytes*int64(c.retainedBytes+delta)); err != nil {
		return err
	}
	c.retainedBytes += delta
	return nil
}

// dropStatement removes a prepared statement, if it exists.
func (c *session) dropStatement(name string) {
	if p := c.prepared[name]; p != nil {
		delete(c.prepared, name)
		_ = c.retain(-len(p.text)) // shrinking cannot fail
	}
}

// dropPortal closes and removes a portal, if it exists.
func (c *session) dropPortal(name string) {
	if p := c.portals[name]; p != nil {
		p.close()
		delete(c.portals, name)
		_ = c.retain(-p.size) // shrinking cannot fail
	}
}

// addPortal adds or replaces a portal.
func (c *session) addPortal(name string, p *portal) error {
	if err := c.retain(p.size); err != nil {
		return err
	}
	c.dropPortal(name)
	c.portals[name] = p
	return nil
}
