package status

import (
	"cmp"
	"context"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/raftmeta/catalog"
	"slices"
	"sync"
	"time"
)

// Rates are computed from the samples of the last few seconds.
const (
	SampleInterval = time.Second
	sampleKept     = 5
)

// live stores samples of the jobs that run here, to compute rates.
type live struct {
	mu       sync.Mutex // guards what follows
	jobs     map[string]*lately
	state    *catalog.State // from which run was listed
	awake    catalog.Selection
	run      []*catalog.Pipeline // the pipelines that have tasks
	finished []*catalog.Pipeline
	begins   int // the pipelines that were starting then, or were created since
}

// lately contains the newest samples of an attempt, oldest first.
type lately struct {
	attempt uint64
	samples []sample
	tasks   []cluster.TaskNumbers // from the newest sample
	counted counts                // by the attempts that ended in sleep
	behind  time.Time             // since when every sample has had unread input; zero if there is none
	// These fields describe the job.
	restarts, revision uint64
	slept              bool // after this attempt
}

// sample is the time that tasks had spent up to some moment.
type sample struct {
	at    time.Time
	spent []spent               // ordered by task
	tasks []cluster.TaskNumbers // the metrics that the sample is based on
}

// spent contains the counters of a task.
type spent struct {
	task         taskID
	busy, waited time.Duration
	records      uint64
	functions    []functionNanos // by operator
}

type functionNanos struct{ calls, worked, held uint64 }

type taskID struct{ stage, index int }

func idOf(t *cluster.TaskNumbers) taskID { return taskID{t.Stage, t.Index} }

func (s spent) compare(id taskID) int {
	return cmp.Or(cmp.Compare(s.task.stage, id.stage), cmp.Compare(s.task.index, id.index))
}

func take(tasks []cluster.TaskNumbers, at time.Time) sample {
	s := sample{at: at, tasks: tasks, spent: make([]spent, len(tasks))}
	for i := range tasks {
		s.spent[i] = spentBy(&tasks[i])
	}
	slices.SortFunc(s.spent, func(a, b spent) int { return a.compare(b.task) })
	return s
}

// of returns the counters of a task, which are zero if the sample does not include it.
func (s sample) of(id taskID) spent {
	if i, found := slices.BinarySearchFunc(s.spent, id, spent.compare); found {
		return s.spent[i]
	}
	return spent{}
}

// Run samples metrics until ctx is canceled.
func (s *Service) Run(ctx context.Context) {
	tick := time.NewTicker(SampleInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			s.sample()
		}
	}
}

func (s *Service) sample() {
	leads := s.Options.Node.Leads()
	if !leads {
		s.meters.began = s.Options.Clock() // the leader has counted up to then
	}
	for _, p := range s.live.running(s.Catalog()) {
		if tasks := s.Options.Tasks.Tasks(p.UID, p.Job.Attempt); len(tasks) > 0 {
			now := s.Options.Clock()
			s.live.before(p)
			s.live.note(p.UID, p.Job.Attempt, take(tasks, now))
			if leads { // a follower receives metrics only from the tasks of its own process
				s.history.Add(p.UID, s.meters.read(p, tasks, now))
			}
		}
	}
	s.meters.sweep()
	for _, p := range s.live.finishedJobs() {
		s.sampleFinal(p)
	}
}

// running lists the pipelines that have tasks, and drops the samples of all others, except those that sleep or have
// finished.
func (l *live) running(state *catalog.State) []*catalog.Pipeline {
	l.mu.Lock()
	defer l.mu.Unlock()
	if state == l.state {
		return l.run
	}
	for uid := range state.ChangedPipelines(l.state, "") {
		switch p, exists := state.Pipeline(uid); {
		case l.jobs[uid] == nil:
		case exists && p.Job.State == catalog.JobDormant:
			l.jobs[uid].samples, l.jobs[uid].slept = nil, true // only its totals are still reported
		case !exists || !p.Job.State.HasTasks() && p.Job.State != catalog.JobFinished:
			delete(l.jobs, uid)
		}
	}
	l.state, l.run, l.finished, l.begins = state, nil, nil, 0
	for p := range l.awake.Update(state, func(p *catalog.Pipeline) bool { return p.Job.State != catalog.JobDormant }) {
		switch job := p.Job.State; {
		case job.HasTasks():
			l.run = append(l.run, p)
		case job == catalog.JobCreated && p.Desired == catalog.DesiredRunning:
			l.begins++
		case job == catalog.JobFinished:
			l.finished = append(l.finished, p)
		}
	}
	return l.run
}

// CountStart counts a new pipeline, and reports whether many others are already running or starting.
func (s *Service) CountStart() (crowded bool) { return s.live.begin() }

// begin counts a new pipeline, unless many are already running or starting, and reports whether they are.
func (l *live) begin() (crowded bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.run)+l.begins >= crowd {
		return true
	}
	l.begins++
	return false
}

func (l *live) note(uid string, attempt uint64, s sample) {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.jobs[uid]
	if h == nil || h.attempt != attempt {
		h = &lately{attempt: attempt}
		l.jobs[uid] = h
	}
	switch {
	case !waitsFor(s.tasks):
		h.behind = time.Time{}
	case h.behind.IsZero():
		h.behind = s.at
	}
	h.tasks, s.tasks = s.tasks, nil
	if len(h.samples) == sampleKept {
		h.samples = append(h.samples[:0], h.samples[1:]...)
	}
	h.samples = append(h.samples, s)
}

// rates returns the fractions of the time since the oldest sample that tasks were busy and were waiting.
func (l *live) rates(uid string, attempt uint64, now sample) (busy, waited map[taskID]float64) {
	busy, waited = map[taskID]float64{}, map[taskID]float64{}
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.jobs[uid]
	if h == nil || h.attempt != attempt || len(h.samples) == 0 {
		return busy, waited
	}
	old := h.samples[0]
	span := now.at.Sub(old.at)
	if span <= 0 {
		return busy, waited
	}
	for _, is := range now.spent {
		id, was := is.task, old.of(is.task)
		busy[id], waited[id] = ratio(is.busy-was.busy, span), ratio(is.waited-was.waited, span)
		// A task's busy time includes its waits for other tasks, which are not work.
		busy[id] = max(busy[id]-waited[id], 0)
	}
	return busy, waited
}

// past returns the oldest sample, and the time since which there has been unread input.
func (l *live) past(uid string, attempt uint64) (sample, time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.jobs[uid]
	if h == nil || h.attempt != attempt || len(h.samples) == 0 {
		return sample{}, time.Time{}
	}
	return h.samples[0], h.behind
}

func spentBy(t *cluster.TaskNumbers) spent {
	s := spent{task: idOf(t), busy: t.Busy, waited: t.Waited, functions: make([]functionNanos, len(t.Operators))}
	for i := range t.Operators {
		o := &t.Operators[i]
		if i == 0 {
			s.records = o.RecordsIn
		}
		s.functions[i] = functionNanos{o.GuestNanos, o.GuestProcessorNanos, o.GuestHeldNanos}
	}
	return s
}

// waitsFor reports whether there is unread input.
func waitsFor(tasks []cluster.TaskNumbers) bool {
	for i := range tasks {
		for k := range tasks[i].Operators {
			if tasks[i].Operators[k].Lag > 0 {
				return true
			}
		}
	}
	return false
}

// perSecond returns the rate of a counter, or 0 without an earlier sample.
func perSecond(now, before uint64, span time.Duration) float64 {
	if now < before || span <= 0 || span > time.Hour {
		return 0
	}
	return float64(now-before) / span.Seconds()
}

func ratio(d, span time.Duration) float64 { return min(max(float64(d)/float64(span), 0), 1) }

// hasWatermark reports whether a watermark is a real time, and neither unset nor the end of the input.
func hasWatermark(micros int64) bool {
	return micros != 0 && micros != element.MinTime && micros != element.MaxTime
}

// crowd is the number of running pipelines from which a new, idle pipeline is not started. A start reveals errors
// immediately, but each costs 10 ms of CPU time, and of 10,000 new pipelines most would wait for slots.
const crowd = 16
