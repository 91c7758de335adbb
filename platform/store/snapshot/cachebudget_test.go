package snapshot

import (
	"testing"

	"github.com/weirstream/weir/platform/base/memory"
)

func TestAReservedCacheStaysWithinItsAccount(t *testing.T) {
	const limit = 4 << 20
	account := memory.NewRoot(limit)
	cache, x := NewReservedCache(64<<20, account), new(segmentIndex)
	for page := range int32(1000) {
		cache.put(x, cacheKey{0, page}, &cacheItem{raw: make([]byte, 16<<10)})
		if used := account.Used(); int64(cache.bytes) > used || used > limit {
			t.Fatalf("%d bytes are cached, and %d reserved", cache.bytes, used)
		}
	}
	if cache.bytes < limit/2 {
		t.Errorf("only %d bytes are cached", cache.bytes)
	}
	if cache.evict(x); account.Used() != 0 {
		t.Errorf("%d bytes remain reserved", account.Used())
	}
}
