package nats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jsdomain"
)

// client is a JetStream connection that is opened on demand. One goroutine uses it at a time.
type client struct {
	*server
	nc    *nats.Conn
	js    jetstream.JetStream
	inbox *inbox // nil before the first connection
}

func (c *client) open() (err error) {
	if c.nc != nil && !c.nc.IsClosed() {
		return nil
	}
	if c.inbox == nil {
		c.inbox = &inbox{budget: c.budget}
	}
	if c.nc, err = c.connect(inboxDialer{c.dial, c.inbox}); err == nil {
		c.js, err = jsdomain.New(c.nc)
	}
	return err
}

func (c *client) close() {
	if c.nc != nil {
		c.nc.Close()
		c.nc = nil
		c.inbox.watch(nil, 0)
	}
}

// attempt calls f with an open connection. After a failure, it disconnects and returns a classified error.
func (c *client) attempt(f func() error) error {
	err := c.open()
	if err == nil {
		err = f()
	}
	if err != nil {
		err = c.cause(err)
		c.close()
	}
	return err
}

// cause classifies an error. A request without permission only times out.
func (c *client) cause(err error) error {
	if c.nc != nil && errors.Is(err, context.DeadlineExceeded) && errors.Is(c.nc.LastError(), nats.ErrPermissionViolation) {
		err = c.nc.LastError()
	}
	return c.explain(err)
}

// persist repeats attempt during an outage.
func (c *client) persist(ctx context.Context, what string, f func() error) error {
	if err := outage.Retry(ctx, c.log, what, func() error { return c.attempt(f) }); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

func (c *client) info(ctx context.Context, stream string, options ...jetstream.StreamInfoOpt) (*jetstream.StreamInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, connectFor)
	defer cancel()
	s, err := c.js.Stream(ctx, stream)
	switch {
	case err != nil:
		return nil, err
	case len(options) > 0:
		return s.Info(ctx, options...)
	}
	return s.CachedInfo(), nil
}

// message is a received message. A sequence number of 0 means that no stream stores it.
type message struct {
	subject  string
	header   nats.Header
	data     []byte
	sequence uint64
	time     int64 // in nanoseconds
}

// selector identifies a stored message.
type selector struct {
	Sequence uint64 `json:"seq,omitempty"`
	Next     string `json:"next_by_subj,omitempty"` // the first match from Sequence on
	Last     string `json:"last_by_subj,omitempty"`
}

// get returns the sequence number, time and headers of a message, or the zero value. It asks the leader; the client library
// prefers any replica or mirror, which can be behind.
func (c *client) get(ctx context.Context, stream string, which selector) (m message, _ error) {
	ctx, cancel := context.WithTimeout(ctx, connectFor)
	defer cancel()
	request, err := json.Marshal(which)
	if err != nil {
		return m, err
	}
	reply, err := c.nc.RequestWithContext(ctx, jsdomain.Subject(c.nc, "STREAM.MSG.GET."+stream), request)
	if err != nil {
		return m, err
	}
	var r struct {
		Error   *jetstream.APIError
		Message struct {
			Seq  uint64
			Hdrs []byte
			Time time.Time
		}
	}
	switch err := json.Unmarshal(reply.Data, &r); {
	case err != nil:
		return m, err
	case r.Error != nil && r.Error.ErrorCode == jetstream.JSErrCodeMessageNotFound:
		return m, nil
	case r.Error != nil:
		return m, r.Error
	}
	m.sequence, m.time = r.Message.Seq, r.Message.Time.UnixNano()
	if len(r.Message.Hdrs) > 0 {
		m.header, _ = nats.DecodeHeadersMsg(r.Message.Hdrs) // invalid headers are another publisher's
	}
	return m, nil
}

// requireLimits rejects a stream that discards consumed messages.
func requireLimits(info *jetstream.StreamInfo, feature string) error {
	if c := &info.Config; c.Retention != jetstream.LimitsPolicy {
		return connector.Permanentf(nil, "%s requires a stream with limits retention, but stream %q has %s retention, which removes consumed messages", feature, c.Name, strings.ToLower(c.Retention.String()))
	}
	return nil
}
