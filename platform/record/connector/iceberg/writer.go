package iceberg

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/rowbuffer"
)

// MaxOpenBytes is the size at which buffered rows are committed, even if commit_bytes is larger.
const MaxOpenBytes = 512 << 20

// writer gathers rows until a commit is worth it. Until then they are in checkpoints.
type writer struct {
	sink     *Sink
	id       connector.WriterID
	table    *metadata // as it was when the writer was opened
	plan     *plan
	open     []byte
	since    time.Time
	finished bool
	// older are files of rows that a revision with other columns has left.
	older    []prepared
	contents [][]byte
}

// Write buffers rows.
func (w *writer) Write(b *batch.Batch) error {
	if b.Kinds != nil {
		for i := range b.Len() {
			if b.Kind(b.Row(i)) != batch.Insert {
				return fmt.Errorf("write to %s: %w: the sink is append-only, but its input contains updates or deletes", w.sink.name, connector.ErrPermanent)
			}
		}
	}
	if len(w.open) == 0 {
		w.since = time.Now()
	}
	w.open = rowbuffer.Append(w.open, b)
	return nil
}

// Buffered implements connector.Buffer.
func (w *writer) Buffered() int {
	if len(w.open) < min(w.sink.cfg.CommitBytes, MaxOpenBytes) {
		return 0
	}
	return len(w.open)
}

// Ripe implements connector.CommitRequester.
func (w *writer) Ripe() bool {
	if len(w.open) == 0 {
		return false
	}
	return w.Buffered() > 0 || w.sink.cfg.CommitEvery == 0 || !w.turn(time.Now()).Equal(w.turn(w.since))
}

// turn is the interval of a time. All tasks of a sink have the same ones, so that they share a snapshot, and other sinks
// have others, so that not all of them ask a catalog at once.
func (w *writer) turn(at time.Time) time.Time {
	every := w.sink.cfg.CommitEvery
	return at.Add(time.Duration(xxhash.Sum64String(w.id.Pipeline+w.id.Sink) % uint64(every))).Truncate(every)
}

// Finish implements connector.Finisher.
func (w *writer) Finish() { w.finished = true }

// Prepare encodes the buffered rows as files if a commit is due. The last chunk contains the metadata of the others.
func (w *writer) Prepare(_ context.Context, checkpoint uint64) (connector.Transaction, error) {
	t := connector.Transaction{Writer: w.id, Checkpoint: checkpoint}
	all := w.older
	t.Chunks = w.contents
	if len(w.open) > 0 && (w.finished || w.Ripe() || len(all) > 0) {
		w.followTable()
		files, contents, err := w.plan.files(w.open)
		if err != nil {
			return t, fmt.Errorf("write to %s: %w", w.sink.name, err)
		}
		own := w.plan.of
		own.Files = files
		all, t.Chunks = append(all, own), append(t.Chunks, contents...)
		w.open = nil
	}
	w.older, w.contents = nil, nil
	if len(all) == 0 {
		return t, nil
	}
	about, err := json.Marshal(all)
	t.Chunks = append(t.Chunks, about)
	return t, err
}

// Flush does nothing, because rows become visible only after their checkpoint.
func (w *writer) Flush(context.Context) error { return nil }

// State returns the length-prefixed schema text, followed by the buffered rows.
func (w *writer) State() []byte {
	if len(w.open) == 0 {
		return nil
	}
	text := w.plan.rows.String()
	state := append(binary.AppendUvarint(make([]byte, 0, len(text)+len(w.open)+binary.MaxVarintLen64), uint64(len(text))), text...)
	return append(state, w.open...)
}

// Restore restores the buffered rows of this writer, or of a writer that a rescale has removed.
func (w *writer) Restore(state []byte) error {
	n, size := binary.Uvarint(state)
	if size <= 0 || n > uint64(len(state)-size) {
		return fmt.Errorf("restore writer %s: the buffered rows are corrupt", w.id)
	}
	text, rows := string(state[size:size+int(n)]), state[size+int(n):]
	if text == w.plan.rows.String() {
		if len(w.open) == 0 {
			w.since = time.Now()
		}
		w.open = append(w.open, rows...)
		return nil
	}
	s, err := schema.Parse(text)
	if err != nil {
		return fmt.Errorf("restore writer %s: %w", w.id, err)
	}
	p, err := planOf(s, w.table)
	if err != nil {
		return fmt.Errorf("restore writer %s, whose buffered rows have a different schema: %w", w.id, err)
	}
	files, contents, err := p.files(rows)
	if err != nil {
		return fmt.Errorf("restore writer %s: %w", w.id, err)
	}
	p.of.Files = files
	w.older, w.contents = append(w.older, p.of), append(w.contents, contents...)
	return nil
}

// Recycle does nothing.
func (w *writer) Recycle(connector.Transaction) {}

// Close does nothing.
func (w *writer) Close() error { return nil }
