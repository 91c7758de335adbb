package views

import (
	"context"
	"errors"
	"sync"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// AwaitInput returns when a view that a sleeping pipeline reads has changed, or cannot be checked. It calls idle once if
// nothing has changed so far.
func (s *Service) AwaitInput(ctx context.Context, uid string, idle func()) {
	w, idle := newWaiter(), sync.OnceFunc(idle)
	defer s.tracker.watch(w, nil)
	for {
		switch behind, err := s.hasInput(ctx, uid, w); {
		case errors.Is(err, errRedefined):
			continue
		case behind || err != nil: // the pipeline's tasks report the error
			return
		}
		idle()
		select {
		case <-w.signal:
		case <-ctx.Done():
			return
		}
	}
}

// hasInput reports whether a pipeline is behind the views that it reads, and makes w watch their pipelines.
func (s *Service) hasInput(ctx context.Context, uid string, w *waiter) (behind bool, err error) {
	p, ok := s.options.Node.View().Pipeline(uid)
	if !ok {
		return false, catalog.ErrNotFound
	}
	own, err := s.tracker.latest(ctx, p)
	if err != nil {
		return false, err
	}
	watched := []string{uid}
	for _, in := range own.inputs {
		watched = append(watched, in.Pipeline)
	}
	s.tracker.watch(w, watched)
	for _, in := range own.inputs {
		owner, err := s.owner(ctx, name{p.Namespace, in.view})
		if err != nil {
			return false, err
		}
		if upstream, err := s.tracker.latest(ctx, owner); err != nil || upstream.stamps[in.view] != in.Stamp || in.Clock != 0 {
			return true, err
		}
	}
	s.tracker.locked(func() { behind = s.tracker.epochs.Awaits(uid) })
	return behind, nil
}
