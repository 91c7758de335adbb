package source

import (
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/element"
)

// maxResumeHold limits the hold of a job that takes checkpoints rarely or never, in microseconds.
const maxResumeHold = int64(2 * time.Second / time.Microsecond)

// resumeHold keeps the watermark in place when a task resumes after an explicit idle timeout. The default policy has a
// longer hold of its own; see idleness.
//
// An operator ignores an idle input. If the task's output reaches the operator by several paths, a new watermark on one
// path would make the rows late on another path that still counts as idle. The watermark therefore advances only after
// the next barrier. Barriers are aligned, so the operator has by then received the active status on every path.
type resumeHold struct {
	until       int64 // 0 if the watermark is not held
	lastBarrier uint64
}

// limit returns the watermark to emit in place of w.
func (h *resumeHold) limit(o *Operator, w element.Watermark) element.Watermark {
	if o.passed.Status == element.Idle && w.Status == element.Active && o.config.IdleMs > 0 && o.tracker != nil && o.ctx.Watermarks.ParallelPaths {
		h.until = o.ctx.Clock() + maxResumeHold
		o.ctx.Checkpoints.Request(operator.CheckpointRequest{After: max(h.lastBarrier, o.ctx.RestoredFrom)})
	}
	if h.until == 0 || w.Status == element.Finished || o.ctx.Clock() >= h.until {
		h.until = 0
		return w
	}
	return element.Watermark{Time: o.passed.Time}
}

// barrier ends the hold. The next poll emits the watermark.
func (h *resumeHold) barrier(o *Operator, id uint64) {
	if h.lastBarrier = id; h.until != 0 {
		h.until = 0
		o.ctx.Wake()
	}
}
