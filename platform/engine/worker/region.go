package worker

import (
	"context"
	"strconv"
	"sync"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/engine/runtime/exchange/remote"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// region is a region's tasks on this worker. It outlives the attempts of the job
// in which only others restart. It is what its tasks see of the job.
type region struct {
	job     *Job
	index   int
	start   Start // of the attempt in which it began
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	tasks   []*runtime.Task
	inboxes []dropper
	links   []*uplink // to other workers
	// unexchange ends what other workers send to tasks here; nil without an exchange.
	unexchange func()
	watermarks *operator.WatermarkTracker
	scope      connector.Scope

	// The job's lock guards what follows.
	opened     int // tasks and links
	ended      int
	committers int
	lastCommit uint64
	published  map[uint64]int // checkpoint -> committers that have shown it
	shown      uint64         // the newest checkpoint whose output is visible
	failure    error
	followers  map[statePart]snapshot.Follower // of the last part
}

type dropper interface{ Drop() }

// attemptOf is the attempt in which a region begins, or has begun.
func (s *Start) attemptOf(region int) uint64 {
	if region < len(s.Regions) {
		return s.Regions[region]
	}
	return s.Attempt
}

// holds says whether any task of a region is this worker's.
func (s *Start) holds(g jobgraph.Region) bool {
	for _, stage := range g.Stages {
		for task := range s.Graph.Stages[stage].Parallelism {
			if s.here(task) {
				return true
			}
		}
	}
	return false
}

func (r *region) run() {
	for _, t := range r.tasks {
		r.running.Go(func() { t.Run(r.ctx) })
	}
	for _, l := range r.links {
		r.running.Go(func() { r.dial(l) })
	}
}

// stop ends the tasks and waits for them.
func (r *region) stop() {
	r.cancel()
	r.running.Wait()
	r.scope.Close()
	if r.job.options.Ended != nil {
		r.job.options.Ended(r.job.pipeline, r.tasks)
	}
	for _, l := range r.links {
		if l.link != nil {
			l.link.Close()
		}
	}
	if r.unexchange != nil {
		r.unexchange()
	}
	for _, in := range r.inboxes {
		in.Drop()
	}
}

// exchanged names the region's attempt to other workers. The first region bears
// the pipeline's name alone, as most pipelines have no other.
func (r *region) exchanged() remote.Attempt {
	a := remote.Attempt{UID: r.start.UID, Attempt: r.start.Attempt}
	if r.index > 0 {
		a.UID += "/" + strconv.Itoa(r.index)
	}
	return a
}

// parts are the tasks, and the links to other workers.
func (r *region) parts() int { return len(r.tasks) + len(r.links) }

// Opened implements runtime.Events.
func (r *region) Opened(id runtime.TaskID) {
	for _, t := range r.tasks {
		if t.ID() == id {
			r.partOpened(len(t.Committers()))
		}
	}
}

// partOpened counts what is open.
func (r *region) partOpened(committers int) {
	r.job.mu.Lock()
	r.opened++
	r.committers += committers
	r.settle()
	whole := r.opened == r.parts()
	r.job.mu.Unlock()
	if from := r.start.RestoredFrom; whole && from > 0 {
		// Only now every sink has seen what of the restored output is visible already.
		for _, t := range r.tasks {
			t.Committed(from)
		}
	}
	r.job.tell()
}

// settle finds the newest checkpoint whose output every sink of the region has
// made visible; the job's lock is held. Sinks may have shown the restored one
// while others were still opening.
func (r *region) settle() {
	switch {
	case r.opened < r.parts():
	case r.committers == 0:
		r.shown = r.lastCommit
	default:
		for checkpoint, n := range r.published {
			if n == r.committers {
				delete(r.published, checkpoint)
				r.shown = max(r.shown, checkpoint)
			}
		}
	}
}

// Published implements runtime.Events: every sink says each checkpoint once, a
// restored one included.
func (r *region) Published(_ runtime.TaskID, _ string, checkpoint uint64) {
	r.job.mu.Lock()
	r.published[checkpoint]++
	r.settle()
	r.job.mu.Unlock()
	r.job.tell()
}

// Ended implements runtime.Events.
func (r *region) Ended(runtime.TaskID) {
	r.job.mu.Lock()
	r.ended++
	r.job.mu.Unlock()
	r.job.tell()
}

// Snapshot implements runtime.Events: the last one of a checkpoint starts the writing.
func (r *region) Snapshot(s runtime.TaskSnapshot) {
	r.job.mu.Lock()
	defer r.job.mu.Unlock()
	if r.ctx.Err() != nil {
		releaseAll([]runtime.TaskSnapshot{s})
		return
	}
	r.job.collect(s)
}

// Failed implements runtime.Events: the first failure of a region is reported;
// those that follow from it are not news.
func (r *region) Failed(id runtime.TaskID, err error) {
	r.job.mu.Lock()
	first, attempt := r.failure == nil, r.job.attempt
	if first {
		r.failure = err
	}
	r.job.mu.Unlock()
	if first {
		r.job.options.Reporter.Failed(Failure{UID: r.start.UID, Attempt: attempt, Region: r.index, Task: id, Err: err})
	}
}
