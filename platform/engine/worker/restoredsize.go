package worker

import (
	"context"
	"slices"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// restoredSize estimates state before it is restored. State that turns out not to fit would be loaded, only to be written
// to disk again, instead of being read in place.
type restoredSize struct {
	store    blob.Store
	manifest *snapshot.Manifest
	graph    *jobgraph.Graph
	here     func(task int) bool
}

// describe sets the sizes in the options of a task's backend. It reads a sample only if compression decides whether the
// state fits.
func (r restoredSize) describe(ctx context.Context, part statePart, o *state.Options) {
	tasks := r.localTasks(part.operator)
	o.RestoredBytes = r.manifest.StateBytes(part.operator, part.groups)
	room := o.Memory.SpillableLimit() / memoryPerLiveByte
	if o.RestoredBytes > room || o.RestoredBytes*tasks <= room/snapshot.MaxCompression {
		return
	}
	if live, err := r.manifest.LiveBytes(ctx, r.store, part.operator, part.groups); err == nil { // otherwise, the restore reports it
		o.WorkerBytes = live * tasks
	}
}

// localTasks returns the number of an operator's tasks on this worker.
func (r restoredSize) localTasks(operator string) (n int64) {
	for i := range r.graph.Stages {
		stage := &r.graph.Stages[i]
		if !slices.ContainsFunc(stage.Operators, func(op jobgraph.Operator) bool { return op.ID == operator }) {
			continue
		}
		for task := range stage.Parallelism {
			if r.here(task) {
				n++
			}
		}
	}
	return n
}
