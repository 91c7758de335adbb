// Package controller is the shell around the scheduler: it owns the clock, feeds
// the core with the catalog's moves and the workers' reports, and carries out
// what the core decides. Only while this node leads does the core decide
// anything. It must not know how tasks run.
package controller

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/tick"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/tierblob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/scheduler"
)

// Limits of the shell.
const (
	tickEvery   = 25 * time.Millisecond
	relaxedTick = 100 * time.Millisecond // see scheduler.Core.Relaxed
	idleTick    = 500 * time.Millisecond // while no job is awake, and no timer due
	maxEvents   = 4096
	// maxBatchedEvents is how many further events are handled before the other channels are checked again.
	maxBatchedEvents = 64
	proposeLimit     = 10 * time.Second
)

// Workers is how the controller reaches workers, by the epoch of their registration.
type Workers interface {
	Trigger(epoch uint64, t scheduler.Trigger)
	Abort(epoch uint64, a scheduler.Abort)
	Prepare(epoch uint64, p scheduler.Prepare)
	// Lead says that this node leads now: workers report again what still holds.
	Lead()
}

// Bell notices what pipelines that sleep would read.
type Bell interface {
	// Listen returns at once. called may be called by any goroutine, more than once.
	// blind: nobody can tell whether there is news.
	Listen(l scheduler.Listen, called func(news, blind bool))
	Hush(uid string)
	// Clear hushes it for all pipelines.
	Clear()
}

// Ownership reports whether the cluster owns its object store.
type Ownership interface {
	// Verify reads the store's claim. It is called before a new leader starts any job, and returns within seconds.
	Verify(ctx context.Context)
	// Foreign returns an error while the store is known to belong to another cluster. It does not block.
	Foreign() error
	// Permit returns nil if the cluster may delete its garbage.
	Permit(ctx context.Context) error
}

// Options is what a controller needs.
type Options struct {
	Bell    Bell // nil: no pipeline sleeps here
	Node    *raftmeta.Node
	Blobs   blob.Store
	Log     *slog.Logger
	Workers Workers
	// Interval is that of checkpoints where a pipeline's file names none; 0: scheduler.DefaultInterval.
	Interval time.Duration
	// OnDemandCPUs enables on-demand checkpoints, which use a share of that many CPUs; 0 disables them.
	OnDemandCPUs int
	// Tier is set if Blobs is a bucket with a checkpoint log, and is then the same store. Interval must be set too.
	Tier *tierblob.Store
	// SyncTopics starts to make all records that topics have stored so far durable. Each commit and each record of a
	// publication waits for it, so sinks in this process do not have to. It can be nil.
	SyncTopics func() (wait func(context.Context) error)
	// RoundsFrom is the number of busy pipelines from which checkpoints start in rounds. It is 0 unless their manifests share
	// the syncs of one write-ahead log.
	RoundsFrom int
	// Manifests can be shared with an agent in the same process. It can be nil.
	Manifests *snapshot.ManifestCache
	// Ownership can be nil if no other cluster can use Blobs.
	Ownership Ownership
	// Leased returns further checkpoints of a pipeline that must not be garbage-collected. It can be nil.
	Leased func(ctx context.Context, uid string) []catalog.Checkpoint
	// VolumeBits overrides snapshot.DefaultVolumeBits for folds.
	VolumeBits int
	// Clock is what people see, and may jump; nil: time.Now.
	Clock func() time.Time
}

// Controller runs a scheduler.Core, and supplies the clock, goroutines and I/O that the core lacks. It runs on every
// controller node, but the core acts only on the leader. The goroutine that calls Run owns the core. Other goroutines
// reach it through events and requests.
//
// Invariants:
//   - Run does not wait for an action. Proposals and writes run on their own goroutines, and return their results as
//     events. Messages to workers pass through the outbox, in order, because a worker can respond by calling Tell, whose
//     queue only Run empties.
//   - The core starts to lead only after this node has applied all Raft entries of earlier leaders, so it never acts on
//     an outdated checkpoint or attempt.
//   - A worker can see a catalog entry before the core does. catchUp therefore updates the core before it handles a
//     report, which the core would otherwise drop as belonging to an unknown attempt.
//   - A manifest is reported as written only when it is stored and Options.SyncTopics has completed. The record of a
//     publication waits for that sync too. The catalog thus never refers to data that a power failure can remove.
//   - A manifest that was started in another term is not reported, because an intervening leader may have deleted its
//     files.
//   - The core's time is monotonic, so setting the system clock does not expire leases or timeouts.
type Controller struct {
	options    Options
	events     chan scheduler.Event
	requests   chan func(*scheduler.Core)
	done       chan struct{} // closed when Run has returned
	jobs       sync.WaitGroup
	start      time.Time
	base       int64
	history    history
	losses     losses
	folder     folder
	stuck      stuck
	savepoints savepoints
	observers  manifestObservers
	outbox     *outbox
	// term counts the changes of leadership that this node has seen. What was
	// begun under another is not gone on with: who led between may have swept it.
	term atomic.Uint64
}

// New makes a controller; Run starts it.
func New(o Options) *Controller {
	if o.Clock == nil {
		o.Clock = time.Now
	}
	if o.Manifests == nil {
		o.Manifests = new(snapshot.ManifestCache)
	}
	if o.SyncTopics == nil {
		o.SyncTopics = func() func(context.Context) error { return func(context.Context) error { return nil } }
	}
	now := time.Now()
	return &Controller{
		options: o, events: make(chan scheduler.Event, maxEvents), requests: make(chan func(*scheduler.Core)),
		done: make(chan struct{}), start: now, base: now.UnixMicro(), outbox: newOutbox(), history: history{reports: map[string]Report{}, tallies: map[string]*Tally{}},
	}
}

// SetWorkers says how workers are reached, before Run.
func (c *Controller) SetWorkers(w Workers) { c.options.Workers = w }

// Tell hands the core a report. It waits only if thousands are queued already.
func (c *Controller) Tell(e scheduler.Event) {
	select {
	case c.events <- e:
	case <-c.done:
	}
}

// Status tells how a job stands beyond the catalog.
func (c *Controller) Status(uid string) (status scheduler.Status, ok bool) {
	answered := make(chan struct{})
	select {
	case c.requests <- func(core *scheduler.Core) { status, ok = core.Status(uid); close(answered) }:
		<-answered
	case <-c.done:
	}
	return status, ok
}

// Run works until ctx ends.
func (c *Controller) Run(ctx context.Context) {
	defer close(c.done)
	core := scheduler.New()
	core.RoundsFrom(c.options.RoundsFrom)
	if c.options.Interval > 0 {
		core.Every(c.options.Interval.Microseconds())
	}
	ctx, cancel := context.WithCancel(ctx)
	defer c.jobs.Wait()
	defer cancel()
	updates := make(chan raftmeta.Update)
	c.jobs.Go(func() { c.outbox.run(ctx) })
	if c.options.Tier != nil {
		c.runLog(ctx)
	}
	c.jobs.Go(func() {
		for u := range c.options.Node.Watch(ctx, 0) {
			select {
			case updates <- u:
			case <-ctx.Done():
				return
			}
		}
	})
	ticker := time.NewTicker(tickEvery)
	defer ticker.Stop()
	pace := tickEvery
	due := time.NewTimer(idleTick)
	defer due.Stop()
	for {
		var event scheduler.Event
		queued := 0
		select {
		case leads := <-c.options.Node.LeaderCh():
			c.term.Add(1)
			event = scheduler.LostLeadership{}
			c.savepoints.resign()
			if c.options.Bell != nil {
				c.options.Bell.Clear()
			}
			if leads {
				event = c.becameLeader(ctx)
			}
		case u := <-updates:
			event = scheduler.CatalogChanged{State: u.State, Changes: u.Changes, Resync: u.Resync}
		case event = <-c.events:
			queued = min(len(c.events), maxBatchedEvents)
			c.catchUp(ctx, core, event)
		case request := <-c.requests:
			request(core)
			continue
		case <-ticker.C:
			if event = (scheduler.Tick{}); pace == relaxedTick {
				ticker.Reset(tick.Next(pace))
			}
		case <-due.C:
			event = scheduler.Tick{}
		case <-ctx.Done():
			return
		}
		if event == nil {
			continue
		}
		now := c.now()
		core.OnDemand(c.onDemandCPUs())
		if c.options.Ownership != nil {
			core.Suspend(c.options.Ownership.Foreign())
		}
		core.Ahead(c.options.Clock().UnixMicro() - now)
		for _, a := range core.Step(now, event) {
			c.act(ctx, a)
		}
		for range queued {
			next := <-c.events
			c.catchUp(ctx, core, next)
			for _, a := range core.Step(now, next) {
				c.act(ctx, a)
			}
		}
		if _, leads := event.(scheduler.BecameLeader); leads {
			c.outbox.put(c.options.Workers.Lead)
		}
		if wait, soon := core.Due(); soon {
			due.Reset(time.Duration(wait) * time.Microsecond)
		}
		if next := paceOf(core); next != pace {
			pace = next
			ticker.Reset(pace)
		}
	}
}

// paceOf is when the core has to be asked again, though nothing comes: an idle cluster does
// not tick forty times a second.
func paceOf(core *scheduler.Core) time.Duration {
	wait, busy := core.Wait()
	switch {
	case busy && core.Relaxed():
		return relaxedTick
	case busy:
		return tickEvery
	}
	return min(max(time.Duration(wait)*time.Microsecond, time.Millisecond), idleTick)
}

// catchUp shows the core the entry that a worker speaks of. Workers follow the
// catalog by watches of their own: one that is faster would speak of an attempt
// that the core does not know yet, and what it says once would be lost.
func (c *Controller) catchUp(ctx context.Context, core *scheduler.Core, event scheduler.Event) {
	uid := ""
	switch e := event.(type) {
	case scheduler.TasksReady:
		uid = e.UID
	case scheduler.TaskFailed:
		uid = e.UID
	case scheduler.SourcesEnded:
		uid = e.UID
	case scheduler.OutputPublished:
		uid = e.UID
	case scheduler.CheckpointHeld:
		uid = e.UID
	case scheduler.InterruptRequested:
		uid = e.UID
	case scheduler.SavepointRequested:
		uid = e.UID
	case scheduler.CheckpointNeeded:
		uid = e.UID
	default:
		return // an answer to what the core asked
	}
	view := c.options.Node.View()
	if core.Knows(view, uid) {
		return
	}
	moved := scheduler.CatalogChanged{State: view, Changes: []catalog.Change{{Kind: catalog.KindPipeline, Key: uid}}}
	for _, a := range core.Step(c.now(), moved) {
		c.act(ctx, a)
	}
}

// becameLeader waits until every entry of earlier leaders is applied. It gives up
// only with the leadership: nobody else would take the lead.
func (c *Controller) becameLeader(ctx context.Context) scheduler.Event {
	for {
		err := c.options.Node.Barrier(ctx)
		if err == nil {
			break
		}
		if ctx.Err() != nil || !c.options.Node.Leads() {
			return nil
		}
		c.options.Log.Warn("this controller's catalog is not up to date yet", "error", err)
		select {
		case <-time.After(tickEvery):
		case <-ctx.Done():
			return nil
		}
	}
	if c.options.Ownership != nil {
		c.options.Ownership.Verify(ctx)
	}
	var seed [8]byte
	if _, err := rand.Read(seed[:]); err != nil {
		panic(err) // the operating system has no randomness: nothing can go on
	}
	return scheduler.BecameLeader{Seed: binary.LittleEndian.Uint64(seed[:]), State: c.options.Node.View()}
}

// now is microseconds since the epoch by one monotonic clock, which goes on as it began
// when that of the machine is set.
func (c *Controller) now() int64 { return c.base + time.Since(c.start).Microseconds() }

func (c *Controller) act(ctx context.Context, a scheduler.Action) {
	switch a := a.(type) {
	case scheduler.Propose:
		lost := c.losing(a.Command)
		c.jobs.Go(func() { c.propose(ctx, a, lost) })
	case scheduler.Trigger:
		c.history.triggered(a.UID, a.Attempt, a.ID)
		for _, w := range a.Workers {
			c.outbox.put(func() { c.options.Workers.Trigger(w, a) })
		}
	case scheduler.Abort:
		for _, w := range a.Workers {
			c.outbox.put(func() { c.options.Workers.Abort(w, a) })
		}
	case scheduler.Prepare:
		for _, w := range a.Workers {
			c.outbox.put(func() { c.options.Workers.Prepare(w, a) })
		}
	case scheduler.WriteManifest:
		c.jobs.Go(func() { c.Tell(c.writeManifest(ctx, a)) })
	case scheduler.WriteSavepoint:
		c.jobs.Go(func() { c.Tell(c.writeSavepoint(ctx, a)) })
	case scheduler.SavepointDone:
		c.savepoints.answer(a)
	case scheduler.Listen:
		called := func(news, blind bool) {
			c.Tell(scheduler.Called{UID: a.UID, Attempt: a.Attempt, News: news, Blind: blind, Deferrable: true})
		}
		if c.options.Bell == nil {
			c.jobs.Go(func() { called(true, false) })
			return
		}
		c.options.Bell.Listen(a, called)
	case scheduler.Hush:
		if c.options.Bell != nil {
			c.options.Bell.Hush(a.UID)
		}
	case scheduler.Notify:
		c.notify(a)
	}
}

func (c *Controller) propose(parent context.Context, a scheduler.Propose, lost *Lost) {
	a.Command = c.keepFailure(parent, a.Command)
	ctx, cancel := context.WithTimeout(parent, proposeLimit)
	defer cancel()
	if _, ok := a.Command.(*catalog.PutToSleep); ok {
		_ = failpoint.Hit(failpoint.SleepDecided) // it kills
	}
	if _, ok := a.Command.(*catalog.PublishCheckpoints); ok {
		if err := c.options.SyncTopics()(ctx); err != nil {
			c.Tell(scheduler.Proposed{Token: a.Token, Err: err})
			return
		}
	}
	result, err := c.options.Node.Propose(ctx, a.Command)
	if _, ok := a.Command.(*catalog.PublishCheckpoints); ok && err == nil {
		err = failpoint.Hit(failpoint.PublishedCommit)
	}
	if commit, ok := a.Command.(*catalog.CommitCheckpoints); ok && err == nil {
		err = failpoint.Hit(failpoint.CheckpointCommit)
		c.history.committed(commit)
	}
	if lost != nil && err == nil {
		c.losses.add(lost)
		c.options.Log.Error("a worker was lost; its tasks will restart on other workers if enough slots are available", "worker", lost.ID, "machine", lost.Node, "reason", lost.Reason, "pipelines", len(lost.Held))
	}
	c.Tell(scheduler.Proposed{Token: a.Token, Result: result, Err: err, State: c.options.Node.View()})
}

func (c *Controller) notify(n scheduler.Notify) {
	level := map[scheduler.Level]slog.Level{scheduler.Info: slog.LevelInfo, scheduler.Warning: slog.LevelWarn, scheduler.Problem: slog.LevelError}[n.Level]
	name := n.UID
	if p, ok := c.options.Node.View().Pipeline(n.UID); ok {
		name = catalog.Key(p.Namespace, p.Name)
	}
	c.options.Log.Log(context.Background(), level, n.Text, "pipeline", name)
}
