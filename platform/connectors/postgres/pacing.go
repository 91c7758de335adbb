package postgres

import (
	"crypto/tls"
	"net"
	"time"
)

const (
	// pacingDelay is the time for which messages accumulate after a small read. It adds to the latency of a change.
	pacingDelay = time.Millisecond
	// bulkPacingDelay replaces pacingDelay from the bulkChanges-th change of a transaction until a smaller transaction commits,
	// and while the reader catches up.
	bulkPacingDelay = 25 * time.Millisecond
	bulkChanges     = 500
	// smallRead is the size in bytes below which a read costs more than decoding its contents.
	smallRead = 16 << 10
)

// pacedConn is a socket that can limit the rate of small reads. The server sends each change separately, so a reader that
// keeps up with it would otherwise pay for several system calls and a wakeup per row.
type pacedConn struct {
	net.Conn
	delay    time.Duration // 0 if pacing is disabled
	earliest time.Time     // of the next read
}

// pace sets the pacing delay of a connection, beneath any TLS.
func pace(c net.Conn, delay time.Duration) {
	if secure, ok := c.(*tls.Conn); ok {
		c = secure.NetConn()
	}
	if paced, ok := c.(*pacedConn); ok {
		paced.delay = delay
	}
}

// Read implements io.Reader.
func (c *pacedConn) Read(p []byte) (int, error) {
	if c.delay == 0 {
		return c.Conn.Read(p)
	}
	time.Sleep(time.Until(c.earliest))
	n, err := c.Conn.Read(p)
	if n < min(len(p), smallRead) { // the socket's buffer is empty
		c.earliest = time.Now().Add(c.delay)
	}
	return n, err
}
