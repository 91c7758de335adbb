package admission

import (
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/weirstream/weir/platform/base/tick"
)

const (
	// StallTimeout is how long a client can go without sending or reading a byte while the server waits for it.
	StallTimeout = time.Minute
	// MaxWait is how long a reservation waits for memory.
	MaxWait = 15 * time.Second

	// sweepInterval is the unit in which the pool measures time. Counting sweeps keeps the clock out of reads and writes,
	// and does not blame clients for the time during which the process was suspended.
	sweepInterval = 500 * time.Millisecond
	// disconnectDelay is how long an interrupted client can stay blocked. Resetting an HTTP/2 stream has no effect while
	// the peer does not read the connection.
	disconnectDelay = 2 * time.Second
	// writeBytes is the most that is written at once, so that the progress of a slow reader is visible.
	writeBytes = 64 << 10
	// backlogBytes is charged while a client does not read, for what accumulates in the kernel and in flow control windows.
	backlogBytes = 128 << 10
)

// rate is an amount of progress within a period.
type rate struct {
	bytes  int64
	period time.Duration
}

// The rates below which a client is ended while others wait for what it holds.
var (
	minRate         = rate{16 << 10, 5 * time.Second}
	minStrangerRate = rate{256 << 10, 2 * time.Second}
)

// ErrStalled is wrapped by the error of a client that was ended for lack of progress.
var ErrStalled = errors.New("timed out waiting for the client")

var (
	errNoProgress = fmt.Errorf("%w: it has not sent or read any data for %v", ErrStalled, StallTimeout)
	errTooSlow    = fmt.Errorf("%w: it transfers data too slowly, and other clients are waiting for the server's memory", ErrStalled)
)

// Read reads from the peer. The client is ended if that makes no progress.
func (c *Client) Read(from io.Reader, p []byte) (int, error) {
	c.reading.Add(1)
	n, err := from.Read(p)
	c.reading.Add(-1)
	return n, c.count(n, err)
}

// Write writes to the peer. The client is ended if that makes no progress.
func (c *Client) Write(to io.Writer, p []byte) (written int, err error) {
	c.writing.Add(1)
	defer c.writing.Add(-1)
	for {
		n, err := to.Write(p[written:min(written+writeBytes, len(p))])
		if written += n; c.count(n, err) != nil || written == len(p) {
			return written, c.count(0, err)
		}
	}
}

// count records a transfer, and replaces the error of an interrupted one with its cause.
func (c *Client) count(n int, err error) error {
	c.transferred.Add(int64(n))
	if err != nil && c.Err() != nil {
		return c.Err()
	}
	return err
}

// progress is what the sweeps have observed of a client.
type progress struct {
	seen, mark            int64 // Client.transferred at the last sweep, and when slow was 0
	stalled, slow, failed time.Duration
	backlogged            bool // it holds backlogBytes
}

// observe updates the progress of a client, and reports whether it is below its minimum rate.
func (c *Client) observe() (slow bool) {
	s, transferred, least := &c.progress, c.transferred.Load(), minRate
	if c.tenant.kind == unauthenticated {
		least = minStrangerRate
	}
	blocked := c.reading.Load() > 0 || c.writing.Load() > 0 && c.tenant.kind != cluster
	if s.stalled += sweepInterval; !blocked || transferred != s.seen {
		s.stalled, s.seen = 0, transferred
	}
	if s.slow += sweepInterval; !blocked || transferred-s.mark >= least.bytes {
		s.slow, s.mark = 0, transferred
	}
	return s.slow >= least.period
}

// chargeBacklog reserves backlogBytes for a client that is blocked in a write, and releases them afterward.
func (p *Pool) chargeBacklog(c *Client) {
	switch blocked := c.writing.Load() > 0 && c.tenant.kind != cluster; {
	case blocked && !c.progress.backlogged:
		c.progress.backlogged = p.take(c, backlogBytes)
		c.tenant.rejected = c.tenant.rejected || !c.progress.backlogged
	case !blocked && c.progress.backlogged:
		c.progress.backlogged = false
		p.release(c, backlogBytes)
	}
}

func (p *Pool) scheduleSweep() {
	switch {
	case p.sweeping:
	case p.sweeper == nil:
		p.sweeper = time.AfterFunc(tick.Next(sweepInterval), p.sweep)
	default:
		p.sweeper.Reset(tick.Next(sweepInterval))
	}
	p.sweeping = true
}

// sweep ends the clients that make no progress, and the waits that have taken too long.
func (p *Pool) sweep() {
	p.mu.Lock()
	p.updateCapacity()
	p.grant()
	for c := range p.clients {
		p.chargeBacklog(c)
	}
	ended, stuck := p.endSlowClients()
	p.dequeue(func(w *waiter) bool {
		w.sweeps++
		expired := w.sweeps > int(MaxWait/sweepInterval)
		if expired {
			w.result <- p.outOfMemory(w.tenant)
		}
		return expired
	})
	for id, t := range p.tenants {
		if t.rejected, t.congested = false, max(t.congested-1, 0); t.slots == 0 && t.congested == 0 {
			delete(p.tenants, id)
		}
	}
	if p.sweeping = false; len(p.tenants) > 0 {
		p.scheduleSweep()
	}
	p.mu.Unlock()
	for _, c := range ended {
		c.interrupt()
	}
	for _, c := range stuck {
		c.withPeer(Peer.Disconnect)
	}
}

// endSlowClients returns the clients that it has failed, and the clients that are still blocked after an earlier failure.
func (p *Pool) endSlowClients() (ended, stuck []*Client) {
	// A tenant that is short of memory or slots displaces its own slow clients, and those of tenants that hold more.
	short, least := map[*tenant]bool{}, int64(math.MaxInt64)
	for _, w := range p.waiters {
		short[w.client.tenant] = true
	}
	for _, t := range p.tenants {
		if short[t] = short[t] || t.rejected; short[t] && t.kind != unauthenticated {
			least = min(least, t.held())
		}
	}
	freed := map[*tenant]int64{}
	for c := range p.clients {
		switch t, slow := c.tenant, c.observe(); {
		case c.Err() != nil:
			if c.progress.failed += sweepInterval; c.progress.failed >= disconnectDelay && c.progress.stalled >= disconnectDelay {
				stuck = append(stuck, c)
			}
		case c.progress.stalled >= StallTimeout:
			p.fail(c, errNoProgress)
			ended = append(ended, c)
		case slow && (short[t] || t.held() > least):
			p.fail(c, errTooSlow)
			ended, freed[t] = append(ended, c), freed[t]+c.used+c.over
		}
	}
	for t, bytes := range freed {
		if bytes > t.held()/2 { // its next clients would probably wait for others that stall
			t.congested = int(MaxWait / sweepInterval)
		}
	}
	return ended, stuck
}
