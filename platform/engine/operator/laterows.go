package operator

import "github.com/weirstream/weir/platform/record/batch"

// OverdueReason is the reason in the dead letter of an overdue row.
const OverdueReason = "the row arrived after its partition or source had been considered idle, or its partition is new, and its results were already final; " +
	"backfill the pipeline to include it, or set the idle timeout to 0 to wait for idle partitions"

// NoteOverdue records the event time of an overdue row. Such a row is in order in its split, but the watermark may have passed it
// while the split was idle. It does nothing if t is nil.
func (t *WatermarkTracker) NoteOverdue(time int64) {
	for t != nil {
		if was := t.overdue.Load(); was != nil && *was >= time || t.overdue.CompareAndSwap(was, &time) {
			return
		}
	}
}

// Overdue returns the latest event time of an overdue row, or false if there was none or t is nil.
func (t *WatermarkTracker) Overdue() (int64, bool) {
	if t == nil {
		return 0, false
	}
	if latest := t.overdue.Load(); latest != nil {
		return *latest, true
	}
	return 0, false
}

// DropLate accounts for a row that the operator omits because it is late. It rejects a row that may be overdue, and only counts
// the others.
func (c *Context) DropLate(b *batch.Batch, row int) error {
	if latest, ok := c.Watermarks.Overdue(); ok && b.Time(row) <= latest {
		return c.Refuse(OverdueReason, b, row)
	}
	c.Meter.LateRecords.Add(1)
	return nil
}
