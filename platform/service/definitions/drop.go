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
	if err := x.checkIdle(views, append(readers, p)); err != nil {
		return err
	}
	return x.dropWithReaders(ctx, p, d.Cascade, map[string]bool{})
}

// checkIdle rejects a drop before its first effect if a change set concerns one of its objects.
func (x *execution) checkIdle(views []string, readers []*catalog.Pipeline, objects ...catalog.Object) error {
	for _, view := range views {
		objects = append(objects, catalog.ObjectOf(catalog.ObjectTable, view))
	}
	for _, p := range readers {
		objects = append(objects, catalog.ObjectOf(catalog.ObjectPipeline, p.Name))
	}
	return pipelines.CheckChangeSets(x.deploy.Catalog(), x.namespace, objects, nil)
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

// dropCascading drops a table, view, function, model or catalog after its dependents.
func (x *execution) dropCascading(ctx context.Context, d *frontend.Definition) error {
	t, ok := x.deploy.Catalog().DefinitionOf(x.namespace, d.Object())
	if ok && t.View == (d.Kind == frontend.KindView) && tables.CheckDatabase(d.Path, x.namespace) == nil { // otherwise, define reports why not
		views, readers, err := x.changes.Dependents(ctx, x.namespace, []catalog.Object{d.Object()})
		if err != nil {
			return err
		}
		if err := x.checkIdle(views, readers, d.Object()); err != nil {
			return err
		}
		if err := x.dropDependents(ctx, views, readers, map[string]bool{}); err != nil {
			return err
		}
	}
	return x.define(ctx, d)
}

// dropDependents drops pipelines, and then plain views.
func (x *execution) dropDependents(ctx context.Context, views []string, readers []*catalog.Pipeline, visited map[string]bool) error {
	for _, reader := range readers {
		if err := x.dropWithReaders(ctx, reader, false, visited); err != nil {
			return err
		}
	}
	var script strings.Builder
	for _, view := range slices.Backward(views) {
		if _, exists := x.deploy.Catalog().Table(x.namespace, view); exists { // it can also read a pipeline that was dropped
			script.WriteString("DROP VIEW `" + view + "`;")
		}
	}
	out, err := x.tables.Define(ctx, tables.Session{Namespace: x.namespace, Cascade: true}, frontend.ParseSQL(nil, script.String()))
	x.out.Done = append(x.out.Done, out.GetDone()...)
	return err
}

// dropWithReaders deletes a pipeline after its readers, so that an interrupted statement can be repeated. It only stops a
// pipeline that was applied from a file, which can have other results and state. acceptsLoss does not extend to the readers.
func (x *execution) dropWithReaders(ctx context.Context, p *catalog.Pipeline, acceptsLoss bool, visited map[string]bool) error {
	if _, exists := x.deploy.Catalog().Pipeline(p.UID); visited[p.UID] || !exists {
		return nil
	}
	visited[p.UID] = true
	s, err := x.storedScript(ctx, p)
	switch {
	case err != nil:
		return err
	case s.kind() == "":
		if _, err = x.stop(ctx, p); err == nil {
			x.report("stopped pipeline %s", p.Name)
		}
		return err
	case p.Hidden():
		return x.cancelBackfill(ctx, p)
	}
	views, readers, err := x.dependentsOf(ctx, p)
	if err != nil {
		return err
	}
	if err := x.dropDependents(ctx, views, readers, visited); err != nil {
		return err
	}
	if err := x.delete(ctx, p, acceptsLoss); err != nil {
		return err
	}
	if s.kind() == frontend.KindPipeline {
		x.report("dropped pipeline %s", p.Name)
	} else {
		x.report("dropped %s %s", s.kind(), s.outputs[0].Name().Text)
	}
	return nil
}

// delete deletes a pipeline and its backfill.
func (x *execution) delete(ctx context.Context, p *catalog.Pipeline, acceptsLoss bool) error {
	check := func(p *catalog.Pipeline) error {
		if acceptsLoss {
			return nil
		}
		return x.deploy.CheckDeletion(ctx, p, "DROP PIPELINE "+p.Name+" CASCADE")
	}
	if err := check(p); err != nil { // a stopped pipeline could not finish its work
		return err
	}
	if next, ok := x.deploy.Catalog().Successor(p); ok {
		if err := x.cancelBackfill(ctx, next); err != nil {
			return err
		}
	}
	stopped, err := x.stop(ctx, p)
	if err != nil {
		return err
	}
	if stopped.Succeeded {
		return errReplaced(p)
	}
	if err := check(stopped); err != nil {
		return err
	}
	return x.remove(ctx, stopped)
}

// cancelBackfill deletes a backfill, unless it replaces its predecessor before it has stopped.
func (x *execution) cancelBackfill(ctx context.Context, p *catalog.Pipeline) error {
	stopped, err := x.stop(ctx, p)
	if err != nil {
		return err
	}
	if stopped.Hidden() {
		return x.remove(ctx, stopped)
	}
	if err := x.setDesired(ctx, p, catalog.DesiredRunning); err != nil {
		return err
	}
	return errReplaced(stopped)
}

func errReplaced(p *catalog.Pipeline) error {
	return problem.Hint(problem.Refuse(catalog.ErrConflict, "a backfill has replaced pipeline %s concurrently", p.Name), "retry the statement")
}

func (x *execution) remove(ctx context.Context, p *catalog.Pipeline) error {
	warnings, err := x.deploy.Remove(ctx, p)
	x.out.Notes = append(x.out.Notes, warnings...)
	return err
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
