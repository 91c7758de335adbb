// Package agent makes a worker do what the leader says that it holds: it starts
// and stops attempts as they come and go, tells of commits, and turns the
// worker's words into reports. It must not know what tasks do, nor where the
// leader is.
package agent

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/quota"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/worker"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/objects"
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
	// Quotas hold the guests of namespaces to their limits; nil: nothing does.
	Quotas *quota.Accounts
	// Memory is the account of the process, in which the limits of namespaces are set. It can be nil.
	Memory *memory.Account
	// Damaged hears of objects that were not what they should be; nil: nobody does.
	Damaged func(object string)
	// Warm brings a piece of an object to the cache; nil: there is none.
	Warm func(ctx context.Context, object string, offset, length int64) error
	// Reachable says whether what tasks read and write answers; nil: it always does.
	Reachable func(context.Context) error
}

// An attempt that would only fail, because the log is away, waits until it answers.
// Attempts that fail wait longer and longer for the next, and so would go on wanting it
// for up to a minute after it is back.
const (
	reachLimit    = 2 * time.Second // of one question
	reachEvery    = 200 * time.Millisecond
	reachPatience = 100 * time.Second // then the attempt begins, and its error says what is away
)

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

// lane brings one pipeline from what it was to what it should be, one step at a
// time: only the newest wish counts, and pipelines do not wait for each other.
type lane struct {
	want  *wish // nil: nothing of it runs here
	fresh bool
	busy  bool
}

type wish struct {
	epoch uint64
	cluster.Assigned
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

// Assign takes what the leader says that this worker holds.
func (a *Agent) Assign(epoch uint64, u cluster.Update) {
	for _, p := range u.Assigned {
		a.options.Memory.Namespace(p.Pipeline.Namespace).SetLimits(memory.Limits(p.Memory))
		if a.options.Quotas != nil {
			a.options.Quotas.Of(p.Pipeline.Namespace).Limit(quota.Limits{Share: p.Guests.Share, MemoryBytes: p.Guests.MemoryBytes})
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if u.Resync {
		named := map[string]bool{}
		for _, p := range u.Assigned {
			named[p.Pipeline.UID] = true
		}
		for uid, l := range a.lanes {
			if l.want != nil && !named[uid] {
				a.wish(uid, nil)
			}
		}
	}
	for _, uid := range u.Gone {
		a.wish(uid, nil)
	}
	for _, p := range u.Assigned {
		a.wish(p.Pipeline.UID, &wish{epoch, p})
	}
}

// wish sets what should be, and drives there unless something does already.
func (a *Agent) wish(uid string, w *wish) {
	l := a.lanes[uid]
	if l == nil {
		if w == nil {
			return
		}
		l = &lane{}
		a.lanes[uid] = l
	}
	l.want, l.fresh = w, true
	if !l.busy {
		l.busy = true
		a.driving.Go(func() { a.drive(uid, l) })
	}
}

func (a *Agent) drive(uid string, l *lane) {
	for {
		a.mu.Lock()
		if !l.fresh {
			l.busy = false
			if l.want == nil {
				delete(a.lanes, uid)
			}
			a.mu.Unlock()
			return
		}
		l.fresh = false
		w, j := l.want, a.jobs[uid]
		a.mu.Unlock()
		switch {
		case w == nil:
			a.stop(uid)
		case w.Pipeline.Job.State == catalog.JobRestarting:
			a.worker.Keep(uid, w.Pipeline.Job.Regions)
		case j == nil || j.attempt < w.Pipeline.Job.Attempt:
			if a.await(w, l) {
				a.start(a.ctx, w)
			}
		default:
			a.committed(w.Pipeline, j)
			a.compact(w, j.attempt)
		}
	}
}

// await waits until an attempt can reach what it needs; false if something newer is wanted.
func (a *Agent) await(w *wish, l *lane) bool {
	if a.options.Reachable == nil {
		return true
	}
	for begin, told := time.Now(), false; ; told = true {
		ctx, cancel := context.WithTimeout(a.ctx, reachLimit)
		err := a.options.Reachable(ctx)
		cancel()
		if err == nil || a.ctx.Err() != nil || time.Since(begin) > reachPatience {
			return true
		}
		if !told {
			a.options.Log.Warn("NATS is unavailable; the tasks will start when it responds", "pipeline", catalog.Key(w.Pipeline.Namespace, w.Pipeline.Name), "error", err)
		}
		backoff.Sleep(a.ctx, reachEvery) // the next round notices a shutdown
		a.mu.Lock()
		fresh := l.fresh
		a.mu.Unlock()
		if fresh {
			return false
		}
	}
}

// StopAll ends every task: the registration is over, or the process ends.
func (a *Agent) StopAll(string) {
	a.mu.Lock()
	for uid := range a.lanes {
		a.wish(uid, nil)
	}
	a.mu.Unlock()
	a.worker.Close() // all at once; the lanes only tidy up behind it
	a.driving.Wait()
}

func (a *Agent) committed(p *catalog.Pipeline, j *job) {
	last := p.Job.Last
	a.mu.Lock()
	news := last != nil && last.ID > j.last && last.Attempt == j.attempt
	if news {
		j.last = last.ID
	}
	a.mu.Unlock()
	if news && failpoint.Hit(failpoint.CommitNoticed) == nil {
		a.worker.Committed(p.UID, j.attempt, last.ID)
		if !last.Logged {
			a.keep(p.UID, j, *last)
		}
	}
	a.worker.Durable(p.UID, j.attempt, p.Job.Durable().ID)
}

func (a *Agent) stop(uid string) {
	a.keepFinal(uid)
	a.worker.Stop(uid)
	a.worker.Forget(uid)
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.jobs, uid)
	delete(a.stuck, uid)
}

// start begins an attempt. What keeps it from starting is reported like a task's failure.
func (a *Agent) start(ctx context.Context, w *wish) {
	p := w.Pipeline
	a.worker.Keep(p.UID, p.Job.Regions) // what ends makes room before the rest is read
	j := &job{name: catalog.Key(p.Namespace, p.Name), attempt: p.Job.Attempt, regions: p.Job.Regions}
	if p.Job.Last != nil {
		j.last = p.Job.Last.ID
	}
	a.mu.Lock()
	a.jobs[p.UID] = j
	delete(a.stuck, p.UID) // what the attempt before could not write is given up
	a.mu.Unlock()
	s, err := a.spec(ctx, w)
	if err == nil {
		err = failpoint.Hit(failpoint.AttemptStarting)
	}
	if err == nil {
		a.update(p.UID, p.Job.Attempt, func(j *job) { j.graph, j.of = s.Graph, p.Current.Graph })
		err = a.worker.Start(s)
	}
	if err != nil {
		// A region that begins has not; one that runs on is not to be blamed.
		a.Failed(worker.Failure{UID: p.UID, Attempt: p.Job.Attempt, Region: max(slices.Index(p.Job.Regions, p.Job.Attempt), 0), Err: err})
	}
	a.compact(w, p.Job.Attempt)
	a.leader.Wake() // the idle heartbeat would hide its first progress for a second
	if err == nil && p.Job.Awaited() {
		a.preparing.Go(func() { a.hurry(p.UID, p.Job.Attempt) })
	}
}

// spec reads what an attempt needs: its graph and the checkpoint it starts from.
func (a *Agent) spec(ctx context.Context, w *wish) (worker.Start, error) {
	p := w.Pipeline
	s := worker.Start{Pipeline: catalog.Key(p.Namespace, p.Name), UID: p.UID, Born: p.Created, Attempt: p.Job.Attempt, Revision: p.Job.Revision, Regions: p.Job.Regions, Self: w.epoch, Woken: p.Job.Rests, Trial: p.OnTrial()}
	s.Storage, s.LastUsedID, s.PauseChanged = w.storage(), p.Job.LastUsedID(), a.leader.Wake
	s.Requested = func(attempt uint64, r operator.CheckpointRequest) {
		a.leader.Tell(needed(a.leader.Epoch(), p.UID, attempt, r))
	}
	for i := range p.Job.Slots.Len() {
		epoch := p.Job.Slots.Worker(i)
		s.Slots = append(s.Slots, worker.Peer{Epoch: epoch, Address: w.Workers[epoch]})
	}
	// The catalog has the newest revision's graph only. An attempt of an older one that
	// has not begun here yet, while others run it already, would be wired otherwise.
	if p.Job.Revision != p.Current.Number {
		return s, fmt.Errorf("start attempt %d of revision %d: superseded by revision %d", p.Job.Attempt, p.Job.Revision, p.Current.Number)
	}
	var err error
	if s.Graph, err = a.graph(ctx, p.Current.Graph); err != nil {
		return s, err
	}
	if last := p.Job.Last; last != nil {
		s.RestoredFrom, s.Published, s.Doubt = last.ID, !p.Job.Unpublished(), doubtOf(p.Job.Doubt)
		s.Manifest, err = snapshot.ReadManifest(ctx, a.options.Blobs, controller.ManifestName(p.UID, *last), snapshot.Digest(last.Manifest))
		if err != nil {
			return s, fmt.Errorf("read checkpoint %d: %w", last.ID, err)
		}
		s.Newest = func(ctx context.Context, region int, attempt uint64) (*snapshot.Manifest, error) {
			return a.newest(ctx, p.UID, region, attempt)
		}
		return s, nil
	}
	return s, a.based(ctx, p.Job.Base, &s)
}

func (a *Agent) graph(ctx context.Context, digest catalog.Digest) (*jobgraph.Graph, error) {
	b, err := ReadDigest(ctx, a.options.Blobs, objects.Graph(digest), digest)
	g := &jobgraph.Graph{}
	if err == nil {
		err = json.Unmarshal(b, g)
	}
	if err != nil {
		return nil, fmt.Errorf("read graph: %w", err)
	}
	return g, nil
}

// Graph gives a graph if a pipeline has begun with it here; nil: it has not.
func (a *Agent) Graph(uid string, digest catalog.Digest) *jobgraph.Graph {
	a.mu.Lock()
	defer a.mu.Unlock()
	if j := a.jobs[uid]; j != nil && j.of == digest {
		return j.graph
	}
	return nil
}

// based starts from another's state.
func (a *Agent) based(ctx context.Context, base *catalog.Base, s *worker.Start) error {
	if base == nil {
		return nil
	}
	digest := snapshot.Digest(base.Manifest)
	m, err := snapshot.ReadManifest(ctx, a.options.Blobs, snapshot.SavepointName(base.UID, base.Checkpoint, digest), digest)
	if err != nil {
		return fmt.Errorf("read savepoint %s: %w", base.Savepoint, err)
	}
	if base.Positions != catalog.PositionsKeep {
		m = m.WithoutItems(snapshot.KindSplit)
		if err := source.StartAt(s.Graph, base.Positions == catalog.PositionsEnd); err != nil {
			return fmt.Errorf("start from savepoint %s: %w", base.Savepoint, err)
		}
	}
	s.Manifest, s.Foreign, s.Published = m, true, true
	return nil
}

// doubtOf gives the connectors' word for what the catalog holds.
func doubtOf(d catalog.Doubt) connector.Doubt {
	switch d {
	case catalog.AssumePublished:
		return connector.AssumePublished
	case catalog.PublishAgain:
		return connector.PublishAgain
	}
	return connector.Undecided
}

// ReadDigest reads an object and holds it against its digest.
func ReadDigest(ctx context.Context, blobs blob.Store, name string, want catalog.Digest) ([]byte, error) {
	r, err := blobs.Get(ctx, name, 0, -1)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	if sha256.Sum256(b) != [32]byte(want) {
		return nil, fmt.Errorf("object %s is corrupt: digest mismatch", name)
	}
	return b, nil
}

// Trigger starts a checkpoint on this worker.
func (a *Agent) Trigger(_ uint64, t scheduler.Trigger) {
	a.update(t.UID, t.Attempt, func(j *job) { j.kind = t.Kind })
	b := element.Barrier{ID: t.ID, Attempt: t.Attempt, Actions: element.Checkpoint}
	switch t.Kind {
	case scheduler.FinalStop:
		b.Actions |= element.Drain | element.Final
	case scheduler.FinalDrain:
		b.Actions |= element.Final
	case scheduler.ForSavepoint:
		b.Actions |= element.Savepoint
	case scheduler.ForSwap:
		b.Actions |= element.Swap
	}
	if err := a.worker.Trigger(t.UID, b); err != nil && !errors.Is(err, worker.ErrUnknownJob) {
		a.leader.Tell(scheduler.Decline{Worker: a.leader.Epoch(), UID: t.UID, Attempt: t.Attempt, ID: t.ID, Reason: err.Error()})
	}
}

// Abort ends the attempt: a checkpoint is never given up alone, because what
// changed in its epoch is in no other.
func (a *Agent) Abort(_ uint64, ab scheduler.Abort) {
	a.mu.Lock()
	j := a.jobs[ab.UID]
	live := j != nil && j.attempt == ab.Attempt && len(j.failures) == 0
	a.mu.Unlock()
	if live {
		a.Failed(worker.Failure{UID: ab.UID, Attempt: ab.Attempt, Err: fmt.Errorf("checkpoint %d: %s", ab.ID, ab.Reason)})
	}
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
