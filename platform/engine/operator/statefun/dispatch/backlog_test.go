package dispatch

import (
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/element"
)

func TestTheHorizonFollowsABacklog(t *testing.T) {
	const second = int64(time.Second / time.Microsecond)
	o := &Operator{backlog: newBacklog(100 * second)}
	expect := func(when string, now, want int64) {
		t.Helper()
		if got := o.Horizon(now * second); got != want {
			t.Errorf("%s: the horizon is %d, want %d", when, got, want)
		}
	}
	expect("at the start", 101, element.MinTime)
	o.backlog.observe(50*second, 101*second)
	o.backlog.advance(element.Watermark{Time: 50 * second}, 101*second)
	expect("during the backlog", 102, 50*second)
	o.backlog.advance(element.Watermark{Time: 50 * second, Status: element.Idle}, 102*second)
	expect("when the sources are idle", 103, 103*second)
	o.backlog.observe(104*second, 104*second)
	o.backlog.advance(element.Watermark{Time: 104 * second}, 104*second)
	expect("after a fresh message", 105, 105*second)
	o.backlog.observe(105*second, 110*second)
	expect("after a stale message", 110, 104*second)
	o.backlog.advance(element.Watermark{Time: 110 * second}, 110*second)
	expect("when the watermark has caught up", 111, 111*second)
	for now := int64(200); now <= 1000; now += 10 {
		o.backlog.observe(0, now*second)
	}
	expect("when messages are always stale", 1000, 400*second)
	expect("when they have stopped", 1030, 1030*second)
}
