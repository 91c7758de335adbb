// Package readahead reserves the records that a source has fetched, but that its task has not processed yet.
//
// Reading ahead is optional, so it never fails a job. It is reserved like memory that can be spilled, and pauses when the
// reservation is rejected. A reader whose own queue is empty must still fetch, or its split would stop. Such
// fetches are charged to the account, and PerReader keeps them small.
package readahead

import (
	"sync"

	"github.com/weirstream/weir/platform/base/memory"
)

const (
	// minBytes can always be read ahead, without a reservation.
	minBytes = 4 << 20
	// stepBytes is the granularity of the reservation.
	stepBytes = 1 << 20
	// spillableFraction leaves most of the memory that can be spilled to the state of the job.
	spillableFraction = 4
)

// Budget tracks the size of the queues of one source. It is safe for concurrent use, and a nil Budget is never full.
type Budget struct {
	account *memory.Account

	mu               sync.Mutex // guards what follows
	queued, reserved int64
	charged          int64 // the queued bytes that could not be reserved
	readers          int
}

// New returns a budget that reserves from an account. A nil account grants everything.
func New(account *memory.Account) *Budget { return &Budget{account: account} }

// Add records that the queues have grown, or have shrunk if bytes is negative.
func (b *Budget) Add(bytes int) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queued += int64(bytes)
	required := max(b.queued-minBytes, 0)
	if required > b.reserved {
		b.grow()
		return
	}
	b.charge(0)
	if excess := b.reserved - required; excess > 2*stepBytes || required == 0 && excess > 0 {
		b.account.Release(excess)
		b.reserved = required
	}
}

func (b *Budget) charge(bytes int64) {
	if bytes != b.charged {
		b.account.Charge(bytes - b.charged)
		b.charged = bytes
	}
}

func (b *Budget) grow() {
	b.charge(0)
	missing := b.queued - minBytes - b.reserved
	if more := min(max(missing, stepBytes), b.maxReserved()-b.reserved); missing > 0 && more > 0 && b.account.ReserveSpillable(more) {
		b.reserved += more
	}
	b.charge(max(b.queued-minBytes-b.reserved, 0))
}

func (b *Budget) maxReserved() int64 { return b.account.SpillableLimit() / spillableFraction }

// Full reports whether the queues exceed what could be reserved.
func (b *Budget) Full() bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.grow()
	return b.queued > minBytes+b.reserved
}

// Limit returns the size at which the budget would be full now, but at most the given one.
func (b *Budget) Limit(most int) int {
	if b == nil {
		return most
	}
	return int(min(minBytes+b.maxReserved(), int64(most)))
}

// AddReaders changes the number of readers that share the budget.
func (b *Budget) AddReaders(n int) {
	if b != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.readers += n
	}
}

// PerReader returns each reader's part of Limit, but at most the given size.
func (b *Budget) PerReader(most int) int {
	if b == nil {
		return most
	}
	b.mu.Lock()
	readers := max(b.readers, 1)
	b.mu.Unlock()
	if readers*most <= minBytes {
		return most
	}
	return b.Limit(readers*most) / readers
}
