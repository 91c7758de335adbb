package history

import (
	"slices"
	"sync"
	"time"
)

// Limits of a Store.
const (
	MaxPipelines   = 4096 // no history is kept for further pipelines
	maxEvents      = 50   // per pipeline; the newest are kept
	maxCheckpoints = 50
	maxTextBytes   = 2 << 10
)

// Kind is the type of an event.
type Kind string

// The kinds.
const (
	Revised   Kind = "revised"
	Restarted Kind = "restarted"
	Failed    Kind = "failed"
	Resized   Kind = "resized"
	Stopped   Kind = "stopped"
	Resumed   Kind = "resumed"
	Finished  Kind = "finished"
)

// Event is something that happened to a pipeline.
type Event struct {
	Kind     Kind   `json:"k"`
	At       int64  `json:"t"` // microseconds
	Text     string `json:"x,omitempty"`
	Revision uint64 `json:"r,omitempty"`
	Attempt  uint64 `json:"a,omitempty"`
}

// Checkpoint is a committed checkpoint.
type Checkpoint struct {
	ID, Attempt, Revision uint64
	At                    int64 // microseconds
	Took                  time.Duration
	SizeBytes, TotalBytes int64
}

// line is the history of one pipeline.
type line struct {
	fine, coarse series
	since        int64 // the time of this process's first point; earlier times have only coarse points
	begun        Point // an earlier server's part of the step in which this one started
	events       []Event
	told         int // the number of stored events
	checkpoints  []Checkpoint
}

// Store stores the history of pipelines, by UID.
type Store struct {
	mu        sync.Mutex // guards what follows
	pipelines map[string]*line
	stored    int64 // the start of the coarse step up to which points are stored permanently
	moved     bool  // there is activity that no page contains
}

// New returns an empty store.
func New() *Store { return &Store{pipelines: map[string]*line{}} }

// line returns the history of a pipeline, creating it if necessary. It returns nil if there are too many. The caller
// holds the lock.
func (b *Store) line(uid string) *line {
	l := b.pipelines[uid]
	if l == nil && len(b.pipelines) < MaxPipelines {
		l = &line{fine: series{step: fineStep, kept: fineKept}, coarse: series{step: coarseStep, kept: coarseKept}}
		b.pipelines[uid] = l
	}
	return l
}

// Add records the activity since the previous sample, at the point's time.
func (b *Store) Add(uid string, p Point) {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.line(uid)
	if l == nil {
		return
	}
	if l.since == 0 {
		l.since = p.At - p.At%fineStep
	}
	if n := len(l.coarse.points); n == 0 || !p.still(&l.coarse.points[n-1], coarseStep) {
		b.moved = true
	}
	l.fine.add(p)
	l.coarse.add(p)
}

// Note records an event.
func (b *Store) Note(uid string, e Event) {
	if len(e.Text) > maxTextBytes {
		e.Text = e.Text[:maxTextBytes] + "…"
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if l := b.line(uid); l != nil {
		l.note(e)
		b.moved = true
	}
}

func (l *line) note(e Event) {
	l.events = append(l.events, e)
	if over := len(l.events) - maxEvents; over > 0 {
		l.events = slices.Delete(l.events, 0, over)
		l.told = max(l.told-over, 0)
	}
}

// Committed records a checkpoint, ignoring duplicates.
func (b *Store) Committed(uid string, c Checkpoint) {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.line(uid)
	if l == nil {
		return
	}
	if n := len(l.checkpoints); n > 0 && l.checkpoints[n-1].ID >= c.ID {
		return
	}
	if len(l.checkpoints) == maxCheckpoints {
		l.checkpoints = slices.Delete(l.checkpoints, 0, 1)
	}
	l.checkpoints = append(l.checkpoints, c)
	took := float32(c.Took) / float32(time.Millisecond)
	for _, s := range []*series{&l.fine, &l.coarse} {
		if n := len(s.points); n > 0 {
			s.points[n-1].Took = max(s.points[n-1].Took, took)
		}
	}
}

// resign drops the points, because another server records them while it leads. A server that leads again starts from
// the stored history.
func (b *Store) resign() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range b.pipelines {
		l.fine.points, l.coarse.points, l.since, l.begun = nil, nil, 0, Point{}
	}
}

// Forget deletes the history of a pipeline.
func (b *Store) Forget(uid string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.pipelines, uid)
}

// Over returns one point per complete step of the given period, and the length of a step.
func (b *Store) Over(uid string, past time.Duration, now time.Time) ([]Point, time.Duration) {
	end := now.Unix()
	begin := end - int64(past/time.Second)
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.pipelines[uid]
	if l == nil {
		l = &line{fine: series{step: fineStep}, coarse: series{step: coarseStep}, since: end}
	}
	if past > fineStep*fineKept*time.Second {
		return l.coarse.over(begin, end), coarseStep * time.Second
	}
	return l.both(begin, end), fineStep * time.Second
}

// both returns fine steps, derived from coarse steps where only those are available.
func (l *line) both(begin, end int64) []Point {
	out := l.fine.over(begin, end)
	for i := range out {
		at := out[i].At
		if l.since != 0 && at >= l.since {
			break
		}
		step, share := at-at%coarseStep, float32(fineStep)/coarseStep
		p := l.begun
		if l.since != 0 && step+coarseStep > l.since { // the coarse point of that step includes both parts
			share = fineStep / float32(l.since-step)
		} else if k, known := l.coarse.find(step); known {
			p = l.coarse.points[k]
		}
		if p.At != step {
			continue
		}
		p.At, p.Read, p.Written, p.Dead, p.Busy, p.Held = at, p.Read*share, p.Written*share, p.Dead*share, p.Busy*share, p.Held*share
		out[i] = p
	}
	return out
}

// Summary is a summary of a pipeline's recent activity.
type Summary struct {
	Read, Written    float64 // recent records per second
	Lag              float64
	Recent           []float32 // records per second for each interval of the last hour; nil if none were read
	DayRead, DayDead float64
	DayWritten       float64
}

// Glance returns a pipeline's summary.
func (b *Store) Glance(uid string, now time.Time) (g Summary) {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.pipelines[uid]
	if l == nil {
		return g
	}
	at := now.Unix()
	lately := at - at%fineStep - fineStep
	for i := len(l.fine.points) - 1; i >= 0 && l.fine.points[i].At >= lately; i-- {
		g.Read += float64(l.fine.points[i].Read)
		g.Written += float64(l.fine.points[i].Written)
	}
	g.Read /= float64(at - lately)
	g.Written /= float64(at - lately)
	if n := len(l.fine.points); n > 0 {
		g.Lag = float64(l.fine.points[n-1].Lag)
	}
	for i := range l.coarse.points {
		if p := &l.coarse.points[i]; p.At > at-coarseStep*coarseKept {
			g.DayRead += float64(p.Read)
			g.DayWritten += float64(p.Written)
			g.DayDead += float64(p.Dead)
		}
	}
	g.Recent = l.recent(at)
	return g
}

func (l *line) recent(now int64) []float32 {
	const span = 3600
	points := l.coarse.over(now-span, now)
	out, moved := make([]float32, len(points)), false
	for i := range points {
		out[i] = points[i].Read / coarseStep
		moved = moved || out[i] > 0
	}
	if !moved {
		return nil
	}
	return out
}

// Events returns a pipeline's events, newest first.
func (b *Store) Events(uid string) []Event {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l := b.pipelines[uid]; l != nil {
		return reversed(l.events)
	}
	return nil
}

// Checkpoints returns a pipeline's recent checkpoints, newest first.
func (b *Store) Checkpoints(uid string) []Checkpoint {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l := b.pipelines[uid]; l != nil {
		return reversed(l.checkpoints)
	}
	return nil
}

func reversed[T any](list []T) []T {
	out := slices.Clone(list)
	slices.Reverse(out)
	return out
}
