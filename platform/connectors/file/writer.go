package file

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// MaxOpenBytes is the size at which a file is rolled, even if roll_bytes is larger.
const MaxOpenBytes = 512 << 20

// pushBytes is when a writer of one file, or of standard output, writes.
const pushBytes = 64 << 10

// writer gathers lines. What it holds of the open file is its state in a
// checkpoint; a file that is full becomes a transaction.
type writer struct {
	sink     *Sink
	id       connector.WriterID
	encoder  format.Encoder
	open     []byte
	opened   time.Time
	finished bool
	evicted  bool // the next Prepare rolls the file, because the files of all partitions are too large together

	out  io.Writer // one file or standard output; nil with a folder
	file *os.File
}

func (w *writer) header() {
	if w.sink.cfg.Header != "" && len(w.open) == 0 {
		w.open = append(append(w.open, w.sink.cfg.Header...), '\n')
	}
}

// Hooks implements connector.HookProvider.
func (w *writer) Hooks() connector.WriterHooks {
	return connector.WriterHooks{Push: w.Push, Ripe: w.Ripe, Finish: w.Finish}
}

// Write encodes rows, a line each.
func (w *writer) Write(b *batch.Batch) error {
	w.finished = false
	if len(w.open) == 0 && w.sink.folder {
		w.opened = time.Now()
		w.header()
	}
	if w.sink.cfg.NewTable != nil {
		return w.keepValid(b)
	}
	changes, _ := w.encoder.(format.ChangeEncoder)
	for i := range b.Len() {
		row := b.Row(i)
		if changes != nil {
			w.open = append(changes.AppendChange(w.open, b.Columns, row, b.Kind(row)), '\n')
			continue
		}
		if b.Kind(row) != batch.Insert {
			return fmt.Errorf("cannot write to %s: %w: this format does not support updates and deletes", w.sink.cfg.Path, connector.ErrPermanent)
		}
		w.open = append(w.encoder.Append(w.open, b.Columns, row), '\n')
	}
	if w.out != nil && len(w.open) >= pushBytes {
		return w.Push(context.Background())
	}
	return nil
}

// Buffered implements connector.Buffer.
func (w *writer) Buffered() int {
	if len(w.open) < min(w.sink.cfg.RollBytes, MaxOpenBytes) {
		return 0
	}
	return len(w.open)
}

// Push writes what it holds, where output is written as it comes.
func (w *writer) Push(context.Context) error {
	if w.out == nil || len(w.open) == 0 {
		return nil
	}
	n, err := w.out.Write(w.open)
	w.open = w.open[:copy(w.open, w.open[n:])] // what a full disk took is not written twice
	if err != nil {
		return fmt.Errorf("cannot write to %s: %w", w.sink.cfg.Path, err)
	}
	return nil
}

// Flush makes sure that everything written is in a file.
func (w *writer) Flush(ctx context.Context) error {
	if w.out != nil {
		if err := w.Push(ctx); err != nil {
			return err
		}
		if w.file == nil {
			return nil
		}
		return w.file.Sync()
	}
	if w.sink.cfg.Guarantee == connector.ExactlyOnce || len(w.open) == 0 {
		return nil
	}
	// A file of its own for every flush: nothing identifies it but its time.
	name := w.sink.finalName(w.id, uint64(time.Now().UnixNano()))
	text, err := w.whole()
	if err != nil {
		return err
	}
	if err := w.sink.create(ctx, name, [][]byte{text}); err != nil {
		return err
	}
	w.open = w.open[:0]
	return nil
}

// Finish closes the open file at the next Prepare, unless more rows are written first.
func (w *writer) Finish() { w.finished = true }

type txnMeta struct {
	Name  string   `json:"name,omitempty"`
	Names []string `json:"names,omitempty"` // of the files in folders, one for each chunk
}

// Prepare closes the open file if it is large, old, or the last.
func (w *writer) Prepare(ctx context.Context, checkpoint uint64) (connector.Transaction, error) {
	t := connector.Transaction{Writer: w.id, Checkpoint: checkpoint}
	if w.sink.cfg.Guarantee == connector.AtLeastOnce {
		return t, w.Flush(ctx)
	}
	due := w.finished || w.evicted || w.Buffered() > 0 || time.Since(w.opened) >= w.sink.cfg.RollAfter
	if len(w.open) == 0 || !due {
		return t, nil
	}
	name := w.sink.finalName(w.id, checkpoint)
	meta, err := json.Marshal(txnMeta{Name: name})
	if err != nil {
		return t, err
	}
	text, err := w.whole()
	if err != nil {
		return t, err
	}
	t.Meta, t.Chunks, t.Marks = meta, [][]byte{text}, w.sink.marksOf(&t, name)
	w.open, w.evicted = nil, false
	return t, nil
}

// Ripe implements connector.WriterHooks.Ripe.
func (w *writer) Ripe() bool {
	if w.out != nil || len(w.open) == 0 {
		return false
	}
	return w.sink.cfg.Guarantee == connector.AtLeastOnce || w.Buffered() > 0 || time.Since(w.opened) >= w.sink.cfg.RollAfter
}

// State is what the open file holds.
func (w *writer) State() []byte {
	if len(w.open) == 0 || w.out != nil {
		return nil
	}
	return append([]byte(nil), w.open...)
}

// Restore takes the open file of this writer, or of one that is no more, back.
func (w *writer) Restore(state []byte) error {
	if w.out != nil {
		return fmt.Errorf("cannot restore writer %s: a sink that writes directly to %s is stateless", w.id, w.sink.cfg.Path)
	}
	if h := w.sink.cfg.Header; h != "" && len(w.open) > 0 && len(state) > len(h) && string(state[:len(h)]) == h {
		state = state[len(h)+1:]
	}
	w.open = append(w.open, state...)
	return nil
}

// Recycle has nothing to take back.
func (w *writer) Recycle(connector.Transaction) {}

// Close closes the file.
func (w *writer) Close() error {
	if w.file == nil {
		return nil
	}
	return w.file.Close()
}

// Hooks implements connector.HookProvider.
func (s *Sink) Hooks() connector.SinkHooks {
	return connector.SinkHooks{Try: s.Try, Rollbacks: s}
}

// Publish creates a transaction's file whole. That it is there says that it was
// published.
func (s *Sink) Publish(ctx context.Context, t connector.Transaction) error {
	if len(t.Chunks) == 0 {
		return nil
	}
	err := s.CheckMarks(ctx, t.Previous)
	if err == nil {
		err = s.createFiles(ctx, t)
	}
	if err == nil {
		err = s.leaveMark(ctx, &t)
	}
	if err != nil {
		return fmt.Errorf("cannot publish transaction %d of %s: %w", t.Checkpoint, t.Writer, err)
	}
	return nil
}

func (s *Sink) createFiles(ctx context.Context, t connector.Transaction) error {
	if bytes.Equal(t.Meta, appendMeta) {
		return s.appendOnce(&t)
	}
	var meta txnMeta
	if err := json.Unmarshal(t.Meta, &meta); err != nil {
		return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	if len(meta.Names) > 0 {
		return s.publishAll(ctx, t, meta.Names)
	}
	if meta.Name == "" || meta.Name != filepath.Base(meta.Name) {
		return fmt.Errorf("%w: invalid file name %q", connector.ErrPermanent, meta.Name)
	}
	return s.create(ctx, meta.Name, t.Chunks)
}

// create makes a file appear whole. The name under which it grows is one that no
// other attempt has.
func (s *Sink) create(ctx context.Context, name string, chunks [][]byte) (err error) {
	if s.cfg.Bucket != nil {
		return s.upload(ctx, name, chunks)
	}
	files, final := s.cfg.Files, s.path(name)
	if _, err := files.Stat(final); err == nil {
		return files.SyncDir(s.cfg.Path) // the attempt that created the file may have ended before it did this
	}
	if err := files.MkdirAll(s.cfg.Path); err != nil {
		return err
	}
	f, temp, err := files.CreateTemp(s.cfg.Path, tempPrefix(name))
	if err != nil {
		return err
	}
	defer func() {
		if err != nil && !errors.Is(err, failpoint.ErrInjected) {
			err = errors.Join(err, f.Close(), files.Remove(temp))
		}
	}()
	for _, c := range chunks {
		if _, err := f.Write(c); err != nil {
			return err
		}
	}
	if err := errors.Join(f.Chmod(0o644), f.Sync()); err != nil {
		return err
	}
	if err := failpoint.Hit(failpoint.FileBeforeRename); err != nil {
		return err
	}
	if err := files.Rename(temp, final); err != nil {
		return err
	}
	s.sweep(name)
	if err := errors.Join(f.Close(), files.SyncDir(s.cfg.Path)); err != nil {
		return err
	}
	return failpoint.Hit(failpoint.FileAfterRename)
}

// upload does so in a bucket. What is there already is the same: an earlier try came through.
func (s *Sink) upload(ctx context.Context, name string, chunks [][]byte) error {
	if err := failpoint.Hit(failpoint.FileBeforeRename); err != nil {
		return err
	}
	content := chunks[0]
	if len(chunks) > 1 {
		content = bytes.Join(chunks, nil)
	}
	retry, told := backoff.Policy{Initial: firstPause, Max: longestPause, Timeout: uploadFor}.Start(), false
	create := s.cfg.Bucket.Create
	if files, ok := s.cfg.Bucket.(*bucket.Files); ok {
		create = files.CreateUnique
	}
	for {
		err := create(ctx, s.cfg.Path+name, content)
		if err == nil || errors.Is(err, blob.ErrExists) {
			if told {
				connector.ReportRetry(ctx, "")
			}
			return failpoint.Hit(failpoint.FileAfterRename)
		}
		if bucket.Refused(err) || errors.Is(err, fs.ErrPermission) || retry.Expired() {
			return err // the job restarts, and tries on
		}
		told = true
		connector.ReportRetry(ctx, err.Error())
		if !backoff.Sleep(ctx, retry.Next()) {
			return ctx.Err()
		}
	}
}

// uploadFor is how long a bucket may be away before the job hears of it.
const uploadFor = time.Minute

// sweep removes what attempts that died left of a file that is there now. If one
// of them is alive after all, its rename fails and it finds the file.
func (s *Sink) sweep(name string) {
	entries, _ := s.cfg.Files.ReadDir(s.cfg.Path) // a leftover file is harmless
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), tempPrefix(name)) {
			_ = s.cfg.Files.Remove(s.path(e.Name()))
		}
	}
}

// tempPrefix starts the name of a file while it is being written.
func tempPrefix(name string) string { return ".in-progress-" + name + "-" }
