package nats

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jsdomain"
)

const (
	// maxSubject leaves room for the reply subject and the sizes in the server's default control line of 4096 bytes.
	maxSubject = 4000
	// messageTooLarge is JetStream's error code for a message that exceeds the stream's max_msg_size.
	messageTooLarge jetstream.ErrorCode = 10054
)

func openSink(spec connector.Spec, env connector.Env, v connector.Values) (string, func(context.Context) (messaging.Outbox, error), error) {
	s, err := serverOf(spec, env, v)
	subject := v.Text("subject")
	pattern := subject
	if v.Has("route_by") {
		pattern += ".>"
	}
	var stored storedSubjects
	return "nats:" + subject, func(ctx context.Context) (_ messaging.Outbox, err error) {
		var detected []string
		if !slices.Contains(v.Given(), "wait_for_ack") {
			if detected, err = stored.detect(ctx, &s, pattern); err != nil {
				return nil, err
			}
		}
		nc, err := s.connect(s.dial)
		if err != nil {
			return nil, err
		}
		o := &outbox{server: &s, nc: nc, subject: subject, routed: v.Has("route_by"), detected: detected}
		if v.Flag("mandatory") && !v.Flag("wait_for_ack") {
			err = o.watchReceivers()
		}
		if err == nil && (v.Flag("wait_for_ack") || detected != nil) {
			o.closed = nc.StatusChanged(nats.CLOSED)
			o.js, err = jsdomain.New(nc)
		}
		// A connection test publishes nothing, so it has to look the stream up. It may lack the permission for that.
		if err == nil && o.js != nil && !o.routed && connector.CallerOf(ctx).Once && o.uncaptured(ctx, subject) {
			err = o.noStream(subject)
		}
		if err != nil {
			nc.Close()
			return nil, err
		}
		return o, nil
	}, err
}

// outbox publishes to a subject.
type outbox struct {
	*server
	nc      *nats.Conn
	js      jetstream.JetStream // nil unless messages must be stored
	closed  <-chan nats.Status
	subject string
	routed  bool // subjects depend on rows
	sent    []sentMessage

	replies     chan *nats.Msg // nil unless messages must have a receiver
	replyPrefix string

	detected []string // see storedSubjects
}

// sentMessage is a message that has not been confirmed.
type sentMessage struct {
	subject string
	ack     jetstream.PubAckFuture // nil if no stream stores it
}

func routedSubject(subject, key string) string {
	if key == "" {
		return subject
	}
	return subject + "." + key
}

// Most returns the server's max_payload.
func (o *outbox) Most() int { return int(o.nc.MaxPayload()) }

// Validate implements messaging.Validator.
func (o *outbox) Validate(key string, _ []byte) error { return validateRoute(o.subject, key) }

func validateRoute(subject, key string) error {
	if key == "" {
		return nil
	}
	if size := len(subject) + 1 + len(key); size > maxSubject {
		return fmt.Errorf("the subject is %d bytes long, but the limit is %d", size, maxSubject)
	}
	for token := range strings.SplitSeq(key, ".") {
		if token == "" || token == "*" || token == ">" || strings.ContainsAny(token, " \t\r\n\f\x00") {
			return fmt.Errorf("invalid subject %.200q: it must not contain whitespace, empty tokens or wildcards", routedSubject(subject, key))
		}
	}
	return nil
}

// Send publishes a message.
func (o *outbox) Send(_ context.Context, key string, value []byte) error {
	subject := routedSubject(o.subject, key)
	if o.js == nil || !o.expectsAck(subject) {
		return o.publish(subject, value)
	}
	// The client's own retries would reorder messages.
	ack, err := o.js.PublishAsync(subject, value, jetstream.WithRetryAttempts(0))
	if err == nil {
		o.sent = append(o.sent, sentMessage{subject, ack})
	}
	return o.explain(err)
}

// Confirm waits until the server has received, or a stream has stored, all messages.
func (o *outbox) Confirm(ctx context.Context) error {
	if o.js == nil || slices.ContainsFunc(o.sent, func(m sentMessage) bool { return m.ack == nil }) {
		ctx, cancel := context.WithTimeout(ctx, connectFor)
		defer cancel()
		err := o.nc.FlushWithContext(ctx)
		if err == nil {
			err = o.nc.LastError()
		}
		if err != nil {
			return o.explain(err)
		}
	}
	sent := o.sent
	o.sent = nil
	rejected := messaging.Rejections{}
	if err := o.rejectUnreceived(sent, rejected); err != nil {
		return err
	}
	for i, m := range sent {
		if m.ack == nil {
			continue
		}
		select {
		case <-m.ack.Ok():
		case err := <-m.ack.Err():
			if o.detected != nil && errors.Is(err, jetstream.ErrInvalidJSAck) {
				continue // a subscriber replied before the stream did
			}
			if err = o.classify(ctx, m.subject, err); !errors.Is(err, messaging.ErrBadMessage) {
				return err
			}
			rejected[i] = err
		case <-o.closed:
			return o.explain(nats.ErrConnectionClosed)
		case <-time.After(connectFor):
			if err := o.nc.LastError(); err != nil { // a missing permission is reported only this way
				return o.explain(err)
			}
			return o.explain(nats.ErrTimeout)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if len(rejected) > 0 {
		return rejected
	}
	return nil
}

// classify decides whether a failed publication is due to the message, the configuration or an outage.
func (o *outbox) classify(ctx context.Context, subject string, err error) error {
	var api *jetstream.APIError
	switch {
	case errors.As(err, &api) && api.ErrorCode == messageTooLarge:
		return fmt.Errorf("%w: %s", messaging.ErrBadMessage, api.Description)
	case !errors.Is(err, jetstream.ErrNoStreamResponse) && !errors.Is(err, nats.ErrNoResponders):
		return o.explain(err)
	case o.detected != nil, !o.uncaptured(ctx, subject): // a stream does not respond while it elects a leader
		return &connector.Fault{Text: fmt.Sprintf("no stream at %s responded for subject %s", o.url, subject), Err: err}
	case !o.routed:
		return o.noStream(subject)
	}
	if err := o.lookUp(ctx, o.subject+".>"); errors.Is(err, jetstream.ErrStreamNotFound) {
		return o.noStream(subject)
	} else if err != nil {
		return o.explain(err)
	}
	return fmt.Errorf("%w: no stream captures subject %s", messaging.ErrBadMessage, subject)
}

// lookUp returns jetstream.ErrStreamNotFound if no stream has subjects that overlap with subject.
func (o *outbox) lookUp(ctx context.Context, subject string) error {
	ctx, cancel := context.WithTimeout(ctx, connectFor)
	defer cancel()
	_, err := o.js.StreamNameBySubject(ctx, subject)
	return err
}

// uncaptured reports whether the server confirms that no stream captures the subject.
func (o *outbox) uncaptured(ctx context.Context, subject string) bool {
	return errors.Is(o.lookUp(ctx, subject), jetstream.ErrStreamNotFound)
}

func (o *outbox) noStream(subject string) error {
	return connector.Permanentf(nil, "no stream at %s captures subject %s; create a stream for the subject, or remove the wait_for_ack option", o.url, subject)
}

// Close closes the connection.
func (o *outbox) Close() { o.nc.Close() }
