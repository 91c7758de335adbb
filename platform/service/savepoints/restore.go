package savepoints

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// beforeRestore labels the savepoint with which a restore can be undone.
const beforeRestore = "before restore"

// Restore restarts a pipeline's current revision from its newest savepoint at or before a time, and reports the effect
// on each source and sink.
func (s *Service) Restore(ctx context.Context, r *weirv1.RestorePipelineRequest) (*weirv1.RestorePipelineResponse, error) {
	view := s.options.Node.View()
	p, ok := view.PipelineNamed(topics.Namespace(r.GetNamespace()), r.GetPipeline())
	if !ok {
		return nil, problem.Hint(problem.Refuse(catalog.ErrNotFound, "pipeline %q not found in namespace %s", r.GetPipeline(), topics.Namespace(r.GetNamespace())),
			"run weir pipeline list to see the available pipelines")
	}
	if r.GetAt() == nil {
		return nil, problem.Refuse(catalog.ErrInvalid, "a restore time is required")
	}
	sp, err := savepointAt(view, p, r.GetAt().AsTime())
	if err != nil {
		return nil, err
	}
	graph, err := s.compatibleGraph(ctx, p, sp)
	if err != nil {
		return nil, err
	}
	m, err := s.manifest(ctx, sp)
	if err != nil {
		return nil, err
	}
	out := &weirv1.RestorePipelineResponse{Savepoint: s.message(view, sp)}
	rewinds := p.Job.State.Active() || p.Job.Last == nil || p.Job.Last.ID != sp.Checkpoint // stopping takes a checkpoint
	for i := range graph.Stages {
		for k := range graph.Stages[i].Operators {
			op := &graph.Stages[i].Operators[k]
			if op.Kind == source.Kind {
				out.Sources = append(out.Sources, s.sourceEffect(ctx, p, m, op, rewinds))
			} else if effect := s.sinkEffect(ctx, sp, op, rewinds); effect != nil {
				out.Sinks = append(out.Sinks, effect)
			}
		}
	}
	if r.GetDryRun() {
		return out, nil
	}
	if err := accepted(r, p, out); err != nil {
		return nil, err
	}
	resume := &catalog.SetDesired{At: s.options.Clock().UnixMicro(), UID: p.UID, Desired: catalog.DesiredRunning}
	if rewinds {
		if err := s.saveCurrent(ctx, r, out); err != nil {
			return nil, err
		}
		resume.From = catalog.StartFrom{Savepoint: sp.ID, AllowDuplicates: true}
	}
	if _, err := s.options.Node.Propose(ctx, resume); err != nil {
		return nil, err
	}
	return out, nil
}

// saveCurrent takes a savepoint of the state that a restore replaces. A restore must also work if that state is damaged.
func (s *Service) saveCurrent(ctx context.Context, r *weirv1.RestorePipelineRequest, out *weirv1.RestorePipelineResponse) error {
	saved, err := s.create(ctx, &weirv1.CreateSavepointRequest{Namespace: r.GetNamespace(), Pipeline: r.GetPipeline(), Label: beforeRestore})
	switch {
	case err == nil:
		out.Previous = saved.GetSavepoint()
	case ctx.Err() != nil || !s.options.Node.Leads():
		return err
	case !r.GetAllowDataLoss():
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "the restore would discard the current state: %v", err),
			"add --allow-data-loss to discard that state, or run weir pipeline resume %s", r.GetPipeline())
	default:
		out.Warnings = append(out.Warnings, fmt.Sprintf("the current state is discarded without a savepoint: %v", err))
	}
	return nil
}

// savepointAt returns a pipeline's newest savepoint that was created at or before a time.
func savepointAt(view *catalog.State, p *catalog.Pipeline, at time.Time) (*catalog.Savepoint, error) {
	var own []*catalog.Savepoint
	var earlier *catalog.Savepoint // the best one of an earlier pipeline with this name
	for sp := range view.Savepoints() {
		switch {
		case sp.UID == p.UID:
			own = append(own, sp)
		case sp.Namespace == p.Namespace && sp.Pipeline == p.Name && sp.Created <= at.UnixMicro() && (earlier == nil || sp.Created > earlier.Created):
			earlier = sp
		}
	}
	if earlier != nil && !slices.ContainsFunc(own, func(sp *catalog.Savepoint) bool { return sp.Created <= at.UnixMicro() }) {
		return nil, problem.Hint(problem.Refuse(catalog.ErrNotFound, "pipeline %s has no savepoint at or before %s, except from before it was backfilled or created again", p.Name, at.UTC().Format(time.RFC3339)),
			"to start from the last of those savepoints, run weir pipeline apply FILE --from-savepoint %s", earlier.ID)
	}
	if len(own) == 0 {
		return nil, problem.Hint(problem.Refuse(catalog.ErrNotFound, "pipeline %s has no savepoints", p.Name),
			"set checkpoint.savepoint_interval in its file, or --savepoint-interval on the server, to create them automatically")
	}
	slices.SortFunc(own, func(a, b *catalog.Savepoint) int { return cmp.Compare(a.Created, b.Created) })
	for _, sp := range slices.Backward(own) {
		if sp.Created <= at.UnixMicro() {
			return sp, nil
		}
	}
	oldest := time.UnixMicro(own[0].Created).UTC().Format(time.RFC3339)
	return nil, problem.Hint(problem.Refuse(catalog.ErrNotFound, "pipeline %s has no savepoint at or before %s", p.Name, at.UTC().Format(time.RFC3339)),
		"the earliest available restore time is %s", oldest)
}

// compatibleGraph returns the pipeline's current graph, if it has the same state and sources as the savepoint.
func (s *Service) compatibleGraph(ctx context.Context, p *catalog.Pipeline, sp *catalog.Savepoint) (*jobgraph.Graph, error) {
	current, err := s.graph(ctx, p.Current.Graph)
	if err != nil || sp.Graph == p.Current.Graph {
		return current, err
	}
	saved, err := s.graph(ctx, sp.Graph)
	if err != nil {
		return nil, err
	}
	if !slices.Equal(stateOf(saved), stateOf(current)) || saved.EditedState && !current.EditedState {
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "savepoint %s was taken from revision %d, whose state or sources differ from those of revision %d", sp.ID, sp.Revision, p.Current.Number),
			"stop the pipeline and run weir pipeline apply FILE --from-savepoint %s, which shows what state is kept", sp.ID)
	}
	return current, nil
}

func (s *Service) graph(ctx context.Context, d catalog.Digest) (*jobgraph.Graph, error) {
	b, err := s.object(ctx, "job graph", objects.Graph(d), d)
	if err != nil {
		return nil, err
	}
	return migrate.DecodeGraph(b)
}

// stateOf describes the keyed state and the sources of a graph.
func stateOf(g *jobgraph.Graph) (out []string) {
	for _, shape := range deploy.Shapes(g) {
		out = append(out, fmt.Sprint(shape))
	}
	for _, op := range g.Operators() {
		if op.Kind == source.Kind {
			out = append(out, op.ID+" "+pipelines.Endpoint(op))
		}
	}
	slices.Sort(out)
	return out
}

// accepted returns an error unless the request accepts all effects of the restore and the pipeline is stopped.
func accepted(r *weirv1.RestorePipelineRequest, p *catalog.Pipeline, effects *weirv1.RestorePipelineResponse) error {
	for _, e := range effects.GetSources() {
		if e.GetAvailability() == weirv1.RestoredSource_AVAILABILITY_LOST && !r.GetAllowDataLoss() {
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "source %s no longer retains all the records that were written after the savepoint: %s", e.GetOperator(), e.GetDetail()),
				"choose a later time, or add --allow-data-loss")
		}
	}
	for _, e := range effects.GetSinks() {
		if e.GetEffect() == weirv1.RestoredSink_EFFECT_DUPLICATES && !r.GetAllowDuplicates() {
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "sink %s would receive duplicate output", e.GetOperator()),
				"add --allow-duplicates if its consumers can tolerate duplicates")
		}
	}
	if !pipelines.AtRest(p) {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "the job is %s and must be stopped first", p.Shown()), "run weir pipeline stop %s, then retry", p.Name)
	}
	return nil
}
