package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/topics/topicarchive"
)

// How much of a partition is asked for ahead of the reader.
const (
	feedBytes   = 2 << 20
	minFeed     = 16
	maxFeed     = 2048
	firstFeed   = 16  // before the size of messages is known
	assumedSize = 256 // bytes a message has besides its data
)

// feed delivers a partition's messages in order, each once, from an ephemeral
// consumer without acknowledgements. If a message is missed on the way, or the
// consumer is gone, it begins anew behind the last message given.
type feed struct {
	nc        *nats.Conn
	topic     Topic
	partition int

	consumer consumer
	sub      *nats.Subscription
	inbox    string
	msgs     chan *nats.Msg
	// backlogged is set once the feed has fallen behind by more than smallFeed messages, and requires a large channel.
	backlogged bool

	requests int // number of the last request
	asked    int // messages that open requests may still bring
	expect   uint64
	avgSize  int
	last     uint64    // the stream's sequence of the last message given
	heard    time.Time // when something came last, or a wait for it began
	busy     bool      // something came without waiting since then
	timer    *time.Timer

	reconnects uint64 // of the connection, when the consumer was made
	restarted  bool   // the stream may have been replaced; see reader.confirmRestart

	client     clientFeed
	sharing    sharing
	replay     replay
	gaps       gapCheck
	streamOnly bool // the archive is ignored
}

// errQuiet says that nothing came for a while.
var errQuiet = errors.New("no message received")

func openFeed(ctx context.Context, nc *nats.Conn, t Topic, partition int, from startAt) (*feed, error) {
	f := &feed{nc: nc, topic: t, partition: partition, timer: time.NewTimer(time.Hour), replay: replay{watch: t.watch(nc)}, client: newClientFeed(ctx)}
	if err := f.start(ctx, from); err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

func (f *feed) start(ctx context.Context, from startAt) error {
	f.stop()
	var at logStart
	var err error
	if f.streamOnly {
		at.consumer, err = createConsumer(ctx, f.nc, f.topic, f.partition, from)
	} else {
		at, err = f.topic.seek(ctx, f.nc, f.partition, from)
	}
	if err != nil {
		return err
	}
	if err := f.client.reserveStart(ctx, f.partition, at); err != nil {
		at.consumer.delete(f.nc)
		return err
	}
	f.consumer, f.last, f.expect, f.asked = at.consumer, at.consumer.before, 1, 0
	f.gaps = gapCheck{owed: at.consumer.pending > 0, moves: f.gaps.moves}
	if at.archive != nil {
		f.replay.current, f.last = at.archive, at.sequence-1
	}
	if at.archived > 0 {
		at.consumer.delete(f.nc)
		f.replay.start(ctx, f.partition, at)
		return nil
	}
	f.backlogged = f.consumer.pending > smallFeed
	if err := f.subscribe(); err != nil {
		return err
	}
	f.heard, f.reconnects = time.Now(), f.nc.Stats().Reconnects
	return f.ask()
}

func (f *feed) stop() {
	f.sharing.leave()
	f.replay.stop()
	if f.sub == nil {
		return
	}
	f.unsubscribe()
	f.consumer.delete(f.nc)
	f.sub = nil
}

func (f *feed) close() {
	f.stop()
	f.sharing.close()
	f.timer.Stop()
	f.client.memory.Release()
}

// batch is how many messages to ask for at once.
func (f *feed) batch() int {
	n := firstFeed
	if f.avgSize > 0 {
		n = min(max(feedBytes/f.avgSize, minFeed), maxFeed)
	}
	return f.client.batch(min(n, cmp.Or(f.consumer.maxBatch, n)), f.avgSize)
}

// ask keeps at least half a batch of messages on their way.
func (f *feed) ask() error {
	if f.backlogged && f.room() < maxFeed {
		if f.asked > 0 { // those messages would arrive at the old subscription
			return nil
		}
		f.unsubscribe()
		if err := f.subscribe(); err != nil {
			return err
		}
	}
	batch := min(f.batch(), f.room())
	if f.asked > batch/2 {
		return nil
	}
	f.requests++
	if err := f.consumer.pull(f.nc, f.inbox+strconv.Itoa(f.requests), batch); err != nil {
		return fmt.Errorf("cannot read partition %d of topic %s: %w", f.partition, f.topic.Name, err)
	}
	f.asked += batch
	return nil
}

// deliver is next without the memory accounting.
func (f *feed) deliver(ctx context.Context, wait time.Duration) (*nats.Msg, delivery, error) {
	if f.shared() {
		return f.nextShared(ctx, wait)
	}
	if f.replay.batches != nil {
		return f.nextArchived(ctx, wait)
	}
	for {
		m, err := f.receive(ctx, wait)
		if errors.Is(err, errQuiet) {
			err = f.checkSilence(ctx, wait)
		}
		if err != nil {
			return nil, delivery{}, err
		}
		f.replay.verified--
		d, ok := parseDelivery(m.Reply)
		if !ok {
			if err := f.status(ctx, m); err != nil {
				return nil, delivery{}, err
			}
			if wait > 0 { // heartbeats come all the time: they must not keep the caller
				return nil, delivery{}, f.checkSilence(ctx, wait)
			}
			continue
		}
		if d.consumer != f.expect {
			// A message was missed on the way: begin again behind the last one.
			return nil, delivery{}, f.restart(ctx)
		}
		if err := f.checkTrimmed(ctx, m, d, wait); err != nil {
			return nil, delivery{}, err
		}
		if err := f.checkGap(ctx, m, d, wait); err != nil {
			return nil, delivery{}, err
		}
		f.replay.archive = f.replay.current
		f.expect++
		f.asked--
		f.backlogged = f.backlogged || d.pending > smallFeed
		f.last = d.stream
		f.weigh(messageSize(m))
		if f.share(d) {
			return m, d, nil
		}
		return m, d, f.ask()
	}
}

// messageSize estimates the memory that a message requires.
func messageSize(m *nats.Msg) int { return len(m.Data) + assumedSize }

// weigh averages the size of messages. The first one counts whole: an average that
// rose from nothing would ask for hundreds of frames at once.
func (f *feed) weigh(size int) {
	if f.avgSize == 0 {
		f.avgSize = size
	}
	f.avgSize += (size - f.avgSize) / 8
}

func (f *feed) receive(ctx context.Context, wait time.Duration) (*nats.Msg, error) {
	if m := f.replay.unverified; m != nil {
		f.replay.unverified = nil
		return m, nil
	}
	select {
	case m := <-f.msgs:
		f.busy = true
		return m, nil
	default:
	}
	if wait <= 0 {
		return nil, errQuiet
	}
	if f.busy {
		f.busy, f.heard = false, time.Now()
	}
	f.timer.Reset(wait)
	select {
	case m := <-f.msgs:
		f.heard = time.Now()
		return m, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case <-f.timer.C:
	}
	if time.Since(f.heard) > 3*pullHeartbeat || f.nc.Stats().Reconnects != f.reconnects {
		// The consumer is gone, or its server was: consumers live in its memory.
		return nil, f.restart(ctx)
	}
	return nil, errQuiet
}

// status handles a message of the server about a request of ours.
func (f *feed) status(ctx context.Context, m *nats.Msg) error {
	switch m.Header.Get("Status") {
	case "100": // heartbeat
		return f.checkIdle(ctx)
	case "404", "408", "409":
		if m.Header.Get("Description") == "Consumer Deleted" {
			return f.restart(ctx)
		}
		if why := m.Header.Get("Description"); strings.HasPrefix(why, "Exceeded MaxRequest") { // repeating the request cannot help
			return fmt.Errorf("cannot read partition %d of topic %s: NATS rejected the request: %s", f.partition, f.topic.Name, why)
		}
		left, err := strconv.Atoi(m.Header.Get("Nats-Pending-Messages"))
		if err != nil || left < 0 || left > f.asked {
			left = f.asked
		}
		f.asked -= left
		return f.ask()
	case "503": // nobody answers: the consumer is gone
		return f.restart(ctx)
	}
	return nil
}

// restart begins again behind the last message given. If the server does not
// answer it is tried again after the next wait, and the reader's checks say so;
// a stream that is gone is an error. It never returns nil.
func (f *feed) restart(ctx context.Context) error {
	err := f.start(ctx, startAt{sequence: f.last + 1})
	f.restarted = f.restarted || err == nil
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if errors.Is(err, ErrNoTopic) || errors.As(err, new(*DamageError)) || errors.As(err, new(*topicarchive.ReadError)) {
		return err
	}
	return errQuiet
}
