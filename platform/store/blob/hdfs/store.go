package hdfs

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net"
	"os"
	"path"
	"strings"

	"github.com/weirstream/weir/platform/base/kerberos"
	"github.com/weirstream/weir/platform/store/blob"
)

// The object a/b is the file a/b@/data. The client's rename overwrites a file but not a directory with entries, so
// renaming a directory is the only way to create an object both atomically and exclusively.
const (
	objectSuffix = "@" // not valid in an object's name
	dataFile     = "/data"
	uploadDir    = ".uploads/"
)

// renameAttempts limits how often Put recreates a parent directory that a concurrent Delete has removed.
const renameAttempts = 10

// Store is a blob.Store in an HDFS directory. Like a bucket, it accepts a name that is a directory of another name.
type Store struct {
	cluster
	dir string // absolute, with a final slash
}

// OpenStore opens the store at an HDFS URL. It makes no request.
func OpenStore(url string) (*Store, error) {
	a, err := ParseAddress(url)
	if err != nil {
		return nil, err
	}
	dir := strings.Trim(a.Path, "/")
	if err := blob.CheckName(dir); err != nil {
		return nil, fmt.Errorf("open %s: invalid directory: %w", url, err)
	}
	a.Kerberos = DefaultKerberos(a)
	a.Kerberos.Login = &kerberos.Login{Identity: kerberos.ProcessIdentity(os.Getenv), Dial: new(net.Dialer).DialContext, CrossRealm: true}
	c, err := newCluster(a, nil)
	return &Store{c, "/" + dir + "/"}, err
}

func (s *Store) object(name string) string { return s.dir + name + objectSuffix }

// withObject runs an operation on an object.
func (s *Store) withObject(ctx context.Context, verb, name string, operation func(*session) error) error {
	if err := blob.CheckName(name); err != nil {
		return err
	}
	if err := s.do(ctx, operation); err != nil {
		return fmt.Errorf("%s object %s: %w", verb, name, err)
	}
	return nil
}

// Put writes an object that does not exist yet.
func (s *Store) Put(ctx context.Context, name string, r io.Reader) (blob.Info, error) {
	info := blob.Info{Name: name}
	err := s.withObject(ctx, "put", name, func(c *session) (err error) {
		upload := s.dir + uploadDir + rand.Text()
		if err := c.MkdirAll(upload, storeDirMode); err != nil {
			return err
		}
		if info.SizeBytes, err = c.write(upload+dataFile, r); err == nil {
			err = s.place(c, upload, name)
		}
		if err != nil {
			_ = c.RemoveAll(upload) // a leftover upload is not an object
		}
		return err
	})
	return info, err
}

func (s *Store) place(c *session, upload, name string) (err error) {
	for range renameAttempts {
		if err = c.MkdirAll(path.Dir(s.object(name)), storeDirMode); err != nil {
			return err
		}
		if err = c.Rename(upload, s.object(name)); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	if err != nil {
		_, uploadErr := c.Stat(upload)
		if _, objectErr := c.Stat(s.object(name)); objectErr == nil && uploadErr == nil {
			return blob.ErrExists
		}
	}
	return err
}

// Get opens a range of an object.
func (s *Store) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if err := blob.CheckName(name); err != nil {
		return nil, err
	}
	r, err := s.open(ctx, s.object(name)+dataFile, offset, length)
	if err != nil {
		return nil, fmt.Errorf("get object %s: %w", name, err)
	}
	return r, nil
}

// Stat describes an object.
func (s *Store) Stat(ctx context.Context, name string) (info blob.Info, err error) {
	err = s.withObject(ctx, "stat", name, func(c *session) (err error) {
		info, err = s.stat(c, name)
		return err
	})
	return info, err
}

func (s *Store) stat(c *session, name string) (blob.Info, error) {
	file, err := c.Stat(s.object(name) + dataFile)
	if err != nil {
		return blob.Info{}, err
	}
	return blob.Info{Name: name, SizeBytes: file.Size()}, nil
}

// List yields the objects under a prefix in order of their names.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[blob.Info, error] {
	return func(yield func(blob.Info, error) bool) {
		err := s.do(ctx, func(c *session) (statErr error) {
			_, err := c.walk(s.dir, dirOf(prefix), prefix, entryName, func(name string, _ fs.FileInfo) bool {
				info, err := s.stat(c, name)
				if errors.Is(err, fs.ErrNotExist) {
					return true // it was deleted concurrently
				}
				statErr = err
				return err == nil && yield(info, nil)
			})
			return errors.Join(err, statErr)
		})
		if err != nil {
			yield(blob.Info{}, fmt.Errorf("list objects under %q: %w", prefix, err))
		}
	}
}

func entryName(e fs.FileInfo) string {
	name, isObject := strings.CutSuffix(e.Name(), objectSuffix)
	switch {
	case !e.IsDir() || blob.CheckName(name) != nil:
		return ""
	case isObject:
		return name
	}
	return name + "/"
}

// Delete removes an object, and the directories that this leaves empty.
func (s *Store) Delete(ctx context.Context, name string) error {
	return s.withObject(ctx, "delete", name, func(c *session) error {
		if err := c.RemoveAll(s.object(name)); err != nil {
			return err
		}
		for dir := path.Dir(name); dir != "." && c.Remove(s.dir+dir) == nil; {
			dir = path.Dir(dir)
		}
		return nil
	})
}

// Close does nothing, because each operation closes its own connections.
func (*Store) Close() error { return nil }
