package file

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/weirstream/weir/platform/record/connector"
)

// hiddenMarkDirectory is the subdirectory with the marks of a local directory that rejects extended attributes, as in NFSv3.
const hiddenMarkDirectory = ".weir_marks"

// localMarks stores a mark in a file only if it cannot use an attribute, which consumers do not see.
type localMarks struct{ attributes, files attributeMarks }

func newLocalMarks(attributes attributeStore, files connector.Files, dir string) localMarks {
	return localMarks{attributeMarks{attributes, dir}, attributeMarks{markFiles{files}, filepath.Join(dir, hiddenMarkDirectory)}}
}

func (m localMarks) read(ctx context.Context, w connector.WriterID) (uint64, error) {
	attribute, err := m.attributes.read(ctx, w)
	if err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return 0, err
	}
	file, err := m.files.read(ctx, w)
	return max(attribute, file), err
}

func (m localMarks) raise(ctx context.Context, w connector.WriterID, checkpoint uint64) error {
	if err := m.attributes.raise(ctx, w, checkpoint); !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return m.files.raise(ctx, w, checkpoint)
}

// markFiles is an attributeStore whose attributes are empty files.
type markFiles struct{ files connector.Files }

func (m markFiles) ListAttributes(_ context.Context, dir string) (names []string, _ error) {
	entries, err := m.files.ReadDir(dir)
	for _, e := range entries {
		names = append(names, e.Name()[1:])
	}
	return names, err
}

func (m markFiles) SetAttribute(_ context.Context, dir, name string) error {
	if _, err := m.files.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		if err := m.files.MkdirAll(dir); err != nil {
			return err
		}
	}
	f, err := m.files.OpenFile(filepath.Join(dir, "."+name), os.O_WRONLY|os.O_CREATE, 0o666)
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), m.files.SyncDir(dir))
}

func (m markFiles) RemoveAttribute(_ context.Context, dir, name string) error {
	return m.files.Remove(filepath.Join(dir, "."+name))
}
