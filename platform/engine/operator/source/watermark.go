package source

import (
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
)

// passWatermark emits the merged watermark if it has changed. The end of all splits is signaled by the end of input instead.
func (o *Operator) passWatermark() error {
	w := o.merger.Current()
	if len(o.splits) == 0 {
		if !o.growth.open() {
			return nil
		}
		w.Status = element.Idle
	} else if o.idleness != nil && w.Status != element.Finished {
		w = o.idleness.watermark(o)
	} else if w.Status == element.Active && o.idleAtBounds() {
		w.Status = element.Idle
	}
	if w = o.resume.limit(o, o.writers.limit(o, w)); w == o.passed || w.Status == element.Finished {
		return nil
	}
	o.passed = w
	return o.ctx.Output.Watermark(w)
}

// idleAt returns when a split becomes idle, or false if it will not become idle or already is.
func (o *Operator) idleAt(s *split) (int64, bool) {
	if s.Ended || s.Idle || s.drainedAt == 0 || s.waiting() || o.config.IdleMs == NeverIdle {
		return 0, false
	}
	after := o.config.IdleMs * 1000
	if after <= 0 {
		after = DefaultIdle.Microseconds()
	}
	return s.drainedAt + after, true
}

// NextTimer returns the time at which the next split becomes idle, so that windows fire and the job can sleep without
// waiting for the task's regular timer check.
func (o *Operator) NextTimer(_, next int64) int64 {
	if o.drained || o.declared != nil && o.declared.clock {
		return next
	}
	if p := o.idleness; p != nil {
		if p.pending(o) {
			return min(next, p.checked+adoptEvery)
		}
		return next
	}
	if o.resume.until != 0 {
		next = min(next, o.resume.until)
	}
	for _, s := range o.splits {
		if at, tires := o.idleAt(s); tires {
			next = min(next, at)
		}
	}
	return next
}

// markIdle finds the splits that have been drained for long. A split with a
// backlog is never idle, however slow it is.
func (o *Operator) markIdle(now int64) error {
	if o.declared != nil && o.declared.clock {
		o.tick(now)
		return nil
	}
	if o.idleness != nil {
		o.idleness.update(o, now)
		return o.passWatermark()
	}
	for i, s := range o.splits {
		if at, tires := o.idleAt(s); !tires || now < at {
			continue
		}
		s.Idle = true
		o.merger.Update(i, element.Watermark{Time: s.Watermark, Status: element.Idle})
	}
	return nil
}

// CanSleep reports whether every split has ended, or is idle and watched for new records.
func (o *Operator) CanSleep() bool {
	if o.declared != nil && o.declared.clock && !o.Done() {
		return false // processing-time windows end even without records
	}
	if !o.writers.resting(o) && !o.Done() {
		return false
	}
	switch o.merger.Current().Status {
	case element.Finished:
		return true
	case element.Idle:
		return o.passed.Status == element.Idle && o.watched() // the watermark may still be held
	}
	if len(o.splits) == 0 {
		return true
	}
	if o.idleness == nil && o.config.IdleMs != NeverIdle {
		return false
	}
	now := o.ctx.Clock()
	for _, s := range o.splits {
		if !s.Ended && !s.caughtUp(now) {
			return false
		}
	}
	return (o.idleness == nil || o.idleness.resting(o)) && o.watched()
}

// watched reports whether new records wake a sleeping pipeline.
func (o *Operator) watched() bool {
	s, ok := o.source.(connector.Watched)
	return ok && s.Watched()
}

// advance raises the split's watermark for a row that is being emitted.
func (s *split) advance(watermark int64) {
	switch {
	case !s.unordered && !s.partial:
		s.Watermark = max(s.Watermark, watermark)
	case s.Deferred == nil:
		s.Deferred = new(watermark)
	default:
		*s.Deferred = max(*s.Deferred, watermark)
	}
}

// applyDeferred advances the watermark of a fully read split to what its unordered rows have reached.
func (o *Operator) applyDeferred(s *split, stored, now int64) {
	if s.Deferred == nil {
		return
	}
	s.Watermark, s.Deferred = max(s.Watermark, *s.Deferred), nil
	if o.tracker != nil {
		o.tracker.Advance(s.Watermark, stored, now)
	}
}
