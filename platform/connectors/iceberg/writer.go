package iceberg

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// MaxOpenBytes is the size at which buffered rows are committed, even if commit_bytes is larger.
const MaxOpenBytes = 512 << 20

// writer buffers rows until a commit is worthwhile. Until then, checkpoints store them.
type writer struct {
	sink     *Sink
	id       connector.WriterID
	table    *metadata // as it was when the writer was opened
	plan     *plan
	input    changelog
	open     []byte
	since    time.Time
	finished bool
	// encoded are the files of the next transaction. They start with the rows that a revision with other columns has left.
	encoded  []prepared
	contents [][]byte
}

// Hooks implements connector.HookProvider.
func (w *writer) Hooks() connector.WriterHooks {
	return connector.WriterHooks{Ripe: w.Ripe, Finish: w.Finish, TableID: w.TableID, CheckReplacement: w.CheckReplacement}
}

// Write buffers rows.
func (w *writer) Write(b *batch.Batch) error {
	if b.Kinds != nil && len(w.input.key) == 0 {
		for i := range b.Len() {
			if b.Kind(b.Row(i)) != batch.Insert {
				return fmt.Errorf("cannot write to %s: %w: updates and deletes require the key option", w.sink.name, connector.ErrPermanent)
			}
		}
	}
	if len(w.open) == 0 {
		w.since, w.finished = time.Now(), false
	}
	invalid := w.plan.invalidRows(b)
	if len(invalid) == 0 {
		w.open = w.input.append(w.open, b)
		return nil
	}
	valid, next := b.Retain().View(), invalid
	defer valid.Release()
	selected := valid.Select(b.Len())[:0]
	for i := range b.Len() {
		if row := b.Row(i); len(next) > 0 && next[0].Row == row {
			next = next[1:]
		} else {
			selected = append(selected, int32(row))
		}
	}
	if valid.Sel = selected; len(selected) > 0 {
		w.open = w.input.append(w.open, valid)
	}
	return &connector.Refused{Rows: invalid}
}

// Buffered implements connector.Buffer.
func (w *writer) Buffered() int {
	if len(w.open) < min(w.sink.cfg.CommitBytes, MaxOpenBytes) {
		return 0
	}
	return len(w.open)
}

// Ripe implements connector.WriterHooks.Ripe.
func (w *writer) Ripe() bool {
	if len(w.open) == 0 {
		return false
	}
	return w.Buffered() > 0 || w.sink.cfg.CommitEvery == 0 || !w.turn(time.Now()).Equal(w.turn(w.since))
}

// turn returns the commit interval that contains a time. All tasks of a sink have the same intervals, so that they share a
// snapshot. Other sinks have different ones, so that they do not all call a catalog at the same time.
func (w *writer) turn(at time.Time) time.Time {
	every := w.sink.cfg.CommitEvery
	return at.Add(time.Duration(xxhash.Sum64String(w.id.Pipeline+w.id.Sink) % uint64(every))).Truncate(every)
}

// Finish implements connector.WriterHooks.Finish.
func (w *writer) Finish() { w.finished = true }

// Prepare encodes the buffered rows as files if a commit is due. The last chunk contains the metadata of the others.
func (w *writer) Prepare(_ context.Context, checkpoint uint64) (connector.Transaction, error) {
	t := connector.Transaction{Writer: w.id, Checkpoint: checkpoint}
	if len(w.open) > 0 && (w.finished || w.Ripe() || len(w.encoded) > 0) {
		w.followTable()
		if err := w.encode(w.plan, w.input, w.open); err != nil {
			return t, fmt.Errorf("cannot write to %s: %w", w.sink.name, err)
		}
		w.open = nil
	}
	all := w.encoded
	t.Chunks, w.encoded, w.contents = w.contents, nil, nil
	if len(all) == 0 {
		return t, nil
	}
	about, err := json.Marshal(all)
	m := t.NewMark()
	m.Detail = markDetail(cmp.Or(w.sink.changed.Load(), w.table))
	t.Chunks, t.Marks = append(t.Chunks, about), []connector.Mark{m}
	return t, err
}

// encode adds buffered rows to the next transaction.
func (w *writer) encode(p *plan, layout changelog, buffered []byte) error {
	rows, keys, err := layout.collapse(buffered)
	if err != nil {
		return err
	}
	files, contents, err := p.files(rows)
	if err != nil {
		return err
	}
	own := p.of
	own.Files, own.Key, own.Keys = files, layout.key, keys
	w.encoded, w.contents = append(w.encoded, own), append(w.contents, contents...)
	return nil
}

// Flush does nothing, because rows become visible only after their checkpoint.
func (w *writer) Flush(context.Context) error { return nil }

// TableID implements connector.WriterHooks.TableID.
func (w *writer) TableID() string {
	if len(w.sink.cfg.Key) == 0 {
		return ""
	}
	return cmp.Or(w.sink.changed.Load(), w.table).TableUUID().String()
}

// CheckReplacement implements connector.WriterHooks.CheckReplacement.
func (*writer) CheckReplacement(string) (string, error) {
	return "the sink's table has been replaced or created again, so it may lack earlier rows; " +
		"to write all rows again, apply the unchanged file with --backfill", nil
}

// State returns the length-prefixed description of the buffered rows, followed by the rows.
func (w *writer) State() []byte {
	if len(w.open) == 0 {
		return nil
	}
	text := w.input.String()
	state := append(binary.AppendUvarint(make([]byte, 0, len(text)+len(w.open)+binary.MaxVarintLen64), uint64(len(text))), text...)
	return append(state, w.open...)
}

// Restore restores the buffered rows of this writer, or of a writer that a rescale has removed.
func (w *writer) Restore(state []byte) error {
	n, size := binary.Uvarint(state)
	if size <= 0 || n > uint64(len(state)-size) {
		return fmt.Errorf("cannot restore writer %s: the buffered rows are corrupt", w.id)
	}
	text, rows := string(state[size:size+int(n)]), state[size+int(n):]
	if text == w.input.String() {
		if len(w.open) == 0 {
			w.since = time.Now()
		}
		w.open = append(w.open, rows...)
		return nil
	}
	layout, err := parseChangelog(text)
	if err != nil {
		return fmt.Errorf("cannot restore writer %s: %w", w.id, err)
	}
	p, err := planOf(layout.rows, w.table)
	if err != nil {
		return fmt.Errorf("cannot restore writer %s: the buffered rows have a different schema: %w", w.id, err)
	}
	if err := w.encode(p, layout, rows); err != nil {
		return fmt.Errorf("cannot restore writer %s: %w", w.id, err)
	}
	return nil
}

// Recycle does nothing.
func (w *writer) Recycle(connector.Transaction) {}

// Close does nothing.
func (w *writer) Close() error { return nil }
