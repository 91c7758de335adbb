package runtime

import (
	"maps"

	"github.com/weirstream/weir/platform/engine/operator/support/omissions"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// Omissions is the starting point of a task's counts for one operator.
type Omissions struct {
	Restored omissions.Tally
	// Results returns the IDs of the views and sinks that depend on the operator.
	Results func() []string
}

// omissionCounter derives the checkpointed counts of a node from its meter, so that rows cost nothing extra.
type omissionCounter struct {
	Omissions
	opened    int64
	retracted uint64
	renamed   omissions.Counts // the part of the meter that Restored contains under previous IDs
}

// gapCounter is implemented by sources that record skipped input in their state.
type gapCounter interface{ SplitsWithGaps() uint64 }

func (t *Task) restoreOmissions(n *node) (err error) {
	if t.services.Omissions != nil {
		n.omitted.opened = sinceMicros(t.services.Clock())
		n.omitted.Omissions, err = t.services.Omissions(n.spec.ID, t.id.Index)
	}
	return err
}

func (n *node) meteredOmissions() omissions.Counts {
	return omissions.Counts{Rejected: n.meter.DeadLetters.Load(), Retracted: n.omitted.retracted, Late: n.meter.LateRecords.Load(), Gaps: n.meter.InputGaps.Load()}
}

// tally returns the restored counts plus c, which is a reading of the meter.
func (n *node) tally(c omissions.Counts) omissions.Tally {
	o := &n.omitted
	if c == o.renamed || o.Results == nil {
		return o.Restored
	}
	c.Rejected -= o.renamed.Rejected
	c.Retracted -= o.renamed.Retracted
	c.Late -= o.renamed.Late
	c.Gaps -= o.renamed.Gaps
	sum := omissions.Tally{}
	maps.Copy(sum, o.Restored)
	sum.Add(n.spec.ID, omissions.Entry{Counts: c, Kind: n.spec.Kind, Since: o.opened, Results: o.Results()})
	return sum
}

// sealOmissions keeps the counts so far under the node's current ID, which its dead letters contain.
func (n *node) sealOmissions() {
	c := n.meteredOmissions()
	n.omitted.Restored = n.tally(c)
	n.omitted.renamed = c
}

// appendOmissions adds the node's counts, if it has any, to the items of its snapshot.
func (n *node) appendOmissions(items []snapshot.Item, task int) []snapshot.Item {
	c := n.meteredOmissions()
	if source, ok := n.op.(gapCounter); ok {
		c.SplitsWithGaps = source.SplitsWithGaps()
	}
	if t := n.tally(c); len(t) > 0 {
		return append(items, t.Item(task))
	}
	return items
}
