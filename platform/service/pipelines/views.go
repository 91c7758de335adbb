package pipelines

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// succeeds reports whether a pipeline is a backfill that will take over the name of another.
func succeeds(state *catalog.State, p *catalog.Pipeline, name string) bool {
	if p.Succeeds == nil {
		return false
	}
	old, ok := state.Pipeline(p.Succeeds.UID)
	return ok && old.Name == name
}

// ReadViewManifest returns the manifest from which a pipeline's views are read: that of its last checkpoint or, until it
// has one, that of the savepoint that it starts from. It returns nil if there is neither.
func ReadViewManifest(ctx context.Context, blobs blob.Store, p *catalog.Pipeline, checkpointName func(string, catalog.Checkpoint) string) (*snapshot.Manifest, error) {
	switch job, digest := &p.Job, snapshot.Digest(p.Job.Restore()); {
	case job.Last != nil:
		return snapshot.ReadManifest(ctx, blobs, checkpointName(p.UID, *job.Last), digest)
	case job.Base != nil:
		return snapshot.ReadManifest(ctx, blobs, snapshot.SavepointName(job.Base.UID, job.Base.Checkpoint, digest), digest)
	}
	return nil, nil
}

// View is a materialized view and the operator that stores its rows.
type View struct {
	view.Config
	Pipeline *catalog.Pipeline
	Operator string
	Input    *schema.Schema
	Key      []string // the key under which the operator stores rows
}

// ViewsOf lists the views of a job graph, without setting their pipeline.
func ViewsOf(g *jobgraph.Graph) ([]View, error) {
	var out []View
	for _, o := range g.Operators() {
		if !physical.Is[view.Config](o) || len(o.Inputs) != 1 || len(o.Key) != 1 {
			continue
		}
		c, err := physical.Load[view.Config](o)
		input, invalid := schema.Parse(o.Inputs[0])
		if err = errors.Join(err, invalid); err != nil {
			return nil, fmt.Errorf("cannot read view %s: %w", o.ID, err)
		}
		out = append(out, View{Config: *c, Operator: o.ID, Input: input, Key: o.Key[0]})
	}
	return out, nil
}

// Views lists the materialized views of a namespace by name. If some pipelines cannot be read, it
// returns the other views with an error.
func (s *Service) Views(ctx context.Context, namespace string) ([]View, error) {
	var out []View
	var errs []error
	for p := range s.Catalog().Pipelines(namespace) {
		if p.Hidden() {
			continue
		}
		u, err := s.UsesOf(ctx, p)
		if err != nil {
			errs = append(errs, fmt.Errorf("cannot read the views of pipeline %s: %w", p.Name, err))
			continue
		}
		for _, v := range u.views {
			v.Pipeline = p
			out = append(out, v)
		}
	}
	slices.SortFunc(out, func(a, b View) int { return strings.Compare(a.Name, b.Name) })
	return out, errors.Join(errs...)
}

// ViewTaken finds another pipeline in the namespace that has a view with the same name as one in the job graph. The
// result is empty if there is none.
func (s *Service) ViewTaken(ctx context.Context, state *catalog.State, namespace, pipeline string, g *jobgraph.Graph) (other, taken string, err error) {
	mine, err := ViewsOf(g)
	if err != nil || len(mine) == 0 {
		return "", "", err
	}
	for other := range state.Pipelines(namespace) {
		if other.Name == pipeline || other.Succeeded || succeeds(state, other, pipeline) {
			continue
		}
		u, err := s.UsesOf(ctx, other)
		if err != nil {
			return "", "", fmt.Errorf("cannot read the views of pipeline %s: %w", other.Name, err)
		}
		for _, v := range mine {
			if slices.ContainsFunc(u.views, func(o View) bool { return o.Name == v.Name }) {
				return other.Name, v.Name, nil
			}
		}
	}
	return "", "", nil
}

// ViewsOfPipeline is ViewsOf for the current revision of a pipeline. Callers must not change the result.
func (s *Service) ViewsOfPipeline(ctx context.Context, p *catalog.Pipeline) ([]View, error) {
	u, err := s.UsesOf(ctx, p)
	return u.views, err
}
