package embednats

import "testing"

func TestStorageLimit(t *testing.T) {
	const gib = 1 << 30
	for _, c := range []struct{ total, available, want int64 }{
		{100 * gib, 80 * gib, 70 * gib},
		{1000 * gib, 500 * gib, 480 * gib},
		{1000 * gib, 16 * gib, 8 * gib},
		{1000 * gib, 0, 1},
	} {
		if got := storageLimit(c.total, c.available); got != c.want {
			t.Errorf("%d of %d bytes available: limit %d, want %d", c.available, c.total, got, c.want)
		}
	}
}
