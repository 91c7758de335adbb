package admission

import (
	"cmp"
	"context"
	"slices"

	"github.com/weirstream/weir/platform/base/memory"
)

const (
	// Copies is how many times a message exists in memory while it is received and decoded, or encoded and sent.
	Copies = 3
	// freeBytes is the size of a reservation that clientBytes covers, so that small requests take no further locks.
	freeBytes = 8 << 10
	// smallBytes is the most that a small client holds. Small clients have a larger share, so that large ones cannot
	// crowd them out.
	smallBytes = 256 << 10
	// The multiples of the free capacity that a tenant can hold.
	largeShare, smallShare = 2, 8
	// The fractions of the capacity that unauthenticated clients can hold.
	largeStrangers, smallStrangers = 8, 4
	// minOverdrafts is how many tenants can exceed their shares by any amount, so that one cannot block another. Further
	// tenants can while the excess is below half of the capacity.
	minOverdrafts = 2
)

// Reservation is memory that a client holds for one purpose, at most until it leaves. It is not safe for concurrent use.
type Reservation struct {
	client *Client
	bytes  int64
}

// Reserve returns an empty reservation of the client that a context carries. It grants everything if there is no client,
// or if the client is a process of the cluster, whose pipelines must not depend on the load of the port.
func Reserve(ctx context.Context) Reservation {
	if c := FromContext(ctx); c != nil && !c.ofCluster.Load() {
		return Reservation{client: c}
	}
	return Reservation{}
}

// Resize makes the reservation cover a size, before the caller allocates that much. If the tenant's share is used up, it
// waits for up to MaxWait. It rounds the size, so it is cheap enough to call for each row.
func (r *Reservation) Resize(ctx context.Context, size int64) error {
	return r.resize(ctx, size, size+size/4, 0)
}

// Cover is like Resize for memory that is already allocated. Only a limited amount of such memory can wait.
func (r *Reservation) Cover(ctx context.Context, size int64) error {
	return r.resize(ctx, size, size, size-r.bytes)
}

// Release empties the reservation.
func (r *Reservation) Release() { r.shrink(0) }

// resize grows the reservation to target if it is less than size. The caller holds allocated bytes while it waits.
func (r *Reservation) resize(ctx context.Context, size, target, allocated int64) error {
	switch {
	case r.client == nil:
	case size <= freeBytes:
		r.shrink(0)
	case size < r.bytes/2:
		r.shrink(target)
	case size > r.bytes:
		if err := r.client.acquire(ctx, target-r.bytes, allocated); err != nil {
			return err
		}
		r.bytes = target
	}
	return nil
}

func (r *Reservation) shrink(size int64) {
	if r.bytes <= size {
		return
	}
	p := r.client.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	p.release(r.client, r.bytes-size)
	r.bytes = size
	p.charge()
	p.grant()
}

// waiter is a reservation that does not fit yet.
type waiter struct {
	client           *Client
	tenant           *tenant // whose queue counts allocated
	bytes, allocated int64
	sweeps           int
	result           chan error // buffered
}

func (c *Client) acquire(ctx context.Context, bytes, allocated int64) error {
	w, err := c.pool.takeOrEnqueue(c, bytes, allocated)
	if w == nil {
		return err
	}
	select {
	case err := <-w.result:
		return err
	case <-ctx.Done():
	}
	c.pool.mu.Lock()
	defer c.pool.mu.Unlock()
	c.pool.dequeue(func(other *waiter) bool { return other == w })
	select {
	case err := <-w.result:
		return err
	default:
		return context.Cause(ctx)
	}
}

func (p *Pool) takeOrEnqueue(c *Client, bytes, allocated int64) (*waiter, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := c.Err(); err != nil || c.left || p.take(c, bytes) || p.overdraw(c, bytes) {
		return nil, err
	}
	t := c.tenant
	queueFull := t.queued+allocated > max(p.maxCapacity-p.queued-allocated, 0) && allocated > 0
	if queueFull || t.congested > 0 && !c.small(bytes) {
		t.rejected = true
		return nil, p.outOfMemory(t)
	}
	w := &waiter{client: c, tenant: t, bytes: bytes, allocated: allocated, result: make(chan error, 1)}
	i, _ := slices.BinarySearchFunc(p.waiters, bytes+1, func(w *waiter, bytes int64) int { return cmp.Compare(w.bytes, bytes) })
	p.waiters = slices.Insert(p.waiters, i, w)
	t.queued, p.queued = t.queued+allocated, p.queued+allocated
	return w, nil
}

func (p *Pool) outOfMemory(t *tenant) error {
	return overloaded("the server has no memory for this request: %s already hold %s for requests and responses", t, memory.FormatBytes(t.held()))
}

func (t *tenant) held() int64 {
	if t.overdraft != nil {
		return t.used + t.overdraft.over
	}
	return t.used
}

// small reports whether the client is still small with additional bytes.
func (c *Client) small(bytes int64) bool { return c.used+c.over+bytes <= smallBytes }

// take reserves bytes if they fit the tenant's share.
func (p *Pool) take(c *Client, bytes int64) bool {
	t, share, fraction := c.tenant, int64(largeShare), int64(largeStrangers)
	if c.small(bytes) {
		share, fraction = smallShare, smallStrangers
	}
	if t.used+bytes > share*(p.capacity-p.used-bytes) || t.kind == unauthenticated && t.used+bytes > p.capacity/fraction {
		return false
	}
	c.used, t.used, p.used = c.used+bytes, t.used+bytes, p.used+bytes
	p.charge()
	return true
}

// overdraw lets one client per tenant exceed the share. A request of any valid size therefore succeeds on a small server,
// and clients that each hold a part of what they require cannot deadlock.
func (p *Pool) overdraw(c *Client, bytes int64) bool {
	t := c.tenant
	if t.overdraft != c && (t.overdraft != nil || p.overdrafts >= minOverdrafts && p.overdrawn > p.maxCapacity/2) {
		return false
	}
	if t.overdraft == nil && t.kind != unauthenticated {
		p.overdrafts++
	}
	t.overdraft, c.over, p.overdrawn = c, c.over+bytes, p.overdrawn+bytes
	p.charge()
	return true
}

func (p *Pool) release(c *Client, bytes int64) {
	over := min(bytes, c.over)
	used := min(bytes-over, c.used) // nothing, if the client has left
	c.over, p.overdrawn = c.over-over, p.overdrawn-over
	c.used, c.tenant.used, p.used = c.used-used, c.tenant.used-used, p.used-used
	if c.over == 0 && c.tenant.overdraft == c {
		if c.tenant.overdraft = nil; c.tenant.kind != unauthenticated {
			p.overdrafts--
		}
	}
}

// grant wakes the waiters that fit now. The shares serve the smallest first, and the overdrafts the largest, so that
// neither kind starves.
func (p *Pool) grant() {
	if len(p.waiters) == 0 {
		return
	}
	for _, w := range slices.Backward(p.waiters) {
		if w.client.left || p.overdraw(w.client, w.bytes) {
			w.bytes = 0
		}
	}
	p.dequeue(func(w *waiter) bool {
		granted := w.bytes == 0 || p.take(w.client, w.bytes)
		if granted {
			w.result <- nil
		}
		return granted
	})
}

// dequeue removes the waiters for which done returns true.
func (p *Pool) dequeue(done func(*waiter) bool) {
	p.waiters = slices.DeleteFunc(p.waiters, func(w *waiter) bool {
		if !done(w) {
			return false
		}
		w.tenant.queued, p.queued = w.tenant.queued-w.allocated, p.queued-w.allocated
		return true
	})
}
