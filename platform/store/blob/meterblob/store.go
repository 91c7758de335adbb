// Package meterblob counts and times what is asked of a store. It must not know
// who wants the numbers.
package meterblob

import (
	"context"
	"errors"
	"io"
	"iter"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/store/blob"
)

// Bounds are upper ends of the classes of times, in seconds: from a folder to a
// bucket that is overrun.
var Bounds = [...]float64{0.001, 0.005, 0.02, 0.1, 0.5, 2, 10, 60}

// The operations.
const (
	put = iota
	get
	stat
	list
	remove
	operations
)

var names = [operations]string{"put", "get", "stat", "list", "delete"}

// Numbers are those of one operation since the store was opened.
type Numbers struct {
	Operation string
	Count     uint64
	Errors    uint64 // without those that say that there is, or is not, such an object
	Bytes     uint64 // that went to the store or came from it
	Seconds   float64
	Within    [len(Bounds)]uint64 // how many took no longer than each of Bounds
}

// Store is a blob.Store that counts. A Get lasts until its first byte can be read,
// a List until its last name.
type Store struct {
	inner  blob.Store
	meters [operations]meter
}

var _ blob.Store = (*Store)(nil)

// New counts what is asked of a store.
func New(inner blob.Store) *Store { return &Store{inner: inner} }

// Numbers gives all operations.
func (s *Store) Numbers() []Numbers {
	out := make([]Numbers, operations)
	for i := range s.meters {
		m := &s.meters[i]
		n := Numbers{Operation: names[i], Errors: m.errors.Load(), Bytes: m.bytes.Load(), Seconds: time.Duration(m.nanos.Load()).Seconds()}
		for class := range m.classes {
			n.Count += m.classes[class].Load()
			if class < len(Bounds) {
				n.Within[class] = n.Count
			}
		}
		out[i] = n
	}
	return out
}

type meter struct {
	errors, bytes atomic.Uint64
	nanos         atomic.Int64
	classes       [len(Bounds) + 1]atomic.Uint64
}

func (m *meter) done(begin time.Time, err error) {
	took := time.Since(begin)
	class := 0
	for class < len(Bounds) && took.Seconds() > Bounds[class] {
		class++
	}
	m.classes[class].Add(1)
	m.nanos.Add(int64(took))
	m.failed(err)
}

func (m *meter) failed(err error) {
	if err != nil && !errors.Is(err, blob.ErrNotFound) && !errors.Is(err, blob.ErrExists) && !errors.Is(err, context.Canceled) {
		m.errors.Add(1)
	}
}

// Put implements blob.Store.
func (s *Store) Put(ctx context.Context, name string, r io.Reader) (blob.Info, error) {
	m, begin := &s.meters[put], time.Now()
	info, err := s.inner.Put(ctx, name, r)
	m.done(begin, err)
	m.bytes.Add(uint64(info.SizeBytes))
	return info, err
}

// OpenRandom implements blob.RandomOpener. Reads of local files are not requests, and are not counted.
func (s *Store) OpenRandom(name string) blob.RandomReader {
	if local, ok := s.inner.(blob.RandomOpener); ok {
		return local.OpenRandom(name)
	}
	return blob.RangeRequests{Store: s, Name: name}
}

// Get implements blob.Store.
func (s *Store) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	m, begin := &s.meters[get], time.Now()
	r, err := s.inner.Get(ctx, name, offset, length)
	m.done(begin, err)
	if err != nil {
		return nil, err
	}
	return &body{r, m}, nil
}

type body struct {
	io.ReadCloser
	meter *meter
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.meter.bytes.Add(uint64(n))
	if err != io.EOF { //nolint:errorlint // io.Reader's own
		b.meter.failed(err)
	}
	return n, err
}

// Stat implements blob.Store.
func (s *Store) Stat(ctx context.Context, name string) (blob.Info, error) {
	begin := time.Now()
	info, err := s.inner.Stat(ctx, name)
	s.meters[stat].done(begin, err)
	return info, err
}

// List implements blob.Store.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[blob.Info, error] {
	return func(yield func(blob.Info, error) bool) {
		begin := time.Now()
		var last error
		defer func() { s.meters[list].done(begin, last) }()
		for info, err := range s.inner.List(ctx, prefix) {
			last = err
			if !yield(info, err) {
				return
			}
		}
	}
}

// Delete implements blob.Store.
func (s *Store) Delete(ctx context.Context, name string) error {
	begin := time.Now()
	err := s.inner.Delete(ctx, name)
	s.meters[remove].done(begin, err)
	return err
}

// Close closes the store behind.
func (s *Store) Close() error { return s.inner.Close() }
