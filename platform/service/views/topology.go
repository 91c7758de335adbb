package views

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/views/epoch"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// topology describes the pipelines that a reader of views depends on.
type topology struct {
	inputs    []string                     // the UIDs of the pipelines of its views, sorted
	pipelines map[string]*catalog.Pipeline // the inputs and, if there are several, their ancestors
	graph     epoch.Graph
}

// owner returns the pipeline that has a view.
func (s *Service) owner(ctx context.Context, n name) (*catalog.Pipeline, error) {
	if cached, ok := s.owners.Load(n); ok {
		was := cached.(*catalog.Pipeline)
		if p, ok := s.options.Node.View().Pipeline(was.UID); ok && sameRevision(p, was) {
			return p, nil
		}
		s.owners.Delete(n)
	}
	v, err := s.find(ctx, n)
	if err == nil {
		s.owners.Store(n, v.Pipeline)
	}
	return v.Pipeline, err
}

// resolve returns the topology of a reader of the views of some pipelines.
func (s *Service) resolve(ctx context.Context, inputs []*catalog.Pipeline) (*topology, error) {
	t := &topology{pipelines: map[string]*catalog.Pipeline{}, graph: epoch.Graph{}}
	for _, p := range inputs {
		t.pipelines[p.UID] = p
	}
	if t.inputs = slices.Sorted(maps.Keys(t.pipelines)); len(t.inputs) < 2 {
		return t, nil
	}
	for queue := slices.Clone(t.inputs); len(queue) > 0; queue = queue[1:] {
		p := t.pipelines[queue[0]]
		uses, err := s.options.Uses(ctx, p)
		if err != nil {
			return nil, err
		}
		var edges []string
		for _, in := range uses.ViewReads {
			upstream, err := s.ownerFor(ctx, changeSetOf(p), name{p.Namespace, in.View})
			switch {
			case !follows(p, &in) || errors.Is(err, catalog.ErrNotFound):
				continue
			case err != nil:
				return nil, err
			case t.pipelines[upstream.UID] == nil:
				t.pipelines[upstream.UID], queue = upstream, append(queue, upstream.UID)
			}
			edges = append(edges, upstream.UID)
		}
		slices.Sort(edges)
		t.graph[p.UID] = slices.Compact(edges)
	}
	return t, nil
}

func (t *topology) equal(other *topology) bool {
	return other != nil && slices.Equal(t.inputs, other.inputs) && t.graph.Equal(other.graph) && maps.EqualFunc(t.pipelines, other.pipelines, sameRevision)
}

// cut contains one checkpoint per pipeline, by UID.
type cut = epoch.Cut[*checkpoint]

// refresh returns the last checkpoints of all pipelines of a topology.
func (s *Service) refresh(ctx context.Context, t *topology) (latest cut, err error) {
	latest = cut{}
	for uid, p := range t.pipelines {
		if latest[uid], err = s.tracker.latest(ctx, p); err != nil {
			return nil, err
		}
	}
	return latest, nil
}

// halted returns a member of a reader's epochs that is behind and will not catch up without user action, or nil. The caller
// holds the tracker's lock.
func (s *Service) halted(r *epoch.Reader[*checkpoint]) *catalog.Pipeline {
	for _, uid := range r.Behind() {
		if p, ok := s.options.Node.View().Pipeline(uid); ok && !pipelines.Runs(p) && !s.cutsOver(p) {
			return p
		}
	}
	return nil
}

// wakeLaggard wakes the pipeline that a reader waits for, which would otherwise sleep until its freshness deadline.
func (s *Service) wakeLaggard(r *epoch.Reader[*checkpoint]) {
	var uid string
	s.tracker.locked(func() { uid = r.Laggard() })
	if p, ok := s.options.Node.View().Pipeline(uid); ok && p.Job.State == catalog.JobDormant {
		s.options.Hurry(p)
	}
}

// cutsOver reports whether a pipeline has only paused for the cutover of its backfill.
func (s *Service) cutsOver(p *catalog.Pipeline) bool {
	next, ok := s.options.Node.View().Successor(p)
	return ok && next.Succeeds.Halted != 0
}

// cutAt returns the checkpoints that some cursors identify, or nil if one is not readable. The cursors are from one
// checkpoint of a reader, and latest contains their pipelines.
func (s *Service) cutAt(ctx context.Context, inputs []input, latest cut) cut {
	out, reader := cut{}, &checkpoint{inputs: inputs}
	for _, in := range inputs {
		if latest[in.Pipeline] != nil && out[in.Pipeline] == nil {
			if c := s.checkpointAt(ctx, in, latest[in.Pipeline]); c != nil && reader.Reflects(c) {
				out[in.Pipeline] = c
			}
		}
	}
	if slices.ContainsFunc(inputs, func(in input) bool { return out[in.Pipeline] == nil }) {
		return nil
	}
	return out
}
