package jetstream

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

// A cached end is never after the stream's end, and never before a message that this process has published.
func TestTheCachedEndAgreesWithTheStream(t *testing.T) {
	r, hits := rand.New(rand.NewPCG(testseed.Next(t), 0)), 0
	var c endCache
	var end, acknowledged uint64
	var late []func() // responses that have not arrived yet
	for step := range 20_000 {
		switch n, action := 1+r.IntN(3), r.IntN(100); {
		case action == 0: // another client
			end++
		case action == 1: // a lost acknowledgement
			end += uint64(n)
			c.published(n, 0, errors.New("timeout"))
		case action < 20:
			end += uint64(n)
			sequence := end
			late = append(late, func() {
				c.published(n, sequence, nil)
				acknowledged = max(acknowledged, sequence)
			})
		case action < 30:
			if s, ok := c.get(); !ok {
				s.last = end
				late = append(late, func() { c.observe(s) })
			} else if hits++; s.last > end || s.last < acknowledged {
				t.Fatalf("step %d: the cached end is %d, want %d to %d", step, s.last, acknowledged, end)
			}
		case len(late) > 0:
			i := r.IntN(len(late))
			late[i]()
			late = append(late[:i], late[i+1:]...)
		}
	}
	if hits < 500 {
		t.Errorf("the cache answered %d of about 2000 requests", hits)
	}
}
