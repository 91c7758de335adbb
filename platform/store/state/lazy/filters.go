package lazy

import "github.com/weirstream/weir/platform/store/snapshot"

// The segment filters of all tasks of an operator use at most one part in filterShare of the pipeline's memory.
const filterShare = 32

// reserveFilters enables as many filters of the first reader as fit in memory.
func (b *Backend) reserveFilters(r *snapshot.Reader) {
	account, g := b.options.Memory, b.options.Groups
	limit := account.Capacity() / filterShare / (snapshot.MaxGroup + 1) * int64(g.Last-g.First+1)
	r.UseFilters(func(bytes int64) bool {
		if b.filterBytes.Load()+bytes > limit || !account.ReserveSpillable(bytes) {
			return false
		}
		b.filterBytes.Add(bytes)
		return true
	})
}

// transferFilters lets a reader use the reservation of the reader that it replaces.
func (b *Backend) transferFilters(r *snapshot.Reader) {
	left := b.filterBytes.Load()
	r.UseFilters(func(bytes int64) bool {
		left -= bytes
		return left >= 0
	})
}

func (b *Backend) releaseFilters() { b.options.Memory.Release(b.filterBytes.Swap(0)) }
