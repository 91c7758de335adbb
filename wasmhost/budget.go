package wasmhost

// MemoryBudget is an optional interface of Imports. An instance reserves its linear memory from it before it grows.
type MemoryBudget interface {
	ReserveMemory(bytes int64) error
	ReleaseMemory(bytes int64)
}

// sharedBytes is how much of the memory that an instance has when it is opened requires no reservation. Most of it is
// untouched or shared with the module's image.
const sharedBytes = 32 << 20

// reserve extends the reservation to a new size of the memory.
func (m *memory) reserve(size uint64) error {
	if m.budget == nil || size <= m.unreserved+m.reserved {
		return nil
	}
	more := size - m.unreserved - m.reserved
	if err := m.budget.ReserveMemory(int64(more)); err != nil {
		m.rejected = err
		return err
	}
	m.reserved += more
	return nil
}

// BudgetError returns the error with which the MemoryBudget has rejected growth, if it has. The guest saw a failed
// allocation, so the results of its call depend on other users of the budget and must be discarded.
func (in *Instance) BudgetError() error { return in.memory.rejected }

// orBudgetError returns the cause of a failed start.
func (in *Instance) orBudgetError(err error) error {
	if in.memory.rejected != nil {
		return in.memory.rejected
	}
	return err
}
