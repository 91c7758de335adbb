// Package history stores the metrics and events of pipelines: one point every ten seconds for an
// hour, and one every two minutes for a day. An idle pipeline uses no storage.
package history

import "slices"

// The length of a step and the number of steps that are retained, at each resolution.
const (
	fineStep, fineKept     = 10, 360  // seconds, an hour
	coarseStep, coarseKept = 120, 720 // a day
)

// Point holds a pipeline's metrics for one step, or since the previous sample.
type Point struct {
	At int64 `json:"t"` // the start of the interval, in Unix seconds
	// Totals for the interval: records, busy seconds and backpressured seconds.
	Read    float32 `json:"r,omitempty"`
	Written float32 `json:"w,omitempty"`
	Dead    float32 `json:"d,omitempty"`
	Busy    float32 `json:"b,omitempty"`
	Held    float32 `json:"h,omitempty"`
	// The latest values: backlog in records, event-time lag in seconds, bytes and tasks.
	Lag   float32 `json:"l,omitempty"`
	Delay float32 `json:"e,omitempty"`
	State float32 `json:"s,omitempty"`
	Tasks float32 `json:"p,omitempty"`
	// Took is the duration of the slowest checkpoint in the interval, in milliseconds.
	Took float32 `json:"c,omitempty"`
}

// merge adds a later sample of the same step.
func (p *Point) merge(next *Point) {
	p.Read += next.Read
	p.Written += next.Written
	p.Dead += next.Dead
	p.Busy += next.Busy
	p.Held += next.Held
	p.Lag, p.Delay, p.State, p.Tasks = next.Lag, next.Delay, next.State, next.Tasks
	p.Took = max(p.Took, next.Took)
}

// still reports whether nothing has happened since an earlier point of a series with the given step.
func (p *Point) still(before *Point, step int64) bool {
	return p.Read == 0 && p.Written == 0 && p.Dead == 0 && p.Took == 0 &&
		p.Lag == before.Lag && p.Tasks == before.Tasks && p.State == before.State && p.sameWatermark(before, step)
}

// sameWatermark reports whether the watermark lag has grown with the clock since an earlier point. That point holds the
// lag of its last sample, which was taken at some time within its step.
func (p *Point) sameWatermark(before *Point, step int64) bool {
	if p.Delay == 0 || before.Delay == 0 {
		return p.Delay == before.Delay
	}
	const minGrowth, rounding = 0.5, 1e-6 // seconds between two samples, and the relative error of a float32
	return p.Delay*(1+rounding) >= before.Delay+max(float32(p.At-before.At-step), minGrowth)
}

// series contains points with one step length, oldest first, and at most one per step.
type series struct {
	step, kept int64
	points     []Point
}

func (s *series) add(p Point) {
	now := p.At
	p.At -= p.At % s.step
	if n := len(s.points); n == 0 || s.points[n-1].At < p.At {
		if n > 0 && p.still(&s.points[n-1], s.step) {
			return
		}
		s.trim(now)
		s.points = append(s.points, p)
		return
	}
	s.points[len(s.points)-1].merge(&p)
}

// put inserts a stored point, replacing any point of the same step.
func (s *series) put(p Point) {
	i, known := s.find(p.At)
	if known {
		s.points[i] = p
		return
	}
	s.points = slices.Insert(s.points, i, p)
}

func (s *series) find(at int64) (int, bool) {
	return slices.BinarySearchFunc(s.points, at, func(p Point, at int64) int { return int(p.At - at) })
}

// trim removes expired points, except for the newest, whose values apply until the next point.
func (s *series) trim(now int64) {
	oldest := now - s.step*s.kept
	oldest -= oldest % s.step
	n := 0
	for n+1 < len(s.points) && s.points[n+1].At <= oldest {
		n++
	}
	if n > 0 {
		s.points = append(s.points[:0], s.points[n:]...)
	}
}

// over returns one point per step from begin up to end. In a step without a point, nothing was read, the watermark lag
// grew with the clock, and all other values stayed the same.
func (s *series) over(begin, end int64) []Point {
	begin -= begin % s.step
	out := make([]Point, 0, max((end-begin)/s.step, 0))
	i, known := s.find(begin)
	var last Point
	if !known && i > 0 {
		last = s.points[i-1]
	}
	for at := begin; at+s.step <= end; at += s.step {
		p := Point{At: at, Lag: last.Lag, State: last.State, Tasks: last.Tasks}
		if last.Delay > 0 {
			p.Delay = last.Delay + float32(at-last.At)
		}
		if i < len(s.points) && s.points[i].At == at {
			p = s.points[i]
			last = p
			i++
		}
		out = append(out, p)
	}
	return out
}
