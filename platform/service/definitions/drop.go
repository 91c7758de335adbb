package definitions

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/tables"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// stopWait is how long a statement waits for a pipeline to publish its last checkpoint and stop.
var stopWait = backoff.Policy{Initial: 10 * time.Millisecond, Max: 250 * time.Millisecond, Timeout: 2 * time.Minute}

func (x *execution) dropView(ctx context.Context, d *frontend.Definition) error {
	p, err := x.pipelineOfView(ctx, x.namespace, d.Name().Text)
	if err != nil {
		return err
	}
	return x.drop(ctx, d, p)
}

func (x *execution) dropPipeline(ctx context.Context, d *frontend.Definition) error {
	p, _ := x.deploy.Catalog().PipelineNamed(x.namespace, d.Name().Text)
	return x.drop(ctx, d, p)
}

// drop deletes the pipeline of an object. p is nil if the object does not exist.
func (x *execution) drop(ctx context.Context, d *frontend.Definition, p *catalog.Pipeline) error {
	what := d.Kind + " " + d.Name().Text
	switch {
	case p == nil && d.Conditional:
		x.report("%s does not exist", what)
		return nil
	case p == nil:
		return problem.Hint(problem.Refuse(catalog.ErrNotFound, "%s does not exist", what), "SHOW %sS lists the existing ones", strings.ToUpper(d.Kind))
	}
	current, err := x.owned(ctx, d, p)
	if err != nil {
		return err
	}
	views, readers, err := x.dependentsOf(ctx, p)
	if err != nil {
		return err
	}
	if len(views)+len(readers) > 0 && !d.Cascade {
		var names []string
		for _, view := range views {
			names = append(names, "view "+view)
		}
		for _, r := range readers {
			names = append(names, "pipeline "+r.Name)
		}
		return problem.Hint(problem.Refuse(catalog.ErrInUse, "cannot drop %s: it is read by %s", what, strings.Join(names, ", ")), "drop the readers first, or add CASCADE")
	}
	if err := x.cancelReplacement(ctx, p, current); err != nil {
		return err
	}
	r := &removal{execution: x, visited: map[string]bool{}}
	if err := r.add(ctx, p, d.Cascade); err != nil {
		return err
	}
	return r.run(ctx, d, "")
}

// dependentsOf returns the plain views and the other pipelines that read the materialized views of a pipeline.
func (x *execution) dependentsOf(ctx context.Context, p *catalog.Pipeline) (views []string, readers []*catalog.Pipeline, err error) {
	own, err := x.deploy.ViewsOfPipeline(ctx, p)
	if err != nil {
		return nil, nil, err
	}
	views, readers, err = x.changes.Dependents(ctx, x.namespace, pipelines.ViewObjects(own))
	return views, slices.DeleteFunc(readers, func(r *catalog.Pipeline) bool { return r.UID == p.UID }), err
}

// dropCascading drops a table, view, function, model or catalog with its dependents.
func (x *execution) dropCascading(ctx context.Context, d *frontend.Definition) error {
	t, ok := x.deploy.Catalog().DefinitionOf(x.namespace, d.Object())
	if !ok || t.View != (d.Kind == frontend.KindView) || tables.CheckDatabase(d.Path, x.namespace) != nil {
		return x.define(ctx, d) // it reports why not
	}
	views, readers, err := x.changes.Dependents(ctx, x.namespace, []catalog.Object{d.Object()})
	if err != nil {
		return err
	}
	r, at := &removal{execution: x, visited: map[string]bool{}, objects: []catalog.Object{d.Object()}}, d.Statement.At()
	if err := r.addDependents(ctx, views, readers); err != nil {
		return err
	}
	return r.run(ctx, d, x.input.SQL.Text[at.From:at.To])
}

// cancelBackfill deletes a backfill, unless it replaces its predecessor before it has stopped.
func (x *execution) cancelBackfill(ctx context.Context, p *catalog.Pipeline) error {
	stopped, err := x.stop(ctx, p)
	if err != nil {
		return err
	}
	if stopped.Hidden() {
		warnings, err := x.deploy.Remove(ctx, stopped)
		x.out.Notes = append(x.out.Notes, warnings...)
		return err
	}
	if err := x.setDesired(ctx, p, catalog.DesiredRunning); err != nil {
		return err
	}
	return errReplaced(stopped)
}

func errReplaced(p *catalog.Pipeline) error {
	return problem.Hint(problem.Refuse(catalog.ErrConflict, "a backfill has replaced pipeline %s concurrently", p.Name), "retry the statement")
}

func (x *execution) setDesired(ctx context.Context, p *catalog.Pipeline, desired catalog.Desired) error {
	_, err := x.deploy.Options.Node.Propose(ctx, &catalog.SetDesired{At: x.deploy.Now(), UID: p.UID, Desired: desired})
	return err
}

// stop stops a pipeline, and returns its entry afterward.
func (x *execution) stop(ctx context.Context, p *catalog.Pipeline) (*catalog.Pipeline, error) {
	if err := x.setDesired(ctx, p, catalog.DesiredStopped); err != nil {
		return nil, fmt.Errorf("stop pipeline %s: %w", p.Name, err)
	}
	for retry := stopWait.Start(); ; {
		switch now, ok := x.deploy.Catalog().Pipeline(p.UID); {
		case !ok:
			return nil, problem.Refuse(catalog.ErrConflict, "pipeline %s was deleted concurrently", p.Name)
		case !pipelines.Runs(now):
			return now, nil
		case !retry.Wait(ctx):
			return nil, problem.Hint(problem.Refuse(catalog.ErrInUse, "pipeline %s has not stopped yet", p.Name), "retry the statement, or first run weir pipeline stop --force %s", p.Name)
		}
	}
}
