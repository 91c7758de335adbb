package deploy

import (
	"cmp"
	"context"
	"errors"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// planningMeter returns a meter that stops planning when ctx is done, and is charged to the memory of the namespace.
func (s *Service) planningMeter(ctx context.Context, namespace string) (meter *budget.Meter, done func()) {
	n, ok := s.Catalog().Namespace(namespace)
	if !ok { // the caller reports it; an account would never be closed
		namespace = catalog.DefaultNamespace
		n, ok = s.Catalog().Namespace(namespace)
	}
	var limits catalog.MemoryLimits
	if ok {
		limits = n.Limits.Memory
	}
	return pipelines.PlanningMeter(ctx, s.Options.Memory, namespace, limits, s.Options.QueryBytes)
}

// Metered runs a step of planning within the limits of a namespace. The step returns the error of its meter.
func (s *Service) Metered(ctx context.Context, namespace string, step func(*budget.Meter) error) error {
	meter, done := s.planningMeter(ctx, namespace)
	defer done()
	err := step(meter)
	if err != nil && ctx.Err() == nil {
		return problem.Hint(problem.Refuse(catalog.ErrLimit, "plan the script: %v", err), "simplify the script, or raise the limit named in the error")
	}
	return err
}

// parse parses a submitted text. Compiling the result reports its syntax errors.
func (s *Service) parse(ctx context.Context, namespace, text string) (script *frontend.Script, err error) {
	err = s.Metered(ctx, topics.Namespace(namespace), func(meter *budget.Meter) error {
		script = frontend.Parse(meter, []byte(text))
		return script.SQL.Stopped
	})
	return script, err
}

// compile is the only call of the SQL compiler and the pipeline file parser. With a *ProblemsError, it can also return a
// partial result.
func (s *Service) compile(ctx context.Context, namespace string, script *frontend.Script, defaults map[string]string) (file *pipelinespec.Pipeline, err error) {
	var problems []pipelinespec.Problem
	err = s.Metered(ctx, namespace, func(meter *budget.Meter) (err error) {
		file, problems, err = script.Compile(meter, defaults)
		return err
	})
	if err == nil && len(problems) > 0 {
		err = &pipelines.ProblemsError{Pipeline: nameOf(file), Problems: problems}
	}
	return file, err
}

// compileSubmission compiles a text. If a pipeline already runs a text that only an earlier release has accepted, it returns
// that pipeline's plan and tolerates the problems.
func (s *Service) compileSubmission(ctx context.Context, in submission) (_ *pipelinespec.Pipeline, tolerated []pipelinespec.Problem, err error) {
	namespace := topics.Namespace(in.namespace)
	file, err := s.compile(ctx, namespace, in.script, nil)
	bad, rejected := errors.AsType[*pipelines.ProblemsError](err)
	if !rejected || in.replan {
		return file, nil, err
	}
	name, own := in.script.Name(), pipelinespec.Text{}
	if file != nil {
		name, own = file.Name.Value, file.Namespace
	}
	old, exists := s.Catalog().PipelineNamed(cmp.Or(own.Value, namespace), name)
	if !exists || own.Value != "" && !auth.From(ctx).Sees(own.Value) {
		return nil, nil, bad
	}
	running, err := s.StoredGraph(ctx, old.Current.Graph)
	if err != nil {
		return nil, nil, err
	}
	kept, err := s.keptPlan(ctx, old.Namespace, in.script, running, &old.Current)
	if kept == nil {
		return nil, nil, cmp.Or(err, error(bad))
	}
	kept.Namespace = own
	return kept, bad.Problems, nil
}

// continuing returns the definition with the plan of a revision that has the same text, unless the user asks for a new one.
// A new plan keeps the defaults of the revision, except in a backfill.
func (s *Service) continuing(ctx context.Context, d definition, g *jobgraph.Graph, rev *catalog.Revision) (_ *definition, err error) {
	var kept *pipelinespec.Pipeline
	if !d.submission.replan {
		if kept, err = s.keptPlan(ctx, d.namespace, d.script, g, rev); err != nil {
			return nil, err
		}
	}
	d.compiled, d.recompiled = cmp.Or(kept, d.submitted), kept == nil
	if kept == nil && len(g.Defaults) > 0 && !d.submission.backfill {
		if d.compiled, err = s.compile(ctx, d.namespace, d.script, g.Defaults); err != nil {
			return nil, err
		}
		d.compiled.Namespace.Value = d.namespace
	}
	return &d, nil
}
