package operator

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/platform/record/element"
)

// A source keeps one watermark sample per sampleInterval (microseconds), and at most maxSamples
// of them. Together they must cover the longest delay that is passed to SourceTracker.Settled.
const (
	sampleInterval = 100_000
	maxSamples     = 128
)

// SourceProgress is how far a set of tasks has read one source.
type SourceProgress struct {
	// Watermark is the highest watermark of any split.
	Watermark int64
	// Stored is when the record that raised Watermark was stored, in microseconds, or 0 if unknown.
	Stored int64
	// Records is the number of records read in this attempt.
	Records uint64
}

// Merge returns the combined progress of two disjoint sets of tasks.
func (p SourceProgress) Merge(other SourceProgress) SourceProgress {
	if other.Watermark > p.Watermark {
		p.Watermark, p.Stored = other.Watermark, other.Stored
	}
	p.Records += other.Records
	return p
}

// WatermarkTracker shares the progress of sources among the tasks of one failover region. Each
// worker has one per region; the progress on other workers arrives through SourceTracker.SetRemote.
// It is safe for concurrent use.
type WatermarkTracker struct {
	// Sources holds the tracked sources by operator ID. It does not change after construction.
	Sources map[string]*SourceTracker
	// TimeOperators reports whether the region has operators whose output depends on the watermark.
	TimeOperators bool
	// ChainedTimeOperators reports whether such an operator receives the output of another one.
	ChainedTimeOperators bool
	// ParallelPaths reports whether the output of a source task can reach such an operator by several paths.
	ParallelPaths bool
	// Peers is the number of other workers that run tasks of the region.
	Peers int

	overdue atomic.Pointer[int64]
}

// Ahead reports whether any source has a watermark above the given one.
func (t *WatermarkTracker) Ahead(watermark int64) bool {
	for _, s := range t.Sources {
		if s.Highest() > watermark {
			return true
		}
	}
	return false
}

// Highest returns the highest watermark of any source.
func (t *WatermarkTracker) Highest() int64 {
	highest := element.MinTime
	for _, s := range t.Sources {
		highest = max(highest, s.Highest())
	}
	return highest
}

// Records returns the number of records that all sources have read in this attempt.
func (t *WatermarkTracker) Records() (n uint64) {
	for _, s := range t.Sources {
		n += s.Records()
	}
	return n
}

// SourceTracker holds the recent watermark history of one source, across all of its tasks.
type SourceTracker struct {
	local, remote atomic.Uint64 // records

	mu      sync.Mutex // guards the fields below
	own     SourceProgress
	samples []watermarkSample // in ascending order of watermark and time
}

type watermarkSample struct {
	watermark, stored int64
	opened, seen      int64 // when the sample was created and last raised, by this worker's clock
}

// NewSourceTracker returns a tracker for a source that has not read anything.
func NewSourceTracker() *SourceTracker {
	return &SourceTracker{own: SourceProgress{Watermark: element.MinTime}}
}

// AddRecords counts records that a task on this worker has read.
func (s *SourceTracker) AddRecords(n int) { s.local.Add(uint64(n)) }

// Advance records the watermark of a split that is read on this worker.
func (s *SourceTracker) Advance(watermark, stored, now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.own = s.own.Merge(SourceProgress{Watermark: watermark, Stored: stored})
	s.sample(watermark, stored, now)
}

// Local returns the progress of the tasks on this worker.
func (s *SourceTracker) Local() SourceProgress {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.own
	p.Records = s.local.Load()
	return p
}

// SetRemote records the merged progress of the other workers. Progress never
// moves backward, because a new leader initially has the reports of only some workers.
func (s *SourceTracker) SetRemote(p SourceProgress, now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.remote.Store(max(s.remote.Load(), p.Records))
	s.sample(p.Watermark, p.Stored, now)
}

// Records returns the number of records that all tasks have read in this attempt.
func (s *SourceTracker) Records() uint64 { return s.local.Load() + s.remote.Load() }

// Highest returns the highest watermark of any split.
func (s *SourceTracker) Highest() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.highest()
}

// Settled returns the highest watermark that was known here at seenBy and comes from a record
// stored no later than storedBy. A record counts as stored when it was seen, at the latest.
func (s *SourceTracker) Settled(seenBy, storedBy int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range slices.Backward(s.samples) {
		if m.seen <= seenBy && (m.seen <= storedBy || m.stored != 0 && m.stored <= storedBy) {
			return m.watermark
		}
	}
	return element.MinTime
}

func (s *SourceTracker) highest() int64 {
	if len(s.samples) == 0 {
		return element.MinTime
	}
	return s.samples[len(s.samples)-1].watermark
}

func (s *SourceTracker) sample(watermark, stored, now int64) {
	if watermark <= s.highest() {
		return
	}
	if n := len(s.samples); n > 0 && now-s.samples[n-1].opened < sampleInterval {
		last := &s.samples[n-1]
		last.watermark, last.stored, last.seen = watermark, stored, max(last.seen, now)
		return
	}
	if len(s.samples) == maxSamples {
		s.samples = slices.Delete(s.samples, 0, 1)
	}
	s.samples = append(s.samples, watermarkSample{watermark: watermark, stored: stored, opened: now, seen: now})
}
