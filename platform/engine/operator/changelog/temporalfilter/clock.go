package temporalfilter

import (
	"fmt"
	"sort"
	"strconv"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// The clock is an input of the filter, and a checkpoint records how far it has been applied. A backfill stops its copy of the
// previous query at that time, just as it stops its sources at the recorded offsets, and so reproduces exactly the rows that the
// original pipeline has written.

// ItemClock is the kind of the item with the time at which a task's result is valid.
const ItemClock = "filter-clock"

// Clock is the time of the key groups up to LastGroup, in microseconds.
type Clock struct {
	LastGroup uint8 `json:"last_group"`
	Time      int64 `json:"time"`
}

// TimeOf decodes an ItemClock.
func TimeOf(item snapshot.Item) (int64, error) {
	if len(item.Data) != 1 {
		return 0, fmt.Errorf("expected one state entry, got %d", len(item.Data))
	}
	return strconv.ParseInt(string(item.Data[0]), 10, 64)
}

func (o *Operator) clockItem() snapshot.Item {
	return snapshot.Item{Kind: ItemClock, Key: strconv.Itoa(o.ctx.Task), Data: [][]byte{strconv.AppendInt(nil, o.applied, 10)}}
}

// stoppedClock contains the times of Config.Until.
type stoppedClock struct {
	clocks []Clock
	latest int64
}

func newStoppedClock(clocks []Clock) *stoppedClock {
	if len(clocks) == 0 {
		return nil
	}
	c := &stoppedClock{clocks: clocks}
	for _, clock := range clocks {
		c.latest = max(c.latest, clock.Time)
	}
	return c
}

// timeOf returns the current time of a key. c can be nil.
func (c *stoppedClock) timeOf(s state.Backend, slot state.Slot, now int64) int64 {
	if c == nil {
		return now
	}
	_, hash := s.Key(slot)
	return c.clocks[sort.Search(len(c.clocks)-1, func(i int) bool { return c.clocks[i].LastGroup >= key.Group(hash) })].Time
}

// timerKind returns the kind of the filter's timers. With a stopped clock, processing-time timers would stay overdue and keep
// the task busy.
func (c *stoppedClock) timerKind() state.TimerKind {
	if c == nil {
		return state.ProcessingTime
	}
	return state.EventTime
}
