package http

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

// writer buffers rows until they are flushed or a request is full.
type writer struct {
	connector.DirectWriter
	*sink
	ctx     context.Context // ends with the task
	encoder *jsonformat.Encoder
	run     string // identifies the writer, or the committed transaction that it repeats
	written uint64 // rows of the run
	bytes   uint64 // of all bodies

	batches []*batch.Batch // the batches that rows refers to
	rows    []waiting
	text    []byte // of all rows, one after the other
	sent    []*batch.Batch
}

// waiting is a row that was not sent yet.
type waiting struct {
	of       *batch.Batch
	row      int
	from, to int    // its text
	number   uint64 // in the run
}

// Open starts a writer.
func (s *sink) Open(ctx context.Context, _ connector.WriterID) (connector.Writer, error) {
	encoder := jsonformat.NewEncoder(s.rows)
	if s.nonFinite {
		encoder.KeepNonFinite()
	}
	return &writer{sink: s, ctx: ctx, encoder: encoder, run: rand.Text()}, nil
}

// Hooks implements connector.HookProvider.
func (w *writer) Hooks() connector.WriterHooks {
	return connector.WriterHooks{Push: w.Push, Sent: w.Sent, BeginDeferred: w.BeginDeferred}
}

// BeginDeferred implements connector.WriterHooks.BeginDeferred.
func (w *writer) BeginDeferred(id connector.WriterID, transaction uint64) {
	w.run, w.written = fmt.Sprintf("%q %d %q %d %d", id.Pipeline, id.Born, id.Sink, id.Task, transaction), 0
}

// Write buffers rows and sends them when a request is full.
func (w *writer) Write(b *batch.Batch) error {
	w.forget()
	if b.Len() == 0 {
		return nil
	}
	kept := b.Clone() // b may retain much more memory than its rows
	w.batches = append(w.batches, kept)
	for i := range kept.Len() {
		from := len(w.text)
		w.text = w.encoder.Append(w.text, kept.Columns, i)
		w.rows = append(w.rows, waiting{kept, i, from, len(w.text), w.written})
		w.written++
	}
	if len(w.rows) >= w.batchRows || len(w.text) >= w.batchSize {
		return w.send(w.ctx)
	}
	return nil
}

// Push sends the buffered rows.
func (w *writer) Push(ctx context.Context) error {
	w.forget()
	return w.send(ctx)
}

// Flush sends the buffered rows and waits until the server has accepted them.
func (w *writer) Flush(ctx context.Context) error { return w.Push(ctx) }

// Sent returns the total size of all requests.
func (w *writer) Sent() uint64 { return w.bytes }

// Close discards the unsent rows. They are written again after recovery.
func (w *writer) Close() error {
	w.forget()
	w.sent, w.batches = w.batches, nil
	w.forget()
	return nil
}

// forget releases the batches of the last call, which may have rejected some of their rows.
func (w *writer) forget() {
	for i, b := range w.sent {
		b.Release()
		w.sent[i] = nil
	}
	w.sent = w.sent[:0]
}

// send posts all rows. It returns those that the server rejects.
func (w *writer) send(ctx context.Context) error {
	refused := &connector.Refused{}
	var err error
	for rows := w.rows; len(rows) > 0 && err == nil; {
		n := 1
		for size := rows[0].size(); n < len(rows) && n < w.batchRows; n++ {
			if size += rows[n].size(); size > w.batchSize {
				break
			}
		}
		err = w.post(ctx, rows[:n], refused)
		rows = rows[n:]
	}
	w.sent, w.batches = w.batches, w.sent
	w.rows, w.text = w.rows[:0], w.text[:0]
	if err == nil && len(refused.Rows) > 0 {
		return refused
	}
	return err
}

func (r waiting) size() int { return r.to - r.from + 1 }

// post sends rows in one request. If the server rejects it, post bisects the rows to find the invalid ones.
func (w *writer) post(ctx context.Context, rows []waiting, refused *connector.Refused) error {
	body := w.encode(rows)
	w.bytes += uint64(len(body))
	// The body is included because a new revision can divide the same rows differently.
	key := sha256.Sum256(fmt.Appendf(nil, "%s %d %x", w.run, rows[0].number, sha256.Sum256(body)))
	why, err := w.request(ctx, body, hex.EncodeToString(key[:16]))
	switch {
	case err != nil || why == nil:
		return err
	case len(rows) == 1:
		refused.Rows = append(refused.Rows, connector.RefusedRow{Of: rows[0].of, Row: rows[0].row, Why: why})
		return nil
	}
	if err := w.post(ctx, rows[:len(rows)/2], refused); err != nil {
		return err
	}
	return w.post(ctx, rows[len(rows)/2:], refused)
}

// encode returns a newly allocated request body, because a transport may still read the previous one after its response has arrived.
func (w *writer) encode(rows []waiting) []byte {
	body := make([]byte, 0, rows[len(rows)-1].to-rows[0].from+len(rows)+2)
	if w.body == list {
		body = append(body, '[')
	}
	for i, r := range rows {
		if w.body == list && i > 0 {
			body = append(body, ',')
		}
		body = append(body, w.text[r.from:r.to]...)
		if w.body == lines {
			body = append(body, '\n')
		}
	}
	if w.body == list {
		body = append(body, ']')
	}
	return body
}
