package deploy

import (
	"context"
	"errors"
	"fmt"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Validate checks a pipeline file without changing anything.
func (s *Service) Validate(ctx context.Context, r *weirv1.ValidatePipelineRequest) (*weirv1.ValidatePipelineResponse, error) {
	ctx, script, err := s.parseUnpushed(ctx, r.GetNamespace(), r.GetFile(), r.GetLocalModules())
	if err != nil {
		return nil, fmt.Errorf("validate pipeline: %w", err)
	}
	p, err := s.planScript(ctx, r.GetNamespace(), script)
	var bad *pipelines.ProblemsError
	if errors.As(err, &bad) {
		return &weirv1.ValidatePipelineResponse{Name: bad.Pipeline, Problems: pipelines.Problems(bad.Problems)}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("validate pipeline: %w", err)
	}
	out := &weirv1.ValidatePipelineResponse{Name: p.name(), Warnings: pipelines.Problems(p.Warnings), Graph: pipelines.Operators(p.Graph)}
	for _, op := range out.GetGraph() {
		op.Changes = p.Changes[op.GetOperator()]
	}
	return out, nil
}

// parseUnpushed parses a file for a plan that is not applied. In the returned context, the plan can use the client's modules and
// the file's inline functions.
func (s *Service) parseUnpushed(ctx context.Context, namespace, file string, local []*weirv1.LocalModule) (context.Context, *frontend.Script, error) {
	script, err := s.parse(ctx, namespace, file)
	if err != nil {
		return nil, nil, err
	}
	ctx, err = pipelines.WithLocalModules(ctx, append(s.InlineModules(topics.Namespace(namespace), script), local...))
	return ctx, script, err
}

// parseAndPush parses a file, and pushes the modules of its inline functions.
func (s *Service) parseAndPush(ctx context.Context, namespace, file string) (*frontend.Script, error) {
	script, err := s.parse(ctx, namespace, file)
	if err != nil {
		return nil, err
	}
	return script, s.PushInlineFunctions(ctx, topics.Namespace(namespace), script)
}

// PlanFile returns the job graph and the namespace of a pipeline file. It reports errors in the file as a
// *ProblemsError.
func (s *Service) PlanFile(ctx context.Context, namespace, text string) (of string, g *jobgraph.Graph, err error) {
	p, err := s.planText(ctx, namespace, text)
	if err != nil {
		return "", nil, err
	}
	return p.namespace, p.Graph, nil
}

func (s *Service) planText(ctx context.Context, namespace, text string) (*plan, error) {
	script, err := s.parse(ctx, namespace, text)
	if err != nil {
		return nil, err
	}
	return s.planScript(ctx, namespace, script)
}

func (s *Service) planScript(ctx context.Context, namespace string, script *frontend.Script) (*plan, error) {
	d, err := s.resolve(ctx, namespace, script, "", replanning{})
	if err != nil {
		return nil, err
	}
	return s.plan(ctx, d, planOptions{})
}

// Diff returns the changes that applying a file would make.
func (s *Service) Diff(ctx context.Context, r *weirv1.DiffPipelineRequest) (*weirv1.DiffPipelineResponse, error) {
	diff, err := s.diff(ctx, r)
	return diff, about("diff pipeline", err)
}

func (s *Service) diff(ctx context.Context, r *weirv1.DiffPipelineRequest) (*weirv1.DiffPipelineResponse, error) {
	ctx, script, err := s.parseUnpushed(ctx, r.GetNamespace(), r.GetFile(), r.GetLocalModules())
	if err != nil {
		return nil, err
	}
	options := planOptions{canary: int(r.GetCanary())}
	d, err := s.resolve(ctx, r.GetNamespace(), script, r.GetFromSavepoint(), replanning{replan: r.GetReplan()})
	if id := r.GetFromSavepoint(); id != "" && err == nil {
		options.canary = 0
		d, err = s.fromSavepoint(ctx, d, id, catalog.PositionsKeep)
	}
	if err != nil {
		return nil, err
	}
	c, err := s.planAndCompare(ctx, d, options)
	if err != nil {
		return nil, err
	}
	if _, err := s.checkSubscriptions(ctx, c.plan); err != nil {
		return nil, err
	}
	diff := c.diff()
	if c.old != nil && c.savepoint == nil && c.canary == 0 {
		if diff, err = s.previewBackfill(ctx, c); err != nil {
			return nil, err
		}
	}
	dependents, err := s.describeDependents(ctx, c)
	diff.Graph = append(diff.Graph, dependents...)
	return diff, err
}

// Apply creates a pipeline or a new revision of it. If the autoscaler changes the parallelism concurrently, the file is
// planned again for the new parallelism.
func (s *Service) Apply(ctx context.Context, r *weirv1.ApplyPipelineRequest) (*weirv1.ApplyPipelineResponse, error) {
	script, err := s.parseAndPush(ctx, r.GetNamespace(), r.GetFile())
	if err != nil {
		return nil, fmt.Errorf("apply pipeline: %w", err)
	}
	return s.applyScript(ctx, r, script)
}

// applyScript is Apply for a request whose file parseAndPush has parsed.
func (s *Service) applyScript(ctx context.Context, r *weirv1.ApplyPipelineRequest, script *frontend.Script) (*weirv1.ApplyPipelineResponse, error) {
	ctx = WithModuleVersions(ctx, r.GetModuleVersions())
	return replanned(func() (*weirv1.ApplyPipelineResponse, error) { return s.apply(ctx, r, script) })
}

func (s *Service) apply(ctx context.Context, r *weirv1.ApplyPipelineRequest, script *frontend.Script) (*weirv1.ApplyPipelineResponse, error) {
	definition, err := s.resolveRequest(ctx, r, script)
	if err != nil {
		return nil, err
	}
	if err := s.migrateFirst(ctx, definition); err != nil {
		return nil, err
	}
	p, err := s.plan(ctx, definition, planOptions{canary: int(r.GetCanary()), acceptsLoss: r.GetAllowDroppedState()})
	if err != nil {
		return nil, fmt.Errorf("apply pipeline: %w", err)
	}
	c, err := s.compare(ctx, p)
	if err != nil {
		return nil, fmt.Errorf("apply pipeline: %w", err)
	}
	if out, err := s.runningBackfill(c, r); out != nil || err != nil {
		return out, err
	}
	d, err := s.decide(ctx, c, r)
	if err != nil {
		return nil, err
	}
	var command catalog.ApplyPipeline
	if r.GetStopped() {
		command.Desired = catalog.DesiredStopped
	}
	result, err := s.commit(ctx, d, command, r.GetCascade())
	if err != nil {
		return nil, err
	}
	if r.GetFromSavepoint() != "" && !r.GetStopped() {
		if err := s.startAgain(ctx, result.UID); err != nil {
			return nil, fmt.Errorf("apply pipeline %s: %w", d.name(), err)
		}
	}
	out := &weirv1.ApplyPipelineResponse{Unchanged: result.Unchanged, Diff: d.changes, Warnings: result.Warnings}
	if d.backfill == nil {
		out.Graph = pipelines.Operators(d.Graph)
	}
	if out.Pipeline, err = s.describeCommitted(result.UID, "apply", d.name()); err != nil {
		return nil, err
	}
	return out, nil
}

// startAgain starts a failed or finished job from the savepoint that it was given. An unchanged file creates no new revision,
// which would start the job automatically.
func (s *Service) startAgain(ctx context.Context, uid string) error {
	p, ok := s.Catalog().Pipeline(uid)
	if !ok || p.Desired != catalog.DesiredRunning || p.Job.State != catalog.JobFailed && p.Job.State != catalog.JobFinished {
		return nil
	}
	_, err := s.Options.Node.Propose(ctx, &catalog.SetDesired{At: s.Now(), UID: uid, Desired: catalog.DesiredRunning})
	return err
}
