package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// handle is a local or remote file that is open for reading.
type handle interface {
	io.ReadSeekCloser
	size() (int64, error)
}

type diskFile struct{ *os.File }

func (f diskFile) size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// key removes the bucket's name from a file name.
func (s *Source) key(name string) string { return strings.TrimPrefix(name, s.cfg.Bucket.Root()) }

func (s *Source) handle(ctx context.Context, name string, size int64) (handle, error) {
	if s.cfg.Bucket == nil {
		f, err := s.cfg.Files.Open(name)
		if err != nil {
			return nil, err
		}
		return diskFile{f}, nil
	}
	if size > 0 && !inHDFS(name) { // in HDFS, Stat fails if the file is still being written
		return &object{ctx: ctx, from: s.cfg.Bucket, info: bucket.File{Key: s.key(name), SizeBytes: size}}, nil
	}
	info, err := s.cfg.Bucket.Stat(ctx, s.key(name))
	if err != nil {
		return nil, err
	}
	return &object{ctx: ctx, from: s.cfg.Bucket, info: info}, nil
}

// object is a file in a bucket.
type object struct {
	ctx  context.Context //nolint:containedctx // the task's: Read has no other way to hear of its end
	from Remote
	info bucket.File
	at   int64
	body io.ReadCloser // nil if no download is in progress
}

func (o *object) size() (int64, error) { return o.info.SizeBytes, nil }

// Read implements io.Reader. Its errors are I/O errors, not errors in the file's content.
func (o *object) Read(p []byte) (int, error) {
	if o.body == nil {
		if o.at >= o.info.SizeBytes {
			return 0, io.EOF
		}
		var err error
		if o.body, err = o.from.Open(o.ctx, o.info.Key, o.at); err != nil {
			o.body = nil
			return 0, o.failed(err)
		}
	}
	n, err := o.body.Read(p)
	o.at += int64(n)
	if err != nil && !errors.Is(err, io.EOF) {
		err = o.failed(err)
	}
	return n, err
}

func (o *object) failed(err error) error {
	return &fs.PathError{Op: "read", Path: o.from.Root() + o.info.Key, Err: err}
}

// Seek implements io.Seeker. It supports only offsets from the start.
func (o *object) Seek(offset int64, whence int) (int64, error) {
	if whence != io.SeekStart {
		return 0, errors.New("objects in object storage support seeking only relative to the start")
	}
	err := o.Close()
	o.at = offset
	return offset, err
}

// Close implements io.Closer.
func (o *object) Close() error {
	if o.body == nil {
		return nil
	}
	err := o.body.Close()
	o.body = nil
	return err
}

// onDisk opens a file for random access. A file in a bucket is downloaded first, because a request per page would be slower.
func (s *Source) onDisk(ctx context.Context, name string) (*os.File, error) {
	if s.cfg.Bucket == nil {
		return s.cfg.Files.Open(name)
	}
	if inHDFS(name) { // this fails if the file is still being written
		if _, err := s.cfg.Bucket.Stat(ctx, s.key(name)); err != nil {
			return nil, err
		}
	}
	from, err := s.cfg.Bucket.Open(ctx, s.key(name), 0)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	to, err := os.CreateTemp("", "weir-object-*")
	if err != nil {
		return nil, fmt.Errorf("cannot download to a temporary file: %w", err)
	}
	_ = os.Remove(to.Name()) // it disappears with the process, on systems that can remove open files
	if _, err = io.Copy(to, from); err == nil {
		_, err = to.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("cannot download to a temporary file: %w", err), to.Close())
	}
	return to, nil
}

// objects lists the files of a bucket.
func (s *Source) objects(ctx context.Context) ([]connector.Split, error) {
	found, err := s.inBucket(ctx, "", anyName, maxFiles+1)
	if err == nil && len(found.names) == 0 {
		err = fmt.Errorf("%w: the path does not exist or matches no files", connector.ErrPermanent)
	}
	if err != nil {
		return nil, fmt.Errorf("file source %s%s: %w", s.cfg.Bucket.Root(), s.cfg.Path, lasting(err))
	}
	return s.splits(found.names)
}
