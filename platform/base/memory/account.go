// Package memory divides the memory of a process among namespaces, pipelines, queries and operators, and returns
// unused heap to the operating system.
//
// Accounts form a tree: the process, its namespaces, their pipelines and queries, and their operators. A reservation
// counts against every ancestor and never blocks. Besides its own limit, an account is bound by a dynamic share: it can
// hold at most a fixed multiple of what its parent could still reserve. An account that is alone therefore gets most of
// the memory but never all of it, and its share shrinks as its siblings grow. Memory that can be spilled has a smaller
// multiple, so it is rejected first and leaves room for memory that cannot.
package memory

import (
	"math"
	"sync"
)

// The multiples of its parent's available memory that an account can hold.
const (
	requiredShare  = 8 // 89% of the parent for an only child
	spillableShare = 4 // 80%
)

// unlimited is the available memory of an account without any limit. It can be multiplied by a share.
const unlimited = math.MaxInt64 / (4 * requiredShare)

// Scope is the level of an account in the tree.
type Scope string

// The scopes.
const (
	Process   Scope = "process"
	Namespace Scope = "namespace"
	Pipeline  Scope = "pipeline"
	Query     Scope = "query"
	Operator  Scope = "operator"
)

// Limits are the limits of an account, and of each pipeline and query below it. Zero means that only the share applies.
type Limits struct{ Total, Pipeline, Query int64 }

// Account tracks reserved memory. It is safe for concurrent use, and a nil account grants everything. All accounts of
// a process share one lock, so reserve per batch or buffer, not per row.
type Account struct {
	mu     *sync.Mutex // of the tree; guards the fields after name
	parent *Account
	scope  Scope
	name   string

	limits   Limits
	used     int64 // including descendants
	own      int64 // excluding descendants
	peak     int64
	withheld int64 // from spillable memory; see withhold
	children map[*Account]struct{}
	closed   bool
	abort    func(error) // see OnAbort
}

// NewRoot returns the account of a process, from which limit bytes can be reserved. A limit of 0 means unlimited.
func NewRoot(limit int64) *Account {
	return &Account{mu: new(sync.Mutex), scope: Process, limits: Limits{Total: limit}}
}

// Child opens an account below a, which the caller must close. A limit of 0 means that only its share applies.
func (a *Account) Child(scope Scope, name string, limit int64) *Account {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.child(scope, name, limit)
}

func (a *Account) child(scope Scope, name string, limit int64) *Account {
	c := &Account{mu: a.mu, parent: a, scope: scope, name: name, limits: Limits{Total: limit}, closed: a.closed}
	if a.children == nil {
		a.children = map[*Account]struct{}{}
	}
	a.children[c] = struct{}{}
	return c
}

// Namespace returns the account of a namespace below a, and opens it on first use.
func (a *Account) Namespace(name string) *Account {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for c := range a.children {
		if c.scope == Namespace && c.name == name {
			return c
		}
	}
	return a.child(Namespace, name, 0)
}

// SetLimits changes the limits. Existing reservations remain.
func (a *Account) SetLimits(l Limits) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.limits = l
}

// Reserve reserves memory that cannot be spilled, or returns a *LimitError.
func (a *Account) Reserve(bytes int64) error {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if available, binding := a.available(requiredShare); bytes > 0 && bytes > available {
		return a.limitError(binding, available, bytes)
	}
	a.add(bytes)
	return nil
}

// ReserveSpillable reserves memory for data that could be written to disk instead. If it returns false, the caller
// spills and releases what it holds, and uses Reserve for the minimum that it requires to make progress.
func (a *Account) ReserveSpillable(bytes int64) bool {
	if a == nil {
		return true
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if available, _ := a.available(spillableShare); bytes > available {
		return false
	}
	a.add(bytes)
	return true
}

// ShouldSpill reports whether the account holds more than its share of spillable memory. That can become true without
// a reservation of its own, when other accounts grow.
func (a *Account) ShouldSpill() bool { return !a.ReserveSpillable(0) }

// SpillableLimit returns the most spillable memory that the account could hold now.
func (a *Account) SpillableLimit() int64 {
	if a == nil {
		return unlimited
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	available, _ := a.available(spillableShare)
	return max(a.used+available, 0)
}

// Capacity returns the most memory that the account could reserve if no other account held any.
func (a *Account) Capacity() int64 {
	if a == nil {
		return unlimited
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.capacity()
}

func (a *Account) capacity() int64 {
	bytes := int64(unlimited)
	if a.parent != nil {
		if bytes = a.parent.capacity(); a.scope != Operator {
			bytes = requiredShare * bytes / (requiredShare + 1)
		}
	}
	if limit := a.ownLimit(); limit > 0 {
		return min(bytes, limit)
	}
	return bytes
}

// Charge records memory that is already allocated, even if that exceeds a limit.
func (a *Account) Charge(bytes int64) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.add(bytes)
}

// Release returns memory that was reserved from or charged to this account.
func (a *Account) Release(bytes int64) { a.Charge(-bytes) }

// Used returns the memory that the account and its descendants hold.
func (a *Account) Used() int64 {
	if a == nil {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.used
}

// Close releases everything that the account and its descendants hold. Later reservations are not recorded.
func (a *Account) Close() {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.close()
}

func (a *Account) close() {
	for c := range a.children {
		c.close()
	}
	a.add(-a.own)
	a.closed = true
	if a.parent != nil {
		delete(a.parent.children, a)
	}
}

func (a *Account) add(bytes int64) {
	if a.closed {
		return
	}
	bytes = max(bytes, -a.own)
	a.own += bytes
	for p := a; p != nil; p = p.parent {
		p.used += bytes
		p.peak = max(p.peak, p.used)
	}
}

// available returns how much more the account can hold, which is negative above its share, and the account whose limit
// determines that.
func (a *Account) available(share int64) (bytes int64, binding *Account) {
	bytes, binding = unlimited, a
	if a.parent != nil {
		bytes, binding = a.parent.available(share)
		// The operators of a job fail together, so they do not keep required memory from each other.
		if a.scope != Operator || share == spillableShare {
			bytes = min(bytes, (share*bytes-a.used)/(share+1))
		}
	}
	limit := a.ownLimit()
	if share == spillableShare && (a.scope == Pipeline || a.scope == Query) {
		limit -= limit / 4 // its operators together must not fill it with spillable memory
	}
	left := limit - a.used
	if share == spillableShare {
		left -= a.withheld
	}
	if limit > 0 && left <= bytes {
		return left, a
	}
	return bytes, binding
}

// ownLimit returns the lower of the account's limit and the limit that its namespace sets for it, or 0.
func (a *Account) ownLimit() int64 {
	inherited := int64(0)
	switch {
	case a.parent == nil:
	case a.scope == Pipeline:
		inherited = a.parent.limits.Pipeline
	case a.scope == Query:
		inherited = a.parent.limits.Query
	}
	if a.limits.Total == 0 || inherited == 0 {
		return a.limits.Total + inherited
	}
	return min(a.limits.Total, inherited)
}
