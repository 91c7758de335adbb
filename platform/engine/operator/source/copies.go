package source

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// maxPeriods bounds the periods of a split. The first one and the newest ones are kept.
const maxPeriods = 8

// period states that a source that opened at some time has read the records from an offset up to the next period.
type period struct {
	connector.Offset
	Opened int64 `json:"opened"` // wall clock, in microseconds
}

// copyFilter removes the replayed dead letters that a source must not process. A replay appends a copy of the record to
// its topic, where every reader receives it. To count the record once, a source accepts only a copy that is addressed to
// its pipeline, that no later change has superseded, and whose original it has not read again since the rejection.
type copyFilter struct {
	superseded func(context.Context, *connector.Copy) (bool, error)
	id         operator.Identity
	opened     int64
	periods    []period
	stream     string // the origin of the last record; a backfilled prefix has its own sequences
}

func (o *Operator) newCopyFilter(s *split, r connector.Reader) *copyFilter {
	superseded := connector.ReaderHooksOf(r).Superseded
	if superseded == nil {
		return nil
	}
	return &copyFilter{superseded: superseded, id: o.ctx.Identity, opened: time.Now().UnixMicro(), periods: s.Periods}
}

func (c *copyFilter) apply(ctx context.Context, f *fetched) error {
	if c == nil {
		return nil
	}
	if c.startPeriod(f); len(f.Copies) == 0 {
		return nil
	}
	ignored := map[connector.Offset]bool{}
	for i := range f.Copies {
		one := &f.Copies[i]
		switch accepted, err := c.accepts(ctx, one); {
		case err != nil:
			return err
		case !accepted:
			ignored[one.Record.Offset()] = true
		case len(one.Skip) > 0:
			f.restricted.set(one.Record.Offset(), &batch.Restriction{Skip: one.Skip})
		}
	}
	if len(ignored) > 0 {
		f.remove(ignored)
	}
	return nil
}

// startPeriod starts a period at the first record that the source reads from a stream.
func (c *copyFilter) startPeriod(f *fetched) {
	stream, first := "", connector.Offset{}
	if b := f.Batch; b != nil && b.Origin != nil && b.Len() > 0 {
		stream, first = b.Origin.Topic, offsetOf(b, b.Row(0))
	}
	if len(f.Rejected) > 0 {
		if r := &f.Rejected[0].Record; stream == "" || r.Offset().Compare(first) < 0 {
			stream, first = r.Topic, r.Offset()
		}
	}
	if stream == "" || stream == c.stream {
		return
	}
	kept := slices.DeleteFunc(slices.Clone(c.periods), func(p period) bool { return p.Compare(first) >= 0 })
	if len(kept) >= maxPeriods {
		kept = slices.Delete(kept, 1, 2)
	}
	c.stream, c.periods = stream, append(kept, period{first, c.opened})
	f.periods = c.periods
}

func (c *copyFilter) accepts(ctx context.Context, one *connector.Copy) (bool, error) {
	if one.Pipeline != c.id.Pipeline && one.UID != c.id.PipelineUID || slices.Contains(one.Skip, c.id.Operator) || c.hasReadAgain(one.Envelope) {
		return false, nil
	}
	superseded, err := c.superseded(ctx, one)
	return !superseded, err
}

// hasReadAgain reports whether the source has read the original record after its rejection, as a backfill or a restore does.
func (c *copyFilter) hasReadAgain(e *connector.Envelope) bool {
	return slices.ContainsFunc(c.periods, func(p period) bool { return p.Compare(e.Original) <= 0 && p.Opened > e.Rejected })
}

// remove removes records from a fetch. It requests a checkpoint, because the position may advance without any rows.
func (f *fetched) remove(records map[connector.Offset]bool) {
	f.Advanced = true
	f.Rejected = slices.DeleteFunc(f.Rejected, func(r connector.Rejected) bool { return records[r.Record.Offset()] })
	b := f.Batch
	if b == nil {
		return
	}
	defer b.Release()
	f.Batch = rowRange(b, 0, b.Len())
	f.Batch.Sel = slices.DeleteFunc(f.Batch.Sel, func(row int32) bool { return records[offsetOf(b, int(row))] })
	if f.Batch.Len() == 0 {
		f.Batch.Release()
		f.Batch = nil
	}
}
