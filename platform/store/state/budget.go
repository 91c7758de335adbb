package state

import "github.com/weirstream/weir/platform/base/memory"

// Budgeted is an optional interface for backends that keep their memory within a budget.
type Budgeted interface {
	// MakeRoom declares that no slots or rows are in use, and invalidates them as Advance does. It costs next to nothing
	// unless the state has grown.
	MakeRoom()
}

// Reaccounter is an optional interface for backends that can be loaded before their job starts.
type Reaccounter interface {
	// Reaccount replaces Options.Memory.
	Reaccount(job *memory.Account)
}

// MakeRoom calls the backend's MakeRoom, if it has one. Call it between the steps of a loop that can touch any number
// of keys.
func MakeRoom(b Backend) {
	if budgeted, ok := b.(Budgeted); ok {
		budgeted.MakeRoom()
	}
}

// SpillablePanes are panes that can be larger than memory.
type SpillablePanes interface {
	// Spilled reports whether rows of any of the panes are on disk.
	Spilled(panes []int64) bool
	// Partitions divides the keys of the panes into parts that fit in memory, and visits a read-only copy of each part.
	// It requires that Spilled is true.
	Partitions(panes []int64, visit func(Panes) error) error
}
