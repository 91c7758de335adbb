// Package admission bounds what the clients of a process can hold: connections, concurrent requests, and memory for
// request bodies and responses. It divides them among tenants, and ends clients that make no progress. See ADR 203.
//
// A Client is one HTTP request or one PostgreSQL session. It starts in the tenant Unauthenticated, and moves to a
// namespace once its credentials are verified. As with memory accounts, a tenant can hold at most a multiple of what
// remains free, so that no tenant can take everything.
package admission

import (
	"container/list"
	"fmt"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// bytesPerSlot is the part of the memory limit that allows for one more client.
	bytesPerSlot = 96 << 10
	// clientBytes is charged for each slot, which covers the goroutines and buffers of a client.
	clientBytes = 32 << 10
	// slotShare is the multiple of the free slots that a tenant can hold.
	slotShare = 7
	// chargeStep is the granularity of the charge to the budget, so that most requests do not lock the budget.
	chargeStep = 1 << 20
)

// Scope is the scope of the memory account that all clients share.
const Scope memory.Scope = "clients"

// Tenant is a group of clients that share limits.
type Tenant struct {
	kind      kind
	namespace string
}

type kind uint8

const (
	unauthenticated kind = iota
	namespaced
	cluster
)

var (
	// Unauthenticated contains the clients whose credentials are missing or not verified yet.
	Unauthenticated = Tenant{}
	// Cluster contains the other processes of the cluster. They require no slot, and can stop reading, which is backpressure.
	Cluster = Tenant{kind: cluster}
)

// Namespace returns the tenant of a namespace. The empty name stands for requests that concern no particular one.
func Namespace(name string) Tenant { return Tenant{namespaced, name} }

func (t Tenant) String() string {
	switch {
	case t.kind == unauthenticated:
		return "unauthenticated clients"
	case t.kind == cluster:
		return "the cluster's processes"
	case t.namespace == "":
		return "clients with cluster-wide tokens"
	}
	return fmt.Sprintf("the clients of namespace %.80s", t.namespace)
}

// tenant is what the clients of a Tenant hold.
type tenant struct {
	Tenant
	slots     int     // the sweep removes a tenant without any
	used      int64   // bytes within its share
	overdraft *Client // the one client that can exceed the share
	queued    int64   // bytes that its waiters hold without a reservation
	rejected  bool    // since the last sweep
	congested int     // remaining sweeps in which its large reservations do not wait
}

// Pool admits the clients of a process. It is safe for concurrent use.
type Pool struct {
	account                  *memory.Account
	slots                    int
	minCapacity, maxCapacity int64

	mu         sync.Mutex // guards what follows, the tenants, and the marked fields of clients
	tenants    map[Tenant]*tenant
	clients    map[*Client]struct{}
	strangers  list.List // of unauthenticated *Client that have not been ended, oldest first
	occupied   int       // slots of namespaces
	allSlots   int
	capacity   int64 // of the shares together
	used       int64 // within the shares
	overdrawn  int64 // beyond the shares
	overdrafts int   // tenants other than Unauthenticated that have one
	charged    int64 // to the account
	queued     int64
	waiters    []*waiter // smallest first
	sweeper    *time.Timer
	sweeping   bool
}

// NewPool returns the pool of a process with the given memory limit and budget.
func NewPool(limit int64, budget *memory.Account) *Pool {
	p := &Pool{
		account: budget.Child(Scope, string(Scope), 0), slots: int(min(limit/bytesPerSlot, maxOpenFiles()*3/5)),
		minCapacity: limit / 16, maxCapacity: memory.Budget(limit) / 3,
		tenants: map[Tenant]*tenant{}, clients: map[*Client]struct{}{},
	}
	p.updateCapacity()
	return p
}

// maxStrangers limits unauthenticated clients, and also the connections that have not carried valid credentials.
func (p *Pool) maxStrangers() int { return p.slots / 4 }

// Enter adds an unauthenticated client, on which the caller must call Leave. If there are too many, it ends the oldest,
// because rejecting the newest would lock out the clients that are about to authenticate.
func (p *Pool) Enter(peer Peer) *Client {
	c := &Client{pool: p, peer: peer, slots: 1}
	var oldest *Client
	p.mu.Lock()
	if p.strangers.Len() >= p.maxStrangers() {
		oldest = p.strangers.Front().Value.(*Client)
		p.fail(oldest, overloaded("the server has reached the limit of %d unauthenticated clients", p.maxStrangers()))
	}
	p.clients[c], c.stranger = struct{}{}, p.strangers.PushBack(c)
	p.join(c, p.tenant(Unauthenticated))
	p.charge()
	p.scheduleSweep()
	p.mu.Unlock()
	if oldest != nil {
		oldest.interrupt()
	}
	return c
}

func (p *Pool) tenant(id Tenant) *tenant {
	t := p.tenants[id]
	if t == nil {
		t = &tenant{Tenant: id}
		p.tenants[id] = t
	}
	return t
}

// join counts a client that holds no memory toward a tenant.
func (p *Pool) join(c *Client, t *tenant) {
	c.tenant = t
	p.occupy(t, c.slots)
}

// occupy changes the slots of a tenant.
func (p *Pool) occupy(t *tenant, slots int) {
	if t.slots, p.allSlots = t.slots+slots, p.allSlots+slots; t.kind == namespaced {
		p.occupied += slots
	}
}

// checkSlots returns an error unless a tenant's share has room for more slots.
func (p *Pool) checkSlots(t *tenant, slots int) error {
	if t.kind != namespaced || t.slots+slots <= slotShare*(p.slots-p.occupied-slots) {
		return nil
	}
	t.rejected = true
	return overloaded("%s have reached their limit of concurrent requests, subscriptions and sessions", t)
}

func (p *Pool) removeStranger(c *Client) {
	if c.stranger != nil {
		p.strangers.Remove(c.stranger)
		c.stranger = nil
	}
}

// charge makes the budget cover what the clients hold.
func (p *Pool) charge() {
	held := p.used + p.overdrawn + int64(p.allSlots)*clientBytes
	if difference := held - p.charged; difference >= chargeStep || difference <= -chargeStep {
		p.account.Charge(difference)
		p.charged = held
		p.updateCapacity()
	}
}

// updateCapacity yields memory to pipelines and queries, down to a minimum that the headroom of the process covers.
func (p *Pool) updateCapacity() {
	p.capacity = min(max(p.account.SpillableLimit()-int64(p.allSlots)*clientBytes, p.minCapacity), p.maxCapacity)
}

// limitError rejects a client that exceeds a limit.
type limitError string

func overloaded(format string, args ...any) error { return limitError(fmt.Sprintf(format, args...)) }

func (e limitError) Error() string { return string(e) }

func (limitError) Unwrap() error { return catalog.ErrLimit }

// Hint returns the suggested fix.
func (limitError) Hint() string {
	return "retry later, use fewer concurrent requests, or raise the server's --memory-limit"
}
