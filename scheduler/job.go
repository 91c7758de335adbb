package scheduler

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// job is what the leader knows of a pipeline beyond the catalog. All of it can be
// lost with the leader: workers report again, and what was under way is begun anew.
type job struct {
	uid     string
	p       *catalog.Pipeline
	workers []uint64      // of its slots
	pending uint64        // token of the command about its state that is under way
	claimed catalog.Slots // asked for by that command
	retryAt int64
	waiting string // why it does not start
	lacks   int64  // since when, by people's clock
	turn    uint64 // among those that only wait for slots; 0: it is none of them

	// Of the newest attempt:
	ready, ended map[uint64]bool
	progress     map[uint64]uint64
	published    map[uint64]uint64
	held         CheckpointHeld // the newest that workers hold of an earlier leader's
	since        int64          // when this leader saw the attempt or its state first
	lost         map[int]bool
	forced       bool // the user has asked to end it without a final checkpoint
	torn         bool // a checkpoint was given up: what changed in its epoch is in no other
	broken       *catalog.JobError
	own          bool // the revision is to blame for that
	canary       bool // its code for some of the keys is

	publishing, healing bool
	next                *preparation // nil: nothing is prepared
	rest                rest
	home                catalog.Slots // where it ran before it slept
	wakeful             int64         // until then it does not sleep
	stops               uint64        // the revision for which its tasks have to stop, though only code differs
	stays               uint64        // the revision that could not be taken back
	coordinator
	demand
}

func newJob(p *catalog.Pipeline, now int64) *job {
	j := &job{uid: p.UID, p: p, workers: p.Job.Slots.Workers()}
	j.fresh(now)
	return j
}

// fresh forgets an attempt.
func (j *job) fresh(now int64) {
	j.ready, j.ended = make(map[uint64]bool), make(map[uint64]bool)
	j.progress, j.published = make(map[uint64]uint64), make(map[uint64]uint64)
	j.held = CheckpointHeld{}
	j.since = now
	j.lost, j.torn, j.broken, j.own, j.canary = make(map[int]bool), false, nil, false, false
	j.base, j.final, j.demand, j.forced = 0, 0, demand{}, false
	j.failures, j.notBefore = 0, 0
	j.next, j.rest = nil, rest{since: now, started: now, still: make(map[uint64]bool)}
}

// advance takes a newer entry of the pipeline.
func (c *Core) advance(j *job, p *catalog.Pipeline) {
	old := j.p
	if old == p {
		return
	}
	c.reckon(j, func() { j.p, j.workers = p, p.Job.Slots.Workers() })
	if p.Job.Attempt != old.Job.Attempt {
		c.hush(j)
		j.p = old
		c.give(j, "its attempt ended")
		j.p = p
		j.fresh(c.now)
		if p.Job.Awaited() {
			j.triggered, j.coordinator.ended = 0, 0 // the first batch brings a checkpoint
		}
		return
	}
	if p.Job.State == catalog.JobRestarting && p.Current.Number != old.Current.Number {
		j.broken, j.own, j.canary = nil, false, false // that was the revision before
	}
	if p.Job.State != old.Job.State {
		j.since = c.now
		if p.Job.State == catalog.JobDormant {
			j.home = old.Job.Slots
			c.alarm(j)
		}
		if p.Job.State == catalog.JobRestarting || !p.Job.State.Active() {
			j.broken = nil // what broke it is in the catalog now; any other move was on its way before it broke
		}
		if !p.Job.State.Active() {
			clear(j.lost)
		}
		if !p.Job.State.HasTasks() {
			c.give(j, fmt.Sprintf("the job is %s", p.Job.State))
		}
	}
}

// reconcile takes a job one step from what it is to what is wanted.
func (c *Core) reconcile(j *job) {
	c.advise(j)
	sound, waits := c.sound(j), c.queues(j)
	c.awake = put(c.awake, j.uid, !sound && !waits)
	c.unseated = put(c.unseated, j.uid, !sound && !waits && j.waiting != "")
	c.queue(j, !sound && waits)
	c.hurried = c.hurried || !sound && !c.steady(j)
}

func (c *Core) advise(j *job) {
	c.publish(j)
	c.coordinate(j)
	if j.pending != 0 || c.now < j.retryAt {
		return
	}
	job := &j.p.Job
	wanted := j.wanted()
	switch job.State {
	case catalog.JobCreated, catalog.JobStopped:
		if wanted {
			c.start(j)
		} else if job.State == catalog.JobCreated {
			c.move(j, &catalog.SetJobState{To: catalog.JobStopped})
		} else {
			j.waiting = ""
		}
	case catalog.JobFailed:
		if !wanted {
			c.stopWithoutCheckpoint(j)
		}
	case catalog.JobDormant:
		c.dormant(j, wanted)
	case catalog.JobRestarting:
		c.restarting(j, wanted)
	case catalog.JobStarting:
		c.starting(j)
	case catalog.JobRunning:
		c.running(j, wanted)
	case catalog.JobStopping, catalog.JobDraining:
		c.ending(j, wanted)
	}
}

func (c *Core) restarting(j *job, wanted bool) {
	c.markLost(j)
	if j.broken != nil && j.broken.Class.Base() == catalog.ErrorUser {
		c.breakDown(j, j.broken.Class, j.broken.Text, j.broken.Evidence)
		return
	}
	if c.widens(j) {
		return
	}
	switch {
	case !wanted && !j.p.Job.Unpublished():
		c.stopWithoutCheckpoint(j)
	case !wanted && (j.p.Job.Failures > 1 || !c.fits(j)):
		// It cannot be started to publish; the transactions stay in the manifest and a resume publishes them.
		c.act(Notify{UID: j.uid, Level: Warning, Text: fmt.Sprintf("stopped before the output of checkpoint %d was fully published; resume the pipeline to publish it", j.p.Job.Last.ID)})
		c.stopWithoutCheckpoint(j)
	case c.rested(j):
		c.start(j)
	}
}

// stopWithoutCheckpoint stops a job that has failed or is restarting, and records that it has no final checkpoint.
func (c *Core) stopWithoutCheckpoint(j *job) {
	job := &j.p.Job
	reason := &catalog.JobError{Class: catalog.ErrorNoFinalCheckpoint, Text: "the job was restarting", At: c.at()}
	if j.forced {
		reason.Text = "the stop was forced"
	} else if job.Error != nil && (job.Failures > 0 || job.State == catalog.JobFailed) {
		reason.Text = job.Error.Text
	}
	c.move(j, &catalog.SetJobState{To: catalog.JobStopped, GiveUp: job.State.Active() && job.Unpublished(), Error: reason})
}

// rested tells whether the pause behind a failure is over. It was for the file that failed,
// and none is longer than BackoffMax: one that is was set by a clock that has jumped back since.
func (c *Core) rested(j *job) bool {
	left := j.p.Job.RetryAt - c.at()
	return left <= 0 || left > BackoffMax || j.p.Job.Revision != j.p.Current.Number
}

// widens takes further regions down that were lost while others wait for their restart.
func (c *Core) widens(j *job) bool {
	var down []int
	for r := range j.p.Job.Regions {
		if j.lost[r] && j.p.Job.Runs(r) {
			down = append(down, r)
		}
	}
	if down == nil {
		return false
	}
	c.move(j, &catalog.SetJobState{To: catalog.JobRestarting, Regions: down, Failures: j.p.Job.Failures, RetryAt: j.p.Job.RetryAt, Error: j.broken})
	return true
}

func (c *Core) fits(j *job) bool {
	_, err := Place(c.wishes(j), c.offers(j))
	return err == nil && c.suspension == nil
}

func (c *Core) starting(j *job) {
	if c.broken(j) {
		return
	}
	if c.all(j, j.ready) {
		c.move(j, &catalog.SetJobState{To: catalog.JobRunning})
		return
	}
	if c.now-j.since > StartTimeout {
		c.breakDown(j, catalog.ErrorRetryable, fmt.Sprintf("attempt %d was not ready after %d s: workers %v did not report that they were ready", j.p.Job.Attempt, StartTimeout/second, c.missing(j, j.ready)), catalog.Digest{})
	}
}

func (c *Core) running(j *job, wanted bool) {
	if c.broken(j) {
		return
	}
	moves := j.p.Job.Revision != j.p.Current.Number || j.p.AwaitsResync() || c.drained(j)
	if !moves {
		j.next = nil
	}
	switch {
	case wanted && moves && c.goesOver(j):
	case !wanted, moves && (c.all(j, j.ended) || c.prepared(j)): // one that has ended publishes nothing meanwhile
		c.move(j, &catalog.SetJobState{To: catalog.JobStopping})
	case c.all(j, j.ended):
		c.move(j, &catalog.SetJobState{To: catalog.JobDraining})
	case c.idle(j):
		c.move(j, &catalog.SetJobState{To: catalog.JobStopping, Rest: true})
	case j.p.Job.Failures > 0 && !j.healing && c.now-j.since > HealthyAfter:
		j.healing = true
		c.propose(forHealth, j.uid, &catalog.ResetFailures{At: c.at(), UID: j.uid, Attempt: j.p.Job.Attempt})
	}
}

// ending waits for the final checkpoint and until its output is visible.
func (c *Core) ending(j *job, wanted bool) {
	if c.broken(j) {
		return
	}
	if j.final == 0 || j.p.Job.Last == nil || j.p.Job.Last.ID < j.final || j.p.Job.Unpublished() || len(j.savepoints) > 0 {
		return
	}
	switch {
	case j.p.Job.State == catalog.JobDraining:
		c.move(j, &catalog.SetJobState{To: catalog.JobFinished})
	case wanted && j.p.Job.Rests && j.p.Job.Revision == j.p.Current.Number:
		c.fallAsleep(j)
	case wanted:
		c.start(j) // a new revision, another worker, or the user changed their mind
	default:
		c.move(j, &catalog.SetJobState{To: catalog.JobStopped})
	}
}

// place finds slots for a job, if its namespace may have that many. What is stopped only
// to start elsewhere keeps what it had, and what starts to publish and stop is let through.
func (c *Core) place(j *job) (catalog.Slots, error) {
	if c.suspension != nil {
		return nil, c.suspension
	}
	wishes := c.wishes(j)
	n, _ := c.view.Namespace(j.p.Namespace)
	if n != nil && n.Limits.Slots > 0 && j.p.Desired == catalog.DesiredRunning && j.p.Job.State != catalog.JobStopping {
		_, own := j.holds()
		if held := c.usedBy[n.Name] - own; held+len(wishes) > n.Limits.Slots {
			return nil, &NamespaceSlotsError{Namespace: n.Name, Need: len(wishes), Held: held, Limit: n.Limits.Slots}
		}
	}
	return Place(wishes, c.offers(j))
}

// start asks for slots and proposes the next attempt.
func (c *Core) start(j *job) {
	job := &j.p.Job
	slots, err := c.place(j)
	if err != nil {
		if j.waiting != err.Error() {
			if j.waiting == "" {
				j.lacks = c.at()
			}
			j.waiting = err.Error()
			level := Problem
			if c.yields() {
				level = Info
			}
			c.act(Notify{UID: j.uid, Level: level, Text: j.waiting})
		}
		c.makeRoom(j, err)
		return
	}
	j.waiting = ""
	if job.Failures > 0 && job.Revision != j.p.Current.Number {
		// What failed in a row was the file before: the new one begins with its own count.
		j.pending = c.propose(forJob, j.uid, &catalog.ResetFailures{At: c.at(), UID: j.uid, Attempt: job.Attempt})
		return
	}
	attempt := &catalog.StartAttempt{At: c.at(), UID: j.uid, Attempt: job.Attempt + 1, Revision: j.p.Current.Number, Slots: slots}
	if job.State == catalog.JobRestarting {
		attempt.Regions = c.regions(j, slots)
	}
	c.reckon(j, func() { j.claimed = slots })
	j.pending = c.propose(forJob, j.uid, attempt)
}

// regions lists those that restart; none means all. What a moved slot serves restarts with it.
func (c *Core) regions(j *job, slots catalog.Slots) []int {
	job := &j.p.Job
	if job.Revision != j.p.Current.Number || len(job.Regions) != len(j.p.Current.Widths) {
		return nil
	}
	var list []int
	for r, width := range j.p.Current.Widths {
		restarts := !job.Runs(r)
		for i := range width {
			restarts = restarts || slots.Worker(i) != job.Slots.Worker(i)
		}
		if restarts {
			list = append(list, r)
		}
	}
	if len(list) == len(j.p.Current.Widths) {
		return nil
	}
	return list
}

// markLost notes the regions that have a slot on a worker that is gone.
func (c *Core) markLost(j *job) {
	if len(j.p.Job.Regions) != len(j.p.Current.Widths) {
		return
	}
	for i := range j.p.Job.Slots.Len() {
		if c.alive(j.p.Job.Slots.Worker(i)) {
			continue
		}
		for r, width := range j.p.Current.Widths {
			if i < width && j.p.Job.Revision == j.p.Current.Number {
				j.lost[r] = true
			}
		}
	}
}

// broken restarts a job that lost a worker or a task.
func (c *Core) broken(j *job) bool {
	if c.suspension != nil {
		c.workerLeft(j, c.suspension.Error())
		return true
	}
	if j.forced {
		c.workerLeft(j, "the user forced it to end")
		return true
	}
	for _, epoch := range j.workers {
		if c.alive(epoch) {
			continue
		}
		name := fmt.Sprintf("of epoch %d", epoch)
		if w := c.workers[epoch]; w != nil {
			name = w.id
		}
		c.markLost(j)
		if j.p.Job.Left {
			c.workerLeft(j, "worker "+name+" left")
			return true
		}
		c.interrupted(j, "worker "+name+" was lost", catalog.Digest{})
		return true
	}
	if j.broken != nil && j.broken.Class == catalog.ErrorRetryable {
		c.interrupted(j, j.broken.Text, j.broken.Evidence)
		return true
	}
	if j.broken != nil {
		c.breakDown(j, j.broken.Class, j.broken.Text, j.broken.Evidence)
		return true
	}
	return false
}

func (c *Core) failed(e TaskFailed) {
	j := c.jobs[e.UID]
	if j == nil || e.Region < 0 || e.Region >= len(j.p.Job.Regions) || j.p.Job.Regions[e.Region] != e.Attempt {
		return
	}
	j.lost[e.Region] = true
	// The user's error is the one to show when several come: it will come again.
	if j.broken == nil || e.Class.Base() == catalog.ErrorUser {
		j.broken = &catalog.JobError{Class: e.Class, Text: e.Text, At: c.at(), Evidence: e.Evidence}
		j.own, j.canary = e.Own, e.Canary
	}
	c.reconcile(j)
}

// interrupted restarts a job whose process died, or whose connection to another
// or to the log broke: whichever is noticed first. That is not the job's doing as long as
// it gets on: such ends count as failures in a row only if nothing was
// committed in between, as when the job itself brings its workers down.
func (c *Core) interrupted(j *job, text string, evidence catalog.Digest) {
	if job := &j.p.Job; job.Last != nil && job.Last.Attempt == job.Attempt {
		c.end(j, 1, catalog.ErrorRetryable, text, evidence)
		return
	}
	c.breakDown(j, catalog.ErrorRetryable, text, evidence)
}

// workerLeft begins a job anew elsewhere, or when the process is there again:
// nothing has failed.
func (c *Core) workerLeft(j *job, text string) {
	down := c.down(j)
	c.give(j, text)
	c.move(j, &catalog.SetJobState{To: catalog.JobRestarting, Regions: down, Failures: j.p.Job.Failures, RetryAt: c.at()})
}

// breakDown ends an attempt: the job fails if it is the user's error or came too often, otherwise it waits and restarts.
func (c *Core) breakDown(j *job, class catalog.ErrorClass, text string, evidence catalog.Digest) {
	c.end(j, j.p.Job.Failures+1, class, text, evidence)
}

func (c *Core) end(j *job, failures int, class catalog.ErrorClass, text string, evidence catalog.Digest) {
	down := c.down(j)
	c.give(j, text)
	reason := &catalog.JobError{Class: class, Text: text, At: c.at(), Evidence: evidence}
	user := class.Base() == catalog.ErrorUser
	if user && c.takesBack(j, reason) {
		return
	}
	most := j.p.Current.MaxRestart
	if user || most > 0 && failures > most {
		if !user {
			reason.Text = fmt.Sprintf("gave up after %d restarts: %s", most, text)
		}
		c.act(Notify{UID: j.uid, Level: Problem, Text: reason.Text, Evidence: evidence})
		c.move(j, &catalog.SetJobState{To: catalog.JobFailed, Error: reason})
		return
	}
	pause := Backoff(failures, c.seed^hash(j.uid)+uint64(failures))
	c.act(Notify{UID: j.uid, Level: Warning, Text: fmt.Sprintf("restarting in %d ms: %s", pause/millisecond, text), Evidence: evidence})
	c.move(j, &catalog.SetJobState{To: catalog.JobRestarting, Regions: down, Error: reason, Failures: failures, RetryAt: c.at() + pause})
}

// whole tells whether the tasks have changed nothing that a checkpoint under way, or
// one that was given up, would hold: only then can some run on while others restart
// from the last one.
func (c *Core) whole(j *job) bool {
	last := j.p.Job.Last
	return j.p.Job.State == catalog.JobRunning && c.all(j, j.ready) && j.current == nil && !j.torn &&
		(j.held.ID == 0 || last != nil && j.held.ID <= last.ID) && j.final == 0 && len(j.savepoints) == 0
}

// down lists the regions that were lost; none means all, as when a new revision waits or nobody knows.
func (c *Core) down(j *job) []int {
	if j.p.Job.Revision != j.p.Current.Number || len(j.lost) == len(j.p.Job.Regions) || !c.whole(j) {
		return nil
	}
	var list []int
	for r := range j.p.Job.Regions {
		if j.lost[r] {
			list = append(list, r)
		}
	}
	return list
}

func (c *Core) move(j *job, to *catalog.SetJobState) {
	to.At, to.UID, to.Attempt = c.at(), j.uid, j.p.Job.Attempt
	j.waiting = ""
	j.pending = c.propose(forJob, j.uid, to)
}

// drained tells whether a worker that gives its tasks up holds some of this job, and there is room elsewhere.
func (c *Core) drained(j *job) bool {
	leaving := slices.ContainsFunc(j.workers, func(epoch uint64) bool {
		w, ok := c.view.Worker(epoch)
		return ok && w.Draining
	})
	if !leaving {
		return false
	}
	return c.fits(j)
}

func (c *Core) all(j *job, said map[uint64]bool) bool {
	for _, epoch := range j.workers {
		if !said[epoch] {
			return false
		}
	}
	return len(j.workers) > 0
}

func (c *Core) missing(j *job, said map[uint64]bool) []uint64 {
	return slices.DeleteFunc(slices.Clone(j.workers), func(epoch uint64) bool { return said[epoch] })
}

// wanted reports whether the job is to run. A request to resume a pipeline can be committed just after a backfill has replaced
// it, and must not start a second writer of its sinks.
func (j *job) wanted() bool { return j.p.ShouldRun() }
