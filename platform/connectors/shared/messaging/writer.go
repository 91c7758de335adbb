package messaging

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

const (
	// MaxUnconfirmed is the maximum number of messages that an Outbox receives between two calls of Confirm.
	MaxUnconfirmed = 2048
	// maxPendingBytes is the size of pending messages at which Write flushes them.
	maxPendingBytes = 4 << 20
	// isolateAfter is the number of consecutive broken connections after which messages are sent one at a time. A server
	// that closes the connection because of a message may reset it before the reason has been read.
	isolateAfter = 3
)

// writer buffers messages until they are confirmed and resends them after a connection failure.
type writer struct {
	connector.DirectWriter
	cfg     *SinkConfig
	encoder format.Encoder
	changes format.ChangeEncoder // the encoder if it writes change kinds, otherwise nil
	life    context.Context      // the task's context, because Write has none
	outbox  Outbox

	pending   []message
	values    []byte         // encoded values of the pending messages
	rows      *batch.Builder // copies of their rows, in case the server rejects one
	confirmed int            // number of pending messages that the server has answered
	rejected  Rejections     // indexed like pending
	refused   *batch.Batch   // rows named by the last *connector.Refused, valid until the next flush
	accepted  []int32        // scratch space for Write
	sentBytes uint64
}

// message is a routing key and a range of writer.values.
type message struct {
	key      string
	from, to int
}

// Hooks implements connector.HookProvider.
func (w *writer) Hooks() connector.WriterHooks {
	return connector.WriterHooks{Guarantee: connector.AtLeastOnce, Push: w.Push, Sent: w.Sent}
}

// Sent returns the total size of all flushed messages.
func (w *writer) Sent() uint64 { return w.sentBytes }

func (w *writer) connect(ctx context.Context) (err error) {
	if w.outbox == nil {
		w.outbox, err = w.cfg.Connect(ctx)
	}
	return err
}

func (w *writer) disconnect() {
	if w.outbox != nil {
		w.outbox.Close()
		w.outbox = nil
	}
}

// persist retries transient failures of try, each time on a new connection.
func (w *writer) persist(ctx context.Context, try func() error) error {
	err := outage.Retry(ctx, w.cfg.Log, "write to "+w.cfg.Name, func() error {
		err := try()
		if err != nil {
			w.disconnect()
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("cannot write to %s: %w", w.cfg.Name, err)
	}
	return nil
}

// Write encodes the rows of b and flushes once enough messages are pending.
func (w *writer) Write(b *batch.Batch) error {
	if w.outbox == nil { // validation needs the server's limits
		if err := w.persist(w.life, func() error { return w.connect(w.life) }); err != nil {
			return err
		}
	}
	var refused []connector.RefusedRow
	w.accepted = w.accepted[:0]
	for i := range b.Len() {
		row := b.Row(i)
		if err := w.encode(b, row); err != nil {
			refused = append(refused, connector.RefusedRow{Of: b, Row: row, Why: err})
			continue
		}
		w.accepted = append(w.accepted, int32(row))
	}
	w.copyRows(b, w.accepted)
	if len(w.pending) >= MaxUnconfirmed || len(w.values) >= maxPendingBytes {
		rejected, err := w.flush(w.life)
		if err != nil {
			return err
		}
		refused = append(refused, rejected...)
	}
	return refusal(refused)
}

// encode adds a row to the pending messages unless it is invalid.
func (w *writer) encode(b *batch.Batch, row int) error {
	if err := format.Check(w.encoder, b.Columns, row); err != nil {
		return err
	}
	m := message{from: len(w.values)}
	if w.changes != nil {
		w.values = w.changes.AppendChange(w.values, b.Columns, row, b.Kind(row))
	} else {
		w.values = w.encoder.Append(w.values, b.Columns, row)
	}
	m.to = len(w.values)
	if w.cfg.Key >= 0 {
		m.key = string(scalar.AppendText(nil, &b.Columns[w.cfg.Key], row))
	}
	if err := w.validate(m.key, w.values[m.from:]); err != nil {
		w.values = w.values[:m.from]
		return err
	}
	w.pending = append(w.pending, m)
	return nil
}

func (w *writer) validate(key string, value []byte) error {
	if limit := w.outbox.Most(); limit > 0 && len(value) > limit {
		return fmt.Errorf("the encoded row is %d bytes long, but %s accepts at most %d", len(value), w.cfg.Name, limit)
	}
	if v, ok := w.outbox.(Validator); ok {
		return v.Validate(key, value)
	}
	return nil
}

func (w *writer) copyRows(b *batch.Batch, rows []int32) {
	if w.rows == nil {
		w.rows = batch.NewBuilder(b.Schema)
	}
	for i := range b.Columns {
		w.rows.Column(i).AppendRows(&b.Columns[i], rows)
	}
	for _, row := range rows {
		w.rows.EndChange(b.Time(int(row)), b.Kind(int(row)))
	}
}

func refusal(rows []connector.RefusedRow) error {
	if len(rows) == 0 {
		return nil
	}
	return &connector.Refused{Rows: rows}
}

// Push sends the pending messages.
func (w *writer) Push(ctx context.Context) error { return w.Flush(ctx) }

// Prepare sends the pending messages, so the transaction is always empty.
func (w *writer) Prepare(ctx context.Context, checkpoint uint64) (connector.Transaction, error) {
	return connector.Transaction{Checkpoint: checkpoint}, w.Flush(ctx)
}

// Flush sends the pending messages and waits until the server has answered for all of them.
func (w *writer) Flush(ctx context.Context) error {
	rejected, err := w.flush(ctx)
	if err != nil {
		return err
	}
	return refusal(rejected)
}

func (w *writer) flush(ctx context.Context) ([]connector.RefusedRow, error) {
	if len(w.pending) == 0 {
		return nil, nil
	}
	w.releaseRefused()
	window, failures := MaxUnconfirmed, 0
	err := w.persist(ctx, func() error {
		for w.confirmed < len(w.pending) {
			if err := w.connect(ctx); err != nil {
				return err
			}
			size := min(window, len(w.pending)-w.confirmed)
			err := w.send(ctx, size)
			switch {
			case err == nil:
				w.confirmed += size
			case !errors.Is(err, ErrBadMessage):
				if failures++; failures >= isolateAfter {
					window = 1
				}
				return err
			case size == 1:
				w.disconnect()
				w.reject(w.confirmed, err)
				w.confirmed++
			default:
				w.disconnect()
				window = 1
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return w.finish(), nil
}

// send publishes the next n unconfirmed messages and waits for the server's answers.
func (w *writer) send(ctx context.Context, n int) error {
	for _, m := range w.pending[w.confirmed:][:n] {
		if err := w.outbox.Send(ctx, m.key, w.values[m.from:m.to:m.to]); err != nil {
			return err
		}
	}
	err := w.outbox.Confirm(ctx)
	var rejections Rejections
	if !errors.As(err, &rejections) {
		return err
	}
	for i, why := range rejections {
		w.reject(w.confirmed+i, why)
	}
	return nil
}

func (w *writer) reject(index int, why error) {
	if w.rejected == nil {
		w.rejected = Rejections{}
	}
	w.rejected[index] = why
}

// finish clears the pending messages and returns the rows of those that the server rejected.
func (w *writer) finish() (rows []connector.RefusedRow) {
	if len(w.rejected) > 0 {
		w.refused = w.rows.Finish("", 0)
		for i := range w.pending {
			if why := w.rejected[i]; why != nil {
				rows = append(rows, connector.RefusedRow{Of: w.refused, Row: i, Why: why})
			}
		}
	}
	w.rows.Reset()
	w.sentBytes += uint64(len(w.values))
	w.pending, w.values, w.confirmed, w.rejected = w.pending[:0], w.values[:0], 0, nil
	return rows
}

func (w *writer) releaseRefused() {
	if w.refused != nil {
		w.refused.Release()
		w.refused = nil
	}
}

// Close discards the pending messages. They are written again after recovery.
func (w *writer) Close() error {
	w.disconnect()
	w.releaseRefused()
	if w.rows != nil {
		w.rows.Reset()
	}
	return nil
}
