package source

import (
	"context"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
	"github.com/weirstream/weir/platform/record/element"
)

// cutScript treats each fetch as if the limit had cut it short, unless it has a Lag.
type cutScript struct{ *script }

type cutReader struct{ connector.Reader }

func (s cutScript) Open(ctx context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	r, err := s.script.Open(ctx, split, after)
	return cutReader{r}, err
}

func (r cutReader) Next(ctx context.Context) (connector.Fetch, error) {
	f, err := r.Reader.Next(ctx)
	if f.Lag == 0 {
		fetchsize.From(ctx).Reached(fetchsize.Full)
	}
	return f, err
}

func TestTheWatermarkAdvancesAfterTheLastPartOfAFetch(t *testing.T) {
	for _, restart := range []bool{false, true} {
		s := newScript(1)
		r := &rig{t: t, source: s}
		r.open(cutScript{s}, eventTime, nil)
		r.op.LimitFetches(1)
		first, last := rows(2_000, 1), rows(5_000, 3)
		first.Lag, last.Lag, last.Drained = 1, 1, restart
		s.put(0, first) // the reader can have started this fetch without a limit
		r.until("the whole fetch", func() bool { return len(r.rows) == 1 })
		s.put(0, rows(90_000, 2))
		r.until("the first part", func() bool { return len(r.rows) == 2 })
		if r.last() != (element.Watermark{Time: 999}) {
			t.Errorf("the first part has moved the watermark to %v, so the last one would be late", r.last())
		}
		if restart {
			items := r.barrier(element.Checkpoint)
			s = newScript(1)
			s.splits[0] = make([]connector.Fetch, 2) // before the position
			r = openRig(t, s, eventTime, items)
		}
		s.put(0, last)
		r.until("the last part", func() bool { return len(r.rows) > 0 && r.rows[len(r.rows)-1] == 3 })
		if r.last() != (element.Watermark{Time: 88_999}) {
			t.Errorf("restart %t: got the watermark %v, want that of the first part", restart, r.last())
		}
	}
}
