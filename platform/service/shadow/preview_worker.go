package shadow

import (
	"context"
	"fmt"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/service/workerjob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// previewing executes the steps of a preview. A step that reads the view of an earlier one receives that view's deployed rows in its
// deployed version, and the new rows in its new version.
type previewing struct {
	readViews map[string]bool
	// before and after contain the views of the earlier steps. An entry is nil if its step has failed.
	before, after map[string]*output
}

func (w *Worker) preview(ctx context.Context, job *Job) *Result {
	p, result := &previewing{readViews: map[string]bool{}, before: map[string]*output{}, after: map[string]*output{}}, &Result{Report: &weirv1.ShadowRun{}}
	err := w.Run(ctx, job.Fork.Namespace, job.Limits, "preview "+job.ID, func(running *workerjob.Execution) error {
		var steps []*execution
		for _, step := range job.Steps {
			step.Views = job.Views
			r := &execution{Job: step, Execution: running, worker: w, readViews: p.readViews}
			if err := p.load(r); err != nil {
				return err
			}
			steps = append(steps, r)
		}
		var reports []*weirv1.ShadowRun
		for _, r := range steps {
			defer r.close() // later steps read its views
			report := &weirv1.ShadowRun{Revision: r.Fork.Revision, Notes: r.Plan.Notes}
			reportError(report, p.compare(r, report), w.Redact)
			if err := context.Cause(running.Context); err != nil {
				return err
			}
			reports = append(reports, report)
		}
		result.Steps = reports
		return nil
	})
	reportError(result.Report, err, w.Redact)
	return result
}

func (p *previewing) load(r *execution) (err error) {
	if r.UID == "" { // the pipeline is new
		r.fork = &cut{Savepoint: r.Fork, graph: &jobgraph.Graph{}, manifest: &snapshot.Manifest{}}
	} else if r.fork, err = loadCut(r.Context, r.worker.Blobs, r.Fork); err != nil {
		return err
	}
	for _, o := range slices.Concat(recordedSources(r.fork.graph), recordedSources(r.Plan.Graph)) {
		if name := viewOf(o); name != "" {
			p.readViews[name] = true
		}
	}
	return nil
}

// compare executes a step, and publishes its views to the later ones.
func (p *previewing) compare(r *execution, report *weirv1.ShadowRun) error {
	if slices.ContainsFunc(recordedSources(r.Plan.Graph), func(o *jobgraph.Operator) bool {
		_, changes := p.after[viewOf(o)]
		return changes || viewOf(o) != "" && recordedCounterpart(r.fork.graph, o) == ""
	}) {
		r.oldViews, r.newViews = r.rowsIn(p.before), r.rowsIn(p.after)
	}
	err := checkRecomputable(r.Plan.Graph)
	if err == nil {
		err = r.compare(report)
	}
	for name, o := range outputsOf(r.Plan.Graph) {
		if o.view == "" {
			continue
		}
		if p.after[o.view] = nil; err == nil {
			p.after[o.view] = r.shadow[name]
		}
	}
	for _, o := range r.production {
		if o.view != "" && err == nil {
			p.before[o.view] = o
		}
	}
	return err
}

// rowsIn returns the views of earlier steps, and any others as production stores them.
func (r *execution) rowsIn(computed map[string]*output) viewRows {
	return func(name string, give func(*batch.Batch) error) error {
		switch o, isComputed := computed[name]; {
		case o != nil:
			return o.batches(r.Context, give)
		case isComputed || r.Views[name] == nil:
			return fmt.Errorf("it reads view %s, which could not be previewed", name)
		}
		c, err := loadCut(r.Context, r.worker.Blobs, r.Views[name])
		if err != nil {
			return err
		}
		return r.readView(c, name, give)
	}
}
