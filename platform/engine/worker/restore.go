package worker

import (
	"context"
	"errors"

	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/lazy"
)

// wokenEagerBytes is what a job that was woken loads at once: some milliseconds' work.
const wokenEagerBytes = 256 << 10

// restore fills a backend from the checkpoint: while it is used, if the
// backend takes entries in late and there is much of it, and else at once. A job that starts from
// another's state loads it at once too, since its first checkpoint holds all.
func (r *region) restore(backend state.Backend, operator string, states []state.Descriptor, g snapshot.Groups) (state.Backend, error) {
	m, clock := r.start.Manifest, r.job.options.Clock().UnixMicro()
	backend.Advance(clock) // a state that gains a time to live begins it now
	var err error
	eager := r.job.options.EagerBytes
	if r.start.Woken {
		eager = min(eager, wokenEagerBytes)
	}
	if late, can := backend.(state.LateLoader); can && !r.start.Foreign && m.StateBytes(operator, g) > eager {
		var b *lazy.Backend
		b, err = lazy.Open(r.ctx, late, lazy.Options{
			Store: r.job.options.Blobs, Manifest: m, Operator: operator, Groups: g,
			States: states, ClockMicros: clock, Newest: r.newest(), Patient: r.start.Woken, Reads: &r.job.restoreReads,
			Memory: r.job.memory, Log: r.job.options.Log.With("pipeline", r.start.Pipeline),
		})
		if err == nil {
			return b, nil
		}
	} else if err = snapshot.Restore(r.ctx, r.job.options.Blobs, m, operator, g, backend); err == nil {
		return backend, nil
	}
	return nil, errors.Join(err, backend.Close())
}

// newest binds the attempt in which the region began, which is not always the job's.
func (r *region) newest() func(context.Context) (*snapshot.Manifest, error) {
	if r.start.Newest == nil {
		return nil
	}
	return func(ctx context.Context) (*snapshot.Manifest, error) {
		return r.start.Newest(ctx, r.index, r.start.Attempt)
	}
}
