package source

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/connectors/shared/readahead"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// How far a split's reader runs ahead of the task.
const (
	maxQueued      = 16
	maxQueuedBytes = 2 << 20
)

// progress is what a checkpoint says of a split.
type progress struct {
	Position  connector.Position `json:"-"`
	Watermark int64              `json:"watermark"`
	Idle      bool               `json:"idle,omitempty"`
	Ended     bool               `json:"ended,omitempty"`
	// Excluded is set while the source's configuration does not select the split.
	Excluded bool `json:"excluded,omitempty"`
	// Deferred is the watermark that unordered rows have reached, until the split is drained, or that of a partial fetch.
	Deferred *int64 `json:"deferred,omitempty"`
	// Hold tells whether the split has arrived; see Until.
	Hold connector.HoldState `json:"hold,omitempty"`
	// HoldOf is the checksum of the configuration that Hold refers to.
	HoldOf uint32 `json:"hold_of,omitempty"`
	// Loss is the first report that the source has skipped records, has lost a file or, for CDC, may have missed changes.
	Loss string `json:"loss,omitempty"`
	// Resync is the ID of the last request for all tables of the source. Repairing is set if every loss precedes it.
	Resync    int64 `json:"resync,omitempty"`
	Repairing bool  `json:"repairing,omitempty"`

	// Granted is the watermark of the task if writers of its topic determine that, and Mixed is set if the topic also has
	// other producers; see writerHold.
	Granted *int64 `json:"granted,omitempty"`
	Mixed   bool   `json:"mixed,omitempty"`
	// UnreadSince is the time from which an external system has unread records, or 0 if it has none; see backlog.
	UnreadSince int64 `json:"unread_since,omitempty"`

	// Updates are the update-before rows that wait; see pendingUpdates.
	Updates *storedUpdates `json:"updates,omitempty"`

	// Periods records when the records of a topic were read.
	Periods []period `json:"periods,omitempty"`

	// Stale is used only with a Debezium format.
	Stale staleKeys `json:"stale,omitzero"`

	// RecordKeys is used only for an upsert stream.
	RecordKeys *format.KeyWatch `json:"record_keys,omitzero"`

	// The remaining fields belong to the default idleness policy.
	Adopted   *int64 `json:"adopted,omitempty"`    // the watermark taken from other splits since the last record
	Assumed   *int64 `json:"assumed,omitempty"`    // see split.assume
	Stored    int64  `json:"stored,omitempty"`     // when the last record was stored; 0 if unknown
	SilenceMs int64  `json:"silence_ms,omitempty"` // running time since the source last had a record
	IdleAt    int64  `json:"idle_at,omitempty"`    // see idleness.wakeAt
}

// storedProgress is progress as JSON; positions are JSON themselves.
type storedProgress struct {
	Position json.RawMessage `json:"position,omitempty"`
	progress
}

// split is one split that the task reads: what was emitted of it, and a
// goroutine that reads ahead.
type split struct {
	id string
	progress
	drainedAt int64 // by the task's clock; 0: something may be waiting
	confirmed int64 // when the reader last reported that the split is fully read; 0 after an outage
	// lastRecord is when the last record was stored or, if that is unknown, when it was read.
	lastRecord int64
	// uncommitted and unordered are the flags that the reader last reported.
	uncommitted, unordered bool
	partial                bool // the last fetch was cut short by the limit, so its watermark is deferred
	// blockedSince is when an open transaction began to hide all new records; 0 if none does.
	blockedSince int64
	backlog      backlog
	backlogRead  bool // see noteCatchUp

	rejections []rejection // not yet in Stale, because earlier rows have not been emitted

	first    fetched
	head     *fetched // first, if it was taken from the queue and not yet read
	looked   bool     // earliest is that of head
	earliest int64
	held     int64 // for how long head was held back, in microseconds

	pending *pendingUpdates // nil unless the table is versioned

	reader connector.Reader
	filter *filter // can be nil
	queue  chan fetched
	done   chan struct{} // closed when the goroutine has ended

	mu     sync.Mutex
	bytes  int               // in queue
	budget *readahead.Budget // of all splits of the task
	room   chan struct{}

	since int64 // since when something waits, about, by the task's clock; 0: nothing does

	lagEvery time.Duration
	lagTimer *time.Timer // nil until there was no room once

	queued atomic.Int64  // records in queue, and in hand for it
	behind atomic.Uint64 // what waits outside, behind those
	shown  atomic.Uint64 // lag that is counted in meter
	meter  *operator.Meter
}

// showLag brings the sum of all splits up to date. The reader does so too: a task that waits
// for others handles nothing, and that is when the lag grows.
func (s *split) showLag() {
	now := s.lag()
	s.meter.LagRecords.Add(now - s.shown.Swap(now))
}

// waits is since when the oldest record that waits has done so. Only the last one that was read says when it was stored,
// and what waits came after it; before any has been read, it is since when something was seen to wait.
func (s *split) waits(now int64) int64 {
	switch {
	case s.lag() == 0:
		s.since = 0
	case s.since == 0:
		s.since = now
	}
	return s.since
}

// DefaultLagEvery is how often a reader that has no room says anew what waits outside.
const DefaultLagEvery = 5 * time.Second

// lag is how much of the split is not read, wherever it waits.
func (s *split) lag() uint64 { return s.behind.Load() + uint64(max(s.queued.Load(), 0)) }

type fetched struct {
	connector.Fetch
	ended   bool
	last    bool // nothing is read after this fetch
	partial bool // see fetchsize.Limit.Partial
	omitted int  // the number of rows that were removed from the batch
	err     error

	midUpdate  bool // the next fetch has been read, and must be emitted before a barrier
	restricted restrictions
	periods    []period // nil if they have not changed
}

func newFetched(f connector.Fetch, err error) fetched {
	if connector.AtEnd(err) {
		return fetched{Fetch: f, ended: true, last: true}
	}
	return fetched{Fetch: f, last: err != nil || f.Hold != connector.BeforeHold, err: err}
}

func (s *split) status() element.Status {
	switch {
	case s.Ended:
		return element.Finished
	case s.Idle:
		return element.Idle
	}
	return element.Active
}

// records is how many a fetch brings.
func (f *fetched) records() int64 {
	n := len(f.Rejected) + f.omitted
	if f.Batch != nil {
		n += f.Batch.Len()
	}
	return int64(n)
}

// start begins to read; s owns the reader from here on.
func (s *split) start(ctx context.Context, r connector.Reader, budget *readahead.Budget, fetchRows *atomic.Int64, wake func()) {
	s.reader, s.budget = r, budget
	s.queue = make(chan fetched, maxQueued)
	s.room = make(chan struct{}, 1)
	s.done = make(chan struct{})
	budget.AddReaders(1)
	go s.read(ctx, fetchRows, wake)
}

func (s *split) read(ctx context.Context, fetchRows *atomic.Int64, wake func()) {
	defer close(s.done)
	ctx, limit := newFetchLimit(ctx, fetchRows, s.budget)
	defer s.budget.AddReaders(-1)
	var update updateBoundary
	defer func() { releaseFetches(update.fetches...) }()
	for s.awaitRoom(ctx, limit) {
		limit.next(update.missing)
		var f fetched
		err := panics.Catch(func() error { // decoders run here
			f = s.next(ctx)
			return nil
		})
		if ctx.Err() != nil {
			releaseFetches(f)
			return
		}
		if err != nil {
			f = newFetched(connector.Fetch{}, err)
		}
		limit.measure(f.records(), f.Bytes)
		f.partial = limit.Partial() && !f.Drained
		if !s.enqueue(ctx, update.add(f), wake) || f.last {
			return
		}
	}
}

// enqueue passes fetches to the task. It returns false if the task stops first.
func (s *split) enqueue(ctx context.Context, fetches []fetched, wake func()) bool {
	defer clear(fetches)
	for i, f := range fetches {
		s.mu.Lock()
		s.bytes += f.Bytes
		s.mu.Unlock()
		s.budget.Add(f.Bytes)
		s.queued.Add(f.records())
		s.behind.Store(f.Lag)
		s.showLag()
		if f.records() > 0 { // the task refines it, unless it is still waiting for a sink to open
			s.meter.LagSince.CompareAndSwap(0, f.Stored)
		}
		if !s.put(ctx, f) {
			releaseFetches(fetches[i:]...)
			return false
		}
		wake()
	}
	return true
}

// put waits until the queue has a place; false: the task ends.
func (s *split) put(ctx context.Context, f fetched) bool {
	select {
	case s.queue <- f:
		return true
	default:
	}
	for {
		select {
		case s.queue <- f:
			return true
		case <-s.lagDue():
			s.count(ctx)
		case <-ctx.Done():
			return false
		}
	}
}

// lagDue tells when to count again what waits outside. Only read's goroutine asks.
func (s *split) lagDue() <-chan time.Time {
	if s.lagTimer == nil {
		s.lagTimer = time.NewTimer(s.lagEvery)
	} else {
		s.lagTimer.Reset(s.lagEvery)
	}
	return s.lagTimer.C
}

// count asks how much waits, which the last fetch knew only of its own time.
func (s *split) count(ctx context.Context) {
	waiting := connector.ReaderHooksOf(s.reader).Waiting
	if waiting == nil {
		return
	}
	if n, err := waiting(ctx); err == nil { // else it stays what was known last
		s.behind.Store(n)
		s.showLag()
	}
}

// awaitRoom waits until the queue holds less than its limit; false: the task ends.
func (s *split) awaitRoom(ctx context.Context, limit *fetchLimit) bool {
	for {
		s.mu.Lock()
		full := s.bytes >= maxQueuedBytes || limit.farAhead(len(s.queue)) || s.bytes > 0 && s.budget.Full()
		s.mu.Unlock()
		if !full {
			return ctx.Err() == nil
		}
		select {
		case <-s.room:
		case <-s.lagDue():
			s.count(ctx)
		case <-ctx.Done():
			return false
		}
	}
}

// take gives what the reader brought, if there is something.
func (s *split) take() (fetched, bool) {
	f := s.peek()
	if f == nil {
		return fetched{}, false
	}
	s.head, s.looked, s.held = nil, false, 0
	s.queued.Add(-f.records())
	return *f, true
}

// dequeue returns the next fetch of the reader, if there is one, and makes room for another.
func (s *split) dequeue() (f fetched, ok bool) {
	select {
	case f = <-s.queue:
	default:
		return f, false
	}
	s.mu.Lock()
	s.bytes -= f.Bytes
	s.mu.Unlock()
	s.budget.Add(-f.Bytes)
	select {
	case s.room <- struct{}{}:
	default:
	}
	return f, true
}

// peek looks at what take will give; nil: nothing is there.
func (s *split) peek() *fetched {
	if s.head == nil {
		if f, ok := s.dequeue(); ok {
			s.first, s.head = f, &s.first
		}
	}
	return s.head
}

// waiting tells whether the queue holds something.
func (s *split) waiting() bool { return s.head != nil || len(s.queue) > 0 }

// close waits for the goroutine and drops what it brought.
func (s *split) close() error {
	if s.reader == nil {
		return nil
	}
	if s.done != nil {
		<-s.done
	}
	for {
		f, ok := s.take()
		if !ok {
			break
		}
		if f.Batch != nil {
			f.Batch.Release()
		}
	}
	err := s.reader.Close()
	s.reader = nil
	return err
}

// item is the split's part of a checkpoint; nil as long as nothing is known of it.
func (s *split) item() (*snapshot.Item, error) {
	if s.Position == nil && !s.Ended && s.Hold == connector.BeforeHold {
		return nil, nil
	}
	position := s.Position
	if keep := connector.ReaderHooksOf(s.reader).Keep; keep != nil && !s.Ended {
		var err error
		if position, err = keep(position); err != nil {
			return nil, fmt.Errorf("split %s: %w", s.id, err)
		}
	}
	data, err := json.Marshal(storedProgress{json.RawMessage(position), s.progress})
	if err != nil {
		return nil, fmt.Errorf("split %s: %w", s.id, err)
	}
	return &snapshot.Item{Kind: snapshot.KindSplit, Key: s.id, Data: [][]byte{data}}, nil
}

func readProgress(item snapshot.Item) (progress, error) {
	if len(item.Data) != 1 {
		return progress{}, fmt.Errorf("expected one state entry, got %d", len(item.Data))
	}
	var p storedProgress
	if err := json.Unmarshal(item.Data[0], &p); err != nil {
		return progress{}, err
	}
	if len(p.Position) > 0 {
		p.progress.Position = connector.Position(p.Position)
	}
	return p.progress, nil
}
