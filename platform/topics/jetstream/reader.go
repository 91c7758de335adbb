package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// reader reads one partition. It is not safe for concurrent use, but shares its tally with the other readers of its
// Source.
//
// Invariants:
//   - The position is the only record of progress. The consumer is ephemeral and acknowledges nothing, so a restore can
//     continue at any position that the stream still covers.
//   - The position of a fetch covers exactly the records that have been returned, down to a row within a frame. It
//     excludes the message that was read ahead into held, also from its count.
//   - An error that follows some rows is stored in failed, and is returned by the next call. The position does not pass
//     the cause, so a reader that is restored from it detects the same loss.
//   - Lost records are not skipped silently. The reader returns a *connector.DataLost, or with connector.SkipLoss reports
//     the loss in its next fetch. A gap in the sequences proves no loss if the stream has several partitions, so the
//     reader also counts messages; see tally and account.
//   - A restored position is compared with the stream before reading starts, because the stream can have been trimmed,
//     recreated or rolled back in the meantime.
type reader struct {
	cfg       SourceConfig
	nc        *nats.Conn
	partition int
	prefix    int // see Topic.prefixLength

	feed    *feed
	start   startAt // of the first consumer
	pos     position
	decode  *decoding
	held    *nats.Msg // a message that was taken and not yet read
	heldAt  delivery
	failed  error  // met behind the rows that were given last
	last    uint64 // bounded: the last sequence to read
	empty   bool   // nothing waited when it was opened
	drained bool   // nothing waits behind pos, as far as is known

	density density
	seen    uint64 // of what the stream holds up to here, the partition's messages were taken
	fresh   bool   // it began without a position, and has taken nothing yet
	there   uint64 // where the stream ended when it was opened
	backlog backlog
	tally   *tally
	source  *Source
	// replicated: the stream has several copies, of which one may be behind another.
	replicated bool
	skipped    *connector.DataLost // the last loss that was skipped, until a fetch tells of it
	looked     time.Time
	flow       flow
	check      time.Time // when to look again
	recounted  time.Time // when it was last counted what waits
	hold       *place    // where it waits, see hold.go; nil: nowhere
	waits      bool      // it has said that it does
	// undelivered is the number of messages that the tally counted when the reader failed. A position omits them, because
	// a checkpoint can store it before the error is returned, and the next reader must detect the loss again.
	undelivered uint64
	keyChanges  keyChanges
	base        uint64 // see position.Base
	rolledBack  uint64 // see position.RolledBack
	confirmed   uint64 // the sequence of an archived position that reusedSequence has checked
}

func openReader(ctx context.Context, s *Source, partition int, after connector.Position, start Start) (*reader, error) {
	if err := s.cfg.Topic.make(ctx, s.nc); err != nil {
		return nil, err
	}
	r := &reader{cfg: s.cfg, nc: s.nc, tally: s.tally, source: s, partition: partition, decode: newDecoding(s.cfg, partition, connector.CallerOf(ctx).Follows), hold: s.holdOf(partition)}
	r.decode.keys = connector.KeyWatchOf(ctx)
	r.decode.requiresKeys = connector.CallerOf(ctx).ForwardsRetractions && s.cfg.Retracts && s.cfg.Topic.Partitions > 1
	r.cfg.Start, r.prefix = start, s.cfg.Topic.prefixLength(partition)
	from, end, err := r.begin(ctx, after)
	if err == nil {
		if missing := s.missing.Swap(nil); missing != nil {
			err = r.skip(missing)
		}
	}
	if err != nil {
		return nil, err
	}
	if s.cfg.Bound == connector.UntilEnd {
		if r.last, err = LastSequence(ctx, r.nc, r.cfg.Topic, partition); err != nil {
			return nil, err
		}
	}
	if r.feed, err = openFeed(ctx, r.nc, r.cfg.Topic, partition, from); err != nil {
		return nil, err
	}
	r.feed.sharing.fanout = openFanout(r.nc, r.cfg.Topic, s.fanoutGroup())
	r.looked = time.Now()
	r.check = r.looked.Add(r.cfg.CheckInterval)
	r.hurry(r.cfg.Topic.forgets())
	r.empty = r.feed.pending() == 0
	if after == nil || from != (startAt{sequence: r.pos.next()}) {
		r.seen, r.fresh, r.base = r.feed.last, after == nil, r.feed.replay.base()
		if r.pos, err = r.positionAt(ctx, r.seen); err != nil {
			return nil, errors.Join(err, r.Close())
		}
		r.tally.open(partition, count{Since: r.seen}, r.seen, end <= r.seen, !r.fresh || end <= r.seen)
	} else {
		r.seen = r.pos.next() - 1
		r.tally.open(partition, r.pos.Count, r.seen, s.sound, true)
		if !r.empty {
			r.backlog = newBacklog(r.feed.pending(), r.seen)
			if !r.replicated {
				r.check = r.looked // it tells up to where they stand
			}
		}
	}
	r.start, r.there = from, end
	r.tally.all(end) // what is missing from now on was there
	s.tell(partition)
	return r, nil
}

// begin finds where to start, whether the stream still holds it, and where it ends.
func (r *reader) begin(ctx context.Context, after connector.Position) (from startAt, end uint64, err error) {
	if after != nil {
		if r.pos, err = parsePosition(after); err != nil {
			return from, 0, err
		}
		r.base, r.rolledBack = r.pos.Base, r.pos.RolledBack
		return r.verify(ctx)
	}
	s, err := r.cfg.Topic.logInfo(ctx, r.nc)
	if err != nil {
		return from, 0, err
	}
	if s.incarnation != r.cfg.Topic.Incarnation {
		return from, 0, r.recreated(s)
	}
	// The stream's end is wrong if NATS has cut a damaged block. A reader with a position notices that by itself.
	if _, err := r.cfg.Topic.verifyFiles(ctx, r.nc, s.server, s.last+1, s.last); errors.Is(err, connector.ErrPermanent) {
		return from, 0, err
	}
	switch r.cfg.Start.Kind {
	case Latest:
		from.sequence = s.last + 1
	case AtSequence:
		from.sequence = r.cfg.Start.Sequence
		if lost := r.cfg.Topic.archiveLoss(s.archive, r.partition, from.sequence, s.last, 0); lost != nil && from.sequence > s.first && r.cfg.OnDataLost != connector.SkipLoss {
			return from, 0, lost
		}
	case AtTime:
		from.time = r.cfg.Start.Time
	default:
		from.sequence = max(s.first, 1)
	}
	return from, s.last, nil
}

// Hooks implements connector.HookProvider.
func (r *reader) Hooks() connector.ReaderHooks {
	return connector.ReaderHooks{Waiting: r.Waiting, Superseded: r.Superseded}
}

// Next gives a frame's rows, or the records that wait, as one batch.
func (r *reader) Next(ctx context.Context) (connector.Fetch, error) {
	if r.decode.more() {
		return r.rows(ctx), nil
	}
	if r.failed != nil {
		return connector.Fetch{}, r.failed
	}
	if r.empty {
		r.empty, r.drained = false, true
		return connector.Fetch{After: r.Position(), Drained: true}, nil
	}
	for {
		finished, err := r.finished(ctx)
		if err != nil {
			return connector.Fetch{}, err
		}
		if finished {
			return connector.Fetch{}, r.end(ctx)
		}
		if r.stopsIn() {
			return r.wait(ctx)
		}
		if time.Now().After(r.check) {
			before := r.drained
			moved, err := r.look(ctx)
			if err != nil {
				return connector.Fetch{}, err
			}
			if moved {
				return r.tell(connector.Fetch{After: r.Position(), Drained: r.drained && !before}), nil
			}
		}
		m, d, err := r.take(ctx, max(time.Until(r.check), time.Millisecond))
		if errors.Is(err, errQuiet) {
			continue
		}
		if err != nil {
			return connector.Fetch{}, err
		}
		if r.finishedBy(d) {
			return connector.Fetch{}, r.end(ctx)
		}
		if r.stopsBefore(d) {
			r.held, r.heldAt = m, d
			return r.wait(ctx)
		}
		r.drained = false
		if m.Header != nil && m.Header.Get(headerFrame) == frameVersion1 && !r.skipsCopy(m, d) {
			r.decode.open(m, d, r.pos.skip(d.stream))
			r.density.took(r.decode.rows, 1)
			if h := r.hold; h != nil && h.row > 0 && d.stream == h.sequence {
				r.decode.rows = min(r.decode.rows, r.decode.numbers.row(h.row))
			}
			return r.rows(ctx), nil
		}
		return r.records(ctx, m, d), nil
	}
}

// take gives the next message, once it is sure that none is missing before it.
func (r *reader) take(ctx context.Context, wait time.Duration) (*nats.Msg, delivery, error) {
	if m := r.held; m != nil {
		r.held = nil
		return m, r.heldAt, nil
	}
	if r.feed.restarted && wait <= 0 {
		return nil, delivery{}, errQuiet
	}
	if r.feed.restarted && !r.confirmRestart(ctx) {
		return nil, delivery{}, cmp.Or(context.Cause(ctx), errQuiet)
	}
	m, d, err := r.feed.next(ctx, wait)
	if errors.Is(err, ErrNoTopic) {
		return nil, d, r.comeBack(ctx)
	}
	if err != nil {
		return nil, d, err
	}
	if err := r.follows(ctx, m, d); err != nil {
		if decides(err) {
			r.undelivered++
		} else {
			err = fmt.Errorf("%w: %w", errAnew, err) // m is not given
		}
		return nil, d, err
	}
	r.cfg.producers.note(m.Subject, r.prefix)
	return m, d, nil
}

// comeBack waits for a stream that the server does not have at the moment. It never returns nil.
func (r *reader) comeBack(ctx context.Context) error {
	switch _, err := r.standing(ctx); {
	case errors.Is(err, ErrNoTopic):
		return r.gone()
	case err != nil && (decides(err) || ctx.Err() != nil):
		return err
	case err != nil:
		return errQuiet // nobody answers: the feed tries again, and the next look says so
	}
	return r.feed.restart(ctx)
}

// peek takes the next message if it is here already: it tells that nothing of the
// partition stands before it.
func (r *reader) peek(ctx context.Context) error {
	if r.held != nil {
		return nil
	}
	m, d, err := r.take(ctx, 0)
	if errors.Is(err, errQuiet) {
		return nil
	}
	if err == nil {
		r.held, r.heldAt = m, d
	}
	return err
}

// skip is how many rows of the message at a sequence were given already.
func (p position) skip(sequence uint64) int32 {
	if p.Sequence == sequence {
		return p.Row
	}
	return 0
}

// finishedBy tells whether a message stands behind a bounded split's end.
func (r *reader) finishedBy(d delivery) bool {
	return r.cfg.Bound == connector.UntilEnd && d.stream > r.last
}

// end closes a bounded split, unless something of it is missing.
func (r *reader) end(ctx context.Context) error {
	if err := r.passArchived(r.feed.replay.current, r.owed(r.last+1), r.last); err != nil {
		return err
	}
	if r.backlog.left > 0 {
		s, err := r.standing(ctx)
		if err == nil {
			err = r.recount(ctx, s)
		}
		if err != nil {
			return err
		}
	}
	return io.EOF
}

// rows gives the next rows of the frame at hand.
func (r *reader) rows(ctx context.Context) connector.Fetch {
	fetch := r.decode.next(fetchsize.From(ctx))
	d := r.decode.delivery
	r.pos = position{Incarnation: r.pos.Incarnation, Sequence: d.stream, TimeNanos: d.timeNanos}
	switch h := r.hold; {
	case r.decode.more():
		r.pos.Row = r.decode.numbers.number(r.decode.row)
	case h != nil && h.row > 0 && d.stream == h.sequence:
		r.pos.Row = h.row
	default:
		r.failed = r.peek(ctx)
	}
	return r.finish(fetch, d)
}

// records gives the record at hand and those that wait behind it.
func (r *reader) records(ctx context.Context, m *nats.Msg, d delivery) connector.Fetch {
	var fetch connector.Fetch
	bytes, taken, limit := 0, 0, fetchsize.From(ctx)
	for {
		if !r.skipsCopy(m, d) {
			r.decode.record(m, d, &fetch)
		}
		r.pos = position{Incarnation: r.pos.Incarnation, Sequence: d.stream, TimeNanos: d.timeNanos}
		bytes += len(m.Data)
		taken++
		// What comes next is met before these are given: an error is the next call's.
		if r.failed = r.peek(ctx); r.failed != nil || r.held == nil {
			break
		}
		if taken == connector.MaxBatchRows || bytes >= connector.MaxBatchBytes ||
			r.finishedBy(r.heldAt) || r.stopsBefore(r.heldAt) || r.held.Header != nil && r.held.Header.Get(headerFrame) == frameVersion1 || limit.Reached(taken) {
			break
		}
		m, d, r.held = r.held, r.heldAt, nil
	}
	r.density.took(taken, taken)
	r.decode.finish(&fetch)
	fetch.Bytes = bytes
	return r.finish(fetch, d)
}

func (r *reader) finish(fetch connector.Fetch, d delivery) connector.Fetch {
	fetch.After = r.Position()
	waits := d.pending // when it was sent: what has come since may be here already
	if r.held != nil {
		waits = max(waits, uint64(len(r.feed.msgs))+1)
	}
	fetch.Lag, fetch.Stored = r.density.of(waits)+r.decode.left(), d.timeNanos/1000
	r.drained = d.pending == 0 && r.pos.Row == 0 && r.held == nil
	fetch.Drained, fetch.More = r.drained, !r.drained
	return r.tell(fetch)
}

// tell adds to a fetch what was skipped since the last one.
func (r *reader) tell(fetch connector.Fetch) connector.Fetch {
	fetch.Skipped, r.skipped = r.skipped, nil
	return fetch
}

// Position is where the reader stands.
func (r *reader) Position() connector.Position {
	p := r.pos
	p.RolledBack = r.rolledBack
	if r.base >= p.next() {
		p.Base = r.base
	}
	p.Count = r.tally.of(r.partition)
	p.Count.Messages -= min(r.undelivered, p.Count.Messages)
	switch {
	case p.Row > 0: // that message is taken, but not yet given
		p.Count.Messages--
	case r.held != nil:
		p.Count.Messages--
		p.Clear = r.heldAt.stream - 1
	}
	return p.append(make([]byte, 0, 192))
}

// Waiting says about how many records stand behind what was given.
func (r *reader) Waiting(ctx context.Context) (uint64, error) {
	n, err := r.cfg.Topic.count(ctx, r.nc, r.partition, r.pos.next())
	if r.decode.more() && n > 0 { // the count includes the current frame
		n--
	}
	return r.density.of(n) + r.decode.left(), err
}

// Close ends the reader.
func (r *reader) Close() error {
	r.feed.close()
	r.decode.close()
	return nil
}
