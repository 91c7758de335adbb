package nats

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// feed reads a subject, a stream or a bucket into the rows of its reader.
type feed interface {
	// start continues from the reader's position on a new connection.
	start(ctx context.Context) error
	// fill processes the messages that have arrived, and can wait for one. The rows and the position match even after an
	// error. It returns io.EOF at the end of bounded input.
	fill(ctx context.Context) error
	// backlog returns the approximate number of unread messages. It is 0 only if the feed has caught up.
	backlog() uint64
	stop()
}

// reader implements connector.Reader for a feed, and reconnects after failures.
type reader struct {
	client
	rows
	feed    feed
	at      position
	drained bool  // as last reported
	failure error // follows the rows that were last returned
	retry   outage.ReadRetry
}

func (r *reader) begin(ctx context.Context, f feed, after connector.Position) (_ connector.Reader, err error) {
	r.feed = f
	if r.at, err = parsePosition(after); err == nil {
		err = r.persist(ctx, "open "+r.origin, func() error { return f.start(ctx) })
	}
	if err != nil {
		return nil, err
	}
	r.budget.AddReaders(1)
	return r, nil
}

// Position implements connector.Reader.
func (r *reader) Position() connector.Position { return r.at.encode() }

// Next implements connector.Reader.
func (r *reader) Next(ctx context.Context) (connector.Fetch, error) {
	for ctx.Err() == nil {
		if connector.AtEnd(r.failure) {
			return connector.Fetch{}, io.EOF
		}
		if r.failure != nil {
			r.failure = r.cause(r.failure)
			r.disconnect()
			if err := r.retry.Wait(ctx, r.log, r.origin, r.failure); err != nil {
				return connector.Fetch{}, fmt.Errorf("read %s: %w", r.origin, err)
			}
			r.failure = r.attempt(func() error { return r.feed.start(ctx) })
			continue
		}
		before := r.at
		if r.failure = r.feed.fill(ctx); r.failure == nil {
			r.retry.Over()
		}
		r.inbox.update()
		if f, ok := r.result(r.at != before); ok {
			return f, nil
		}
	}
	return connector.Fetch{}, ctx.Err()
}

// result returns a fetch if there is anything to report. A new position alone does not repeat Drained, which would restart
// the split's idle timeout.
func (r *reader) result(moved bool) (connector.Fetch, bool) {
	hasRows := r.count() > 0
	f := r.take()
	f.Lag = r.feed.backlog()
	drained := f.Lag == 0 && r.failure == nil
	f.Drained, r.drained = drained && (hasRows || !r.drained), drained || r.drained && !hasRows
	if !moved && !hasRows && !f.Drained && !f.Advanced && f.Skipped == nil && f.Warning == "" && f.Hold == connector.BeforeHold {
		return f, false
	}
	f.After = r.Position()
	return f, true
}

func (r *reader) disconnect() {
	if r.nc != nil {
		r.feed.stop()
	}
	r.close()
	r.drained = false
}

// Close implements connector.Reader.
func (r *reader) Close() error {
	r.disconnect()
	r.Reset()
	r.budget.AddReaders(-1)
	return nil
}

// subjectFeed receives the messages that are published while it is connected.
type subjectFeed struct {
	*reader
	subject  string
	preview  bool // the caller stops when the split is drained
	sub      *nats.Subscription
	received uint64
}

func (f *subjectFeed) start(context.Context) (err error) {
	if f.sub, err = f.nc.SubscribeSync(f.subject); err != nil {
		return err
	}
	f.inbox.watch(f.sub, 2*int(f.nc.MaxPayload()))
	return cmp.Or(f.nc.FlushTimeout(connectFor), f.nc.LastError()) // the latter reports a missing permission
}

func (f *subjectFeed) fill(ctx context.Context) error {
	limit := fetchsize.From(ctx)
	for wait := f.drained || f.preview; wait || buffered(f.sub) > 0 && !f.full(limit); wait = false {
		m, err := f.sub.NextMsgWithContext(ctx)
		if err != nil {
			return err
		}
		f.received++
		f.add(&message{m.Subject, m.Header, m.Data, f.received, time.Now().UnixNano()})
	}
	return nil
}

func (f *subjectFeed) backlog() uint64 {
	if f.preview {
		return 1
	}
	return buffered(f.sub)
}

func (f *subjectFeed) stop() {}
