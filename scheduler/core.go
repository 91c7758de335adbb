// Package scheduler decides what should happen next in a cluster: which worker
// gets which slots, when a job starts, restarts, stops and finishes, when a
// checkpoint is taken, committed and given up. It is a pure core: catalog views,
// reports of workers and the time go in as events, commands for the catalog and
// messages for workers come out as actions. Only the leader runs one. The package
// must not know the network, Raft, Wasm, clocks or goroutines.
package scheduler

import (
	"slices"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// Times, in microseconds as everywhere in this package, and limits.
const (
	millisecond = int64(1000)
	second      = 1000 * millisecond

	// Lease is how long a worker may be silent. It counts the same on its own monotonic
	// clock from when it sent, so it has stopped by the time that its tasks are given away.
	Lease = 3 * second

	BackoffInitial = 200 * millisecond
	BackoffMax     = 60 * second
	HealthyAfter   = 300 * second // after which failures in a row are forgotten

	StartTimeout = 120 * second // from the attempt to all tasks ready

	DefaultInterval = 1 * second // where a write costs little; see Every
	DefaultPause    = 100 * millisecond
	tickSlack       = 12 * millisecond // half of the time between two ticks
	DefaultTimeout  = 60 * second
	ReserveIDs      = 1000 // checkpoint ids at once

	MaxPartBytes  = 64 << 10 // inline in an acknowledgement
	MaxCommitItem = 256      // checkpoints in one commit
	retryPause    = 100 * millisecond
)

// Core is the scheduler of a leader: a state machine whose Step turns an event into actions. It is not safe for
// concurrent use, and the controller's event loop owns it. While the node does not lead, the core only follows the
// catalog.
//
// Invariants:
//   - The same calls produce the same actions, so that a simulation can be replayed from its seed. Time and the random
//     seed are inputs, and the order of actions must not depend on the iteration order of a map.
//   - The catalog is the only durable state. The core changes it by proposing commands, and forgets its jobs and workers
//     when it loses the leadership. A new leader must be able to rebuild them from the catalog and the workers' reports.
//   - A report about an attempt that has ended is ignored, as are the results of proposals from an earlier leadership.
//   - A job has at most one checkpoint in progress. Aborting it fails the attempt, because no later checkpoint would
//     contain the changes of its epoch. For the same reason, a new leader completes the checkpoint that the workers
//     report, before it reserves IDs and triggers its own.
//   - A proposed commit is aborted only after the catalog has rejected it. If the result is unknown, the core proposes it
//     again, because it may be in the Raft log, and sinks may be publishing its output.
//   - A new leader grants every worker a whole Lease, because it cannot tell when its predecessor last renewed one.
type Core struct {
	interval   int64 // of checkpoints, unless a revision has its own
	cpus       int64 // see OnDemand; 0: there are no on-demand checkpoints
	busy       int64 // jobs that request them
	dueAt      int64 // see Due
	hurried    bool  // a job has not been steady since the last scan
	leading    bool
	roundsFrom int64 // see RoundsFrom
	round      round
	ledSince   int64 // in catalog time
	suspension error // see Suspend
	seed       uint64
	now        int64
	ahead      int64 // by how much people's clock is ahead of now
	view       *catalog.State
	jobs       map[string]*job
	order      []string // uids of jobs, sorted: maps have no order
	awake      []string // those of order that time may change: all but what sleeps soundly, and
	waiting    []string // the pipelines that wait only for slots, oldest first
	unseated   []string // those of awake that cannot start
	turns      uint64   // given to them
	roomAt     int64    // when it was looked last for jobs that can make room
	workers    map[uint64]*worker
	used       map[uint64]int // slots that jobs hold or have been promised, by worker
	usedBy     map[string]int // and by namespace
	alarms     alarms         // timers of jobs that sleep
	actions    []Action

	token                  uint64
	underway               map[uint64]underway // proposals by token
	commits                []catalog.Commit    // that wait for the commit under way
	publishes              []catalog.Publication
	committing, publishing bool
	groupAt                int64 // the earliest time of the next group; see retryPause and groupPause
}

type purpose uint8

const (
	forJob purpose = iota
	forReserve
	forCommit
	forPublish
	forWorker
	forSavepoint
	forHealth
)

type underway struct {
	purpose purpose
	uid     string
	command catalog.Command
}

// New returns a core that does not lead.
func New() *Core {
	return &Core{interval: DefaultInterval, view: catalog.New(), jobs: make(map[string]*job), workers: make(map[uint64]*worker), underway: make(map[uint64]underway),
		used: make(map[uint64]int), usedBy: make(map[string]int)}
}

// Every sets the interval of checkpoints, in microseconds, where a pipeline's
// file names none: it depends on what a write of the store costs. It is called
// before the first step.
func (c *Core) Every(interval int64) { c.interval = interval }

// Suspend ends all attempts without a checkpoint, and starts none until it is called with nil. Jobs report the reason
// while they wait.
func (c *Core) Suspend(reason error) { c.suspension = reason }

// Ahead sets by how much people's clock is ahead of the one that steps the core, which
// never jumps. By it the catalog gets its times, and by nothing else is anything decided.
func (c *Core) Ahead(us int64) { c.ahead = us }

// at is the time for the catalog.
func (c *Core) at() int64 { return c.now + c.ahead }

// Step takes an event at a time in microseconds since the epoch and returns what
// is to be done, in order. The time comes from one monotonic clock; one that runs back counts as standing.
func (c *Core) Step(now int64, in Event) []Action {
	c.now = max(c.now, now)
	c.actions = nil
	switch e := in.(type) {
	case BecameLeader:
		c.lead(e)
	case LostLeadership:
		c.resign()
	case CatalogChanged:
		c.follow(e)
	default:
		if c.leading {
			c.handle(in)
		}
	}
	if c.leading {
		c.flush()
	}
	return c.actions
}

func (c *Core) handle(in Event) {
	switch e := in.(type) {
	case Tick:
		c.tick()
	case WorkerConnected:
		c.connected(e.Worker)
	case WorkerSeen:
		c.seen(e)
	case WorkerClosed:
		c.lose(e.Worker, "its connection closed")
	case Proposed:
		c.proposed(e)
	case TasksReady:
		c.report(e.UID, e.Attempt, func(j *job) { j.ready[e.Worker] = true })
	case SourcesEnded:
		c.report(e.UID, e.Attempt, func(j *job) { j.ended[e.Worker] = true })
	case TaskFailed:
		c.failed(e)
	case Ack:
		c.report(e.UID, e.Attempt, func(j *job) { c.ack(j, e) })
	case CheckpointNeeded:
		c.report(e.UID, e.Attempt, func(j *job) { c.need(j, e) })
	case Decline:
		c.report(e.UID, e.Attempt, func(j *job) { c.decline(j, e) })
	case Holding:
		c.report(e.UID, e.Attempt, func(j *job) { c.holding(j, e) })
	case CheckpointHeld:
		c.report(e.UID, e.Attempt, func(j *job) { j.hold(e) })
	case ManifestWritten:
		c.report(e.UID, e.Attempt, func(j *job) { c.manifestWritten(j, e) })
	case ManifestFailed:
		c.report(e.UID, e.Attempt, func(j *job) { c.manifestFailed(j, e) })
	case Prepared:
		c.request(e.UID, func(j *job) { j.next.heard(c.now, e) })
	case OutputPublished:
		c.report(e.UID, e.Attempt, func(j *job) { j.published[e.Worker] = max(j.published[e.Worker], e.ID) })
	case Called:
		c.report(e.UID, e.Attempt, func(j *job) { j.rest.called(e) })
	case ViewsChanged:
		if j := c.jobs[e.UID]; j != nil {
			j.follows = true
		}
	case CheckpointRequested:
		c.request(e.UID, func(j *job) { j.asked = true })
	case InterruptRequested:
		c.request(e.UID, func(j *job) { j.forced = j.p.Job.State.HasTasks() })
	case SavepointRequested:
		c.askSavepoint(e)
	case SavepointWritten:
		c.savepointWritten(e)
	}
}

// report lets a worker's word act on a job, if it speaks of the newest attempt.
func (c *Core) report(uid string, attempt uint64, act func(*job)) {
	j, ok := c.jobs[uid]
	if !ok || attempt != j.p.Job.Attempt {
		return
	}
	act(j)
	c.reconcile(j)
}

func (c *Core) request(uid string, act func(*job)) {
	if j, ok := c.jobs[uid]; ok {
		act(j)
		c.reconcile(j)
	}
}

func (c *Core) lead(e BecameLeader) {
	c.resign()
	c.leading, c.seed, c.ledSince = true, e.Seed, c.at()
	c.view = e.State
	for w := range c.view.Workers() {
		// It may have been silent for long, but not to this leader: it gets a whole lease.
		c.workers[w.Epoch] = &worker{seen: c.now, node: w.Node, id: w.ID}
	}
	c.follow(CatalogChanged{State: e.State, Resync: true})
}

func (c *Core) resign() {
	c.leading, c.busy, c.dueAt, c.round = false, 0, 0, round{}
	c.jobs, c.order, c.awake, c.waiting, c.alarms, c.roomAt = make(map[string]*job), nil, nil, nil, nil, 0
	c.used, c.usedBy, c.unseated = make(map[uint64]int), make(map[string]int), nil
	c.workers = make(map[uint64]*worker)
	c.underway = make(map[uint64]underway)
	c.commits, c.publishes, c.committing, c.publishing, c.groupAt = nil, nil, false, false, 0
}

// follow takes a newer view. An older one than that of an answered proposal only says what to look at.
func (c *Core) follow(e CatalogChanged) {
	if e.State.Revision > c.view.Revision {
		c.view = e.State
	}
	if !c.leading {
		return
	}
	everything := e.Resync
	for _, change := range e.Changes {
		switch change.Kind {
		case catalog.KindPipeline:
			c.refresh(change.Key)
		case catalog.KindWorker:
			everything = true
		}
	}
	if everything {
		c.syncWorkers()
		for p := range c.view.Pipelines("") {
			c.refresh(p.UID)
		}
		for _, uid := range slices.Clone(c.order) {
			c.refresh(uid)
		}
	}
	c.seat()
}

// Knows reports whether a view would tell the core nothing new about a pipeline.
func (c *Core) Knows(view *catalog.State, uid string) bool {
	p, _ := view.Pipeline(uid)
	return c.jobs[uid] != nil && c.jobs[uid].p == p
}

// refresh loads a pipeline from the view and lets its job act on it.
func (c *Core) refresh(uid string) {
	p, ok := c.view.Pipeline(uid)
	j := c.jobs[uid]
	switch {
	case !ok && j == nil:
		return
	case !ok:
		c.give(j, "the pipeline was deleted")
		c.hush(j)
		c.dropSavepoints(j, errPipelineGone)
		c.sum(j, -1)
		c.queue(j, false)
		delete(c.jobs, uid)
		c.order = without(c.order, uid)
		c.awake, c.unseated = without(c.awake, uid), without(c.unseated, uid)
		return
	case j == nil:
		j = newJob(p, c.now)
		c.jobs[uid] = j
		c.sum(j, 1)
		c.order = with(c.order, uid)
		if p.Job.State == catalog.JobDormant {
			c.alarm(j)
		}
	default:
		c.advance(j, p)
	}
	c.reconcile(j)
}

func (c *Core) tick() {
	c.expire()
	c.ring()
	if c.dueAt = 0; c.inRounds() {
		c.tickRound()
	} else {
		c.scan()
	}
}

// scan reconciles all jobs that time can change.
func (c *Core) scan() {
	c.countBusy()
	c.hurried = false
	for _, uid := range slices.Clone(c.awake) {
		if j := c.jobs[uid]; j != nil {
			c.reconcile(j)
		}
	}
	c.seat()
}

// seat looks again at jobs that wait for slots: some may have become free. The first one
// looks in any case, and makes room. Of ten thousand the others do not while nothing is free.
func (c *Core) seat() {
	for _, uid := range slices.Clone(c.unseated) {
		if j := c.jobs[uid]; j != nil && j.waiting != "" {
			c.reconcile(j)
		}
	}
	for i := 0; i < len(c.waiting) && (i == 0 || c.vacant()); {
		uid := c.waiting[i]
		c.reconcile(c.jobs[uid])
		if i < len(c.waiting) && c.waiting[i] == uid {
			i++
		}
	}
}

func (c *Core) act(a Action) { c.actions = append(c.actions, a) }

func (c *Core) propose(why purpose, uid string, command catalog.Command) uint64 {
	c.token++
	c.underway[c.token] = underway{why, uid, command}
	c.act(Propose{Token: c.token, Command: command})
	return c.token
}

// flush proposes what can be grouped: one commit and one publication are under
// way at a time, and what completes meanwhile shares the next.
func (c *Core) flush() {
	if c.now < c.groupAt {
		return
	}
	if n := min(len(c.commits), MaxCommitItem); n > 0 && !c.committing {
		items := slices.Clone(c.commits[:n])
		c.commits = slices.Delete(c.commits, 0, n)
		c.committing, c.groupAt = true, c.now+c.groupPause()
		c.propose(forCommit, "", &catalog.CommitCheckpoints{At: c.at(), Items: items})
	}
	if n := min(len(c.publishes), MaxCommitItem); n > 0 && !c.publishing {
		items := slices.Clone(c.publishes[:n])
		c.publishes = slices.Delete(c.publishes, 0, n)
		c.publishing = true
		c.propose(forPublish, "", &catalog.PublishCheckpoints{At: c.at(), Items: items})
	}
}

// proposed takes the answer to a proposal.
func (c *Core) proposed(e Proposed) {
	u, ok := c.underway[e.Token]
	if !ok {
		return // of an earlier leadership
	}
	delete(c.underway, e.Token)
	if e.Err != nil && (u.purpose == forCommit || u.purpose == forPublish) {
		c.groupAt = c.now + retryPause
	}
	if e.State != nil && e.State.Revision > c.view.Revision {
		c.view = e.State
	}
	switch u.purpose {
	case forCommit:
		c.committing = false
		c.committed(u.command.(*catalog.CommitCheckpoints), e)
		return
	case forPublish:
		c.publishing = false
		for _, item := range u.command.(*catalog.PublishCheckpoints).Items {
			if j := c.jobs[item.UID]; j != nil {
				j.publishing = false
			}
			c.refresh(item.UID)
		}
		return
	case forWorker:
		return
	}
	j := c.jobs[u.uid]
	if j == nil {
		return
	}
	switch u.purpose {
	case forReserve:
		j.reserving = false
		if e.Err == nil {
			j.ids = catalog.Range{First: e.Result.Range.Last - ReserveIDs + 1, Last: e.Result.Range.Last}
		} else {
			j.retryAt = c.now + retryPause
		}
	case forSavepoint:
		c.savepointMade(j, e)
	case forHealth:
		j.healing = false
	default:
		c.reckon(j, func() { j.pending, j.claimed = 0, nil })
		if _, ok := u.command.(*catalog.TakeBack); ok && e.Err != nil {
			j.stays = j.p.Current.Number
		}
		if e.Err != nil {
			// The view decides what is tried next; the pause keeps a steady refusal from spinning.
			j.retryAt = c.now + retryPause
			c.act(Notify{UID: j.uid, Level: Warning, Text: e.Err.Error()})
		}
	}
	c.refresh(u.uid)
}
