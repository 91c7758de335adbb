package worker

import (
	"context"
	"errors"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/lazy"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// minimalEagerBytes takes a few milliseconds to load. It is the limit for a job that was woken, and for state on disk, which
// loading would copy to temporary files.
const minimalEagerBytes = 256 << 10

// restore restores a backend from the checkpoint. Large state is read in place if it is on disk, and otherwise loaded while
// it is used. Small state is loaded immediately. So is the state of a savepoint, because the first checkpoint must contain it.
func (r *region) restore(backend state.Backend, operator string, states []state.Descriptor, g snapshot.Groups) (state.Backend, error) {
	m, clock := r.start.Manifest, r.job.options.Clock().UnixMicro()
	backend.Advance(clock) // a state that gains a time to live begins it now
	var err error
	eager, restorer := r.job.options.EagerBytes, inPlaceRestorer(backend)
	if r.start.Woken || restorer != nil {
		eager = min(eager, minimalEagerBytes)
	}
	large := !r.start.Foreign && m.StateBytes(operator, g) > max(eager, 0)
	if restorer != nil && large {
		if err = restorer.RestoreInPlace(r.origin(operator, g), m); err == nil {
			return backend, nil
		}
	} else if late, can := backend.(state.LateLoader); can && large {
		var b *lazy.Backend
		b, err = lazy.Open(r.ctx, late, lazy.Options{
			Store: r.job.options.Blobs, Manifest: m, Operator: operator, Groups: g,
			States: states, ClockMicros: clock, Newest: r.newest(), Patient: r.start.Woken, Reads: &r.job.restoreReads,
			Log: r.job.options.Log.With("pipeline", r.start.Pipeline),
		})
		if err == nil {
			return b, nil
		}
	} else if err = snapshot.Restore(r.ctx, r.job.options.Blobs, m, operator, g, backend); err == nil {
		return backend, nil
	}
	return nil, errors.Join(err, backend.Close())
}

// restoreConverted loads all state of an operator from its former layout. The next checkpoint replaces the operator's segments.
func (r *region) restoreConverted(backend state.Backend, op *jobgraph.Operator, g snapshot.Groups) (state.Backend, error) {
	backend.Advance(r.job.options.Clock().UnixMicro())
	err := r.start.RestoreConverted(r.ctx, r.job.options.Blobs, r.start.Manifest, op, g, backend)
	if err == nil {
		err = failpoint.Hit(failpoint.StateConverted)
	}
	if err != nil {
		return nil, errors.Join(err, backend.Close())
	}
	return backend, nil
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
