package deploy

import (
	"cmp"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// DefaultRetain is the default number of checkpoints that are retained in addition to the last one.
const DefaultRetain = 2

// sleepsAfter returns the idle time after which a pipeline sleeps; 0 means never. An existing pipeline keeps its setting until
// its file changes.
func (d *definition) sleepsAfter() time.Duration {
	switch {
	case d.retained != nil:
		return time.Duration(d.retained.SleepMs) * time.Millisecond
	case d.old != nil && d.old.Current.Spec == d.spec:
		return time.Duration(d.old.Current.SleepMs) * time.Millisecond
	case d.compiled.SleepAfter != 0:
		return max(d.compiled.SleepAfter, 0)
	case d.compiled.Freshness != 0:
		return pipelinespec.LeastSleepAfter
	}
	return pipelinespec.DefaultSleepAfter
}

// settings returns the plan's revision without its graph.
func (p *plan) settings() catalog.Revision {
	delivery := catalog.AtLeastOnce
	if p.Guarantee == connector.ExactlyOnce {
		delivery = catalog.ExactlyOnce
	}
	cp := p.File.Checkpoint
	savepointMs := cp.SavepointInterval.Milliseconds()
	if cp.SavepointInterval == pipelinespec.NoLimit {
		savepointMs = -1
	}
	return catalog.Revision{
		SavepointIntervalMs: savepointMs, SavepointRetentionMs: cp.SavepointRetention.Milliseconds(),
		Spec: p.spec, Modules: slices.Clone(p.modules), Delivery: delivery,
		IntervalMs: cp.Interval.Milliseconds(), PauseMs: cp.MinPause.Milliseconds(), TimeoutMs: cp.Timeout.Milliseconds(),
		Retain: cmp.Or(cp.Retain, DefaultRetain), MaxRestart: p.File.MaxRestarts, SleepMs: p.sleep.Milliseconds(), Load: p.load(), Canary: p.canary,
		Freshness: p.freshness,
	}
}

// revision returns the plan's revision with a graph.
func (p *plan) revision(g storedGraph) catalog.Revision {
	r := p.settings()
	if r.Graph, r.Widths = g.digest, catalog.Widths(g.Graph); p.ownSlots != r.Slots() {
		r.FileSlots = p.ownSlots
	}
	return r
}
