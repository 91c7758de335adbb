package definitions

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/tables"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// removal collects what a DROP statement affects, and then drops it in one change set.
type removal struct {
	*execution
	visited map[string]bool // the UIDs of pipelines
	objects []catalog.Object
	views   []string            // plain ones
	dropped []droppedPipeline   // each after its readers
	stopped []*catalog.Pipeline // the readers that were applied from files, which can have other results and state
	// backfills are canceled, unless a change set builds them.
	backfills []*catalog.Pipeline
}

// droppedPipeline is a pipeline that a statement has created.
type droppedPipeline struct {
	*catalog.Pipeline
	what string
	// checksSinks is set if it has a sink whose pending rows must not be lost.
	checksSinks bool
}

// add includes a pipeline and its dependents. acceptsLoss does not extend to them.
func (r *removal) add(ctx context.Context, p *catalog.Pipeline, acceptsLoss bool) error {
	if r.visited[p.UID] {
		return nil
	}
	r.visited[p.UID], r.objects = true, append(r.objects, catalog.ObjectOf(catalog.ObjectPipeline, p.Name))
	s, err := r.storedScript(ctx, p)
	switch {
	case err != nil:
		return err
	case s.kind() == "":
		r.stopped = append(r.stopped, p)
		return nil
	case p.Hidden():
		r.backfills = append(r.backfills, p)
		return nil
	}
	views, readers, err := r.dependentsOf(ctx, p)
	if err != nil {
		return err
	}
	if next, ok := r.deploy.Catalog().Successor(p); ok {
		readers = append(readers, next)
	}
	if err := r.addDependents(ctx, views, readers); err != nil {
		return err
	}
	d := droppedPipeline{p, "pipeline " + p.Name, s.kind() == frontend.KindPipeline && !acceptsLoss}
	if s.kind() != frontend.KindPipeline {
		d.what, r.objects = s.kind()+" "+s.outputs[0].Name().Text, append(r.objects, s.outputs[0].Object())
	}
	r.dropped = append(r.dropped, d)
	return nil
}

func (r *removal) addDependents(ctx context.Context, views []string, readers []*catalog.Pipeline) error {
	for _, reader := range readers {
		if err := r.add(ctx, reader, false); err != nil {
			return err
		}
	}
	for _, view := range slices.Backward(views) {
		if !slices.Contains(r.views, view) {
			r.views, r.objects = append(r.views, view), append(r.objects, catalog.ObjectOf(catalog.ObjectTable, view))
		}
	}
	return nil
}

// run drops the objects. statement drops the definition that d names, unless d names a pipeline.
func (r *removal) run(ctx context.Context, d *frontend.Definition, statement string) error {
	if err := r.prepare(ctx); err != nil {
		return err
	}
	session := tables.Session{Namespace: r.namespace, Cascade: d.Cascade}
	for _, p := range r.dropped {
		session.Drops = append(session.Drops, p.UID)
	}
	var script strings.Builder
	for _, view := range r.views {
		script.WriteString("DROP VIEW `" + view + "`;")
	}
	out, err := r.tables.Define(ctx, session, frontend.ParseSQL(nil, script.String()+statement))
	if err != nil {
		return err
	}
	for _, p := range r.dropped {
		r.report("dropped %s", p.what)
	}
	r.out.Done, r.out.Notes = append(r.out.Done, out.GetDone()...), append(r.out.Notes, out.GetNotes()...)
	return nil
}

// prepare stops the pipelines that cannot be part of the change set while they run. It has no effect if a change set concerns one of
// the objects, or if a sink already has pending rows.
func (r *removal) prepare(ctx context.Context) error {
	if err := pipelines.CheckChangeSets(r.deploy.Catalog(), r.namespace, r.objects, nil); err != nil {
		return err
	}
	checked := slices.DeleteFunc(slices.Clone(r.dropped), func(p droppedPipeline) bool { return !p.checksSinks })
	check := func(p *catalog.Pipeline) error {
		return r.deploy.CheckDeletion(ctx, p, "DROP PIPELINE "+p.Name+" CASCADE")
	}
	for _, p := range checked {
		if err := check(p.Pipeline); err != nil { // a stopped pipeline could not finish its work
			return err
		}
	}
	for _, p := range r.backfills {
		if err := r.cancelBackfill(ctx, p); err != nil {
			return err
		}
	}
	for _, p := range checked {
		stopped, err := r.stop(ctx, p.Pipeline)
		if err == nil {
			err = check(stopped)
		}
		if err != nil {
			return err
		}
	}
	for _, p := range r.stopped {
		if _, err := r.stop(ctx, p); err != nil {
			return err
		}
		r.report("stopped pipeline %s", p.Name)
	}
	return nil
}
