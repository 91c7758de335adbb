// Package tierblob puts a fast log for small, short-lived objects next to a bucket. The name of an object determines
// where it is stored, so an object never moves and a read requires no lookup.
package tierblob

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/store/blob"
)

// RetryAfter is how long writes to the log fail immediately after one has failed.
const RetryAfter = 5 * time.Second

// Log stores whole objects of at most blob.MaxLogBytes, and never evicts them. It is safe for concurrent use.
type Log interface {
	// Prepare creates the log if necessary, and returns an error unless it can accept objects.
	Prepare(ctx context.Context) error
	// Append returns once the object is durable.
	Append(ctx context.Context, name string, data []byte) error
	// Read returns blob.ErrNotFound if the object does not exist.
	Read(ctx context.Context, name string) ([]byte, error)
	// Names returns the names of all objects.
	Names(ctx context.Context) ([]string, error)
	// Delete removes objects. Names that do not exist are ignored.
	Delete(ctx context.Context, names []string) error
}

// Store is a blob.Store that keeps the objects for which blob.InLog is true in a Log. List and Delete apply only to the
// bucket; use Log to manage the other objects.
type Store struct {
	blob.Store
	log   Log
	cache cache

	mu       sync.Mutex // guards the fields below
	prepared bool
	failure  error // the last one since the log was prepared
	failedAt time.Time
}

// New returns a store that consists of a bucket and a log.
func New(bucket blob.Store, log Log) *Store { return &Store{Store: bucket, log: log} }

// Log returns the log.
func (s *Store) Log() Log { return s.log }

// Available reports whether Prepare has succeeded and no write has failed since.
func (s *Store) Available() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.prepared
}

// Err returns the last failure since the log was available, or nil.
func (s *Store) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failure
}

// Prepare makes the log available, or returns the reason why it is not.
func (s *Store) Prepare(ctx context.Context) error {
	if err := s.attempt(ctx, func() error { return s.log.Prepare(ctx) }); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.prepared, s.failure = true, nil
	return nil
}

// attempt runs a write unless one has failed recently, so that an unavailable log does not delay every checkpoint.
func (s *Store) attempt(ctx context.Context, write func() error) error {
	s.mu.Lock()
	failure, failedAt := s.failure, s.failedAt
	s.mu.Unlock()
	if failure != nil && time.Since(failedAt) < RetryAfter {
		return failure
	}
	err := write()
	if err != nil && ctx.Err() == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.prepared, s.failure, s.failedAt = false, err, time.Now()
	}
	return err
}

// Put implements blob.Store. The log does not detect a name that is used twice.
func (s *Store) Put(ctx context.Context, name string, r io.Reader) (blob.Info, error) {
	if !blob.InLog(name) {
		return s.Store.Put(ctx, name, r)
	}
	var data bytes.Buffer
	if _, err := io.Copy(&data, r); err != nil {
		return blob.Info{}, fmt.Errorf("put object %s: %w", name, err)
	}
	err := s.attempt(ctx, func() error {
		if data.Len() > blob.MaxLogBytes {
			return fmt.Errorf("the object is %d bytes long, but the checkpoint log's limit is %d", data.Len(), blob.MaxLogBytes)
		}
		return s.log.Append(ctx, name, data.Bytes())
	})
	if err != nil {
		return blob.Info{}, fmt.Errorf("put object %s: %w", name, err)
	}
	s.cache.put(name, data.Bytes())
	return blob.Info{Name: name, SizeBytes: int64(data.Len())}, nil
}

// Get implements blob.Store.
func (s *Store) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if !blob.InLog(name) {
		return s.Store.Get(ctx, name, offset, length)
	}
	data, err := s.read(ctx, name)
	if err != nil {
		return nil, err
	}
	if length < 0 {
		length = int64(len(data))
	}
	return io.NopCloser(io.NewSectionReader(bytes.NewReader(data), offset, length)), nil
}

// OpenRandom implements blob.RandomOpener.
func (s *Store) OpenRandom(name string) blob.RandomReader {
	if blob.InLog(name) {
		return blob.RangeRequests{Store: s, Name: name}
	}
	return blob.OpenRandom(s.Store, name)
}

// Stat implements blob.Store.
func (s *Store) Stat(ctx context.Context, name string) (blob.Info, error) {
	if !blob.InLog(name) {
		return s.Store.Stat(ctx, name)
	}
	data, err := s.read(ctx, name)
	return blob.Info{Name: name, SizeBytes: int64(len(data))}, err
}

func (s *Store) read(ctx context.Context, name string) ([]byte, error) {
	if data, ok := s.cache.get(name); ok && !blob.IsRefetch(ctx) {
		return data, nil
	}
	data, err := s.log.Read(ctx, name)
	if errors.Is(err, blob.ErrNotFound) {
		return nil, fmt.Errorf("cannot get object %s from the checkpoint log: %w; if NATS has lost data, stop the pipeline and resume it with --from-checkpoint", name, err)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot get object %s from the checkpoint log: %w", name, err)
	}
	s.cache.put(name, data)
	return data, nil
}
