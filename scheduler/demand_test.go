package scheduler

import (
	"fmt"
	"testing"
)

func TestTheCheckpointsOfManyBusyJobsAreSpreadOut(t *testing.T) {
	const jobs, paced = 100, 625 * millisecond // 100 * 2.5 ms / 20% of 2 CPUs
	c := New()
	c.OnDemand(2)
	c.busy = jobs
	var sum int64
	perTick := map[int64]int{}
	for i := range jobs {
		interval := c.pacedInterval(&job{uid: fmt.Sprint("p", i)})
		sum += interval
		if perTick[interval/(25*millisecond)]++; perTick[interval/(25*millisecond)] > jobs/4 || interval < paced*3/4 || interval > paced*5/4 {
			t.Fatalf("job %d has an interval of %d us; jobs per tick: %v", i, interval, perTick)
		}
	}
	if mean := sum / jobs; mean < paced*95/100 || mean > paced*105/100 {
		t.Errorf("the mean interval is %d us, want about %d", mean, paced)
	}
}
