package worker

import (
	"slices"
	"time"

	"github.com/weirstream/weir/platform/store/snapshot"
)

// A source is catching up if its oldest unread record has waited for catchUpLag. Frequent checkpoints would then reduce
// throughput without reducing latency, so they are taken at most once per catchUpInterval.
const (
	catchUpLag      = time.Second
	catchUpInterval = time.Second
)

// spillingInterval applies while the changes of every second exceed memory. They are then written to temporary files in any
// case, and larger checkpoints require less compaction.
const spillingInterval = 4 * time.Second

// bulkLoadInterval applies while a CDC source reads one large transaction after another. A checkpoint for each of them, and
// the compaction of its segments, would take several times as much CPU time as their rows.
const bulkLoadInterval = 500 * time.Millisecond

// expensiveSinkInterval is the minimum interval of sinks such as files and Iceberg, which write objects for each commit.
const expensiveSinkInterval = time.Second

// minInterval returns the shortest interval between on-demand checkpoints that suits the tasks on this worker, and whether
// it also postpones periodic ones.
func (j *Job) minInterval(part *snapshot.Part, ops []snapshot.OperatorSnapshot) (_ time.Duration, postpones bool) {
	interval := max(j.control.MinInterval(), j.compactor.minInterval())
	if part.Overflowed || j.control.MinInterval() >= expensiveSinkInterval {
		interval = max(interval, j.options.BucketInterval)
	}
	if slices.ContainsFunc(ops, spillsConstantly) {
		return max(interval, spillingInterval), true
	}
	behind := j.options.Clock().Add(-catchUpLag).UnixMicro()
	for _, t := range j.Tasks() {
		meter := t.Meters()[0]
		if since := meter.LagSince.Load(); since != 0 && since < behind {
			return max(interval, catchUpInterval), false
		}
		if meter.BulkLoad.Load() {
			interval = max(interval, bulkLoadInterval)
		}
	}
	return interval, false
}

func spillsConstantly(op snapshot.OperatorSnapshot) bool {
	f, follows := op.Keyed.(snapshot.Follower)
	return follows && f.SpillsConstantly()
}
