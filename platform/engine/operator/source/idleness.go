package source

import (
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/element"
)

// Delays of the default idleness policy, in microseconds.
const (
	// adoptAfter is how long a split must be without records before it adopts the watermark of
	// other splits, and how old that watermark must be.
	adoptAfter = int64(10 * time.Second / time.Microsecond)
	// emptyAdoptAfter replaces adoptAfter for a split that has never had records. It is also how
	// long any split must have been fully read and any watermark must have been known, because a
	// reader's report may be slightly outdated.
	emptyAdoptAfter = int64(DefaultIdle / time.Microsecond)
	// silenceLimit is the running time without records after which a source becomes idle.
	silenceLimit = int64(time.Minute / time.Microsecond)
	// silenceSkew bounds how much the tasks of a source disagree about the length of a silence.
	silenceSkew = int64(5 * time.Second / time.Microsecond)
	// adoptEvery is how often a task checks for a watermark to adopt.
	adoptEvery = int64(100 * time.Millisecond / time.Microsecond)
)

// idleness is the default policy for splits without records. An explicit idle timeout replaces it.
//
// Marking a fully read split as idle is unsafe: when a burst arrives, the first split to deliver
// its part advances the watermark alone, and the rows of the other splits are late. Instead, a
// fully read split stays active and adopts the watermark that its source had reached adoptAfter
// ago, in any task. Rows that are written in event-time order cannot be behind that watermark,
// and an empty split delays results by no more than adoptAfter.
//
// A source in which all splits are silent has nothing to adopt. If the region has other sources,
// it holds them back for silenceLimit and then becomes idle. When records arrive again, its
// watermark stays in place for adoptAfter, so that all tasks and sources can become active first.
type idleness struct {
	region *operator.WatermarkTracker
	source *operator.SourceTracker
	// discovery is how long a record can exist before a reader looks for it. It extends every delay.
	discovery int64

	checked   int64  // when the splits last adopted a watermark
	ticked    int64  // when silence was last updated
	records   uint64 // the source's record count at that time
	silence   int64  // running time since any task read a record; checkpoints carry it over
	resumed   bool   // the silence began in an earlier attempt
	idleAt    int64  // the restored result of wakeAt
	holdUntil int64  // the watermark does not advance before this time
	idle      bool
}

// pollingSource is a source whose readers look for new records only at an interval.
type pollingSource interface{ PollInterval() time.Duration }

// newIdleness returns the policy for a task, or nil if the source does not use it.
func newIdleness(o *Operator, restored map[string]progress) *idleness {
	region := o.ctx.Watermarks
	if region == nil || region.Sources[o.ctx.Operator] == nil {
		return nil
	}
	source, now := region.Sources[o.ctx.Operator], o.ctx.Clock()
	discovery := int64(0)
	if s, ok := o.source.(pollingSource); ok {
		discovery = s.PollInterval().Microseconds()
	}
	silence, idleAt := silenceLimit+discovery, int64(0)
	for _, p := range restored {
		source.Advance(p.Watermark, p.Stored, now)
		silence, idleAt = min(silence, p.SilenceMs*1000), max(idleAt, p.IdleAt)
	}
	for _, s := range o.splits {
		if _, known := restored[s.id]; !known { // it has appeared since the checkpoint
			s.assume(source.Highest())
		}
	}
	o.tracker = source // also with an explicit timeout: other sources compare their progress with it
	if o.config.IdleMs != 0 {
		return nil
	}
	if len(restored) == 0 {
		silence = 0
	}
	for _, s := range o.splits {
		s.Idle, s.lastRecord = false, now
		if s.Stored != 0 {
			s.lastRecord = min(s.Stored, now)
		}
	}
	return &idleness{region: region, source: source, discovery: discovery, ticked: now, silence: silence, idleAt: idleAt, resumed: len(restored) > 0}
}

// merged reports whether the watermark of the source may be merged with that of another source.
func (p *idleness) merged() bool { return len(p.region.Sources) > 1 }

// maxSilence returns the silence after which the source stops holding back other sources.
func (p *idleness) maxSilence() int64 { return silenceLimit + p.discovery }

// observe updates the length of the silence. It must run before new rows are emitted.
func (p *idleness) observe(o *Operator, now int64) {
	p.silence = min(p.silence+max(now-p.ticked, 0), p.maxSilence())
	p.ticked = max(p.ticked, now)
	records := p.source.Records()
	if records == p.records {
		return
	}
	if p.merged() && p.silence >= p.maxSilence()-silenceSkew {
		p.holdUntil = now + adoptAfter
		for _, s := range o.splits {
			s.assume(p.region.Highest())
		}
		if p.region.ChainedTimeOperators { // the watermark can have passed the results of rows that were buffered
			p.region.NoteOverdue(p.region.Highest())
		}
	}
	p.records, p.silence, p.resumed, p.idle = records, 0, false, false
}

// update lets quiet splits adopt a watermark and decides whether the task is idle.
func (p *idleness) update(o *Operator, now int64) {
	p.observe(o, now)
	if now-p.checked < adoptEvery {
		return
	}
	p.checked = now
	unreachable := o.ctx.Meter.Away.Load() != nil
	quiet := true
	for _, s := range o.splits {
		if s.Ended {
			continue
		}
		if unreachable && s.drainedAt != 0 {
			// Records may be waiting where the reader cannot see them.
			s.drainedAt, s.lastRecord, s.confirmed = now, now, 0
		}
		delay := adoptAfter + p.discovery
		if s.Watermark == element.MinTime {
			delay = emptyAdoptAfter + p.discovery
		} else if now-s.lastRecord < delay {
			quiet = false
			continue
		}
		if !s.caughtUp(now) {
			quiet = false
			continue
		}
		// The age of a record counts only up to the reader's last report. After that the reader may
		// have been cut off, so a watermark must have been known here for the whole delay.
		w := max(p.source.Settled(now-delay, now), p.source.Settled(now-emptyAdoptAfter, s.confirmed-delay))
		if w > s.effective() {
			s.Adopted = &w
		}
	}
	if quiet && p.idleAt != 0 && now >= p.idleAt && p.region.Records() == 0 { // nothing has arrived during the sleep
		p.silence = p.maxSilence()
	}
	p.idle = p.merged() && quiet && p.silence >= p.maxSilence()
}

// watermark returns the watermark of the task.
func (p *idleness) watermark(o *Operator) element.Watermark {
	w := element.Watermark{Time: o.passed.Time}
	if p.ticked < p.holdUntil {
		return w
	}
	least := element.MaxTime
	for _, s := range o.splits {
		if !s.Ended {
			least = min(least, s.effective())
		}
	}
	w.Time = max(w.Time, least)
	if p.idle {
		w.Status = element.Idle
	}
	return w
}

// pending reports whether the task's watermark will advance without further records.
func (p *idleness) pending(o *Operator) bool {
	if p.ticked < p.holdUntil {
		return true
	}
	highest := p.source.Highest()
	for _, s := range o.splits {
		if !s.Ended && s.drainedAt != 0 && s.effective() < highest {
			return true
		}
	}
	return false
}

// behind reports whether another source is ahead of this one, and results depend on that.
func (p *idleness) behind() bool {
	return p.region.TimeOperators && p.region.Ahead(p.source.Highest())
}

// blocking reports whether the source holds back results that its becoming idle will release.
func (p *idleness) blocking() bool { return p.silence < p.maxSilence() && p.behind() }

// resting reports whether the pipeline may sleep. A pipeline that sleeps while the source is
// blocking is woken later (see wakeAt). The sleep counts as silence only if no source has new records.
func (p *idleness) resting(o *Operator) bool {
	return !p.pending(o) && (!p.resumed || p.region.Records() > 0 || !p.blocking())
}

// wakeAt returns when a sleeping pipeline must run again, or 0 if only records need to wake it.
func (p *idleness) wakeAt(now int64) int64 {
	if !p.blocking() {
		return 0
	}
	return now + p.maxSilence()
}

// caughtUp reports whether the split has been fully read for long enough to rely on it.
func (s *split) caughtUp(now int64) bool {
	return s.drainedAt != 0 && now-s.drainedAt >= emptyAdoptAfter && !s.waiting() && !s.uncommitted
}

// effective returns the split's own watermark, or the adopted one while it has no records.
func (s *split) effective() int64 {
	if s.Adopted != nil {
		return max(s.Watermark, *s.Adopted)
	}
	return s.Watermark
}
