package admission

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
)

// Peer is the network end of a client. Its methods must not block on the network, and are not called after Leave.
type Peer interface {
	// Interrupt makes pending and future reads fail. Unless keepWriting is set, it does the same for writes.
	Interrupt(keepWriting bool)
	// Disconnect closes the connection, which can carry other clients too.
	Disconnect()
}

// Client is a request or a session. It is safe for concurrent use, and a nil client is granted everything.
type Client struct {
	pool *Pool

	reading, writing atomic.Int32 // calls that wait for the peer
	transferred      atomic.Int64 // bytes in both directions
	failure          atomic.Pointer[error]
	ofCluster        atomic.Bool

	peerMu sync.Mutex // guards peer
	peer   Peer       // nil after Leave

	// Guarded by Pool.mu.
	tenant     *tenant
	stranger   *list.Element
	used, over int64 // bytes within and beyond the tenant's share
	slots      int
	left       bool
	progress   progress
}

type contextKey struct{}

// NewContext returns a context that carries a client.
func NewContext(ctx context.Context, c *Client) context.Context {
	return context.WithValue(ctx, contextKey{}, c)
}

// FromContext returns the client that a context carries, or nil.
func FromContext(ctx context.Context) *Client {
	c, _ := ctx.Value(contextKey{}).(*Client)
	return c
}

// Assign moves a client to a tenant, or returns an error if that tenant has used up its share of the slots.
func (c *Client) Assign(id Tenant) error {
	if c == nil {
		return nil
	}
	p := c.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := c.Err(); err != nil || c.left || c.tenant.Tenant == id {
		return err
	}
	t := p.tenant(id)
	if err := p.checkSlots(t, c.slots); err != nil {
		return err
	}
	held := c.used + c.over
	p.release(c, held)
	p.removeStranger(c)
	p.occupy(c.tenant, -c.slots)
	p.join(c, t)
	c.ofCluster.Store(id == Cluster)
	if held > 0 {
		if !p.take(c, held) && !p.overdraw(c, held) { // the memory is in use in any case
			c.used, t.used, p.used = held, t.used+held, p.used+held
		}
		p.grant()
	}
	return nil
}

// Occupy takes additional slots until the client leaves, for what it costs even while it is idle.
func (c *Client) Occupy(slots int) error {
	if c == nil {
		return nil
	}
	p := c.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.checkSlots(c.tenant, slots); err != nil || c.left {
		return err
	}
	c.slots += slots
	p.occupy(c.tenant, slots)
	p.charge()
	return nil
}

// Leave releases everything that a client holds.
func (c *Client) Leave() {
	c.detach()
	p := c.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	held := c.used + c.over
	p.release(c, held)
	c.left = true
	p.removeStranger(c)
	p.occupy(c.tenant, -c.slots)
	delete(p.clients, c)
	p.charge()
	if held > 0 {
		p.grant()
	}
}

// Err returns the reason why the pool has ended the client, or nil.
func (c *Client) Err() error {
	if err := c.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// fail records why a client must end, and wakes its waiters. The caller holds mu, and interrupts the client afterward.
func (p *Pool) fail(c *Client, cause error) {
	c.failure.CompareAndSwap(nil, &cause)
	p.removeStranger(c)
	p.dequeue(func(w *waiter) bool {
		if w.client == c {
			w.result <- cause
		}
		return w.client == c
	})
}

// interrupt unblocks a client that has failed. A client that stalled while it was sending can still receive the error.
func (c *Client) interrupt() {
	c.withPeer(func(p Peer) { p.Interrupt(c.writing.Load() == 0) })
}

func (c *Client) withPeer(f func(Peer)) {
	c.peerMu.Lock()
	defer c.peerMu.Unlock()
	if c.peer != nil {
		f(c.peer)
	}
}

// detach ends the calls of the peer's methods.
func (c *Client) detach() {
	c.peerMu.Lock()
	defer c.peerMu.Unlock()
	c.peer = nil
}
