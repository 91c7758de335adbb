package jetstream

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
)

// Limits of what a publisher has sent and not seen acknowledged.
const (
	MaxPendingBytes    = 16 << 20
	maxPendingMessages = 16 << 10
	firstPending       = 64               // what there is room for at first
	ackTimeout         = 10 * time.Second // without any progress
)

// flight sends messages without waiting for each acknowledgement, bounded by
// bytes and by number. Any number of goroutines may use it.
type flight struct {
	nc    *nats.Conn
	sub   *nats.Subscription
	reply string // prefix of reply subjects; the message's number follows

	mu      sync.Mutex
	moved   chan struct{} // closed and replaced whenever the oldest message is acknowledged
	pending []underWay    // a ring that grows to maxPendingMessages
	oldest  uint64        // number of the oldest message that is not acknowledged
	next    uint64
	bytes   int
	err     error // the first failure; it stays

	// highest is the highest acknowledged sequence of each stream. It is nil if they are not tracked.
	highest map[string]*uint64

	resender *resender // nil: messages are not resent
}

type underWay struct {
	bytes int
	acked bool

	msg      *nats.Msg // for the resender
	rejected bool      // the last attempt is known not to have stored it
	unsure   bool      // an earlier attempt may have stored it
	sent     time.Time // of the first attempt that was not rejected
}

func newFlight(nc *nats.Conn) (*flight, error) {
	f := &flight{nc: nc, reply: nats.NewInbox() + ".", moved: make(chan struct{}), pending: make([]underWay, firstPending)}
	sub, err := nc.Subscribe(f.reply+"*", f.acknowledged)
	if err != nil {
		return nil, fmt.Errorf("cannot subscribe to acknowledgments: %w", err)
	}
	if err := sub.SetPendingLimits(-1, -1); err != nil {
		return nil, fmt.Errorf("cannot subscribe to acknowledgments: %w", err)
	}
	f.sub = sub
	return f, nil
}

// send publishes one message; it waits while too much is on its way.
func (f *flight) send(ctx context.Context, subject string, h nats.Header, data []byte) error {
	size := len(data) + 64
	f.mu.Lock()
	for f.err == nil && f.next > f.oldest &&
		(f.bytes+size > MaxPendingBytes || f.next-f.oldest == maxPendingMessages || f.resender != nil && f.resender.stalled) {
		if err := f.wait(ctx); err != nil {
			return err
		}
	}
	if f.err != nil {
		defer f.mu.Unlock()
		return f.err
	}
	number := f.next
	if number-f.oldest == uint64(len(f.pending)) {
		f.grow()
	}
	*f.at(number) = underWay{bytes: size}
	f.next++
	f.bytes += size
	// The order on the connection is that of the numbers: sending stays inside.
	m := &nats.Msg{Subject: subject, Reply: f.reply + strconv.FormatUint(number, 36), Header: h, Data: data}
	if f.resender != nil {
		f.remember(number, m)
	}
	err := f.nc.PublishMsg(m)
	if err != nil {
		f.fail(fmt.Errorf("cannot publish to %s: %w", subject, err))
	}
	err = f.err
	f.mu.Unlock()
	return err
}

func (f *flight) at(number uint64) *underWay { return &f.pending[number%uint64(len(f.pending))] }

// grow doubles the ring: most writers of pipelines that have just been woken need little.
func (f *flight) grow() {
	before := f.pending
	f.pending = make([]underWay, 2*len(before))
	for n := f.oldest; n < f.next; n++ {
		*f.at(n) = before[n%uint64(len(before))]
	}
}

// wait gives up the lock until there is progress. On an error the lock is not held.
func (f *flight) wait(ctx context.Context) error {
	moved, timeout := f.moved, ackTimeout
	if f.resender != nil {
		timeout = time.Until(f.resender.due)
	}
	f.mu.Unlock()
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-moved:
		f.mu.Lock()
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-timer.C:
	}
	f.mu.Lock()
	if f.resender != nil {
		f.resendIfDue()
		return nil
	}
	defer f.mu.Unlock()
	f.fail(fmt.Errorf("none of the %d pending messages were acknowledged within %s; check that the NATS server is reachable and has free disk space", f.next-f.oldest, ackTimeout))
	return f.err
}

// sent is the number of the next message: settled waits for all before it.
func (f *flight) sent() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.next
}

// flush waits until everything sent is acknowledged.
func (f *flight) flush(ctx context.Context) error { return f.settled(ctx, f.sent()) }

// settled waits until every message before a number is acknowledged.
func (f *flight) settled(ctx context.Context, number uint64) error {
	f.mu.Lock()
	for f.err == nil && f.oldest < number {
		if err := f.wait(ctx); err != nil {
			return err
		}
	}
	defer f.mu.Unlock()
	return f.err
}

func (f *flight) acknowledged(m *nats.Msg) {
	number, err := strconv.ParseUint(strings.TrimPrefix(m.Subject, f.reply), 36, 64)
	if err != nil {
		return
	}
	err = ackError(m)
	f.mu.Lock()
	defer f.mu.Unlock()
	if number < f.oldest || number >= f.next {
		return
	}
	if err != nil {
		if !f.stall(number, err) {
			f.fail(err)
		}
		return
	}
	f.track(m)
	w := f.at(number)
	if w.msg != nil {
		f.resender.stored[w.msg.Subject] = max(f.resender.stored[w.msg.Subject], number)
	}
	w.acked, w.msg = true, nil
	if number != f.oldest {
		return
	}
	for f.oldest < f.next && f.at(f.oldest).acked {
		f.bytes -= f.at(f.oldest).bytes
		f.oldest++
	}
	if f.resender != nil && f.err == nil {
		f.advanced()
	}
	f.signal()
}

// signal wakes all waiters. The lock is held.
func (f *flight) signal() {
	close(f.moved)
	f.moved = make(chan struct{})
}

// fail keeps the first error and wakes whoever waits. The lock is held.
func (f *flight) fail(err error) {
	if f.err == nil {
		f.err = err
		f.signal()
	}
}

func (f *flight) close() error {
	f.mu.Lock()
	f.fail(errors.New("publisher is closed"))
	f.mu.Unlock()
	return f.sub.Unsubscribe()
}

var plainAck = []byte(`{"stream":`)

// ackError reads an acknowledgement.
func ackError(m *nats.Msg) error {
	_, err := readAck(m)
	return err
}

// readAck gives the sequence under which a message was stored.
func readAck(m *nats.Msg) (uint64, error) {
	if bytes.HasPrefix(m.Data, plainAck) && !bytes.Contains(m.Data, []byte(`"error"`)) {
		if stream, sequence := parseAck(m.Data); len(stream) > 0 && sequence > 0 {
			return sequence, nil
		}
	}
	if len(m.Data) == 0 && m.Header.Get("Status") == "503" {
		return 0, fmt.Errorf("no JetStream stream is available for the subject: %w", ErrNoTopic)
	}
	var ack struct {
		apiError
		Stream   string `json:"stream"`
		Sequence uint64 `json:"seq"`
	}
	if err := json.Unmarshal(m.Data, &ack); err != nil {
		return 0, fmt.Errorf("read acknowledgement: %w", err)
	}
	if localFull(ack.Error) {
		return 0, ErrLocalFull
	}
	if ack.Error != nil && (ack.Error.ErrorCode == noSpace || ack.Error.ErrorCode == accountFull) {
		return 0, fmt.Errorf("the stream rejected a message: %w", ErrFull)
	}
	if ack.Error != nil {
		return 0, fmt.Errorf("the stream rejected a message: %w", ack.Error)
	}
	if ack.Stream == "" {
		return 0, errors.New("invalid acknowledgment: the stream name is missing")
	}
	return ack.Sequence, nil
}
