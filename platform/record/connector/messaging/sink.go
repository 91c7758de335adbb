package messaging

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// Outbox is a connection by which messages are sent. One goroutine uses it.
type Outbox interface {
	// Send hands a message over, which may go out later. Its bytes stay as they are until Confirm.
	// The key is what the options name, or empty.
	Send(ctx context.Context, key string, value []byte) error
	// Confirm waits until the other side has all of them.
	Confirm(ctx context.Context) error
	// Most is how many bytes a message may have; 0: any.
	Most() int
	Close()
}

// SinkConfig says what a sink sends and how.
type SinkConfig struct {
	Name       string // as people know it
	NewEncoder func() format.Encoder
	Key        int // the column that says where a message goes; -1: all go to one place
	Log        *slog.Logger
	// Connect opens an outbox. Its errors are explained.
	Connect func(ctx context.Context) (Outbox, error)
}

// Limits of what is not confirmed yet.
const (
	unconfirmed      = 4096
	unconfirmedBytes = 4 << 20
)

// Sink sends rows as they come: at least once.
type Sink struct {
	connector.DirectSink
	cfg SinkConfig
}

// NewSink makes a sink. It connects when a writer is opened.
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

// writer keeps messages until they are confirmed, and sends them again if the connection breaks.
type writer struct {
	connector.DirectWriter
	cfg     *SinkConfig
	encoder format.Encoder
	changes format.ChangeEncoder // the encoder, if its messages say what a row does; else nil
	life    context.Context      // ends with the task: nobody gives Write one
	outbox  Outbox
	waiting []sent
	room    []byte // of their values
	sent    int    // how many were handed over on this connection
	bytes   uint64 // of all that were confirmed
}

// Sent counts the bytes of all messages.
func (w *writer) Sent() uint64 { return w.bytes }

type sent struct {
	key      string
	from, to int
}

func (w *writer) connect(ctx context.Context) (err error) {
	if w.outbox == nil {
		w.outbox, err = w.cfg.Connect(ctx)
		w.sent = 0
	}
	return err
}

func (w *writer) persist(ctx context.Context, try func() error) error {
	err := database.Persist(ctx, w.cfg.Log, "write to "+w.cfg.Name, func() error {
		err := try()
		if err != nil {
			w.hangUp()
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("write to %s: %w", w.cfg.Name, err)
	}
	return nil
}

// Write encodes rows, and sends them once there are many.
func (w *writer) Write(b *batch.Batch) error {
	refused := &connector.Refused{}
	most := 0
	if w.outbox != nil {
		most = w.outbox.Most()
	}
	for i := range b.Len() {
		row := b.Row(i)
		from := len(w.room)
		if w.changes != nil {
			w.room = w.changes.AppendChange(w.room, b.Columns, row, b.Kind(row))
		} else {
			w.room = w.encoder.Append(w.room, b.Columns, row)
		}
		if size := len(w.room) - from; most > 0 && size > most {
			w.room = w.room[:from]
			refused.Rows = append(refused.Rows, connector.RefusedRow{Row: row, Why: fmt.Errorf("the row has %d bytes as a message, and %s takes %d", size, w.cfg.Name, most)})
			continue
		}
		key := ""
		if w.cfg.Key >= 0 {
			key = string(scalar.AppendText(nil, &b.Columns[w.cfg.Key], row))
		}
		if w.waiting = append(w.waiting, sent{key, from, len(w.room)}); len(w.waiting) >= unconfirmed || len(w.room) >= unconfirmedBytes {
			if err := w.Flush(w.life); err != nil {
				return errors.Join(err, some(refused))
			}
		}
	}
	return some(refused)
}

func some(refused *connector.Refused) error {
	if len(refused.Rows) == 0 {
		return nil
	}
	return refused
}

// Push sends what was written.
func (w *writer) Push(ctx context.Context) error { return w.Flush(ctx) }

// Flush waits until all is confirmed.
func (w *writer) Flush(ctx context.Context) error {
	if len(w.waiting) == 0 {
		return nil
	}
	err := w.persist(ctx, func() error {
		if err := w.connect(ctx); err != nil {
			return err
		}
		for ; w.sent < len(w.waiting); w.sent++ {
			m := w.waiting[w.sent]
			if err := w.outbox.Send(ctx, m.key, w.room[m.from:m.to:m.to]); err != nil {
				return err
			}
		}
		return w.outbox.Confirm(ctx)
	})
	if err != nil {
		return err
	}
	w.bytes += uint64(len(w.room))
	w.waiting, w.room, w.sent = w.waiting[:0], w.room[:0], 0
	return nil
}

// Prepare sends what was written: a checkpoint has nothing of it.
func (w *writer) Prepare(ctx context.Context, checkpoint uint64) (connector.Transaction, error) {
	return connector.Transaction{Checkpoint: checkpoint}, w.Flush(ctx)
}

func (w *writer) hangUp() {
	if w.outbox != nil {
		w.outbox.Close()
		w.outbox = nil
	}
}

// Close drops what was not sent. It comes again.
func (w *writer) Close() error {
	w.hangUp()
	return nil
}
