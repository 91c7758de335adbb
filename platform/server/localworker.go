package server

import (
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/platform/base/logbook"
	"github.com/weirstream/weir/platform/base/metrics"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/service/statereader"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/wasmhost/profile"
)

// localWorker is the worker of this process, as the other roles see it. It is a *workerRole, or else noWorker.
type localWorker interface {
	addRoutes(*rpc.Router)
	// join registers the worker with the leader, which then assigns tasks to it.
	join(ctx, running context.Context) error
	// ready returns an error if the worker has not joined the cluster.
	ready() error
	drain(timeout time.Duration, abandon <-chan struct{}, report func(jobs int)) error
	// sendLine sends a log line of a pipeline to the leader.
	sendLine(pipeline string, l logbook.Line)

	// hasEpoch reports whether the catalog knows this worker by an epoch.
	hasEpoch(epoch uint64) bool
	look(context.Context, statereader.Question) (runtime.Look, error)
	// taskNumbers returns the metrics of an attempt's tasks on this worker, and the worker's epoch.
	taskNumbers(uid string, attempt uint64) ([]cluster.TaskNumbers, uint64)
	tasksHere(uid string) []metrics.Operator
	// graph returns the job graph of a pipeline that has just run on this worker, or nil.
	graph(uid string, digest catalog.Digest) *jobgraph.Graph
	// stuckText returns why the worker cannot write a pipeline's checkpoint, or an empty string.
	stuckText(uid string) string
	profileFunctions(context.Context, time.Duration) (*profile.Profile, error)
}

func (wk *workerRole) ready() error {
	if wk.session.Epoch() == 0 {
		return errNotJoined
	}
	return nil
}

func (wk *workerRole) sendLine(pipeline string, l logbook.Line) {
	wk.session.Line(cluster.Line{Pipeline: pipeline, Time: l.Time, Level: l.Level, Operator: l.Operator, Task: l.Task, Text: l.Text})
}

func (wk *workerRole) hasEpoch(epoch uint64) bool { return wk.session.Epoch() == epoch }

func (wk *workerRole) look(ctx context.Context, q statereader.Question) (runtime.Look, error) {
	return wk.agent.Worker().Look(ctx, q.UID, q.Attempt, q.Task, q.Question)
}

func (wk *workerRole) taskNumbers(uid string, attempt uint64) ([]cluster.TaskNumbers, uint64) {
	return wk.agent.Tasks(uid, attempt), wk.session.Epoch()
}

func (wk *workerRole) graph(uid string, digest catalog.Digest) *jobgraph.Graph {
	return wk.agent.Graph(uid, digest)
}

func (wk *workerRole) stuckText(uid string) string { return wk.agent.StuckText(uid) }

func (wk *workerRole) profileFunctions(ctx context.Context, d time.Duration) (*profile.Profile, error) {
	return wk.agent.Worker().Profile(ctx, d)
}

// noWorker is the localWorker of a process without the worker role. It has no tasks.
type noWorker struct{}

func (noWorker) addRoutes(*rpc.Router)                                      {}
func (noWorker) join(_, _ context.Context) error                            { return nil }
func (noWorker) ready() error                                               { return nil }
func (noWorker) drain(time.Duration, <-chan struct{}, func(int)) error      { return nil }
func (noWorker) sendLine(string, logbook.Line)                              {}
func (noWorker) hasEpoch(uint64) bool                                       { return false }
func (noWorker) taskNumbers(string, uint64) ([]cluster.TaskNumbers, uint64) { return nil, 0 }
func (noWorker) tasksHere(string) []metrics.Operator                        { return nil }
func (noWorker) graph(string, catalog.Digest) *jobgraph.Graph               { return nil }
func (noWorker) stuckText(string) string                                    { return "" }

func (noWorker) look(context.Context, statereader.Question) (runtime.Look, error) {
	return runtime.Look{}, errors.New("this process has no worker")
}

func (noWorker) profileFunctions(context.Context, time.Duration) (*profile.Profile, error) {
	return &profile.Profile{}, nil
}
