package wasmhost

import (
	"strconv"
	"testing"
	"time"
)

// readAtOpen starts an instance and returns the value that the guest read in weir_open.
func readAtOpen(t *testing.T, o *Opening) string {
	t.Helper()
	in, handle := o.must(t)
	out, err := call(t.Context(), in, handle, text(15, 0, ""), CallOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

func TestInstancesDoNotShareTheRandomValuesOfOpen(t *testing.T) {
	o := opening(t, newHost(t, Options{}), buildGoGuest(t), "a", "entropy")
	if first, second := readAtOpen(t, o), readAtOpen(t, o); first == second {
		t.Errorf("both instances read %q", first)
	}
}

func TestAnImageThatContainsTheTimeExpires(t *testing.T) {
	h := newHost(t, Options{})
	o := opening(t, h, buildGoGuest(t), "a", "clock")
	for range 2 {
		before := time.Now().UnixMicro()
		got, err := strconv.ParseInt(readAtOpen(t, o), 10, 64)
		if after := time.Now().UnixMicro(); err != nil || got < before || got > after {
			t.Fatalf("the guest read the time %d (%v), expected %d to %d", got, err, before, after)
		}
		im := h.images.kept[o.key].Value.(*image)
		if im.expires.IsZero() {
			t.Fatal("the image never expires")
		}
		im.expires = im.expires.Add(-maxClockAge)
	}
}
