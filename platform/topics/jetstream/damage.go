package jetstream

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/embednats/verification"
)

// A consumer skips a message with a wrong checksum silently, and the gap looks like the messages of other partitions.
// Before a reader passes a gap, the consumer's server therefore verifies the files of that range.

const (
	// recentAge is the age up to which a message is still in its server's memory.
	recentAge = 10 * time.Second
	// maxDamagedReplicas limits how often in a row a feed moves to another replica, which NATS selects at random.
	maxDamagedReplicas = 40
	// maxProbes limits the messages of a gap that are requested from an external server.
	maxProbes = 16
	// streamOffline is the error code for a stream that the server has not opened.
	streamOffline nats_js.ErrorCode = 10194
)

// DamageError reports that the stored records of a topic are corrupt, missing or unreadable.
type DamageError struct {
	Stream, Cause string
	// Replicated means that it concerns one of several copies.
	Replicated bool
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("stream %s is damaged: %s; run weir doctor", e.Stream, e.Cause)
}

// Is makes the damage of the only copy a permanent failure.
func (e *DamageError) Is(target error) bool { return target == connector.ErrPermanent && !e.Replicated }

func isDamagedReplica(err error) bool {
	damage, ok := errors.AsType[*DamageError](err)
	return ok && damage.Replicated
}

// verifyFiles asks a server about a range of a shard's stream.
func (t Topic) verifyFiles(ctx context.Context, nc *nats.Conn, server string, from, to uint64) (verification.Response, error) {
	r, err := verification.AskAll(ctx, nc, server, verification.Request{Stream: t.Stream, From: from, To: to})
	if r.Damage != "" {
		err = &DamageError{Stream: t.Stream, Cause: r.Damage, Replicated: r.Replicated}
	}
	return r, err
}

// verifyOnLeader checks a range in which the stream's leader has found no message for a reader.
func (t Topic) verifyOnLeader(ctx context.Context, nc *nats.Conn, from, to uint64) (err error) {
	var s state
	if Clustered(nc) {
		s, err = t.streamInfo(ctx, nc)
	}
	if err == nil {
		_, err = t.verifyFiles(ctx, nc, s.server, from, to)
	}
	if errors.Is(err, verification.ErrUnsupported) {
		return nil
	}
	return err
}

// explainOffline returns a *DamageError if err is the response for a stream that is offline because of damage, and otherwise err.
// NATS does not respond at all to a request for a message of such a stream.
func (t Topic) explainOffline(ctx context.Context, nc *nats.Conn, err error) error {
	if rejected, ok := errors.AsType[*nats_js.APIError](err); ok && rejected.ErrorCode == streamOffline || errors.Is(err, context.DeadlineExceeded) {
		if _, damage := t.verifyFiles(ctx, nc, "", 0, 0); errors.As(damage, new(*DamageError)) {
			return damage
		}
	}
	return err
}

// gapCheck is what a feed knows about the files that its consumer reads.
type gapCheck struct {
	through  uint64 // the last verified sequence
	end      bool   // a verification has reached the end of the stream
	external bool   // the server cannot verify its files
	owed     bool   // the consumer has announced more messages
	moves    int    // see maxDamagedReplicas
}

// seesAll reports whether a gap in the feed's sequences is unusual.
func (f *feed) seesAll() bool { return f.partition == allPartitions || f.topic.width() == 1 }

// checkGap returns nil if the consumer has not skipped a damaged message before m, and m is not damaged.
func (f *feed) checkGap(ctx context.Context, m *nats.Msg, d delivery, wait time.Duration) error {
	var err error
	if d.stream > f.last+1 {
		err = f.verifyGap(ctx, d.stream-1, f.gaps.end && !f.seesAll() && time.Since(time.Unix(0, d.timeNanos)) < recentAge)
	}
	if err == nil && !f.gaps.external && d.stream > f.gaps.through && mayHaveWrongLength(m, d) {
		err = f.verifyGap(ctx, d.stream, false)
	}
	if err != nil {
		f.replay.unverified = m
		return f.afterFailedCheck(ctx, err, wait)
	}
	f.gaps.owed, f.gaps.moves = d.pending > 0, 0
	return nil
}

// mayHaveWrongLength reports whether the length of a message's subject or headers may have changed, which NATS's checksum does
// not cover. Weir's own messages show that by their form, but those of plain clients do not.
func mayHaveWrongLength(m *nats.Msg, d delivery) bool {
	if _, plain := subjectKey(m.Subject); plain {
		return time.Since(time.Unix(0, d.timeNanos)) >= recentAge
	}
	headers := m.Size() - len(m.Subject) - len(m.Reply) - len(m.Data)
	if headers == 0 {
		return !strings.HasSuffix(m.Subject, ".r") && !strings.HasSuffix(m.Subject, ".a")
	}
	return m.Header == nil || headers != headerBytes(m.Header)
}

// checkSilence checks the messages that follow the last one, if the consumer has announced more but delivers none. It never
// returns nil.
func (f *feed) checkSilence(ctx context.Context, wait time.Duration) error {
	if !f.gaps.owed || wait <= 0 || f.sub == nil {
		return errQuiet
	}
	if err := f.verifyGap(ctx, max(f.last, f.gaps.through)+1, false); err != nil {
		return f.afterFailedCheck(ctx, err, wait)
	}
	f.gaps.owed = !f.gaps.external && f.gaps.through > f.last && !f.gaps.end
	return errQuiet
}

// verifyGap checks the sequences after the last delivered message, unless they are trusted.
func (f *feed) verifyGap(ctx context.Context, to uint64, trusted bool) error {
	g := &f.gaps
	if trusted || to <= g.through {
		return nil
	}
	if !g.external {
		r, err := f.topic.verifyFiles(ctx, f.nc, f.consumer.server, max(f.last, g.through)+1, to)
		if g.external = errors.Is(err, verification.ErrUnsupported); !g.external {
			g.through, g.end = max(g.through, r.Through), r.End
			return err
		}
	}
	if f.seesAll() {
		return f.probeGap(ctx, to)
	}
	return nil
}

// probeGap compares a gap with the state of the stream's leader, on a server that cannot verify its files.
func (f *feed) probeGap(ctx context.Context, to uint64) error {
	t := f.topic
	for sequence := f.last + 1; sequence <= min(to, f.last+maxProbes); sequence++ {
		_, found, err := t.message(ctx, f.nc, messageQuery{Sequence: sequence})
		if err != nil {
			return err
		}
		if found {
			continue
		}
		s, err := t.streamInfo(ctx, f.nc)
		if err != nil || s.deleted > 0 || s.replicas > 1 || sequence < s.first || sequence > s.last {
			return err
		}
		if _, found, err = t.message(ctx, f.nc, messageQuery{Sequence: sequence}); err != nil || found { // it may be new
			return err
		}
		if s, err = t.streamInfo(ctx, f.nc); err != nil || s.deleted > 0 || sequence < s.first {
			return err
		}
		return &DamageError{Stream: t.Stream, Cause: fmt.Sprintf("the NATS server cannot read message %d", sequence)}
	}
	return nil
}

// afterFailedCheck returns errQuiet if the check can be repeated, on the same replica or on another.
func (f *feed) afterFailedCheck(ctx context.Context, err error, wait time.Duration) error {
	switch {
	case errors.Is(err, connector.ErrPermanent), isDamagedReplica(err) && f.gaps.moves >= maxDamagedReplicas:
		return err
	case wait <= 0:
		return errQuiet
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	if isDamagedReplica(err) {
		f.gaps.moves++
	}
	backoff.Sleep(ctx, leaderPause)
	return f.restart(ctx)
}

// verifyRest checks the sequences that a bounded reader has passed without a message, because the leader reports a damaged message
// as not found. It reports whether the reader is finished.
func (r *reader) verifyRest(ctx context.Context) (bool, error) {
	from := max(r.seen, r.feed.last) + 1
	if from > r.there {
		return true, nil
	}
	err := r.cfg.Topic.verifyOnLeader(ctx, r.nc, from, r.there)
	if isDamagedReplica(err) && r.feed.gaps.moves < maxDamagedReplicas { // another replica soon leads
		r.last, r.check = max(r.last, r.there), time.Now().Add(quickLook)
		r.feed.gaps.moves++
		return false, nil
	}
	return err == nil, err
}
