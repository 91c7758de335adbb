package changesets

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// viewsBefore returns the materialized views that a pipeline has now.
func (p *plan) viewsBefore(ctx context.Context, n *node) ([]pipelines.View, error) {
	if n.existing == nil {
		return nil, nil
	}
	return p.Deploy.ViewsOfPipeline(ctx, n.existing)
}

// reshapedViews returns the views that are added or removed, or whose columns or key change. The readers of the others only
// receive other rows.
func reshapedViews(before, after []pipelines.View) (reshaped []catalog.Object) {
	for _, v := range slices.Concat(before, after) {
		same := func(w pipelines.View) bool {
			return v.Name == w.Name && v.Input.Equal(w.Input) && slices.Equal(v.Key, w.Key) && v.Counted == w.Counted &&
				sqlfile.ViewTable(&v.Config, v.Key) == sqlfile.ViewTable(&w.Config, w.Key)
		}
		if !slices.ContainsFunc(before, same) || !slices.ContainsFunc(after, same) {
			reshaped = append(reshaped, catalog.ObjectOf(catalog.ObjectTable, v.Name))
		}
	}
	return reshaped
}

// checkReaders refuses the pipelines that would not fit the materialized views that they read, or would read their own. A defect
// that a pipeline already has does not prevent its other changes.
func (p *plan) checkReaders(ctx context.Context) error {
	if len(p.blocked) > 0 || !slices.ContainsFunc(p.planned, func(n *node) bool {
		return n.isPipeline() && (n.retirement != nil || n.change != nil && (len(n.change.Reads) > 0 || slices.ContainsFunc(n.provides(), p.isChanged)))
	}) {
		return nil
	}
	before, earlier, err := viewsAndReads(ctx, p.Deploy.NewDraft(p.before).Service.Service, p.Namespace)
	if err != nil {
		return err
	}
	after, reads, err := viewsAndReads(ctx, p.draft.Service.Service, p.Namespace)
	for _, r := range reads {
		n, changed := p.node(catalog.ObjectOf(catalog.ObjectPipeline, r.Reader.Name)), p.changed[catalog.ObjectOf(catalog.ObjectTable, r.View)]
		isRead := func(v pipelines.View) bool { return v.Name == r.View }
		at := slices.IndexFunc(after, isRead)
		switch {
		case n.change == nil && changed && at >= 0 && !slices.ContainsFunc(before, isRead) && r.Misfit(&after[at]) != "": // it has been failing already
			n.Dependent = n.script == nil
			n.Warnings = append(n.Warnings, &weirv1.Problem{
				Message: fmt.Sprintf("pipeline %s cannot read the new view: %s", n.GetName(), r.Misfit(&after[at])),
				Hint:    "apply its file again with --backfill, or repeat its statement with CREATE OR REPLACE",
			})
			p.settle(n, cmp.Or(n.GetOutcome(), unchanged))
		case n.change == nil && changed:
			if n.Dependent = n.script == nil; len(n.GetWarnings()) == 0 && r.BrokenBy(before, after) != "" { // it can be the backfill of another change
				p.refuse(n, "", "%s", r.BrokenBy(before, after))
			}
		case n.change == nil || at < 0:
		case r.Misfit(&after[at]) != "" && (changed || !containsRead(earlier, &r) && !p.fitsBackfill(ctx, &r, after[at].Pipeline)):
			p.refuse(n, "in the pipeline's file, declare the table as SHOW CREATE TABLE "+r.View+" shows it, or omit the declaration", "%s", r.Misfit(&after[at]))
		case len(r.Feeds) > 0 && pipelines.DependentViews(reads, r.View)[r.View] && !pipelines.DependentViews(earlier, r.View)[r.View]:
			p.refuse(n, "", "view %s would depend on itself", r.View)
		}
	}
	return err
}

func (p *plan) isChanged(o catalog.Object) bool { return p.changed[o] }

func viewsAndReads(ctx context.Context, in *pipelines.Service, namespace string) ([]pipelines.View, []pipelines.ViewRead, error) {
	views, err := in.Views(ctx, namespace)
	if err != nil {
		return nil, nil, err
	}
	reads, err := in.ViewReads(ctx, in.Catalog(), namespace)
	return views, reads, err
}

func containsRead(all []pipelines.ViewRead, r *pipelines.ViewRead) bool {
	return slices.ContainsFunc(all, func(old pipelines.ViewRead) bool {
		return old.Reader.Name == r.Reader.Name && old.View == r.View && old.Columns.Equal(r.Columns) && slices.Equal(old.Key, r.Key)
	})
}

// fitsBackfill reports whether a source can read its view when the backfill of the view's pipeline has completed.
func (p *plan) fitsBackfill(ctx context.Context, r *pipelines.ViewRead, producer *catalog.Pipeline) bool {
	next, ok := p.before.Successor(producer)
	if !ok {
		return false
	}
	views, _ := p.Deploy.ViewsOfPipeline(ctx, next) // ViewReads has read the same job graph
	return slices.ContainsFunc(views, func(v pipelines.View) bool { return v.Name == r.View && r.Misfit(&v) == "" })
}
