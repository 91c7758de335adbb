package metamorphic

import (
	"slices"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/changelog/temporalfilter"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/worker/workertest"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
)

// idleTime is long enough for a source without records to become idle.
const idleTime = 80 * time.Second

// finish ends the input just after a tick, and compares the results.
func (r *workerRun) finish() (f *failure) {
	if r.closeTopics(false); r.c.Options.Quiet {
		time.Sleep(idleTime)
	}
	// A source that a full sink has paused for a minute holds its watermark when it resumes, so that fewer rows are late.
	if o := r.c.Options; o.Idleness && o.SinkRows > 0 && slices.ContainsFunc(r.c.Tables, func(t model.Table) bool { return t.Late }) {
		if f = r.drain(); f != nil {
			return f
		}
	}
	r.publish(r.c.SentinelEvents())
	time.Sleep(time.Until(r.lastTick().Add(time.Second)))
	if r.c.Options.Sentinels {
		if f = r.settle(r.compare); f != nil {
			return f
		}
		return r.deleteAllRows()
	}
	r.closeTopics(true)
	for start := time.Now(); r.endRequiresCheckpoints() && !r.Heard().Ended && time.Since(start) < stallTimeout; {
		if f = r.drain(); f != nil {
			return f
		}
	}
	if f = r.await("the end of the input", func(h workertest.Heard) bool { return h.Ended }); f == nil && !r.Ephemeral {
		f = r.checkpoint(true)
	}
	if f != nil {
		return f
	}
	return r.compare()
}

// endRequiresCheckpoints reports whether a full sink or a request to an endpoint can wait for a checkpoint.
func (r *workerRun) endRequiresCheckpoints() bool {
	for _, o := range r.graph.Operators() {
		if registry.Awaits(o) && !r.Ephemeral {
			return true
		}
	}
	return r.c.Options.SinkRows > 0
}

// lastTick returns when the input ends. If a temporal filter outlasts its input, the job can end only after its last timer.
func (r *workerRun) lastTick() time.Time {
	for _, config := range physical.Nodes[temporalfilter.Config](r.graph) {
		if config.OutlastsInput && !r.c.Options.Sentinels {
			return scenario.Start.Add(10 * scenario.Tick)
		}
	}
	return scenario.Start.Add(3 * scenario.Tick)
}

// settle waits until a check passes twice in a row, which is required while the input has no end.
func (r *workerRun) settle(check func() *failure) (f *failure) {
	for start, matches := time.Now(), 0; matches < 2; time.Sleep(time.Second) {
		if f = r.drain(); f != nil {
			return f
		}
		if f = check(); f == nil {
			matches++
		} else if matches > 0 || time.Since(start) > scenario.Tick/2 {
			return f
		}
	}
	return nil
}
