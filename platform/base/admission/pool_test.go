package admission

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const testLimit = memory.MinLimit

// bubble runs a test in virtual time, with a pool that must be empty afterward.
func bubble(t *testing.T, test func(*testing.T, *Pool)) {
	synctest.Test(t, func(t *testing.T) {
		budget := memory.NewRoot(memory.Budget(testLimit))
		p := NewPool(testLimit, budget)
		test(t, p)
		time.Sleep(2 * StallTimeout)
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.used != 0 || p.overdrawn != 0 || p.overdrafts != 0 || p.queued != 0 || p.occupied != 0 || p.allSlots != 0 || len(p.clients)+len(p.tenants)+len(p.waiters)+p.strangers.Len() != 0 || budget.Used() >= chargeStep {
			t.Errorf("the pool is not empty, and holds %d bytes of the budget: %+v", budget.Used(), p)
		}
	})
}

// silentPeer sends nothing.
type silentPeer struct {
	interrupted chan struct{}
	once        sync.Once
}

func newSilentPeer() *silentPeer { return &silentPeer{interrupted: make(chan struct{})} }

func (p *silentPeer) Interrupt(bool) { p.Disconnect() }
func (p *silentPeer) Disconnect()    { p.once.Do(func() { close(p.interrupted) }) }

func (p *silentPeer) Read([]byte) (int, error) {
	<-p.interrupted
	return 0, errors.New("interrupted")
}

// Random clients grow their reservations in steps. Those of some tenants then stall. The others must all succeed.
func TestStalledTenantsStayBoundedAndCostNoOther(t *testing.T) {
	for range testseed.Size(20, 500) {
		random := rand.New(rand.NewPCG(testseed.Next(t), 0))
		bubble(t, func(t *testing.T, p *Pool) {
			const largest = 12 << 20
			var held atomic.Int64
			var clients sync.WaitGroup
			for i := range 300 {
				tenant := []Tenant{Unauthenticated, Namespace("stalls"), Namespace("works")}[random.IntN(3)]
				start, size, steps := time.Duration(random.IntN(20_000))*time.Millisecond, 1+random.Int64N(largest>>random.IntN(10)), 1+random.Int64N(4)
				clients.Go(func() {
					time.Sleep(start)
					peer := newSilentPeer()
					c := p.Enter(peer)
					defer c.Leave()
					r, err := Reserve(NewContext(t.Context(), c)), c.Assign(tenant)
					for step := int64(1); step <= steps && err == nil; step++ {
						before := r.bytes
						err = r.Resize(t.Context(), size*step/steps)
						defer held.Add(before - r.bytes)
						if total := held.Add(r.bytes - before); total > p.maxCapacity+(minOverdrafts+1)*largest*5/4 {
							t.Errorf("the clients hold %d bytes with a capacity of %d", total, p.maxCapacity)
						}
						time.Sleep(time.Millisecond)
					}
					if tenant == Namespace("works") {
						if err != nil {
							t.Errorf("client %d with %d bytes: %v", i, size, err)
						}
						return
					}
					if err == nil {
						_, err = c.Read(peer, nil)
					}
					if !errors.Is(err, ErrStalled) && !errors.Is(err, catalog.ErrLimit) {
						t.Errorf("stalled client %d: %v", i, err)
					}
				})
			}
			clients.Wait()
		})
	}
}

func TestARequestLargerThanTheCapacitySucceeds(t *testing.T) {
	bubble(t, func(t *testing.T, p *Pool) {
		var clients sync.WaitGroup
		for range 10 {
			clients.Go(func() {
				c := p.Enter(newSilentPeer())
				defer c.Leave()
				r := Reserve(NewContext(t.Context(), c))
				if err := errors.Join(c.Assign(Namespace("a")), r.Resize(t.Context(), testLimit)); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Second)
			})
		}
		clients.Wait()
	})
}

func TestAWaitEndsWithItsContextOrAfterMaxWait(t *testing.T) {
	bubble(t, func(t *testing.T, p *Pool) {
		reserve := func(ctx context.Context) error {
			c := p.Enter(newSilentPeer())
			time.AfterFunc(StallTimeout, c.Leave)
			r := Reserve(NewContext(ctx, c))
			return r.Resize(ctx, p.maxCapacity)
		}
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		first, second, third := reserve(t.Context()), reserve(short), reserve(t.Context())
		if first != nil || !errors.Is(second, context.DeadlineExceeded) || !errors.Is(third, catalog.ErrLimit) {
			t.Errorf("got %v, %v and %v", first, second, third)
		}
	})
}

func TestNoTenantTakesAllSlots(t *testing.T) {
	bubble(t, func(t *testing.T, p *Pool) {
		first := newSilentPeer()
		defer p.Enter(first).Leave()
		for range p.slots {
			defer p.Enter(newSilentPeer()).Leave()
		}
		select {
		case <-first.interrupted:
		default:
			t.Error("the oldest unauthenticated client was not ended")
		}
		for i := range 3 {
			admitted := 0
			for range p.slots {
				c := p.Enter(newSilentPeer())
				if err := errors.Join(c.Assign(Namespace(fmt.Sprint(i))), c.Occupy(i)); err != nil {
					c.Leave()
					continue
				}
				defer c.Leave()
				admitted++
			}
			if admitted == 0 || p.occupied >= p.slots {
				t.Errorf("namespace %d got %d slots, and %d of %d are occupied", i, admitted, p.occupied, p.slots)
			}
		}
	})
}
