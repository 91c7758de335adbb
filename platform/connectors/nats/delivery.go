package nats

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
)

// probe returns the reason why a sink without the delivery option cannot be exactly-once, or nil. An outage is an error
// instead, so that it does not weaken the guarantee.
func (w *writer) probe(ctx context.Context) (obstacle, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	handler := w.nc.ErrorHandler()
	defer w.nc.SetErrorHandler(handler)
	w.nc.SetErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
		if errors.Is(err, nats.ErrPermissionViolation) { // the request gets no response
			cancel(err)
		}
	})
	if err = w.locate(ctx); err == nil {
		_, err = w.get(ctx, w.stream.Config.Name, selector{Last: w.sink.pattern})
	}
	subjects := strings.Replace(w.sink.pattern, ">", "*", 1)
	switch {
	case errors.Is(context.Cause(ctx), nats.ErrPermissionViolation):
		return context.Cause(ctx), nil
	case errors.Is(err, connector.ErrPermanent), errors.Is(err, jetstream.ErrJetStreamNotEnabled), errors.Is(err, jetstream.ErrJetStreamNotEnabledForAccount),
		errors.Is(err, nats.ErrNoResponders) && w.domain == "":
		return err, nil
	case err == nil && !slices.ContainsFunc(w.stream.Config.Subjects, func(pattern string) bool { return matches(pattern, subjects) }):
		return errors.New("the stream stores only some of the sink's subjects"), nil
	}
	return nil, err
}

// openStrongest returns w if a stream allows exactly-once delivery, and otherwise an at-least-once writer.
func (s *sink) openStrongest(ctx context.Context, w *writer) (connector.Writer, error) {
	var obstacle error
	err := w.persist(ctx, "open nats:"+s.pattern, func() (err error) {
		obstacle, err = w.probe(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	if obstacle == nil {
		return w, nil
	}
	w.close()
	w.log.Info("the NATS sink publishes rows immediately, so a restart can repeat them", "subject", s.pattern, "reason", connector.Plain(obstacle))
	return s.direct.Open(ctx, w.id)
}
