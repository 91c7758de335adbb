package embednats

import (
	"container/list"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamsync"
)

// Limits of the client port.
const (
	// portShare divides the memory budget. One such share is for connections, and one for the messages in transit.
	portShare = 4
	// clientBytes is the memory of a connection without a backlog, in the relay and in NATS.
	clientBytes = 64 << 10
	minClients  = 1024
	maxClients  = 1 << 16
	// The messages in transit can take burstShares shares while their clients keep up, because a client can request many at once.
	burstShares = 2
	// burstStall is the time without progress after which a client does not count as keeping up.
	burstStall = 2 * time.Second
	sweepEvery = 100 * time.Millisecond
	// minTransitBytes lets a few messages of the largest size pass under any budget.
	minTransitBytes = 4 * MaxPayloadBytes
	acceptRetry     = 100 * time.Millisecond
)

// clientPort accepts the clients in other processes, and relays each to an in-process connection of the server. The relays
// hold acknowledgements until they are synced, and bound the memory of slow clients. See docs/internals/commits.md.
type clientPort struct {
	listener   net.Listener
	pipe       func() (net.Conn, error)
	tls        *tls.Config // can be nil
	tokens     bool
	isOwner    func(net.Conn) bool // can be nil
	syncer     *streamsync.Syncer  // nil if acknowledgements are not held
	consumers  consumerDirectory
	reads      *readGuard // nil if no output but acknowledgements is held
	copies     *consumerCopies
	backlogs   *backlogGate
	memory     *memory.Account
	log        *slog.Logger
	maxClients int
	maxTransit int64
	stall      time.Duration // ends a transfer without progress
	burstStall time.Duration
	stop       context.CancelFunc
	running    sync.WaitGroup

	mu      sync.Mutex // guards the following fields, and those of relays that say so
	relays  map[*relay]bool
	byID    map[uint64]*relay
	transit int64     // the sum of relay.held
	sweptAt time.Time // for stalled clients
	// anonymous has the relays that require a token and have not presented one, oldest first.
	anonymous  list.List
	namespaces map[string]int // the number of the other relays that require a token
}

func newClientPort(o Options, pipe func() (net.Conn, error), log *slog.Logger) *clientPort {
	share := o.Memory.Capacity() / portShare
	return &clientPort{
		pipe: pipe, tls: o.TLS, tokens: o.RequireTokens, isOwner: o.IsOwner, memory: o.Memory, log: log, stall: stallTimeout, burstStall: burstStall,
		maxClients: int(min(max(share/clientBytes, minClients), maxClients)), maxTransit: max(share, minTransitBytes),
		relays: map[*relay]bool{}, byID: map[uint64]*relay{}, namespaces: map[string]int{},
	}
}

// open starts to accept clients. Acknowledgements wait for s, unless it is nil.
func (p *clientPort) open(address string, s *streamsync.Syncer) (err error) {
	if p.listener, err = net.Listen("tcp", address); err != nil {
		return fmt.Errorf("cannot open the NATS client port: %w", err)
	}
	var ctx context.Context
	ctx, p.stop = context.WithCancel(context.Background())
	p.syncer = s
	p.running.Go(func() {
		for {
			conn, err := p.listener.Accept()
			if err == nil {
				p.running.Go(func() { p.serve(ctx, conn) })
			} else if errors.Is(err, net.ErrClosed) || !backoff.Sleep(ctx, acceptRetry) {
				return
			}
		}
	})
	return nil
}

func (p *clientPort) close() {
	if p != nil && p.listener != nil {
		p.stop()
		_ = p.listener.Close()
		p.running.Wait()
	}
}

// disconnectAll ends the relays to a server that has stopped.
func (p *clientPort) disconnectAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for r := range p.relays {
		r.end(errRestarting)
		p.drop(r)
	}
}

func (p *clientPort) serve(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	r := &relay{port: p, socket: conn, wake: make(chan struct{}, 1)}
	if p.tokens && (p.isOwner == nil || !p.isOwner(conn)) {
		r.granted = make(chan *Grant, 1)
	}
	ctx, r.end = context.WithCancelCause(ctx)
	defer r.end(nil)
	if !p.add(r) {
		_, _ = conn.Write([]byte("-ERR 'maximum connections exceeded'\r\n")) // as NATS does; it fits into the socket's buffer
		return
	}
	defer p.remove(r)
	if err := r.run(ctx); errors.Is(err, errSlowClient) || errors.Is(err, errNamespaceFull) || errors.Is(err, errWithheld) {
		p.log.Warn("closed the connection of a NATS client", "client", conn.RemoteAddr().String(), "error", err)
	} else {
		p.log.Debug("a NATS client has disconnected", "client", conn.RemoteAddr().String(), "error", err)
	}
}

func (p *clientPort) add(r *relay) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.relays) >= p.maxClients && !p.makeRoom() {
		return false
	}
	if p.relays[r] = true; r.granted != nil {
		r.anonymous = p.anonymous.PushBack(r)
	}
	p.memory.Charge(clientBytes)
	return true
}

// identify records the ID that the server has given to a client.
func (p *clientPort) identify(r *relay, id uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.relays[r] {
		r.id, p.byID[id] = id, r
	}
}

// relay returns the relay of a client, or nil if the client has not connected through this port.
func (p *clientPort) relay(id uint64) *relay {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.byID[id]
}

func (p *clientPort) remove(r *relay) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.drop(r)
}

func (p *clientPort) drop(r *relay) {
	if p.relays[r] {
		delete(p.relays, r)
		delete(p.byID, r.id)
		p.logout(r)
		p.transit -= r.held
		p.memory.Release(r.held + clientBytes)
	}
}

// hold changes the bytes in transit of a client. Above the port's share, it disconnects stalled clients. Above the limit
// for bursts, it disconnects the clients that have held the most memory for the longest time, so that others are still served.
func (p *clientPort) hold(r *relay, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.relays[r] {
		return
	}
	now := time.Now()
	if r.held == 0 {
		r.heldSince = now
	}
	if r.held == 0 || bytes < 0 {
		r.progressed = now
	}
	r.held, p.transit = r.held+bytes, p.transit+bytes
	p.memory.Charge(bytes)
	if r.held > maxPendingBytes {
		p.evict(r, maxPendingBytes)
	}
	if p.transit > p.maxTransit && now.Sub(p.sweptAt) > sweepEvery {
		p.sweptAt = now
		for other := range p.relays {
			if p.transit > p.maxTransit && other.held > pageBytes && now.Sub(other.progressed) > p.burstStall {
				p.evict(other, p.maxTransit)
			}
		}
	}
	for p.transit > burstShares*p.maxTransit {
		p.evict(p.slowest(), burstShares*p.maxTransit)
	}
}

func (p *clientPort) slowest() (slowest *relay) {
	now, highest := time.Now(), -1.0
	for r := range p.relays {
		if cost := float64(r.held) * now.Sub(r.heldSince).Seconds(); r.held > 0 && cost > highest {
			slowest, highest = r, cost
		}
	}
	return slowest
}

func (p *clientPort) evict(r *relay, limit int64) {
	r.end(fmt.Errorf("%w: it has %s in transit, and the limit of %s was reached", errSlowClient, memory.FormatBytes(r.held), memory.FormatBytes(limit)))
	p.drop(r)
}
