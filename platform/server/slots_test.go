package server

import "testing"

func TestDefaultSlotsFollowMemoryAndCPUs(t *testing.T) {
	for _, c := range []struct{ mib, cpus, want int }{{256, 2, 64}, {1024, 2, 128}, {65536, 2, 1024}, {65536, 64, 4096}} {
		if got := defaultSlots(int64(c.mib)<<20, c.cpus); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
