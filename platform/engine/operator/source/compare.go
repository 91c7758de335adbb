package source

import (
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/element"
)

// compareEvery is how often a task compares the progress of its splits, in microseconds.
const compareEvery = 500_000

// compare reports which split holds back the watermark, and which has the largest backlog.
func (o *Operator) compare(now int64) {
	if now-o.compared < compareEvery {
		return
	}
	o.compared = now
	s := operator.Splits{Ahead: element.MinTime}
	var slow *split
	rests := int64(0)
	for _, one := range o.splits {
		if one.Ended {
			continue
		}
		o.warnOfPendingUpdates(one, now)
		s.Reads++
		s.Ahead = max(s.Ahead, one.effective())
		if lag := one.lag(); lag > s.BehindLag {
			s.Behind, s.BehindLag = one.id, lag
		}
		rests = max(rests, one.drainedAt)
		if !one.Idle && (slow == nil || one.effective() < slow.effective()) {
			slow = one
		}
	}
	s.Drained = rests
	if slow != nil {
		s.Slow, s.SlowAt, s.Drained = slow.id, slow.effective(), slow.drainedAt
	}
	o.warnOfOpenTransaction(now)
	if p := o.idleness; p != nil && s.Reads > 0 { // a source that has finished is not idle
		idle := p.idle && o.passed.Status == element.Idle // a writer can keep it active
		s.Idle, s.Blocking = idle && p.behind(), p.silence >= emptyAdoptAfter && p.blocking()
		if idle {
			s.Slow = ""
		}
	}
	if before := o.ctx.Meter.Splits.Load(); before == nil || *before != s {
		o.ctx.Meter.Splits.Store(&s)
	}
}
