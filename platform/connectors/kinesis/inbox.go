package kinesis

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/connectors/shared/readahead"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

// leastPoll is the minimum interval that Kinesis allows between reads of a shard.
const leastPoll = 200 * time.Millisecond

// reading configures how a stream is read.
type reading struct {
	start    string    // earliest or latest; empty means start at from
	from     time.Time // of the first record
	poll     time.Duration
	bounded  bool
	skipLoss bool
	log      *slog.Logger
	budget   *readahead.Budget
}

// place is the read position in a shard.
type place struct {
	After  string `json:"after,omitempty"` // sequence number of the last fully delivered record
	Millis int64  `json:"at,omitempty"`    // start time if After is empty; 0 means the first record
	Parts  int    `json:"parts,omitempty"` // delivered parts of the following record
	Ended  bool   `json:"ended,omitempty"`
	// Arrived is the arrival time of the record After, and Checked a time at which the shard had no later record.
	// Both are in milliseconds, or 0 if unknown. See cursor.
	Arrived int64 `json:"arrived,omitempty"`
	Checked int64 `json:"checked,omitempty"`

	latest bool // starts at the latest record; a resumed reader starts at Millis instead
}

// inbox reads all shards of a stream, each in a goroutine that prefetches records. It delivers the record with the earliest known arrival
// time, so that time advances evenly even if some shards lag. A shard is read after the parents from which it was split or merged.
type inbox struct {
	client *client
	cfg    reading
	ctx    context.Context
	stop   context.CancelFunc
	wait   sync.WaitGroup
	woken  chan struct{} // signaled when the state changes

	mu       sync.Mutex
	shards   map[string]*shard
	reading  int // number of shards that have started and not ended
	broken   error
	held     time.Time           // since when records have waited for older ones from other shards; zero if none are waiting
	current  *shard              // the shard whose record is being delivered
	until    int64               // the end of the interval whose records current returns
	rest     []part              // of the current record
	gap      *connector.DataLost // skipped and not reported yet
	advanced bool                // an idle shard has a position that Place has not returned yet
}

// shard is a shard of the stream. The inbox's lock guards its mutable fields.
type shard struct {
	id      string
	parents []string
	place   place
	begun   bool          // its goroutine has been started
	waiting []record      // not fully delivered yet
	bytes   int           // of waiting
	asked   bool          // Kinesis has responded
	behind  bool          // Kinesis has more records
	over    bool          // nothing more is fetched
	closed  bool          // it has ended, and its children are known
	ends    bool          // it was split or merged, so it will end
	failing time.Time     // since when reads have failed; zero if they succeed
	taken   chan struct{} // signaled when waiting records have been delivered
}

// openInbox resumes at a position, or starts as configured.
func openInbox(ctx context.Context, c *client, cfg reading, from string) (*inbox, error) {
	at := map[string]place{}
	if from != "" {
		if err := json.Unmarshal([]byte(from), &at); err != nil {
			return nil, fmt.Errorf("%w: invalid stream position %.100q: %w", connector.ErrPermanent, from, err)
		}
	}
	b := &inbox{client: c, cfg: cfg, woken: make(chan struct{}, 1), shards: map[string]*shard{}}
	all, err := c.shards(ctx)
	if err != nil {
		return nil, err
	}
	for _, info := range all.shards {
		p, known := at[info.ID]
		switch {
		case known || from != "" || cfg.start == startEarliest: // a new shard is read from its first record
		case cfg.start == startLatest && info.Closed:
			p.Ended = true
		case cfg.start == startLatest:
			p.Millis, p.Checked, p.latest = all.at.UnixMilli(), all.at.Truncate(checkInterval).UnixMilli(), true
		default:
			p.Millis = max(cfg.from.UnixMilli(), 1)
		}
		b.add(&info, p)
		delete(at, info.ID)
	}
	for id, p := range at {
		if p.Ended {
			continue // and Kinesis no longer lists it
		}
		if err := b.lose(&connector.DataLost{Split: id, Reason: "the shard expired before it was read to its end"}); err != nil {
			return nil, err
		}
	}
	b.ctx, b.stop = context.WithCancel(context.WithoutCancel(ctx))
	b.mu.Lock()
	b.begin()
	b.mu.Unlock()
	if err := b.answered(ctx); err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// add registers a shard. The caller holds the lock or has exclusive access.
func (b *inbox) add(info *shardInfo, p place) {
	s := &shard{id: info.ID, place: p, behind: true, ends: info.Closed, taken: make(chan struct{}, 1)}
	for _, parent := range []string{info.Parent, info.Adjacent} {
		if parent != "" {
			s.parents = append(s.parents, parent)
		}
	}
	b.shards[info.ID] = s
}

// begin starts reading the shards whose parents have been fully delivered. The caller holds the lock.
func (b *inbox) begin() {
	for _, s := range b.shards {
		waits := slices.ContainsFunc(s.parents, func(id string) bool {
			parent := b.shards[id]
			return parent != nil && !parent.place.Ended
		})
		if s.begun || s.place.Ended || waits {
			continue
		}
		s.begun = true
		b.reading++
		from := s.place
		b.wait.Go(func() { b.read(s, from) })
	}
}

// answered waits until the first request for each started shard has succeeded or failed.
func (b *inbox) answered(ctx context.Context) error {
	for {
		b.mu.Lock()
		waits := false
		for _, s := range b.shards {
			waits = waits || s.begun && !s.asked && s.failing.IsZero()
		}
		err := b.broken
		b.mu.Unlock()
		if err != nil || !waits {
			return err
		}
		if err := b.changed(ctx); err != nil {
			return err
		}
	}
}

func (b *inbox) wake() {
	select {
	case b.woken <- struct{}{}:
	default:
	}
}

// changed waits for a state change, or for at most holdFor.
func (b *inbox) changed(ctx context.Context) error {
	timer := time.NewTimer(holdFor)
	defer timer.Stop()
	select {
	case <-b.woken:
	case <-timer.C:
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}

// failsFor is how long a shard may be unreadable before the inbox reports the error.
const failsFor = time.Minute

var readRetry = backoff.Policy{Initial: leastPoll, Max: 5 * time.Second}

// read fetches a shard until its end.
func (b *inbox) read(s *shard, from place) {
	c := &cursor{client: b.client, shard: s.id, at: from, limit: b.pageLimit(0, nil)}
	for retry := readRetry.Start(); ; {
		before, started := c.at, time.Now()
		got, lost, err := c.next(b.ctx)
		if lost != nil {
			err = b.lose(lost)
		}
		var all listing
		if err == nil && got.next == "" { // the shard is closed: find its children
			if all, err = b.client.shards(b.ctx); err != nil {
				c.at, c.at.latest = before, false // the page is fetched again
			}
		}
		if err != nil {
			if !b.trouble(s, err) || !retry.Wait(b.ctx) {
				return
			}
			continue
		}
		retry.Reset()
		c.limit = b.pageLimit(c.limit, got.records)
		if over := b.fetched(s, got, c.at.Checked, all); over || !b.room(s) {
			return
		}
		pause := b.cfg.poll
		if got.behind {
			pause = leastPoll - time.Since(started) // a shard allows five reads per second
		}
		if !backoff.Sleep(b.ctx, pause) {
			return
		}
	}
}

// lose returns a permanent error for lost records, or records the loss if the configuration skips it.
func (b *inbox) lose(lost *connector.DataLost) error {
	if !b.cfg.skipLoss {
		return fmt.Errorf("%w: %w", connector.ErrPermanent, lost)
	}
	b.cfg.log.Warn("skipping lost records", "error", lost)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.gap, b.advanced = lost, true
	return nil
}

// TakeGap implements messaging.GapReporter.
func (b *inbox) TakeGap() *connector.DataLost {
	b.mu.Lock()
	defer b.mu.Unlock()
	gap := b.gap
	b.gap = nil
	return gap
}

// fetched stores a shard's response and reports whether there is nothing more to fetch.
func (b *inbox) fetched(s *shard, got page, checked int64, all listing) bool {
	behind, closed := got.behind, got.next == ""
	b.mu.Lock()
	defer b.mu.Unlock()
	defer b.wake()
	for _, info := range all.shards {
		if b.shards[info.ID] == nil {
			b.add(&info, place{})
		}
	}
	if closed {
		b.forget(all)
	}
	for i := range got.records {
		s.bytes += got.records[i].size()
		b.cfg.budget.Add(got.records[i].size())
	}
	if s.waiting = append(s.waiting, got.records...); len(s.waiting) == 0 && checked > s.place.Checked {
		b.advanced = b.advanced || checked > s.place.Arrived
		s.place.Checked = checked
	}
	if !s.failing.IsZero() {
		connector.ReportRetry(b.ctx, "")
	}
	s.asked, s.behind, s.closed, s.failing = true, behind, closed, time.Time{}
	s.over = closed || b.cfg.bounded && !behind && !s.ends
	b.end(s)
	return s.over
}

// forget drops the shards that were fully read and that Kinesis no longer lists. The caller holds the lock.
func (b *inbox) forget(all listing) {
	for id, s := range b.shards {
		if s.place.Ended && !slices.ContainsFunc(all.shards, func(info shardInfo) bool { return info.ID == id }) {
			delete(b.shards, id)
		}
	}
}

// end marks a fully delivered shard as ended and starts its children. The caller holds the lock.
func (b *inbox) end(s *shard) {
	if s.closed && len(s.waiting) == 0 {
		s.place = place{Ended: true}
		b.reading--
		b.begin()
	}
}

// trouble records a failure and reports whether retrying can help.
func (b *inbox) trouble(s *shard, err error) bool {
	if b.ctx.Err() != nil {
		return false
	}
	if hasCode(err, throughputExceeded, limitExceeded, expiredIterator) {
		return true // other consumers read the shard too, or no records were consumed for minutes
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	defer b.wake()
	if s.failing.IsZero() {
		s.failing = time.Now()
	}
	switch {
	case hasCode(err, invalidArgument): // for example, a position from another stream with the same name
		b.broken = fmt.Errorf("%w: shard %s: %w", connector.ErrPermanent, s.id, err)
	case errors.Is(err, connector.ErrPermanent), time.Since(s.failing) > failsFor:
		b.broken = fmt.Errorf("shard %s: %w", s.id, err)
	default:
		connector.ReportRetry(b.ctx, err.Error())
	}
	return b.broken == nil
}

const (
	// evenly is the allowed time skew between shards, which avoids switching shards for every record.
	evenly = 100 * time.Millisecond
	// holdFor is how long a record waits for older records from lagging shards.
	holdFor = 5 * time.Second
)

// choose returns the shard with the oldest record, or nil if there is none or an older record is still being fetched. The caller holds the
// lock.
func (b *inbox) choose() *shard {
	if s := b.current; s != nil && (b.rest != nil || len(s.waiting) > 0 && s.waiting[0].ArrivalMillis <= b.until) {
		return s
	}
	// Fixed intervals and the IDs of shards make the order depend only on the position, and not on the size of pages.
	interval := func(s *shard) int64 { return s.waiting[0].ArrivalMillis / evenly.Milliseconds() }
	var first *shard
	holds := false
	for _, s := range b.shards {
		if len(s.waiting) == 0 {
			holds = holds || s.begun && !s.over && s.behind && s.failing.IsZero()
			continue
		}
		if first == nil || interval(s) < interval(first) || interval(s) == interval(first) && s.id < first.id {
			first = s
		}
	}
	switch {
	case first == nil || !holds:
		b.held = time.Time{}
	case b.held.IsZero():
		b.held = time.Now()
		return nil
	case time.Since(b.held) < holdFor:
		return nil
	}
	if b.current = first; first != nil {
		b.until = (interval(first)+1)*evenly.Milliseconds() - 1
	}
	return first
}

// Waits reports whether a record is available.
func (b *inbox) Waits() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.choose() != nil
}

// Receive waits for the next record.
func (b *inbox) Receive(ctx context.Context) (messaging.Message, error) {
	for {
		b.mu.Lock()
		s, err, over := b.choose(), b.broken, b.cfg.bounded
		if s != nil {
			m := b.give(s)
			b.mu.Unlock()
			return m, nil
		}
		for _, s := range b.shards {
			over = over && (s.place.Ended || s.over && len(s.waiting) == 0)
		}
		advanced := b.advanced
		b.mu.Unlock()
		if err == nil && over {
			err = io.EOF
		}
		if err == nil && advanced {
			err = messaging.ErrAdvanced
		}
		if err == nil {
			err = b.changed(ctx)
		}
		if err != nil {
			return messaging.Message{}, err
		}
	}
}

// give consumes the next part of a shard's record. The caller holds the lock.
func (b *inbox) give(s *shard) messaging.Message {
	r := &s.waiting[0]
	if b.rest == nil {
		b.rest = r.parts()
		b.rest = b.rest[min(s.place.Parts, len(b.rest)-1):]
	}
	p := b.rest[0]
	m := messaging.Message{Record: format.Record{Key: []byte(p.key), Value: p.data, TimeMicros: r.ArrivalMillis * 1000}}
	if b.rest = b.rest[1:]; len(b.rest) > 0 {
		s.place.Parts++
		return m
	}
	b.rest, s.place = nil, after(r)
	s.bytes -= r.size()
	b.cfg.budget.Add(-r.size())
	*r = record{} // the caller now owns its memory
	s.waiting = s.waiting[1:]
	b.end(s)
	select {
	case s.taken <- struct{}{}:
	default:
	}
	return m
}

// Place returns the position from which the next inbox resumes.
func (b *inbox) Place() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advanced = false
	at := make(map[string]place, len(b.shards))
	for id, s := range b.shards {
		at[id] = s.place
	}
	text, err := json.Marshal(at)
	if err != nil {
		panic(err) // it contains only strings and numbers
	}
	return string(text)
}

// Ack does nothing, because checkpoints store the positions.
func (b *inbox) Ack(uint64) error { return nil }

// Close stops reading.
func (b *inbox) Close() {
	b.stop()
	b.wait.Wait()
	for _, s := range b.shards {
		b.cfg.budget.Add(-s.bytes)
		s.bytes = 0
	}
}
