package file

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/connector"
)

// An exactly-once sink appends a transaction to its single file after the commit, so readers never see rows that a
// restart would retract. The journal records where each append starts. After a crash, the sink compares the file from
// that offset with the transaction, and appends the rest. A lock on the file lets several sinks share it.

// appendMeta marks the transactions of a single file.
var appendMeta = []byte(`{"append":true}`)

// appendWriter collects the lines of an epoch. It hides the writer's hooks for rolling and pushing.
type appendWriter struct {
	connector.Writer
	lines *writer
}

// openAppendWriter creates the file with its header, so that a wrong path or header is reported at the start.
func (s *Sink) openAppendWriter(w *writer) (connector.Writer, error) {
	if info, err := s.cfg.Files.Stat(s.cfg.Path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%w: exactly-once delivery requires a regular file; %s", connector.ErrPermanent, atLeastOnceHint)
	}
	return &appendWriter{w, w}, s.withJournal(func(f *os.File, j *journal) error {
		if _, err := s.settle(f, j, true); err != nil {
			return err
		}
		return errors.Join(j.save(), s.cfg.Files.SyncParents(s.cfg.Path))
	})
}

// Buffered implements connector.Buffer.
func (w *appendWriter) Buffered() int { return len(w.lines.open) }

// Prepare implements connector.Writer.
func (w *appendWriter) Prepare(_ context.Context, checkpoint uint64) (connector.Transaction, error) {
	t := connector.Transaction{Writer: w.lines.id, Checkpoint: checkpoint}
	if len(w.lines.open) > 0 {
		t.Meta, t.Chunks, t.Marks = appendMeta, [][]byte{w.lines.open}, []connector.Mark{t.NewMark()}
		w.lines.open = nil
	}
	return t, nil
}

// withJournal calls do while it holds the file's lock.
func (s *Sink) withJournal(do func(*os.File, *journal) error) (err error) {
	f, err := s.cfg.Files.OpenFile(s.cfg.Path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o666)
	if err != nil {
		return lasting(err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("lock %s: %w", s.cfg.Path, err)
	}
	j := s.journal()
	if err := j.load(); err != nil {
		return err
	}
	return do(f, j)
}

// settle ends the interrupted appends at their last complete row, writes a missing header, and returns the file's size.
func (s *Sink) settle(f *os.File, j *journal, opening bool) (size int64, err error) {
	if size, err = f.Seek(0, io.SeekEnd); err != nil {
		return 0, err
	}
	last := []byte{'\n'}
	if size > 0 {
		if _, err := f.ReadAt(last, size-1); err != nil {
			return 0, err
		}
	}
	if opening || last[0] != '\n' || j.interrupted() {
		if _, err := s.mend(f); err != nil {
			return 0, err
		}
		if size, err = f.Seek(0, io.SeekEnd); err != nil {
			return 0, err
		}
	}
	if size == 0 && s.cfg.Header != "" {
		n, err := f.WriteString(s.cfg.Header + "\n")
		if size = int64(n); err != nil {
			return 0, err
		}
	}
	j.endAppends(size)
	return size, f.Sync() // the journal must not describe bytes that a power cut can remove
}

// appendOnce appends the part of a transaction that the file lacks.
func (s *Sink) appendOnce(t *connector.Transaction) error {
	text := bytes.Join(t.Chunks, nil)
	return s.withJournal(func(f *os.File, j *journal) error {
		e := j.entryOf(t.Writer)
		if e.Published >= t.Checkpoint {
			return nil
		}
		size, err := s.settle(f, j, false)
		if err != nil {
			return err
		}
		written := 0
		if a := e.Append; a != nil && a.Checkpoint == t.Checkpoint {
			if written, err = s.writtenBy(f, a, text, t.Doubt); err != nil {
				return err
			}
		}
		e.Append = &appendRecord{Checkpoint: t.Checkpoint, Written: written, Offset: size}
		if err := j.save(); err != nil {
			return err
		}
		if _, err := f.Write(text[written:]); err != nil {
			return err
		}
		if err := errors.Join(failpoint.Hit(failpoint.FileAppended), f.Sync()); err != nil {
			return err
		}
		e.Published, e.Append = t.Checkpoint, nil
		return j.save()
	})
}

// writtenBy returns how many bytes of a transaction the file contains after an interrupted append.
func (s *Sink) writtenBy(f *os.File, a *appendRecord, text []byte, doubt connector.Doubt) (int, error) {
	if a.Written > len(text) {
		return 0, fmt.Errorf("%w: the journal of %s does not match the transaction", connector.ErrPermanent, s.cfg.Path)
	}
	rest := text[a.Written:]
	found := make([]byte, min(max(*a.End-a.Offset, 0), int64(len(rest))))
	_, err := f.ReadAt(found, a.Offset)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return 0, err
	case *a.End >= a.Offset && bytes.HasPrefix(rest, found):
		return a.Written + len(found), nil
	case doubt == connector.AssumePublished:
		return len(text), nil
	case doubt == connector.PublishAgain:
		return a.Written, nil
	}
	return 0, fmt.Errorf("%w: %s was changed or replaced after an interrupted append at byte %d", connector.ErrInDoubt, s.cfg.Path, a.Offset)
}
