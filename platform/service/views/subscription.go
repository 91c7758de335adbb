package views

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// SnapshotCursor is the cursor of a subscriber whose rows equal no committed state. Resuming from it starts a snapshot.
	SnapshotCursor = "snapshot"
	// heartbeatInterval is the longest time between two events.
	heartbeatInterval = 15 * time.Second
	// chunkBlocks is the number of segment blocks per event of a snapshot.
	chunkBlocks = 8
)

// request describes a subscription.
type request struct {
	namespace, view string
	rows            selector
	cursor          string // empty to start with a snapshot
}

// event is one step of a subscription.
type event struct {
	// view describes the view.
	view *Version
	// reset tells the subscriber to discard its rows before it applies changes.
	reset   bool
	changes []change
	// cursor resumes the subscription after this event. It is SnapshotCursor until a snapshot is complete.
	cursor string
}

// subscription tracks which rows one subscriber has.
//
// A snapshot is sent in chunks of ascending key hashes, each from the feed's current head. In between, the subscriber
// receives the commits for the hashes that it already has. A slow subscriber therefore depends on no old checkpoint.
type subscription struct {
	feed     *feed
	request  request
	filter   string // the fingerprint of the request's selector
	rows     selection
	at       position
	complete bool      // the snapshot is complete
	nextHash uint64    // of the snapshot's next chunk
	memory   footprint // of the current event
}

// follow passes a snapshot of a view to emit, and then its committed changes, until ctx ends or emit fails. If the cursor's
// position is still available, it omits the snapshot. It calls emit at least once per heartbeatInterval.
func (s *Service) follow(ctx context.Context, r request, emit func(*event) error) error {
	sub := &subscription{request: r, filter: r.rows.fingerprint(), memory: footprint{Reservation: admission.Reserve(ctx)}}
	if r.cursor != "" && r.cursor != SnapshotCursor {
		at, filter, err := parseCursor(r.cursor)
		if err != nil {
			return problem.Hint(problem.Refuse(catalog.ErrInvalid, "%w", err), "pass the cursor of an event that you have received, or omit it to start with a snapshot")
		}
		if filter == sub.filter {
			sub.at, sub.complete = at, true
		}
	}
	leave, err := s.admitSession(ctx)
	if err != nil {
		return err
	}
	defer leave()
	if sub.feed, err = s.join(ctx, name{topics.Namespace(r.namespace), r.view}); err != nil {
		return err
	}
	defer sub.feed.leave()
	head := sub.feed.latest()
	if sub.rows, err = head.resolve(r.rows); err != nil {
		return err
	}
	if sub.at.definition != head.id { // the selection is valid only for this definition
		sub.at, sub.complete = position{}, false
	}
	if sub.complete {
		sub.feed.reach(ctx, sub.at)
		sub.feed.bridge(ctx, sub.at)
	}
	return sub.run(ctx, emit)
}

func (s *subscription) run(ctx context.Context, emit func(*event) error) error {
	heartbeat := time.NewTicker(heartbeatInterval)
	defer heartbeat.Stop()
	for due := true; ctx.Err() == nil; {
		p, err := s.feed.since(s.at)
		if err != nil {
			return err
		}
		wasComplete := s.complete
		e, wait, err := s.step(ctx, &p)
		if err != nil {
			return err
		}
		if due || e.reset || len(e.changes) > 0 || s.complete != wasComplete {
			if e.cursor = SnapshotCursor; s.complete {
				e.cursor = s.at.String() + "." + s.filter
			}
			if err := emit(&e); err != nil {
				return err
			}
		}
		s.memory.release()
		if due = false; wait {
			select {
			case <-p.advanced:
			case <-heartbeat.C:
				due = true
			case <-ctx.Done():
			}
		}
	}
	return context.Cause(ctx)
}

// step returns the next event, and whether nothing follows it until the feed advances.
func (s *subscription) step(ctx context.Context, p *progress) (e event, wait bool, err error) {
	if e.view, e.reset = p.head.Version, p.lost; p.lost {
		s.at, s.complete, s.nextHash = p.head.position(), false, 0
		if s.rows, err = p.head.resolve(s.request.rows); err != nil {
			return e, false, err
		}
	}
	for _, c := range p.commits {
		switch s.at = c.to; {
		case !s.complete:
			e.changes = append(e.changes, c.below(s.nextHash)...)
		case !s.rows.all():
			e.changes = c.appendSelected(e.changes, s.rows)
		case len(p.commits) == 1:
			e.changes = c.changes
		default:
			e.changes = append(e.changes, c.changes...)
		}
	}
	size := 0 // all subscribers share the changes, and each encodes one response at a time
	for i := 0; i < len(e.changes) && size < responseBytes; i++ {
		size += e.changes[i].size()
	}
	if err := s.memory.add(ctx, admission.Copies*size); err != nil {
		return e, false, err
	}
	if atHead := s.at == p.head.position(); s.complete || !atHead {
		return e, atHead, nil
	}
	chunk, err := s.readChunk(ctx, p.head)
	if errors.Is(err, blob.ErrNotFound) && !p.head.isLatest(s.feed.service.options.Node.View()) {
		return e, true, nil // the checkpoint was garbage-collected, and the feed is about to advance
	}
	e.changes = append(e.changes, chunk...)
	return e, s.complete, err
}

// readChunk reads the next part of the snapshot.
func (s *subscription) readChunk(ctx context.Context, head moment) (chunk []change, err error) {
	add := func(hash uint64, by, value []byte) error {
		c, err := head.encode(hash, by, nil, value)
		if err != nil || len(c.rows) == 0 {
			return err
		}
		chunk = append(chunk, c)
		return s.memory.add(ctx, c.size())
	}
	keys, err := head.keysOf(ctx, s.rows, head.clock, &s.memory)
	if err != nil {
		return nil, err
	}
	for _, by := range keys {
		value, err := head.Get(ctx, by, head.clock)
		if err == nil {
			err = add(key.Hash(by), by, value)
		}
		if err != nil {
			return nil, err
		}
	}
	last := uint64(math.MaxUint64)
	if s.rows.all() {
		span := last / uint64(max(head.table.Blocks(0, last)/chunkBlocks, 1))
		last = s.nextHash + min(span, last-s.nextHash)
		err = s.memory.scan(ctx, head.table, s.nextHash, last, func(e state.Entry) error {
			if expired(&e, head.clock) {
				return nil
			}
			if e.Value == nil {
				e.Value = []byte{} // the key contains all columns
			}
			return add(e.Hash, e.Key, e.Value)
		})
		if err != nil {
			return nil, err
		}
	}
	s.nextHash, s.complete = last+1, last == math.MaxUint64
	return chunk, nil
}
