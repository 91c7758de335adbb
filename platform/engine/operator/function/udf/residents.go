package udf

import (
	"cmp"
	"container/list"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/support/quota"
	"github.com/weirstream/weir/platform/record/batch"
)

// Limits of the resident handlers of one task. The task's share of spillable memory also bounds them.
const (
	MaxResidentHandlers = 1024
	// ResidentIdleTime is how long a handler stays resident without a completion.
	ResidentIdleTime = 5 * time.Minute
	// A full cache replaces only a handler that has been idle for residentGrace. Otherwise, handlers that take turns would
	// always evict each other.
	residentGrace = 30 * time.Second
	// residentBytes estimates the pages of the module's image that an instance changes. The instance reserves its growth.
	residentBytes     = 3 << 20
	maxSpareInstances = 4
	// residentCheck is how soon an idle task gives up instances whose memory others need.
	residentCheck = time.Second
)

// Residency selects the handlers that stay in memory while they are suspended. Results do not depend on it.
type Residency int

// Only tests use a residency other than ResidentIfLong.
const (
	ResidentIfLong Residency = iota
	ResidentAlways
	ResidentNever
)

// resident is an instance that is dedicated to one handler, whose call can therefore be parked.
type resident struct {
	*replayer
	of      *replayer // the shared runner of the same code
	journal *replay.Journal
	message *batch.Batch
	used    time.Time
	element *list.Element
}

// residents is the cache of such instances.
type residents struct {
	memory    *memory.Account
	wake      func() // leads to shrink
	timer     *time.Timer
	byJournal map[*replay.Journal]*resident
	recent    list.List // of *resident; the least recently used comes first
	spare     []*resident
	usage     usage // of all instances so far
}

// acquire dedicates an instance to a handler. It returns nil if a memory limit does not allow another instance. If the
// cache is full, the instance is only lent until the handler is suspended.
func (c *residents) acquire(code *replayer, j *replay.Journal, keep bool) (r *resident, err error) {
	if err := c.shrink(); err != nil {
		return nil, err
	}
	if c.full() && c.idle(residentGrace) {
		if err := c.release(c.oldest()); err != nil {
			return nil, err
		}
	}
	if i := slices.IndexFunc(c.spare, func(s *resident) bool { return s.of == code }); i >= 0 {
		r = c.spare[i]
		c.spare = slices.Delete(c.spare, i, i+1)
	} else if r, err = c.open(code); r == nil {
		return nil, err
	}
	r.executor.resident = keep && !c.full() && code.guest.hasRoomForCache() // leaves room for one to be lent
	r.journal, r.element, c.byJournal[j] = j, c.recent.PushBack(r), r
	return r, nil
}

func (c *residents) full() bool {
	if len(c.byJournal) >= MaxResidentHandlers || !c.memory.ReserveSpillable(2*residentBytes) {
		return true
	}
	c.memory.Release(2 * residentBytes)
	return false
}

func (c *residents) open(code *replayer) (*resident, error) {
	if !code.guest.hasRoomForCache() {
		return nil, nil
	}
	s, ctx := code.setup, *code.ctx
	s.ctx, ctx.Trial = &ctx, false
	runner, err := newRunner(s)
	if err != nil || !c.memory.ReserveSpillable(residentBytes) {
		return nil, err
	}
	runner.guest.resumable, runner.hooks.publish = true, func() {}
	r := &resident{replayer: withReplay(runner), of: code}
	if err = c.measure(r, r.start); err == nil {
		return r, nil
	}
	if errors.As(err, new(*quota.MemoryError)) || errors.As(err, new(*memory.LimitError)) {
		err = nil
	}
	return nil, errors.Join(err, c.discard(r))
}

// measure adds the usage of an operation on an instance.
func (c *residents) measure(r *resident, operation func() error) error {
	before := r.guest.usage()
	err := operation()
	after := r.guest.usage()
	c.usage.add(usage{after.calls - before.calls, after.guestTime - before.guestTime, after.cpuTime - before.cpuTime, after.memoryBytes - before.memoryBytes})
	return err
}

// settle keeps an instance whose call is parked, and releases any other.
func (c *residents) settle(r *resident) error {
	if r.used = time.Now(); !r.guest.parked() {
		return cmp.Or(c.release(r), c.shrink())
	}
	c.recent.MoveToBack(r.element)
	return c.shrink()
}

// release takes an instance from its handler, which will be replayed. r can be nil.
func (c *residents) release(r *resident) error {
	if r == nil {
		return nil
	}
	delete(c.byJournal, r.journal)
	c.recent.Remove(r.element)
	r.message.Release()
	if r.executor.dropOutput(); r.guest.parked() || len(c.spare) == maxSpareInstances {
		return c.discard(r)
	}
	c.spare = append(c.spare, r)
	return nil
}

func (c *residents) discard(r *resident) error {
	c.memory.Release(residentBytes)
	return c.measure(r, r.close)
}

// oldest returns the least recently used handler that is not in the middle of a replay, or nil.
func (c *residents) oldest() *resident {
	for e := c.recent.Front(); e != nil; e = e.Next() {
		if r, _ := e.Value.(*resident); r.executor.state != yielded {
			return r
		}
	}
	return nil
}

func (c *residents) idle(d time.Duration) bool {
	r := c.oldest()
	return r != nil && time.Since(r.used) >= d
}

// shrink closes the instances that have been idle for too long, or whose memory others need.
func (c *residents) shrink() (err error) {
	for err == nil && len(c.spare) > 0 && (time.Since(c.spare[0].used) >= residentGrace || c.memory.ShouldSpill()) {
		err = c.discard(c.spare[0])
		c.spare = slices.Delete(c.spare, 0, 1)
	}
	for err == nil && (c.idle(ResidentIdleTime) || c.idle(0) && c.memory.ShouldSpill()) {
		err = c.release(c.oldest())
	}
	switch {
	case len(c.byJournal)+len(c.spare) == 0:
	case c.timer == nil:
		c.timer = time.AfterFunc(residentCheck, c.wake)
	default:
		c.timer.Reset(residentCheck)
	}
	return err
}

func (c *residents) close() (err error) {
	if c.timer != nil {
		c.timer.Stop()
	}
	for _, r := range c.byJournal {
		err = errors.Join(err, c.release(r))
	}
	for _, r := range c.spare {
		err = errors.Join(err, c.discard(r))
	}
	c.spare = nil
	return err
}
