package shadow

import (
	"fmt"
	"math"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// addEarlierRows adds the rows that a backfill replaces to the outputs of the deployed version. Views are read from the fork. Sinks
// cannot be read, so their rows are recomputed, as in a backfill. So are the views that depend on the savepoint of another pipeline,
// which has other positions than the fork.
func (r *execution) addEarlierRows(to outputs) error {
	recompute := false
	for _, o := range to {
		if o.view == "" || r.oldViews != nil {
			recompute = recompute || o.whole
		} else if err := r.addStoredRows(r.fork, o); err != nil {
			return err
		}
	}
	for name, o := range outputsOf(r.Plan.Graph) {
		if sp := r.Views[o.view]; sp != nil && to[name] == nil { // it moves from another pipeline
			c, err := loadCut(r.Context, r.worker.Blobs, sp)
			if err != nil {
				return err
			}
			if o = outputsOf(c.graph)[name]; o == nil {
				continue
			}
			to[name] = o
			r.open(name, o)
			if err := r.addStoredRows(c, o); err != nil {
				return err
			}
		}
	}
	if !recompute {
		return nil
	}
	if err := checkRecomputable(r.fork.graph, r.isPreview()); err != nil {
		return err
	}
	return r.newReplay(&deploy.ShadowPlan{Graph: r.fork.graph, Backfill: true}, to, r.oldViews).execute(nil)
}

func (r *execution) addStoredRows(from *cut, to *output) error {
	to.stored = true
	return r.readView(from, to.view, newRowEncoder(to, to.schema).add)
}

// readView passes the rows of a view in a savepoint to give, which takes ownership of each batch.
func (r *execution) readView(from *cut, name string, give func(*batch.Batch) error) error {
	views, err := pipelines.ViewsOf(from.graph)
	for i := range views {
		if views[i].Name == name {
			return about("cannot read view "+name, r.scan(from, &views[i], give))
		}
	}
	if err == nil {
		err = fmt.Errorf("view %s not found in the last checkpoint of pipeline %s", name, from.Pipeline)
	}
	return err
}

func (r *execution) scan(from *cut, v *pipelines.View, give func(*batch.Batch) error) error {
	if from.manifest.Operator(v.Operator) == nil {
		return nil
	}
	_, o, _ := from.graph.Operator(v.Operator)
	if err := migrate.CheckConverted(o, from.manifest); err != nil {
		return err
	}
	rows, err := view.NewReader(&v.Config, v.Input, v.Key, v.Input, from.manifest.Meta.TakenMicros, give)
	if err != nil {
		return err
	}
	entries, err := snapshot.OpenReader(r.Context, r.worker.Blobs, from.manifest, v.Operator, snapshot.AllGroups())
	if err != nil {
		return err
	}
	if err := entries.Range(r.Context, 0, math.MaxUint64, func(e state.Entry) error { return rows.Add(&e) }); err != nil {
		return err
	}
	return rows.Flush()
}
