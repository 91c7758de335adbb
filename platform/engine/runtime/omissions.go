package runtime

import (
	"bytes"
	"maps"

	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/runtime/omissions"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// Omissions is the starting point of a task's counts for one operator.
type Omissions struct {
	Restored omissions.Tally
	// Results returns the IDs of the views and sinks that depend on the operator, or on the columns that follow its ID in a
	// dead letter.
	Results func(columns string) []string
}

// omissionCounter derives the checkpointed counts of a node from its meter, so that rows cost nothing extra.
type omissionCounter struct {
	Omissions
	opened    int64
	retracted uint64
	renamed   omissions.Counts  // the part of the meter that Restored contains under previous IDs
	partial   map[string]uint64 // the dead letters that affect only some columns, by those columns

	period omissions.Period // its end is 0 until it contains a dead letter
	// rejectsOutput is set if a dead letter contains an output row. It must not be replayed as input, so the period has ended.
	rejectsOutput bool
}

// maxColumnSets bounds omissionCounter.partial. Further dead letters count for all queries of their source.
const maxColumnSets = 256

// countPartial notes the columns of the dead letters that a source emits.
func (n *node) countPartial(letters *batch.Batch) {
	o, operators := &n.omitted, &letters.Columns[deadletter.Schema.Index("operator")]
	for i := range letters.Len() {
		columns, own := bytes.CutPrefix(operators.BytesAt(letters.Row(i)), []byte(n.spec.ID))
		if !own || !bytes.HasPrefix(columns, []byte("[")) || len(o.partial) == maxColumnSets && o.partial[string(columns)] == 0 {
			continue
		}
		if o.partial == nil {
			o.partial = map[string]uint64{}
		}
		o.partial[string(columns)]++
	}
}

// gapCounter is implemented by sources that record skipped input in their state.
type gapCounter interface {
	SplitsWithGaps() uint64
	TakeGapsRepaired() bool
}

// repairGaps counts all gaps so far as repaired. c is a reading of the meter.
func (n *node) repairGaps(c omissions.Counts) {
	if e := n.tally(c)[n.spec.ID]; e.Gaps > e.RepairedGaps {
		sum := omissions.Tally{}
		maps.Copy(sum, n.omitted.Restored)
		sum.Add(n.spec.ID, omissions.Entry{Counts: omissions.Counts{RepairedGaps: e.Gaps - e.RepairedGaps}, Kind: e.Kind, Since: e.Since})
		n.omitted.Restored = sum
	}
}

func (t *Task) restoreOmissions(n *node) (err error) {
	n.omitted.period = omissions.Period{From: deadletter.Now(), Parallelism: t.spec.Stage.Parallelism}
	if t.services.Omissions != nil {
		n.omitted.opened = sinceMicros(t.services.Clock())
		n.omitted.Omissions, err = t.services.Omissions(n.spec.ID, t.id.Index)
	}
	return err
}

func (n *node) meteredOmissions() omissions.Counts {
	return omissions.Counts{
		Rejected: n.meter.DeadLetters.Load(), Retracted: n.omitted.retracted, Late: n.meter.LateRecords.Load(),
		Gaps: n.meter.InputGaps.Load(), Skipped: n.meter.SkippedMessages.Load(),
	}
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
	c.Skipped -= o.renamed.Skipped
	sum := omissions.Tally{}
	maps.Copy(sum, o.Restored)
	for columns, letters := range o.partial {
		c.Rejected -= letters
		sum.Add(n.spec.ID+columns, omissions.Entry{Counts: omissions.Counts{Rejected: letters}, Kind: n.spec.Kind, Since: o.opened, Results: o.Results(columns)})
	}
	sum.Add(n.spec.ID, omissions.Entry{Counts: c, Kind: n.spec.Kind, Since: o.opened, Results: o.Results(""), Tasks: n.history()})
	return sum
}

// sealOmissions keeps the counts so far under the node's current ID, which its dead letters contain.
func (n *node) sealOmissions() {
	n.extendPeriod()
	c := n.meteredOmissions()
	n.omitted.Restored = n.tally(c)
	n.omitted.period.From, n.omitted.period.To = deadletter.Now(), 0
	n.omitted.renamed, n.omitted.partial = c, nil
}

// appendOmissions adds the node's counts, if it has any, to the items of its snapshot.
func (n *node) appendOmissions(items []snapshot.Item, task int) []snapshot.Item {
	c := n.meteredOmissions()
	if source, ok := n.op.(gapCounter); ok {
		c.SplitsWithGaps = source.SplitsWithGaps()
		if source.TakeGapsRepaired() {
			n.repairGaps(c)
		}
	}
	if t := n.tally(c); len(t) > 0 {
		return append(items, t.Item(task))
	}
	return items
}
