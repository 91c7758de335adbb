package status

import (
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/history"
	"github.com/weirstream/weir/raftmeta/catalog"
	"maps"
	"time"
)

// meters convert the counters of tasks, which are reset with each attempt, into the activity between two reads.
type meters struct {
	began time.Time // the start of leadership; the counters of older tasks do not show the activity since
	jobs  map[string]*meter
	round uint64
}

// meter contains the counters of a job's tasks at the previous read.
type meter struct {
	attempt, round uint64
	at             time.Time
	tasks          map[taskID]tally
}

// tally contains the counters of one task.
type tally struct {
	read, written, dead uint64
	busy, waited        time.Duration
}

// read returns the activity of a job since the previous read.
func (m *meters) read(p *catalog.Pipeline, tasks []cluster.TaskNumbers, now time.Time) history.Point {
	job := m.jobs[p.UID]
	whole := len(p.Job.Regions) <= 1 // all tasks started together
	switch {
	case job == nil:
		job = &meter{attempt: p.Job.Attempt, at: now, tasks: map[taskID]tally{}}
		if time.UnixMicro(p.Job.Since).Before(m.began) {
			for i := range tasks {
				job.tasks[idOf(&tasks[i])], _ = tallyOf(&tasks[i])
			}
		}
		m.jobs[p.UID] = job
	case job.attempt != p.Job.Attempt && whole:
		clear(job.tasks)
	}
	job.attempt, job.round = p.Job.Attempt, m.round
	out := history.Point{At: now.Unix(), Tasks: float32(p.Job.Slots.Len())}
	span := now.Sub(job.at)
	job.at = now
	var busy, held []shares // by stage
	earliest := int64(0)
	for i := range tasks {
		t := &tasks[i]
		id := idOf(t)
		is, stands := tallyOf(t)
		was := job.tasks[id]
		if is.read < was.read || is.written < was.written || is.busy < was.busy { // its region has restarted
			was = tally{}
		}
		job.tasks[id] = is
		out.Read += float32(is.read - was.read)
		out.Written += float32(is.written - was.written)
		out.Dead += float32(is.dead - min(was.dead, is.dead))
		out.Lag += float32(stands.lag)
		out.State += float32(stands.state)
		if w := stands.watermark; w != 0 && (earliest == 0 || w < earliest) {
			earliest = w
		}
		waited := is.waited - min(was.waited, is.waited)
		busy, held = add(busy, t.Stage, is.busy-was.busy-waited), add(held, t.Stage, waited)
	}
	out.Busy, out.Held = most(busy, span), most(held, span)
	if earliest != 0 {
		out.Delay = float32(max(now.Sub(time.UnixMicro(earliest)).Seconds(), 0))
	}
	return out
}

// sweep removes the jobs that were not read in this round.
func (m *meters) sweep() {
	maps.DeleteFunc(m.jobs, func(_ string, job *meter) bool { return job.round != m.round })
	m.round++
}

// standing contains the current lag, state size and watermark of a task.
type standing struct {
	lag, state uint64
	watermark  int64 // 0 if there is none
}

func tallyOf(t *cluster.TaskNumbers) (c tally, s standing) {
	c.busy, c.waited = t.Busy, t.Waited
	for i := range t.Operators {
		o := &t.Operators[i]
		c.dead += o.DeadLetters
		s.lag += o.Lag
		s.state += uint64(max(o.StateBytes, 0))
		if w := o.WatermarkMicros; hasWatermark(w) && (s.watermark == 0 || w < s.watermark) {
			s.watermark = w
		}
		switch {
		case o.Kind == source.Kind:
			c.read += o.RecordsOut
		case o.Kind == sink.Kind && !planner.IsDeadLetters(o.ID):
			c.written += o.RecordsIn
		}
	}
	return c, s
}

// shares is the total time that the tasks of a stage have spent.
type shares struct {
	sum   time.Duration
	tasks int
}

func add(list []shares, stage int, d time.Duration) []shares {
	for len(list) <= stage {
		list = append(list, shares{})
	}
	list[stage].sum += max(d, 0)
	list[stage].tasks++
	return list
}

// most returns the average time per task in the stage where that average is highest.
func most(list []shares, span time.Duration) float32 {
	longest := 0.0
	for _, s := range list {
		if s.tasks > 0 {
			longest = max(longest, s.sum.Seconds()/float64(s.tasks))
		}
	}
	return float32(min(longest, span.Seconds()))
}
