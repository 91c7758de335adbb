package sink

import (
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
)

// Limits of the output that a task buffers between two barriers. The task can hold three epochs at once: one that is
// open, one that waits for its commit, and one that is being published.
const (
	minBufferBytes = 4 << 20
	maxBufferBytes = 128 << 20
	// bufferShare is the ratio of the memory that the operator could reserve to its buffer limit.
	bufferShare = 8
	// chargeStep is the granularity of memory accounting, which takes a process-wide lock.
	chargeStep = 256 << 10
)

// The shortest intervals between on-demand checkpoints.
const (
	// transactionInterval applies to external systems such as Kafka and databases.
	transactionInterval = 100 * time.Millisecond
	// fileInterval applies to writers whose open files are copied into each checkpoint.
	fileInterval = time.Second
)

// backpressure is the state with which a task bounds its buffered output.
type backpressure struct {
	onDemand    bool   // any output requests a checkpoint
	lastBarrier uint64 // or the restored checkpoint
	spilledSize int    // of the open epoch, as the writers counted it
	charged     int    // to the memory account, for the open epoch
	paused      bool
	trickle     trickle
}

// declareInterval tells the coordinator how often the writer can commit.
func (o *Operator) declareInterval() {
	if o.config.Guarantee != connector.ExactlyOnce {
		return
	}
	_, buffers := o.writer.(connector.Buffer)
	switch {
	case o.writerHooks.CommitsCheaply || connector.WriterHooksOf(o.direct).CommitsCheaply:
		o.onDemand = true
	case o.writerHooks.Ripe != nil:
		o.ctx.Checkpoints.RequireInterval(fileInterval)
	case buffers:
		o.onDemand = true
		o.ctx.Checkpoints.RequireInterval(transactionInterval)
	}
}

// regulate runs after each write. It requests a checkpoint at half of the buffer limit, pauses the sources at three
// quarters, and spills at the limit, which only output that does not come from the sources can reach. The lock is held.
func (o *Operator) regulate(rows int) error {
	if o.onDemand {
		o.requestCheckpoint(rows)
	}
	buffered := bufferedBy(o.writer) + bufferedBy(o.letters.writer)
	if buffered-o.charged >= chargeStep || buffered < o.charged {
		o.charge(buffered)
	}
	epoch := buffered + o.spilledSize
	if o.deps.BufferBytes == 0 && epoch < minBufferBytes/2 {
		return nil
	}
	limit := o.bufferLimit()
	if o.config.Guarantee == connector.AtLeastOnce {
		if buffered < limit {
			return nil
		}
		o.charge(0)
		return o.flush()
	}
	if epoch >= limit/2 {
		o.ctx.Checkpoints.Request(operator.CheckpointRequest{After: o.lastBarrier, Urgent: true})
	}
	if epoch >= limit-limit/4 {
		o.ctx.Checkpoints.SetPause(&o.paused, true)
	}
	if buffered < limit || o.ctx.OutputStore == nil { // the memory account limits a job without checkpoints
		return nil
	}
	o.spilledSize += buffered
	defer o.charge(0)
	return o.spill()
}

// beginEpoch resets the accounting after a barrier. The committer accounts for prepared output. The lock is held.
func (o *Operator) beginEpoch(barrier uint64) {
	o.lastBarrier, o.spilled, o.spilledSize = barrier, nil, 0
	o.trickle.reset()
	o.charge(0)
	o.ctx.Checkpoints.SetPause(&o.paused, false)
}

func (o *Operator) charge(bytes int) {
	if bytes != o.charged {
		o.ctx.Memory.Charge(int64(bytes - o.charged))
		o.charged = bytes
	}
}

// bufferLimit returns how much output the task can keep in memory for the open epoch.
func (o *Operator) bufferLimit() int {
	if o.deps.BufferBytes > 0 {
		return o.deps.BufferBytes
	}
	if o.ctx.Memory.ShouldSpill() {
		return minBufferBytes
	}
	available := o.ctx.Memory.Usage().Limit
	if available == 0 {
		return maxBufferBytes
	}
	return int(min(max(available/bufferShare, minBufferBytes), maxBufferBytes))
}

func bufferedBy(w connector.Writer) int {
	if b, ok := w.(connector.Buffer); ok {
		return b.Buffered()
	}
	return 0
}
