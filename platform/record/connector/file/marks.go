package file

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
)

// A writer's mark in a local directory is an extended attribute of the directory, whose name ends in the writer's last
// published checkpoint. The data files cannot serve as marks, because their consumers move and delete them, and a marker
// file would confuse those consumers. The highest checkpoint counts, so a delayed process cannot move a mark back.
//
// A missing mark proves nothing: the file system may not support attributes, or the directory may have been recreated.

// markPrefix is short, because ext4 has 4 KiB for all attributes of a directory.
func markPrefix(w connector.WriterID) string {
	h := fnv.New64a()
	fmt.Fprintf(h, "%s/%d", w, w.Born)
	return "user.weir." + strconv.FormatUint(h.Sum64(), 36) + "."
}

func (s *Sink) marksOf(t *connector.Transaction) []connector.Mark {
	if s.cfg.Bucket != nil {
		return nil
	}
	return []connector.Mark{t.NewMark()}
}

// inDirectory calls do with the sink's directory and the checkpoints of a writer's marks, unless it cannot have any.
func (s *Sink) inDirectory(w connector.WriterID, do func(dir *os.File, checkpoints []uint64) error) error {
	if s.cfg.Bucket != nil {
		return nil
	}
	dir, err := s.cfg.Files.Open(s.cfg.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer dir.Close()
	names, err := listAttributes(dir)
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, fs.ErrPermission) {
		return nil
	} else if err != nil {
		return fmt.Errorf("cannot read the extended attributes of %s: %w", s.cfg.Path, err)
	}
	var checkpoints []uint64
	prefix := markPrefix(w)
	for _, name := range names {
		text, ok := strings.CutPrefix(name, prefix)
		if checkpoint, err := strconv.ParseUint(text, 10, 64); ok && err == nil {
			checkpoints = append(checkpoints, checkpoint)
		}
	}
	return do(dir, checkpoints)
}

// ReadMarks implements connector.RollbackDetector.
func (s *Sink) ReadMarks(_ context.Context, w connector.WriterID) (marks []connector.Mark, err error) {
	err = s.inDirectory(w, func(_ *os.File, checkpoints []uint64) error {
		if len(checkpoints) > 0 {
			marks = []connector.Mark{{Writer: w, Checkpoint: slices.Max(checkpoints)}}
		}
		return nil
	})
	return marks, err
}

// CheckMarks implements connector.RollbackDetector.
func (s *Sink) CheckMarks(ctx context.Context, marks []connector.Mark) error {
	for _, m := range marks {
		found, err := s.ReadMarks(ctx, m.Writer)
		if err != nil {
			return err
		}
		if len(found) > 0 && found[0].Checkpoint < m.Checkpoint {
			return m.Lost("directory "+s.cfg.Path, found[0].Checkpoint)
		}
	}
	return nil
}

// leaveMark durably replaces the writer's earlier marks. If the file system rejects the new one, none remains.
func (s *Sink) leaveMark(t *connector.Transaction) error {
	return s.inDirectory(t.Writer, func(dir *os.File, checkpoints []uint64) error {
		name := func(checkpoint uint64) string { return markPrefix(t.Writer) + strconv.FormatUint(checkpoint, 10) }
		rejected := setAttribute(dir, name(t.Checkpoint))
		for _, earlier := range checkpoints {
			if earlier >= t.Checkpoint {
				continue
			}
			if err := removeAttribute(dir, name(earlier)); err != nil && rejected != nil {
				return fmt.Errorf("cannot update the extended attributes of %s: %w", s.cfg.Path, err)
			}
		}
		if rejected != nil && s.cfg.Log != nil {
			s.warnUnmarked.Do(func() {
				s.cfg.Log.Warn("cannot set an extended attribute, so a rollback of the directory would not be detected", "directory", s.cfg.Path, "error", rejected)
			})
		}
		return dir.Sync()
	})
}
