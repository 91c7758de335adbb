package database

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// The maximum size of a chunk of buffered rows.
const (
	chunkRows  = 8192
	chunkBytes = 4 << 20
)

// A chunk is a stored frame (abi/README.md, section 6) of at most chunkRows rows with their change kinds. If the sink has
// a key, the rows of a chunk have distinct keys.

// writer keeps rows until their checkpoint is committed.
type writer struct {
	sink   *Sink
	id     connector.WriterID
	rows   *batch.Builder
	newest *batch.LastPerKey // nil if rows have no key
	frames frame.StoredEncoder
	chunks [][]byte
	bytes  int          // of chunks, before compression
	kept   *batch.Batch // the batch of the rejected rows
	chosen []int32
	// validate returns the reason why a row can never be written. It can be nil.
	validate func(b *batch.Batch, row int) error
}

func newWriter(s *Sink, id connector.WriterID) (*writer, error) {
	w := &writer{sink: s, id: id, rows: batch.NewBuilder(s.cfg.Schema)}
	if s.cfg.NewValidator != nil {
		w.validate = s.cfg.NewValidator()
	}
	if len(s.cfg.Key) == 0 {
		return w, nil
	}
	var err error
	w.newest, err = batch.NewLastPerKey(s.cfg.Schema, s.cfg.Key)
	return w, err
}

// Write copies the valid rows of b.
func (w *writer) Write(b *batch.Batch) error { return w.buffer(b, w.seal) }

// buffer adds the valid rows of b and calls flush if the buffer is full.
func (w *writer) buffer(b *batch.Batch, flush func() error) error {
	invalid := w.gather(b)
	if w.full() {
		err := flush()
		if refused, ok := errors.AsType[*connector.Refused](err); ok {
			invalid = append(invalid, refused.Rows...)
		} else if err != nil {
			return err
		}
	}
	if len(invalid) == 0 {
		return nil
	}
	return &connector.Refused{Rows: invalid}
}

func (w *writer) gather(b *batch.Batch) (invalid []connector.RefusedRow) {
	w.chosen = w.chosen[:0]
	for i := range b.Len() {
		row := b.Row(i)
		if w.validate != nil {
			if err := w.validate(b, row); err != nil {
				invalid = append(invalid, connector.RefusedRow{Of: b, Row: row, Why: err})
				continue
			}
		}
		w.chosen = append(w.chosen, int32(row))
	}
	appendChanges(w.rows, b, w.chosen)
	return invalid
}

func (w *writer) full() bool { return w.rows.Len() >= chunkRows || w.rows.Rows.Size() >= chunkBytes }

// take returns the buffered rows, keeping only the latest row of each key. A *connector.Refused lists the rows whose keys
// are too long, which are valid until the next call.
func (w *writer) take() (*batch.Batch, error) {
	w.release()
	b := w.rows.Finish("", 0)
	if w.newest == nil {
		return b, nil
	}
	var refused []connector.RefusedRow
	whole := b.Retain()
	b, err := w.newest.Of(b, func(reason string, of *batch.Batch, row int) error {
		refused = append(refused, connector.RefusedRow{Of: whole, Row: row, Why: errors.New(reason)})
		return nil
	})
	if len(refused) == 0 {
		whole.Release()
		return b, err
	}
	w.kept = whole
	return b, errors.Join(err, &connector.Refused{Rows: refused})
}

func (w *writer) release() {
	if w.kept != nil {
		w.kept.Release()
		w.kept = nil
	}
}

// seal encodes the buffered rows as a chunk.
func (w *writer) seal() error {
	if w.rows.Len() == 0 {
		return nil
	}
	size := w.rows.Rows.Size()
	b, refused := w.take()
	if b == nil {
		return refused
	}
	defer b.Release()
	if b.Len() > 0 {
		chunk, err := rowbuffer.EncodeChanges(&w.frames, b)
		if err != nil {
			return fmt.Errorf("cannot write to %s: %w: %w", w.sink.cfg.Table, connector.ErrPermanent, err)
		}
		w.chunks, w.bytes = append(w.chunks, chunk), w.bytes+size
	}
	return refused
}

// Buffered implements connector.Buffer. It counts uncompressed bytes, because Publish can have all chunks decoded at once.
func (w *writer) Buffered() int { return w.bytes }

// Prepare returns the rows that were written since the previous call as a transaction.
func (w *writer) Prepare(_ context.Context, checkpoint uint64) (connector.Transaction, error) {
	t := connector.Transaction{Writer: w.id, Checkpoint: checkpoint}
	err := w.seal()
	if refused := (*connector.Refused)(nil); err != nil && !errors.As(err, &refused) {
		return t, err
	}
	t.Chunks, w.chunks, w.bytes = w.chunks, nil, 0
	if _, ok := w.sink.to.Link.(MarkReader); ok && len(t.Chunks) > 0 {
		if t.Marks = []connector.Mark{t.NewMark()}; w.sink.cfg.ProtectRows {
			t.Marks[0].Detail = recordedDetail
		}
	}
	return t, err
}

// Flush does nothing, because rows become visible only with their checkpoint.
func (w *writer) Flush(context.Context) error { return nil }

// State returns nothing, because the transaction contains all rows.
func (w *writer) State() []byte { return nil }

// Restore does nothing, because the writer is stateless.
func (w *writer) Restore([]byte) error { return nil }

// Recycle does nothing.
func (w *writer) Recycle(connector.Transaction) {}

// Close discards the rows that were not prepared. They are written again after recovery.
func (w *writer) Close() error {
	w.release()
	w.rows.Reset()
	return nil
}

// OmitRows implements connector.SinkHooks.OmitRows.
func (*Sink) OmitRows(chunks [][]byte, omit func(*batch.Batch, int) bool) (kept [][]byte, _ error) {
	var frames frame.StoredEncoder
	for _, chunk := range chunks {
		b, err := rowbuffer.DecodeChanges(chunk)
		if err != nil {
			return nil, err
		}
		rows := batch.NewBuilder(b.Schema)
		appendChanges(rows, b, slices.DeleteFunc(Every(b), func(row int32) bool { return omit(b, int(row)) }))
		b.Release()
		b = rows.Finish("", 0)
		chunk, err = rowbuffer.EncodeChanges(&frames, b) // even an empty chunk advances the mark
		if b.Release(); err != nil {
			return nil, err
		}
		kept = append(kept, chunk)
	}
	return kept, nil
}

func appendChanges(to *batch.Builder, b *batch.Batch, rows []int32) {
	for i := range b.Columns {
		to.Column(i).AppendRows(&b.Columns[i], rows)
	}
	for _, row := range rows {
		to.EndChange(b.Time(int(row)), b.Kind(int(row)))
	}
}
