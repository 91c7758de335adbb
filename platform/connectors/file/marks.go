package file

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"strconv"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// A writer's mark is its last published checkpoint. The data files cannot serve as marks, because their consumers move and
// delete them, and a marker file among them can confuse those consumers. See ADR 112.
//
// A missing mark proves nothing: the destination may not accept marks, or may have been emptied and recreated.

// markStore stores the marks of a directory. Its errors wrap errors.ErrUnsupported if the destination rejects marks.
type markStore interface {
	// read returns a writer's mark, or 0 if it has none.
	read(ctx context.Context, w connector.WriterID) (uint64, error)
	// raise durably writes a mark unless a higher one exists, so a delayed process cannot move a mark back.
	raise(ctx context.Context, w connector.WriterID, checkpoint uint64) error
}

func (s *Sink) markStore() markStore {
	if !s.folder {
		return s.journal()
	}
	switch remote := s.cfg.Bucket.(type) {
	case *bucket.Files:
		return objectMarks{remote, s.cfg.Path, s.cfg.RequireMarks}
	case attributeStore:
		return attributeMarks{remote, s.cfg.Path}
	}
	return newLocalMarks(localAttributes{s.cfg.Files}, s.cfg.Files, s.cfg.Path)
}

// markName identifies a writer. It is short, because ext4 has 4 KiB for all attributes of a directory.
func markName(w connector.WriterID) string {
	h := fnv.New64a()
	fmt.Fprintf(h, "%s/%d", w, w.Born)
	return strconv.FormatUint(h.Sum64(), 36)
}

// marksOf returns the marks of a transaction whose last data file has a name. The name is empty if there is no such file.
func (s *Sink) marksOf(t *connector.Transaction, name string) []connector.Mark {
	mark := t.NewMark()
	if s.cfg.Bucket != nil && name != "" {
		mark.Detail, _ = json.Marshal(name) // cannot fail
	}
	return []connector.Mark{mark}
}

func (s *Sink) destination() string {
	if s.cfg.Bucket != nil {
		return s.cfg.Bucket.Root() + s.cfg.Path
	}
	return s.cfg.Path
}

// unlessUnsupported turns the rejection of marks into a warning.
func (s *Sink) unlessUnsupported(err error) error {
	if !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	s.warnUnchecked(err.Error())
	return nil
}

func (s *Sink) warnUnchecked(reason string) {
	if s.cfg.Log != nil {
		s.warnUnmarked.Do(func() {
			s.cfg.Log.Warn("cannot check whether the directory has lost output, so a rollback would not be detected", "directory", s.destination(), "reason", reason)
		})
	}
}

// ReadMarks implements connector.RollbackDetector.
func (s *Sink) ReadMarks(ctx context.Context, w connector.WriterID) ([]connector.Mark, error) {
	checkpoint, err := s.markStore().read(ctx, w)
	if err != nil || checkpoint == 0 {
		return nil, s.unlessUnsupported(err)
	}
	return []connector.Mark{{Writer: w, Checkpoint: checkpoint}}, nil
}

// CheckMarks implements connector.RollbackDetector.
func (s *Sink) CheckMarks(ctx context.Context, marks []connector.Mark) error {
	for _, m := range marks {
		if _, rejected := s.unmarked.Load(m.Writer); rejected {
			continue
		}
		if err := s.unlessUnsupported(s.checkMark(ctx, m)); err != nil {
			return err
		}
	}
	return nil
}

func (s *Sink) checkMark(ctx context.Context, m connector.Mark) error {
	found, err := s.markStore().read(ctx, m.Writer)
	switch {
	case err != nil || found >= m.Checkpoint:
		return err
	case found == 0:
		s.warnUnchecked("the sink's mark is missing")
		return nil
	case !s.folder:
		return m.Lost("file "+s.destination(), found)
	case s.cfg.Bucket == nil: // a local mark that cannot be raised is removed
		return m.Lost("directory "+s.destination(), found)
	}
	// The mark is also behind if the permission to write it was revoked. It is then still not writable, or was skipped
	// by a transaction whose file may still exist.
	var name string
	if json.Unmarshal(m.Detail, &name) == nil {
		_, err := s.cfg.Bucket.Stat(ctx, s.cfg.Path+name)
		if !errors.Is(err, blob.ErrNotFound) && !errors.Is(err, fs.ErrPermission) && !bucket.Refused(err) {
			return err
		}
	}
	if err := s.markStore().raise(ctx, m.Writer, found); err != nil {
		return err
	}
	return m.Lost("directory "+s.destination(), found)
}

// leaveMark records that a transaction is published.
func (s *Sink) leaveMark(ctx context.Context, t *connector.Transaction) error {
	err := s.markStore().raise(ctx, t.Writer, t.Checkpoint)
	if s.cfg.Bucket != nil && s.cfg.RequireMarks && errors.Is(err, errors.ErrUnsupported) {
		access := "reads and writes under " + s.cfg.Bucket.Root() + markDirectory
		if _, usesAttributes := s.cfg.Bucket.(attributeStore); usesAttributes {
			access = "an extended attribute for each task on " + s.destination()
		}
		return fmt.Errorf("%w: cannot store the mark that reveals a rollback; allow %s, or set require_marks to false: %w", connector.ErrPermanent, access, err)
	}
	if err == nil {
		s.unmarked.Delete(t.Writer)
	} else if errors.Is(err, errors.ErrUnsupported) {
		s.unmarked.Store(t.Writer, true)
	}
	return s.unlessUnsupported(err)
}
