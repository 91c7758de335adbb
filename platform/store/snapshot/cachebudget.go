package snapshot

import "github.com/weirstream/weir/platform/base/memory"

// cacheStep is the granularity of a cache's reservation.
const cacheStep = 256 << 10

// NewReservedCache returns a cache of at most limit bytes that reserves its contents from an account, and stops growing
// when the account has no room for memory that can be spilled.
func NewReservedCache(limit int, account *memory.Account) *Cache {
	return &Cache{limit: limit, account: account}
}

// settle adapts the reservation to the contents, or else the contents to the reservation. The lock is held.
func (c *Cache) settle() {
	if c.account == nil {
		return
	}
	required := (c.bytes + cacheStep - 1) / cacheStep * cacheStep
	switch {
	case required == 0 || required < c.reserved-cacheStep:
		c.account.Release(int64(c.reserved - required))
	case required <= c.reserved:
		return
	case !c.account.ReserveSpillable(int64(required - c.reserved)):
		c.shrink(c.reserved)
		return
	}
	c.reserved = required
}
