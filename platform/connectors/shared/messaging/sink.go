package messaging

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

// Outbox is a connection that publishes messages. It is used by one goroutine.
type Outbox interface {
	// Send submits a message, which may be transmitted later. The value stays unchanged until Confirm returns.
	// The key is the row's value of the route_by column, or empty.
	Send(ctx context.Context, key string, value []byte) error
	// Confirm waits until the server has answered for every message since the previous call. It returns Rejections
	// if the server accepted all but some of them.
	Confirm(ctx context.Context) error
	// Most returns the maximum message size in bytes, or 0 if it is unknown.
	Most() int
	Close()
}

// Validator is an Outbox that can recognize invalid messages without sending them.
type Validator interface {
	// Validate returns the reason why a message cannot be sent. Its row becomes a dead letter.
	Validate(key string, value []byte) error
}

// Rejections holds the reasons why the server rejected individual messages, indexed by their order since the previous
// Confirm. Their rows become dead letters, and the connection remains usable.
type Rejections map[int]error

func (r Rejections) Error() string { return fmt.Sprintf("the server rejected %d messages", len(r)) }

// ErrBadMessage is wrapped by Outbox errors when the server closed the connection because of a message without
// identifying it. The writer then sends the unconfirmed messages one at a time to find it.
var ErrBadMessage = errors.New("the server rejected the message")

// SinkConfig configures a Sink.
type SinkConfig struct {
	Name       string // shown to users
	NewEncoder func() format.Encoder
	Key        int // index of the route_by column, or -1
	Log        *slog.Logger
	// Connect opens an outbox. Its errors are classified and ready to be shown.
	Connect func(ctx context.Context) (Outbox, error)
}

// Sink publishes rows as they arrive, at least once.
type Sink struct {
	connector.DirectSink
	cfg SinkConfig
}

// NewSink returns a sink that connects when a writer is opened.
func NewSink(cfg SinkConfig) *Sink { return &Sink{cfg: cfg} }

// Open starts a writer.
func (s *Sink) Open(ctx context.Context, _ connector.WriterID) (connector.Writer, error) {
	w := &writer{cfg: &s.cfg, encoder: s.cfg.NewEncoder(), life: ctx}
	w.changes, _ = w.encoder.(format.ChangeEncoder)
	if err := w.persist(ctx, func() error { return w.connect(ctx) }); err != nil {
		return nil, err
	}
	return w, nil
}
