package aggfunc

import "github.com/weirstream/weir/platform/base/memory"

const (
	// unreservedBytes of results require no reservation.
	unreservedBytes = 4 << 20
	// copiesPerResult allows for the collected values, a builder that grows by copying, and the emitted batch.
	copiesPerResult = 4
	// valueOverhead is the memory of a collected value beyond its bytes.
	valueOverhead = 16
)

// resultMemory reserves memory for results that grow with their groups, such as those of LISTAGG and ARRAY_AGG. It keeps
// the largest reservation, as the output builder keeps its capacity.
type resultMemory struct {
	account  *memory.Account
	reserved int
}

// SetMemory sets the account from which large results are reserved.
func (s *Set) SetMemory(a *memory.Account) { s.results.account = a }

// reserve makes room for results of the given size.
func (r *resultMemory) reserve(size int) error {
	if r == nil || size <= r.reserved+unreservedBytes {
		return nil
	}
	if err := r.account.Reserve(int64(copiesPerResult * (size - r.reserved))); err != nil {
		return err
	}
	r.reserved = size
	return nil
}
