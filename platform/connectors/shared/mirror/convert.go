package mirror

import (
	"cmp"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// convert turns the fetches of the tables into one fetch of events.
func (r *reader) convert(f connector.LogFetch) (connector.LogFetch, error) {
	defer f.Release()
	if r.delivered = f.LogProgress; len(f.Tables) == 0 {
		return connector.LogFetch{LogProgress: r.Progress()}, nil
	}
	out := connector.Fetch{Drained: f.Snapshot == ""}
	for i := range f.Tables {
		t := &f.Tables[i]
		out.Rejected, out.Warning = append(out.Rejected, t.Rejected...), cmp.Or(out.Warning, t.Warning)
		out.Bytes, out.Lag = out.Bytes+t.Bytes, max(out.Lag, t.Lag)
		out.Advanced, out.Drained = out.Advanced || t.Advanced, out.Drained && t.Drained
		if err := r.appendEvents(r.active[t.Table], t.Batch); err != nil {
			return connector.LogFetch{}, err
		}
	}
	return r.finish(out), nil
}

func (r *reader) finish(f connector.Fetch) connector.LogFetch {
	if r.events.Len() > 0 {
		f.Batch = r.events.Finish(r.options.Schema, 0)
	}
	return connector.LogFetch{Tables: []connector.TableFetch{{Fetch: f}}, LogProgress: r.Progress()}
}

func actionOf(kind batch.Kind) Action {
	switch kind {
	case frame.KindMark:
		return Mark
	case frame.KindSweep:
		return Sweep
	case frame.KindTruncate:
		return Truncate
	}
	return Change
}

// appendEvents appends an event for each run of rows with the same action. The batch can be nil, and has no selection.
func (r *reader) appendEvents(e *entry, b *batch.Batch) (err error) {
	for from, to := 0, 0; err == nil && b != nil && from < b.Len(); from = to {
		event := Event{Action: actionOf(b.Kind(from)), Table: e.Table}
		for to < b.Len() && actionOf(b.Kind(to)) == event.Action {
			to++
		}
		run := b.Retain().View()
		if to-from < b.Len() {
			for i := range run.Select(to - from) {
				run.Sel[i] = int32(from + i)
			}
		}
		if event.Action == Change {
			event.Rows = run
		}
		if err = r.events.Append(event, b.Time(to-1)); err == nil && event.Action == Mark && e.Rules != nil {
			err = r.events.Append(e.rulesEvent(), b.Time(to-1))
		}
		run.Release()
	}
	return err
}
