package nats

import (
	"net"
	"sync"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/connectors/shared/readahead"
)

// inbox reserves the messages that wait in a client's subscription. The client library buffers them while the task is
// busy, so the connection's reads update the reservation, as does the reader.
type inbox struct {
	budget *readahead.Budget

	mu    sync.Mutex // guards the following fields
	sub   *nats.Subscription
	bytes int
	// minLimit is the least size at which the subscription drops messages, or 0 if it never does.
	minLimit int
}

// watch replaces the subscription, which can be nil.
func (b *inbox) watch(sub *nats.Subscription, minLimit int) {
	b.mu.Lock()
	b.sub, b.minLimit = sub, minLimit
	b.mu.Unlock()
	b.update()
}

func (b *inbox) update() {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, bytes, _ := b.sub.Pending() // it fails without an open subscription
	bytes = max(bytes, 0)
	b.budget.Add(bytes - b.bytes)
	if b.bytes = bytes; b.minLimit > 0 && bytes > b.minLimit/2 {
		_ = b.sub.SetPendingLimits(nats.DefaultSubPendingMsgsLimit, max(b.budget.Limit(nats.DefaultSubPendingBytesLimit), b.minLimit))
	}
}

// inboxDialer opens connections that update an inbox.
type inboxDialer struct {
	dial  dialer
	inbox *inbox
}

// Dial implements nats.CustomDialer.
func (d inboxDialer) Dial(network, address string) (net.Conn, error) {
	conn, err := d.dial.Dial(network, address)
	if err != nil {
		return nil, err
	}
	return inboxConn{conn, d.inbox}, nil
}

type inboxConn struct {
	net.Conn
	inbox *inbox
}

// Read is called when the client has queued the messages of the previous read.
func (c inboxConn) Read(p []byte) (int, error) {
	c.inbox.update()
	return c.Conn.Read(p)
}
