package hybrid

import (
	"context"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// reader reads a split of either source, and skips the rows that belong to the other.
type reader struct {
	connector.Reader
	source *Source
	past   bool
	split  string             // of the historical source
	last   connector.Position // the last position that was returned
	gave   bool               // it has returned data since it was opened
	told   bool               // it has reported that no rows are available yet
}

// Next returns the next rows. A live split waits until the historical source has ended, without holding back the
// watermark.
func (r *reader) Next(ctx context.Context) (connector.Fetch, error) {
	if !r.past {
		if !r.told && !r.source.gate.isOpen() {
			r.told = true
			return connector.Fetch{After: r.Position(), Drained: true}, nil
		}
		if err := r.source.gate.wait(ctx); err != nil {
			return connector.Fetch{}, err
		}
	}
	f, err := r.Reader.Next(ctx)
	if connector.AtEnd(err) && r.past {
		r.source.gate.end(r.split, r.last, r.gave && r.source.cfg.NATS != nil)
	}
	if err != nil {
		return f, err
	}
	r.last, r.gave = f.After, true
	if f.Batch != nil {
		f.Batch = r.cut(f.Batch)
	}
	return f, nil
}

// cut removes the rows that belong to the other source. It takes ownership of b, and returns nil if no rows remain.
func (r *reader) cut(b *batch.Batch) *batch.Batch {
	c := &b.Columns[r.source.cfg.Column]
	times, until := c.Int64s(), r.source.cfg.Until
	own := func(row int) bool { return c.Null(row) || (times[row] < until) == r.past }
	keep := 0
	for i := range b.Len() {
		if own(b.Row(i)) {
			keep++
		}
	}
	switch keep {
	case b.Len():
		return b
	case 0:
		b.Release()
		return nil
	}
	v := b.View()
	rows := make([]int32, 0, keep) // few batches have rows of both
	for i := range b.Len() {
		if row := b.Row(i); own(row) {
			rows = append(rows, int32(row))
		}
	}
	copy(v.Select(keep), rows)
	return v
}

// Hooks implements connector.HookProvider.
func (r *reader) Hooks() connector.ReaderHooks {
	hooks := connector.ReaderHooksOf(r.Reader)
	hooks.Superseded = nil // a hybrid source does not filter replayed dead letters
	return hooks
}
