package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// markDirectory contains the marks of all sinks of a bucket. Query engines skip names that start with an underscore.
const markDirectory = "_weir_marks/"

var errNoPlaceForMarks = fmt.Errorf("the sink writes to the root of the bucket, where consumers would read its marks: %w", errors.ErrUnsupported)

// objectMarks stores each mark in an object outside the sink's directory, because a bucket has no attributes.
type objectMarks struct {
	files  *bucket.Files
	dir    string
	atRoot bool // marks are stored even if dir is the root
}

func (o objectMarks) key(w connector.WriterID) string {
	return markDirectory + o.dir + "_" + markName(w)
}

func (o objectMarks) read(ctx context.Context, w connector.WriterID) (uint64, error) {
	if o.dir == "" && !o.atRoot {
		return 0, errNoPlaceForMarks
	}
	return o.files.Counter(ctx, o.key(w))
}

func (o objectMarks) raise(ctx context.Context, w connector.WriterID, checkpoint uint64) error {
	if o.dir == "" && !o.atRoot {
		return errNoPlaceForMarks
	}
	return o.files.RaiseCounter(ctx, o.key(w), checkpoint)
}

// attributeStore is a file system with extended attributes. See hdfs.Files for the methods.
type attributeStore interface {
	ListAttributes(ctx context.Context, dir string) ([]string, error)
	SetAttribute(ctx context.Context, dir, name string) error
	RemoveAttribute(ctx context.Context, dir, name string) error
}

// attributeMarks stores each mark as an extended attribute of the directory, whose name ends in the checkpoint. The
// highest checkpoint counts.
type attributeMarks struct {
	store attributeStore
	dir   string
}

func markPrefix(w connector.WriterID) string { return "user.weir." + markName(w) + "." }

func (a attributeMarks) checkpoints(ctx context.Context, w connector.WriterID) (checkpoints []uint64, err error) {
	names, err := a.store.ListAttributes(ctx, a.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("cannot read the extended attributes of %s: %w", a.dir, err)
	}
	prefix := markPrefix(w)
	for _, name := range names {
		text, ok := strings.CutPrefix(name, prefix)
		if checkpoint, err := strconv.ParseUint(text, 10, 64); ok && err == nil {
			checkpoints = append(checkpoints, checkpoint)
		}
	}
	return checkpoints, nil
}

func (a attributeMarks) read(ctx context.Context, w connector.WriterID) (uint64, error) {
	checkpoints, err := a.checkpoints(ctx, w)
	return slices.Max(append(checkpoints, 0)), err
}

// raise replaces the writer's earlier marks. If the file system rejects the new one, none remains.
func (a attributeMarks) raise(ctx context.Context, w connector.WriterID, checkpoint uint64) error {
	checkpoints, err := a.checkpoints(ctx, w)
	if err != nil {
		return err
	}
	name := func(checkpoint uint64) string { return markPrefix(w) + strconv.FormatUint(checkpoint, 10) }
	removeEarlier := func() (err error) {
		for _, earlier := range checkpoints {
			if earlier < checkpoint {
				err = errors.Join(err, a.store.RemoveAttribute(ctx, a.dir, name(earlier)))
			}
		}
		return err
	}
	switch err = a.store.SetAttribute(ctx, a.dir, name(checkpoint)); {
	case err == nil:
		_ = removeEarlier() // a leftover is harmless, and is removed next time
	case errors.Is(err, errors.ErrUnsupported) && len(checkpoints) > 0:
		if err = removeEarlier(); err == nil { // that can make room
			err = a.store.SetAttribute(ctx, a.dir, name(checkpoint))
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot update the extended attributes of %s: %w", a.dir, err)
	}
	return nil
}

// localAttributes is the attributeStore of the local file system.
type localAttributes struct{ files connector.Files }

func (l localAttributes) with(path string, do func(*os.File) error) error {
	dir, err := l.files.Open(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	return do(dir)
}

func (l localAttributes) ListAttributes(_ context.Context, path string) (names []string, err error) {
	err = l.with(path, func(dir *os.File) (err error) {
		if names, err = listAttributes(dir); errors.Is(err, fs.ErrPermission) {
			return fmt.Errorf("%w: %w", errors.ErrUnsupported, err)
		}
		return err
	})
	return names, err
}

func (l localAttributes) SetAttribute(_ context.Context, path, name string) error {
	return l.with(path, func(dir *os.File) error {
		rejected := setAttribute(dir, name)
		if err := dir.Sync(); err != nil || rejected == nil { // also makes earlier removals durable
			return err
		}
		return fmt.Errorf("%w: %w", errors.ErrUnsupported, rejected)
	})
}

func (l localAttributes) RemoveAttribute(_ context.Context, path, name string) error {
	return l.with(path, func(dir *os.File) error { return removeAttribute(dir, name) })
}
