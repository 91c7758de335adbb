package runtime

import (
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/runtime/exchange/local"
	"github.com/weirstream/weir/platform/record/element"
)

const (
	// backlogSpeed is how many times faster than the clock a watermark must advance to indicate a backlog.
	backlogSpeed = 16
	// speedInterval is the shortest time over which that speed is measured.
	speedInterval = 50 * time.Millisecond
	// maxCatchUp is the longest expected time for which an input waits for the other.
	maxCatchUp = 5 * time.Second
	// maxInputStall is how long an input waits while the watermark of the other does not advance. The other may depend on
	// it, for example if both have the same source.
	maxInputStall = 100 * time.Millisecond
	// stallBackoff is how long no input waits after such a stall.
	stallBackoff = 2 * time.Second
)

// inputPacer keeps two inputs with a backlog close to each other in event time; see operator.InputAligner. It affects
// only how the inputs interleave. An input that follows the clock is not delayed, and delays no other.
type inputPacer struct {
	inputs   [2]pacedInput
	deadline time.Time // of the current wait, or zero
	resumes  time.Time // the end of the backoff
}

type pacedInput struct {
	element.Watermark
	speed     float64 // event time per processing time
	sampled   int64   // the watermark at sampledAt
	sampledAt time.Time
}

// advance records the watermark of an input.
func (p *inputPacer) advance(input int, w element.Watermark, now time.Time) {
	in := &p.inputs[input]
	if w.Time != in.Time {
		p.deadline = time.Time{}
	}
	in.Watermark = w
	switch elapsed := now.Sub(in.sampledAt); {
	case w.Status != element.Active || w.Time == element.MinTime || w.Time == element.MaxTime:
		*in = pacedInput{Watermark: w}
	case in.sampledAt.IsZero():
		in.sampled, in.sampledAt = w.Time, now
	case elapsed >= speedInterval:
		in.speed = (float64(w.Time) - float64(in.sampled)) / float64(elapsed.Microseconds())
		in.sampled, in.sampledAt = w.Time, now
	}
}

// delays reports whether the next element of an input should wait. If so, the caller must ask again later.
func (p *inputPacer) delays(input int, now time.Time) bool {
	in, other := &p.inputs[input], &p.inputs[1-input]
	lead := float64(in.Time) - float64(other.Time)
	switch {
	case lead <= 0:
		return false
	case min(in.speed, other.speed) < backlogSpeed, lead > other.speed*float64(maxCatchUp.Microseconds()), now.Before(p.resumes):
		p.deadline = time.Time{}
	case p.deadline.IsZero():
		p.deadline = now.Add(maxInputStall)
	case !now.Before(p.deadline):
		p.deadline, p.resumes = time.Time{}, now.Add(stallBackoff)
	}
	return !p.deadline.IsZero()
}

// newInputPacer returns nil unless the task aligns its inputs.
func (t *Task) newInputPacer() *inputPacer {
	if head, ok := t.chain.nodes[0].op.(operator.InputAligner); ok && head.AlignsInputs() && t.cycle == nil && len(t.chain.heads) == 2 {
		return new(inputPacer)
	}
	return nil
}

// paced reports whether the task can delay elements.
func (t *Task) paced() bool { return t.inputPacer != nil || t.leadLimit != nil }

// delays reports whether the pacer or the lead limit delays an element. A checkpoint does not wait for them.
func (t *Task) delays(m *local.Message) bool {
	if !t.paced() {
		return false
	}
	if _, aligning := t.aligner.Current(); aligning || t.trigger.ID > t.done {
		return false
	}
	if t.inputPacer != nil {
		return t.inputPacer.delays(t.spec.Inputs[m.Channel], time.Now())
	}
	return m.Element.Kind == element.KindBatch && t.leadLimit.delays(m.Channel)
}

// untilDelayedInput returns when to offer the delayed elements to the pacer again, or limit if that is shorter.
func (t *Task) untilDelayedInput(limit time.Duration) time.Duration {
	if t.paced() && t.braked {
		return min(limit, maxInputStall)
	}
	return limit
}
