// Package agent makes a worker do what the leader says that it holds: it starts
// and stops attempts as they come and go, tells of commits, and turns the
// worker's words into reports. It must not know what tasks do, nor where the
// leader is.
package agent

import (
	"context"
	"log/slog"
	"sync"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/support/quota"
	"github.com/weirstream/weir/platform/engine/worker"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/scheduler"
)

// Options is what an agent needs.
type Options struct {
	WorkerID string
	Blobs    blob.Store
	Log      *slog.Logger
	// Manifests is the cache of a controller in the same process. It can be nil.
	Manifests *snapshot.ManifestCache
	// Quotas hold the guests of namespaces to their limits; nil: nothing does.
	Quotas *quota.Accounts
	// Memory is the account of the process, in which the limits of namespaces are set. It can be nil.
	Memory *memory.Account
	// Damaged hears of objects that were not what they should be; nil: nobody does.
	Damaged func(object string)
	// Warm brings a piece of an object to the cache; nil: there is none.
	Warm func(ctx context.Context, object string, offset, length int64) error
	// CacheBytes returns the capacity of the cache that Warm fills.
	CacheBytes func() int64
	// Reachable says whether what tasks read and write answers; nil: it always does.
	Reachable func(context.Context) error
	// Admit returns an error if an attempt of a pipeline must not start. It can be nil.
	Admit func(context.Context, *catalog.Pipeline, *jobgraph.Graph) error
}

// Leader takes what happened; a cluster.Session is one.
type Leader interface {
	Tell(scheduler.Event)
	Measured(cluster.Measure)
	Epoch() uint64
	Wake()
}

// Agent makes true what the leader says that a worker holds. It is the worker's
// Reporter and the session's Host.
type Agent struct {
	options Options
	worker  *worker.Worker
	leader  Leader
	ctx     context.Context // of everything that runs for the leader; ends with Close
	cancel  context.CancelFunc

	mu      sync.Mutex // guards what follows
	lanes   map[string]*lane
	driving sync.WaitGroup
	jobs    map[string]*job
	stuck   map[string]string // uid -> why its checkpoint cannot be written

	finished map[string]finishedJob // by uid; guarded by mu

	keeping sync.WaitGroup
	keepers chan struct{} // as many as may fetch for the cache

	preparing sync.WaitGroup
	preparer  chan struct{}  // one revision at a time: what runs needs the machine
	compiled  catalog.Digest // the graph whose modules were compiled last; of who holds preparer
}

// job is what the leader has to hear of an attempt and the worker does not know, or not any more.
type job struct {
	name     string
	attempt  uint64
	regions  []uint64                 // the attempts in which they began
	last     uint64                   // checkpoint that the worker knows as committed
	failures []scheduler.TaskFailed   // said again to every leader
	kind     scheduler.CheckpointKind // of the last checkpoint that was triggered
	graph    *jobgraph.Graph          // that it began with; nobody changes it any more
	of       catalog.Digest           // which is the graph's
	renewed  uint64                   // the revision whose code the tasks have at hand
	owed     uint64                   // the one that was under way when the meters were read last

	toKeep  *catalog.Checkpoint // the newest that is to be in the cache; see keep
	keeping bool
	kept    *snapshot.Manifest // the last one that is; of the goroutine that keeps
}

// New makes an agent. Connect it before anything is assigned.
func New(o Options) *Agent {
	ctx, cancel := context.WithCancel(context.Background())
	return &Agent{options: o, ctx: ctx, cancel: cancel, lanes: map[string]*lane{}, jobs: map[string]*job{}, stuck: map[string]string{}, finished: map[string]finishedJob{}, keepers: make(chan struct{}, keepAtOnce), preparer: make(chan struct{}, 1)}
}

// Connect says which worker to drive and whom to report to.
func (a *Agent) Connect(w *worker.Worker, l Leader) { a.worker, a.leader = w, l }

// Worker is the worker that is driven.
func (a *Agent) Worker() *worker.Worker { return a.worker }

// Close stops every task and gives up what was being started.
func (a *Agent) Close() {
	a.cancel()
	a.StopAll("the worker is shutting down")
	a.keeping.Wait()
	a.preparing.Wait()
}

// Progress counts, per job, whatever a checkpoint would keep.
func (a *Agent) Progress() []scheduler.Progress {
	var out []scheduler.Progress
	for _, uid := range a.worker.Jobs() {
		if j := a.worker.Job(uid); j != nil {
			out = append(out, scheduler.Progress{UID: uid, Attempt: j.Attempt(), Count: progress(j), Still: still(j)})
		}
	}
	return out
}

// progress changes whenever something moved that a checkpoint would keep.
func progress(j *worker.Job) uint64 {
	n := j.Compactions()
	for _, t := range j.Tasks() {
		for _, m := range t.Meters() {
			n += m.Moved()
		}
	}
	return n
}

// Holding says what still holds, to a leader that begins with nothing.
func (a *Agent) Holding(epoch uint64) []scheduler.Event {
	a.mu.Lock()
	defer a.mu.Unlock()
	var out []scheduler.Event
	for uid, j := range a.jobs {
		for _, f := range j.failures {
			f.Worker = epoch
			out = append(out, f)
		}
		if len(j.failures) > 0 {
			continue
		}
		running := a.worker.Job(uid)
		if running == nil || running.Attempt() != j.attempt {
			continue
		}
		if id := running.Held(); id != 0 {
			held := scheduler.CheckpointHeld{Worker: epoch, UID: uid, Attempt: j.attempt, ID: id, Kind: j.kind}
			if j.kind == scheduler.ForSwap {
				held.Revision = j.renewed
			}
			out = append(out, held)
		}
		told := running.Told()
		if told.Running {
			out = append(out, scheduler.TasksReady{Worker: epoch, UID: uid, Attempt: j.attempt})
		}
		out = append(out, requests(epoch, uid, j.attempt, running)...)
		if told.Ended {
			out = append(out, scheduler.SourcesEnded{Worker: epoch, UID: uid, Attempt: j.attempt})
		}
		if told.Published > 0 {
			out = append(out, scheduler.OutputPublished{Worker: epoch, UID: uid, Attempt: j.attempt, ID: told.Published})
		}
	}
	return out
}
