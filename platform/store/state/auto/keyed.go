package auto

import (
	"cmp"
	"errors"
	"iter"
	"slices"

	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/disk"
)

// keyed is the backend for values, entries and timers.
type keyed struct {
	core
	// active is the arena or the disk backend. It serves the methods that the disk backend does not leave to its tier.
	active     state.LateLoader
	disk       *disk.Backend // nil if the state is in memory
	movable    bool          // false if the operator also has panes
	firstClock int64         // at which the TTL of restored entries has started
	// slotsHeld is true if the operator may be using slots, which a move would invalidate.
	slotsHeld bool
	walked    bool       // a walk over the arena was left unfinished
	order     *slotOrder // continues such walks after the move
	expired   uint64     // before the move
}

var (
	_ state.LateLoader = (*keyed)(nil)
	_ state.Budgeted   = (*keyed)(nil)
	_ state.Expiring   = (*keyed)(nil)
)

func newKeyed(c core) *keyed {
	b := &keyed{core: c, active: c.Backend, movable: !slices.ContainsFunc(c.options.Descriptors, inPanes)}
	b.OnGrow(b.onGrow)
	return b
}

// CountIO implements state.IOCounter.
func (b *keyed) CountIO(monitor *state.IOMonitor) {
	b.monitor = monitor
	state.CountIO(b.active, monitor)
}

// RestoresInPlace implements snapshot.InPlaceRestorer.
func (b *keyed) RestoresInPlace() bool { return b.disk != nil && b.disk.RestoresInPlace() }

// RestoreInPlace implements snapshot.InPlaceRestorer.
func (b *keyed) RestoreInPlace(o snapshot.Origin, m *snapshot.Manifest) error {
	return b.disk.RestoreInPlace(o, m)
}

// move replaces the arena with the disk backend.
func (b *keyed) move() {
	old, o, inUse := b.Backend, b.options, b.InUse()
	if inUse {
		o.Loading = state.LoadUnchanged
	}
	opened := b.openDisk(o)
	b.disk, b.active, b.Backend, b.expired = opened, opened, opened.Arena(), old.Stats().Expired
	defer func() { _ = old.Close() }() // an arena closes without error
	opened.Advance(b.firstClock)
	opened.Advance(b.clock)
	if inUse {
		changes := old.FreezeLast()
		defer changes.Release()
		opened.Adopt(changes)
	}
	for e := range old.All() {
		must(opened.Load(e))
	}
	if b.walked {
		b.order = newSlotOrder(old, opened.Dir())
	}
	b.OnGrow(b.onGrow)
	b.charge()
}

// balance checks the budget. No slots may be held.
func (b *keyed) balance() {
	if b.overBudget() && b.disk == nil && b.movable {
		b.move()
	}
}

// Advance sets the clock, and moves the state to disk if it exceeds its share of the budget.
func (b *keyed) Advance(clockMicros int64) {
	b.clock, b.slotsHeld = max(b.clock, clockMicros), false
	b.firstClock = cmp.Or(b.firstClock, b.clock)
	if b.disk != nil {
		// The rest is for free cells. A batch can briefly exceed the limit, until the tier is trimmed.
		b.disk.LimitMemory(b.account.SpillableLimit() / 3 * 2)
	}
	b.active.Advance(b.clock)
	b.balance()
}

// MakeRoom implements state.Budgeted.
func (b *keyed) MakeRoom() {
	b.slotsHeld = false
	if b.grown || b.disk != nil && b.disk.Full() {
		b.Advance(b.clock)
	}
}

func (b *keyed) Load(e state.Entry) error { return b.load(e, b.active.Load, b.balance) }

func (b *keyed) LoadLate(e state.Entry) error {
	if b.slotsHeld {
		return b.active.LoadLate(e)
	}
	return b.load(e, b.active.LoadLate, b.balance)
}

func (b *keyed) Resolve(keys state.Keys, hashes []uint64, out []state.Slot) []state.Slot {
	b.slotsHeld = true
	return b.active.Resolve(keys, hashes, out)
}

// ResolveToReplace implements state.Replacer.
func (b *keyed) ResolveToReplace(keys state.Keys, hashes []uint64, out []state.Slot, replacesAll func() bool) []state.Slot {
	b.slotsHeld = true
	return state.ResolveToReplace(b.active, keys, hashes, out, replacesAll)
}

func (b *keyed) Due(kind state.TimerKind, upTo int64, limit int, out []state.Firing) []state.Firing {
	out = b.active.Due(kind, upTo, limit, out)
	b.slotsHeld = b.slotsHeld || len(out) > 0
	return out
}

func (b *keyed) Keys() iter.Seq[state.Slot] {
	b.slotsHeld = true
	return b.active.Keys()
}

func (b *keyed) Walk(from state.Place, visit func(state.Slot) bool) state.Place {
	b.slotsHeld = true
	if b.order != nil && from.Since == 0 && from.At > 0 { // it started in the arena
		return b.order.walk(b.disk, from, visit)
	}
	next := b.active.Walk(from, visit)
	b.walked = b.walked || !next.End
	return next
}

func (b *keyed) NextTimer(kind state.TimerKind) (int64, bool) { return b.active.NextTimer(kind) }

func (b *keyed) Freeze() state.Frozen { return b.active.Freeze() }

func (b *keyed) Behind() bool { return state.Behind(b.active) }

func (b *keyed) Stats() state.Stats {
	stats := b.active.Stats()
	stats.Expired += b.expired
	return stats
}

func (b *keyed) Close() error {
	b.account.Close()
	return errors.Join(b.order.close(), b.active.Close())
}
