// Package auto is the state backend that starts in memory and moves to disk when the memory budget requires it.
//
// Keyed state moves once per attempt: the arena's contents are loaded into the disk backend, whose tier replaces the
// arena. Panes are spilled as often as necessary, and return to memory as the spilled ones are dropped. In both cases
// the changes since the last barrier go to a file first, so the next checkpoint is the same as without the move.
//
// Both backends embed the arena that is in use, so reading and writing a slot costs what it costs in memory.
package auto

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
	"github.com/weirstream/weir/platform/store/state/disk"
)

// Options configures where state goes.
type Options struct {
	// Store returns the store for state on disk. It is not called while state fits in memory.
	Store func() (*disk.Store, error)
	// OnDisk keeps no more in memory than the state's share of the store's memory, regardless of the budget.
	OnDisk bool
	// MinSpillBytes and PartitionBytes replace minSpillBytes and partitionBytes in tests.
	MinSpillBytes, PartitionBytes int64
}

// minSpillBytes is the size below which state stays in memory, because an LSM would take more.
const minSpillBytes = 1 << 20

// Open returns an empty backend.
func Open(o state.Options, where Options) (state.Backend, error) {
	where.MinSpillBytes, where.PartitionBytes = cmp.Or(where.MinSpillBytes, minSpillBytes), cmp.Or(where.PartitionBytes, partitionBytes)
	a, err := arena.Open(o)
	if err != nil {
		return nil, err
	}
	c := core{Backend: a, options: o, where: where, account: o.Memory.Child(memory.Operator, "state", 0)}
	if len(o.Descriptors) > 0 && !slices.ContainsFunc(o.Descriptors, func(d state.Descriptor) bool { return !inPanes(d) }) {
		return newPaned(c), nil
	}
	b := newKeyed(c)
	if b.movable && (where.OnDisk || b.restoresTooMuch()) {
		if err := guard(b.move); err != nil {
			_ = b.Close() // it is empty
			return nil, err
		}
	}
	return b, nil
}

func inPanes(d state.Descriptor) bool { return d.Form == state.InPanes }

// core accounts for the memory of an arena.
type core struct {
	*arena.Backend
	options state.Options
	where   Options
	account *memory.Account
	monitor *state.IOMonitor // can be nil
	charged int64
	clock   int64
	grown   bool // since the last check of the budget
	loading bool // the budget is checked after the entry that is being loaded
}

// restoresTooMuch reports whether the restored state would exceed the budget. It is larger in memory than in its files.
func (c *core) restoresTooMuch() bool {
	return c.options.RestoredBytes > c.account.SpillableLimit()/2 || c.options.WorkerBytes > c.options.Memory.SpillableLimit()/2
}

// onGrow fails the task if the state outgrows its share of required memory between two checks of the budget.
func (c *core) onGrow() {
	c.grown = true
	if growth := c.Footprint() - c.charged; !c.loading && growth >= minSpillBytes {
		must(c.account.Reserve(growth))
		c.charged += growth
	}
}

// charge brings the account up to date.
func (c *core) charge() {
	if footprint := c.Footprint(); footprint != c.charged {
		c.account.Charge(footprint - c.charged)
		c.charged = footprint
	}
	c.grown = false
}

// overBudget updates the account and reports whether the arena should be spilled.
func (c *core) overBudget() bool {
	c.charge()
	return c.charged >= c.where.MinSpillBytes && c.account.ShouldSpill()
}

// Reaccount moves the state's memory to the account of another job.
func (c *core) Reaccount(job *memory.Account) {
	c.account.Close()
	c.account = job.Child(memory.Operator, "state", 0)
	c.account.Charge(c.charged)
}

// load loads an entry, and then calls makeRoom if the arena has grown.
func (c *core) load(e state.Entry, load func(state.Entry) error, makeRoom func()) error {
	c.loading = true
	err := load(e)
	c.loading = false
	if err != nil || !c.grown {
		return err
	}
	return guard(makeRoom)
}

func (c *core) openDisk(o state.Options) *disk.Backend {
	store, err := c.where.Store()
	must(err)
	opened, err := store.Open(o)
	must(err)
	opened.CountIO(c.monitor)
	return opened
}

// must fails the task.
func must(err error) {
	if err != nil {
		panic(state.Failure{Err: err})
	}
}

// guard returns the failure of f as an error, for callers outside of a task.
func guard(f func()) (err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case state.Failure:
			err = r.Err
		default:
			panic(r)
		}
	}()
	f()
	return nil
}
