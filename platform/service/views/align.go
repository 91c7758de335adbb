package views

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/views/epoch"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// MaxAlignWait is how long a query waits for related pipelines to commit a common epoch.
	MaxAlignWait = 30 * time.Second
	// earlierCutAfter is the wait after which a query settles for an earlier common epoch, if there is one.
	earlierCutAfter = time.Second
)

var errLags = fmt.Errorf("a pipeline lags: %w", pipelines.ErrRefused)

// lagError returns the error of a read that a pipeline delays. state completes "pipeline NAME".
func lagError(p *catalog.Pipeline, state string) error {
	return problem.Hint(problem.Refuse(errLags, "cannot read the views, because pipeline %s %s", p.Name, state), "for the cause, run: weir why %s", p.Name)
}

// Related partitions pipelines into the groups that depend on each other or on a common pipeline.
func (s *Service) Related(ctx context.Context, all []*catalog.Pipeline) (groups [][]*catalog.Pipeline, err error) {
	t, err := s.resolve(ctx, all)
	if err != nil {
		return nil, err
	}
	for _, uids := range t.graph.Groups(t.inputs) {
		group := make([]*catalog.Pipeline, len(uids))
		for i, uid := range uids {
			group[i] = t.pipelines[uid]
		}
		groups = append(groups, group)
	}
	return groups, nil
}

// align returns copies of pipelines whose last checkpoints reflect one checkpoint of each common ancestor. If a pipeline
// lags, they can be older than the arguments.
func (s *Service) align(ctx context.Context, group []*catalog.Pipeline, wait time.Duration) ([]*catalog.Pipeline, error) {
	t, err := s.resolve(ctx, group)
	if err != nil {
		return nil, err
	}
	common, err := s.awaitCut(ctx, t, wait)
	if err != nil {
		return nil, err
	}
	out := make([]*catalog.Pipeline, len(group))
	for i, p := range group {
		if out[i] = common[p.UID].pipeline; !sameRevision(out[i], p) {
			return nil, errRedefined
		}
	}
	return out, nil
}

func (s *Service) awaitCut(ctx context.Context, t *topology, wait time.Duration) (cut, error) {
	w, start, ticker := newWaiter(), time.Now(), time.NewTicker(earlierCutAfter)
	defer ticker.Stop()
	s.tracker.watch(w, slices.Collect(maps.Keys(t.pipelines)))
	defer s.tracker.watch(w, nil)
	latest, err := s.refresh(ctx, t)
	var reader *epoch.Reader[*checkpoint]
	s.tracker.locked(func() { reader = s.tracker.epochs.NewReader("", t.inputs, t.graph) })
	defer s.tracker.locked(reader.Release)
	for ; err == nil; latest, err = s.refresh(ctx, t) {
		var common cut
		var halted, laggard *catalog.Pipeline
		s.tracker.locked(func() {
			if halted = s.halted(reader); halted == nil {
				common = reader.Once()
			}
			laggard = t.pipelines[cmp.Or(reader.Laggard(), cmp.Or(reader.Behind()...), t.inputs[0])]
		})
		if s.wakeLaggard(reader); common == nil && !Waits(ctx) && (halted != nil || time.Since(start) >= earlierCutAfter) {
			common = s.earlierCut(ctx, t, latest)
		}
		switch {
		case common != nil:
			return common, nil
		case halted != nil:
			return nil, lagError(halted, "is not running, and is behind the related views")
		case !s.options.Node.Leads():
			return nil, fmt.Errorf("the leader, which aligns related views, is unavailable or has changed: %w", catalog.ErrStale)
		case time.Since(start) >= wait:
			return nil, lagError(laggard, fmt.Sprintf("has not caught up with the related views within %s", wait))
		}
		select {
		case <-w.signal:
		case <-ticker.C:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return nil, err
}

// earlierCut returns the last checkpoint of an input together with the checkpoints from which it was computed, if those
// include all other inputs. Otherwise it returns nil.
func (s *Service) earlierCut(ctx context.Context, t *topology, latest cut) cut {
	for _, top := range t.inputs {
		if slices.ContainsFunc(t.inputs, func(uid string) bool { return uid != top && !slices.Contains(t.graph[top], uid) }) {
			continue
		}
		// Equal stamps do not suffice here, because the query can read other views of the same pipelines.
		out := cut{top: latest[top]}
		for _, in := range latest[top].inputs {
			if upstream := latest[in.Pipeline]; upstream != nil && out[in.Pipeline] == nil && in.Checkpoint != nil && in.Checkpoint.Revision == upstream.pipeline.Current.Number {
				out[in.Pipeline], _ = s.readCheckpoint(ctx, withCheckpoint(upstream.pipeline, in.Checkpoint), upstream) // it can be gone
			}
		}
		if !slices.ContainsFunc(t.inputs, func(uid string) bool { return out[uid] == nil || !latest[top].Reflects(out[uid]) }) {
			return out
		}
	}
	return nil
}
