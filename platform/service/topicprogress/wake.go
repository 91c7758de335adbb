package topicprogress

import (
	"context"
	"iter"
	"math/rand/v2"
	"slices"

	"github.com/weirstream/weir/platform/record/element"
)

// Due yields the UIDs of the sleeping pipelines that must run because their writers have advanced without writing rows, and
// results wait for that in the pipeline or downstream of it. It reports each advance once. It skips a pipeline after an
// error, which the next call retries.
func (s *Service) Due(ctx context.Context, asleep func(uid string) bool) iter.Seq[string] {
	return func(yield func(string) bool) {
		// The order is random, so that a slow namespace cannot use up the time of the same others in every call.
		all := slices.Collect(s.options.Catalog().Namespaces())
		rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		for _, one := range all {
			for uid := range s.followers(ctx, one.Name) {
				if asleep(uid) && s.isDue(ctx, one.Name, uid) && !yield(uid) {
					return
				}
			}
		}
	}
}

func (s *Service) followers(ctx context.Context, name string) (uids map[string]bool) {
	_ = s.with(ctx, name, func(n *namespace) error { // fails only if ctx is canceled
		uids = n.followers
		return nil
	})
	return uids
}

// isDue locks the namespace for one pipeline only, because running sources wait for the same lock.
func (s *Service) isDue(ctx context.Context, name, uid string) (due bool) {
	err := s.with(ctx, name, func(n *namespace) error {
		p := n.pipelines[uid]
		if p == nil || p.examined == n.indexed.Revision {
			return nil
		}
		for _, r := range p.readers {
			if !r.hasEventTime() {
				continue
			}
			writers, err := n.progress(ctx, r)
			if err != nil {
				return err
			}
			to := writers.Advance()
			if r.wokenFor != nil && to <= *r.wokenFor {
				continue
			}
			if due, err = n.awaits(ctx, r, to, map[*reader]bool{}); err != nil {
				return err
			}
			if due {
				r.wokenFor = &to
				return nil
			}
		}
		p.examined = n.indexed.Revision
		return nil
	})
	return due && err == nil
}

// awaits reports whether advancing a source to a watermark can produce results, in its pipeline or downstream.
func (n *namespace) awaits(ctx context.Context, r *reader, watermark int64, seen map[*reader]bool) (bool, error) {
	if watermark == element.MinTime || seen[r] {
		return false, nil
	}
	seen[r] = true
	if err := n.refresh(ctx, r.pipeline); err != nil {
		return false, err
	}
	c := r.pipeline.last
	if c == nil || c.sources[r.id].Mixed || c.sources[r.id].Watermark >= watermark {
		return false, nil
	}
	if c.pending <= watermark {
		return true, nil
	}
	for _, w := range r.feeds {
		for _, next := range n.readers[w.topic] {
			if waits, err := n.awaits(ctx, next, w.advance(watermark, next.time), seen); waits || err != nil {
				return waits, err
			}
		}
	}
	return false, nil
}
