package jetstream

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/backoff"
)

// Limits of publishing to a replicated stream while it elects a leader.
const (
	// ElectionTimeout is how long a publisher waits for a new leader.
	ElectionTimeout = 30 * time.Second
	// resendAfter is how long a message may be unacknowledged before it is sent again.
	resendAfter = 2 * time.Second
	// resendPause is the delay after a message was rejected because there is no leader.
	resendPause = 100 * time.Millisecond
)

// duplicateInProcess is the error for a message whose ID belongs to one that is still being replicated.
const duplicateInProcess nats_js.ErrorCode = 10158

// resender lets a flight continue when the leader of a replicated stream is lost.
//
// After a rejection or a missing acknowledgement the flight is stalled: it accepts no new
// messages and resends the pending ones one at a time, oldest first. A message is resent only if
// that can neither duplicate nor reorder it. It must be known not to be stored, or have an ID that the
// stream still deduplicates, and no later message of its partition may have been stored.
// The flight's lock guards all fields.
type resender struct {
	window   time.Duration // see Standing.resendWindow
	stalled  bool
	progress time.Time         // when the oldest pending message became the oldest
	due      time.Time         // when to resend it
	stored   map[string]uint64 // by subject, the highest number that was acknowledged
}

// remember keeps a copy of a message that is about to be sent. Frames get an ID. Single records do
// not, because the server would hold an entry for each of them for DuplicateWindow.
func (f *flight) remember(number uint64, m *nats.Msg) {
	if m.Header.Get(headerFrame) != "" {
		m.Header.Del(headerPad)
		m.Header.Set(nats_js.MsgIDHeader, m.Reply[len(nats.InboxPrefix):])
		pad(m.Header)
	}
	m.Data = bytes.Clone(m.Data)
	f.at(number).msg, f.at(number).sent = m, time.Now()
	if number == f.oldest {
		f.resender.restart()
	}
}

func (r *resender) restart() {
	r.progress = time.Now()
	r.due = r.progress.Add(resendAfter)
}

// stall handles an error reply, and reports whether the message may still be stored by resending it.
func (f *flight) stall(number uint64, err error) bool {
	if f.resender == nil || !leaderless(err) {
		return false
	}
	f.at(number).rejected = errors.Is(err, ErrNoTopic)
	f.resender.stalled = true
	if soon := time.Now().Add(resendPause); soon.Before(f.resender.due) {
		f.resender.due = soon
		f.signal()
	}
	return true
}

// advanced is called when the oldest pending message was acknowledged.
func (f *flight) advanced() {
	r := f.resender
	r.restart()
	if r.stalled = r.stalled && f.oldest < f.next; r.stalled {
		f.resendOldest()
	}
}

// resendIfDue resends the oldest pending message if it has waited for long enough.
func (f *flight) resendIfDue() {
	r, now := f.resender, time.Now()
	if f.err != nil || f.oldest == f.next || now.Before(r.due) {
		return
	}
	if now.Sub(r.progress) >= ElectionTimeout {
		f.fail(fmt.Errorf("%d messages were not acknowledged within %s: %w", f.next-f.oldest, ElectionTimeout, errNoLeader))
		return
	}
	r.stalled, r.due = true, now.Add(resendAfter)
	f.resendOldest()
}

func (f *flight) resendOldest() {
	w := f.at(f.oldest)
	unsure := w.unsure || !w.rejected // an attempt without a response can still be rejected later
	if !unsure {
		w.sent = time.Now()
	}
	switch {
	case f.resender.stored[w.msg.Subject] > f.oldest:
		f.fail(errors.New("cannot resend a message after a change of stream leader, because later messages have already been stored"))
	case !unsure || w.msg.Header.Get(nats_js.MsgIDHeader) != "" && withinWindow(w.sent, f.resender.window):
		w.unsure, w.rejected = unsure, false
		if err := f.nc.PublishMsg(w.msg); err != nil {
			f.fail(fmt.Errorf("cannot publish to %s: %w", w.msg.Subject, err))
		}
	case time.Since(f.resender.progress) >= ackTimeout:
		f.fail(fmt.Errorf("a record was not acknowledged within %s, so it is unknown whether the record was stored", ackTimeout))
	}
}

// withinWindow reports whether a stream still deduplicates a message that was first sent at the given time. Half of the
// window is reserved for delays between the client and the stream.
func withinWindow(sent time.Time, window time.Duration) bool { return time.Since(sent) < window/2 }

// leaderless reports whether an error may only mean that a replicated stream is electing a leader.
func leaderless(err error) bool {
	var api *nats_js.APIError
	if errors.As(err, &api) {
		return api.Code == http.StatusServiceUnavailable || api.ErrorCode == duplicateInProcess
	}
	return errors.Is(err, ErrNoTopic) || errors.Is(err, nats_js.ErrNoStreamResponse)
}

// publishWithRetry publishes one message and waits for its acknowledgement. If the stream is
// replicated it retries during a leader election. A request that timed out may have been stored,
// so it is retried only if the message is idempotent.
func (t Topic) publishWithRetry(ctx context.Context, js nats_js.JetStream, m *nats.Msg, idempotent bool, opts ...nats_js.PublishOpt) (*nats_js.PubAck, error) {
	if t.Replicas <= 1 {
		return js.PublishMsg(ctx, m, opts...)
	}
	timeout := ackTimeout
	if idempotent {
		timeout = resendAfter
	}
	retry := backoff.Policy{Initial: resendPause, Max: time.Second, Timeout: ElectionTimeout}.Start()
	var unsureSince time.Time // the first attempt that may have stored a message with an ID
	for {
		begun := time.Now()
		attempt, cancel := context.WithTimeout(ctx, timeout)
		var ack *nats_js.PubAck
		err := t.checkWindow(attempt, js.Conn(), unsureSince)
		if err == nil {
			ack, err = js.PublishMsg(attempt, m, opts...)
		}
		cancel()
		rejected := errors.Is(err, nats_js.ErrNoStreamResponse)
		again := rejected || idempotent && (leaderless(err) || unanswered(err))
		if !again || !retry.Wait(ctx) {
			return ack, err
		}
		if !rejected && unsureSince.IsZero() && m.Header.Get(nats_js.MsgIDHeader) != "" {
			unsureSince = begun
		}
	}
}

// checkWindow returns an error unless the topic still deduplicates a message that was first sent at the given time. The
// zero time passes.
func (t Topic) checkWindow(ctx context.Context, nc *nats.Conn, sent time.Time) error {
	if sent.IsZero() {
		return nil
	}
	standing, err := Check(ctx, nc, t)
	if err == nil && !withinWindow(sent, standing.resendWindow) {
		return fmt.Errorf("it is unknown whether the message was stored, and the stream's duplicate window of %s is too short to resend it", standing.DuplicateWindow)
	}
	return err
}

// unanswered reports whether a request failed because no stream leader responded.
func unanswered(err error) bool {
	return errors.Is(err, errNoLeader) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, nats.ErrNoResponders)
}

// checkWithRetry is like Check, but waits for the leader of a replicated stream.
func (t Topic) checkWithRetry(ctx context.Context, nc *nats.Conn) (Standing, error) {
	retry := backoff.Policy{Initial: resendPause, Max: time.Second, Timeout: ElectionTimeout}.Start()
	for {
		standing, err := Check(ctx, nc, t)
		if t.Replicas <= 1 || !unanswered(err) || !retry.Wait(ctx) {
			return standing, err
		}
	}
}
