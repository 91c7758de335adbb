package snapshot

import (
	"bytes"
	"context"
	"io"
	"math"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/cacheblob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/state"
)

// noisyNetwork damages one response.
type noisyNetwork struct {
	blob.Store
	left atomic.Int64 // responses up to the damaged one
}

func (s *noisyNetwork) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	body, err := s.Store.Get(ctx, name, offset, length)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	b, err := io.ReadAll(body)
	if s.left.Add(-1) == 0 {
		b = bytes.Repeat([]byte{1}, len(b))
	}
	return io.NopCloser(bytes.NewReader(b)), err
}

func TestNoSingleDamagedResponseIsBlamedOnTheCheckpoint(t *testing.T) {
	entries, ctx := values(8000, 10), t.Context()
	paged, pagedManifest := writeSegments(t, 0, entries, entries[:1500])
	plain, plainManifest := storedInVersion2(t, entries)
	readAll := func(o ReaderOptions) func(blob.Store, *Manifest) error {
		return func(store blob.Store, m *Manifest) error {
			o.Store, o.Operator, o.Groups, o.Cache = store, "op", AllGroups(), NewCache(0)
			r, err := NewReader(ctx, m, o)
			if err != nil {
				return err
			}
			return r.Range(ctx, 0, math.MaxUint64, func(state.Entry) error { return nil })
		}
	}
	reads := []func(blob.Store, *Manifest) error{
		func(store blob.Store, m *Manifest) error { return Verify(ctx, store, m) },
		readAll(ReaderOptions{}),
		readAll(ReaderOptions{Copy: func(b []byte) (blob.RandomReader, error) {
			copies := memblob.New(memblob.Options{})
			_, err := blob.PutBytes(ctx, copies, "copy", b)
			return blob.OpenRandom(copies, "copy"), err
		}}),
	}
	for store, written := range map[blob.Store]*Manifest{paged: pagedManifest, plain: plainManifest} {
		name, digest, err := WriteManifest(ctx, store, written)
		succeed(t, err)
		for i, read := range reads {
			for n, network := int64(1), (&noisyNetwork{Store: store}); network.left.Load() <= 0; n++ {
				network.left.Store(n)
				cache, err := cacheblob.Open(network, t.TempDir(), cacheblob.Options{})
				succeed(t, err)
				m, err := ReadManifest(ctx, cache, name, digest)
				if err == nil {
					err = read(cache, m)
				}
				if err != nil {
					t.Errorf("read %d, response %d: %v", i, n, err)
				}
			}
		}
	}
}
