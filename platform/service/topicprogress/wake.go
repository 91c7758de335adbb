package topicprogress

import (
	"context"

	"github.com/weirstream/weir/platform/record/element"
)

// Due reports whether a sleeping pipeline must run because its writers have advanced without writing rows, and results
// wait for that in the pipeline or downstream of it. It reports each advance once.
func (s *Service) Due(ctx context.Context, uid string) (due bool, err error) {
	current, ok := s.options.Catalog().Pipeline(uid)
	if !ok {
		return false, nil
	}
	err = s.with(ctx, current.Namespace, func(n *namespace) error {
		p := n.pipelines[uid]
		if p == nil || p.examined == n.revision {
			return nil
		}
		for _, r := range p.readers {
			if r.time.Column == "" && r.time.Expression == "" {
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
		p.examined = n.revision
		return nil
	})
	return due, err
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
