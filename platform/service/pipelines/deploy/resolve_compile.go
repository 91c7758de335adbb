package deploy

import (
	"cmp"
	"context"
	"errors"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/legacy"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// planVersion chooses the plan version of a text that sets none. continued is the graph whose state the pipeline
// continues from, or nil.
func (s *Service) planVersion(in submission, continued *jobgraph.Graph) planversion.Version {
	if continued != nil && !in.replan {
		return planversion.Of(continued)
	}
	return planversion.Latest
}

// parser is frontend.ParseMetered or frontend.ParseAppending.
type parser func(*budget.Meter, []byte, planversion.Version) (*pipelinespec.Pipeline, []pipelinespec.Problem, error)

// metered runs a step of planning that stops when ctx is done, and is charged to the memory of the namespace.
func (s *Service) metered(ctx context.Context, namespace string, step func(*budget.Meter) error) error {
	n, ok := s.Catalog().Namespace(namespace)
	if !ok { // the caller reports it; an account would never be closed
		namespace = catalog.DefaultNamespace
		n, ok = s.Catalog().Namespace(namespace)
	}
	var limits catalog.MemoryLimits
	if ok {
		limits = n.Limits.Memory
	}
	meter, done := pipelines.PlanningMeter(ctx, s.Options.Memory, namespace, limits, s.Options.QueryBytes)
	defer done()
	err := step(meter)
	if err != nil && ctx.Err() == nil {
		return problem.Hint(problem.Refuse(catalog.ErrLimit, "plan the script: %v", err), "simplify the script, or raise the limit named in the error")
	}
	return err
}

// compile is the only call of the SQL compiler and the pipeline file parser. With a *ProblemsError, it can also return a
// partial result.
func (s *Service) compile(ctx context.Context, namespace string, parse parser, text []byte, version planversion.Version) (file *pipelinespec.Pipeline, err error) {
	var problems []pipelinespec.Problem
	err = s.metered(ctx, namespace, func(meter *budget.Meter) (err error) {
		file, problems, err = parse(meter, text, version)
		return err
	})
	if err == nil && len(problems) > 0 {
		err = &pipelines.ProblemsError{Pipeline: nameOf(file), Problems: problems}
	}
	return file, err
}

// compileSubmission compiles a text with the plan version of the pipeline that it replaces. If that pipeline already
// runs the text, which an earlier release has accepted, it returns the stored plan and tolerates the problems.
func (s *Service) compileSubmission(ctx context.Context, in submission) (_ *pipelinespec.Pipeline, tolerated []pipelinespec.Problem, err error) {
	namespace := topics.Namespace(in.namespace)
	name, own := frontend.ScriptName(in.text), pipelinespec.Text{}
	if !frontend.IsSQL(in.text) {
		if partial, _ := s.compile(ctx, namespace, frontend.ParseMetered, in.text, planversion.Latest); partial != nil { // errors are reported below
			name, own = partial.Name.Value, partial.Namespace
		}
	}
	var running *jobgraph.Graph
	old, exists := s.Catalog().PipelineNamed(cmp.Or(own.Value, namespace), name)
	if exists && (own.Value == "" || auth.From(ctx).Sees(own.Value)) {
		if running, err = s.StoredGraph(ctx, old.Current.Graph); err != nil {
			return nil, nil, err
		}
	}
	version := s.planVersion(in, running)
	sparse := frontend.SparseViews(legacy.SparseViews(running))
	if in.backfill && in.replan {
		sparse = nil
	}
	file, err := s.compile(ctx, namespace, sparse.Parse, in.text, version)
	bad, rejected := errors.AsType[*pipelines.ProblemsError](err)
	if !rejected || running == nil {
		return file, nil, err
	}
	stored := s.storedPlan(ctx, in.text, old.Current.Graph, old.Current.Spec)
	if stored == nil || frontend.IsSQL(in.text) && stored.PlanVersion != version.Stored() {
		return nil, nil, err
	}
	stored.Namespace = own
	return stored, bad.Problems, nil
}

// compileRevision returns the plan of a text that continues from the job graph g, whose digests are graph and spec.
func (s *Service) compileRevision(ctx context.Context, namespace string, text []byte, g *jobgraph.Graph, graph, spec catalog.Digest) (*pipelinespec.Pipeline, error) {
	if stored := s.storedPlan(ctx, text, graph, spec); stored != nil {
		stored.Namespace.Value = namespace
		return stored, nil
	}
	file, err := s.compile(ctx, namespace, frontend.SparseViews(legacy.SparseViews(g)).Parse, text, s.planVersion(submission{}, g))
	if err != nil {
		return nil, err
	}
	file.Namespace.Value = namespace
	return s.keepAppending(ctx, file, text, g, spec)
}

// kept returns the stored plan of a graph that the pipeline continues from. Another build might plan other operators for the
// same text, and those would start without state. It returns file if the text has changed or the stored plan cannot be read.
func (s *Service) kept(ctx context.Context, file *pipelinespec.Pipeline, text []byte, graph, spec catalog.Digest) *pipelinespec.Pipeline {
	stored := s.storedPlan(ctx, text, graph, spec)
	if stored == nil || stored.Version() != file.Version() {
		return file
	}
	stored.Namespace = file.Namespace
	return stored
}

// storedPlan returns the plan of a revision, or nil if the revision has another text or its plan cannot be read.
func (s *Service) storedPlan(ctx context.Context, text []byte, graph, spec catalog.Digest) *pipelinespec.Pipeline {
	if spec != jobgraph.DigestOf(text) {
		return nil
	}
	b, err := blob.ReadRange(ctx, s.Options.Blobs, objects.Plan(graph, spec), 0, -1)
	if err != nil {
		return nil
	}
	stored, err := pipelinespec.Stored(b)
	if err != nil {
		return nil
	}
	return stored
}
