package shadow

import (
	"context"
	"errors"
	"fmt"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/service/workerjob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// previewing executes the steps of a preview. A step that reads a view or a topic of an earlier one receives the deployed rows in its
// deployed version, and the new rows in its new version.
type previewing struct {
	readViews map[string]bool
	// before and after contain the feeds of the earlier steps. An entry is nil if its step has not computed it.
	before, after map[string]*output
}

func (w *Worker) preview(ctx context.Context, job *Job, send workerjob.Send) *Result {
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
		for i, r := range steps {
			defer r.close() // later steps read its views
			report := p.execute(r, i, send)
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
	if r.Report != nil {
		return nil
	}
	if r.Fork.ID == "" { // the pipeline is new
		r.fork = &cut{Savepoint: r.Fork, graph: &jobgraph.Graph{}, manifest: &snapshot.Manifest{}}
	} else if r.fork, err = loadCut(r.Context, r.worker.Blobs, r.Fork); err != nil {
		return err
	}
	for _, o := range slices.Concat(recordedSources(r.fork.graph), recordedSources(r.Plan.Graph)) {
		if name := viewOf(o); name != "" {
			p.readViews[name] = true
		}
	}
	for _, topic := range r.Topics {
		p.readViews[topicFeed(topic)] = true
	}
	return nil
}

// execute returns the report of a step, and publishes its views to the later ones.
func (p *previewing) execute(r *execution, step int, send workerjob.Send) *weirv1.ShadowRun {
	if r.Report != nil {
		p.publish(r, false)
		return r.Report
	}
	report := &weirv1.ShadowRun{Revision: r.Fork.Revision, Notes: slices.Concat(r.Plan.Notes, r.externalReads())}
	if len(r.Topics) > 0 || slices.ContainsFunc(recordedSources(r.Plan.Graph), func(o *jobgraph.Operator) bool {
		_, changes := p.after[viewOf(o)]
		return changes || viewOf(o) != "" && recordedCounterpart(r.fork.graph, o) == ""
	}) {
		r.oldViews, r.newViews = r.rowsIn(p.before), r.rowsIn(p.after)
	}
	err := r.checkFeeds()
	if err == nil {
		err = r.compare(report)
	}
	if p.publish(r, err == nil); err == nil && r.AllRows {
		err = r.sendRows(step, send)
	}
	if err != nil {
		return reportOfStep(err, r.worker.Redact)
	}
	return report
}

// checkFeeds rejects a step whose results depend on the changes of its inputs, of which it would receive only the final rows.
func (r *execution) checkFeeds() error {
	if r.newViews != nil && r.Plan.DependsOnVersions(r.isFed) {
		return obstacleError{errors.New("its results depend on the earlier versions of the rows of its inputs")}
	}
	return nil
}

// reportOfStep returns the report of a step that has no result.
func reportOfStep(err error, redact func(string) string) *weirv1.ShadowRun {
	if obstacle, ok := errors.AsType[obstacleError](err); ok {
		return &weirv1.ShadowRun{State: weirv1.ShadowRun_STATE_NOT_PREVIEWED, Summary: redact(obstacle.Error())}
	}
	return &weirv1.ShadowRun{State: weirv1.ShadowRun_STATE_FAILED, Summary: redact(err.Error())}
}

// externalReads returns a note for each input that can change between the preview and the deployment.
func (r *execution) externalReads() (notes []string) {
	for _, o := range r.Plan.Graph.Operators() {
		if physical.ExternalOf(o) == registry.ExternalTable || r.scans(o) {
			notes = append(notes, o.Title()+" reads the current rows of its table, which can differ at the deployment")
		}
	}
	return notes
}

func (p *previewing) publish(r *execution, computed bool) {
	for name, o := range outputsOf(r.Plan.Graph) {
		if o.feed == "" {
			continue
		}
		if p.after[o.feed] = nil; computed {
			p.after[o.feed] = r.shadow[name]
		}
	}
	for _, o := range r.production {
		if o.feed != "" && o.whole && computed {
			p.before[o.feed] = o
		}
	}
}

// rowsIn returns the views of earlier steps, and any others as production stores them.
func (r *execution) rowsIn(computed map[string]*output) viewRows {
	return func(name string, give func(*batch.Batch) error) error {
		switch o, isComputed := computed[name]; {
		case o != nil:
			return o.batches(r.Context, give)
		case isComputed || r.Views[name] == nil:
			return obstacleError{fmt.Errorf("it reads %s, which is not previewed", feedTitle(name))}
		}
		c, err := loadCut(r.Context, r.worker.Blobs, r.Views[name])
		if err != nil {
			return err
		}
		return r.readView(c, name, give)
	}
}
