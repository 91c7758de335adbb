package cacheblob

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"sync"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/blob/meterblob"
)

func TestRandomReadsReturnTheObjectWhileTheCacheIsResized(t *testing.T) {
	seed, inner, dir := testseed.Next(t), memblob.New(memblob.Options{}), t.TempDir()
	object := make([]byte, 12*chunkBytes+7)
	_, _ = rand.NewChaCha8([32]byte{}).Read(object)
	_, putErr := blob.PutBytes(t.Context(), inner, "o", object)
	s, err := Open(inner, dir, Options{MaxBytes: MinMaxBytes})
	if err = errors.Join(putErr, err); err != nil {
		t.Fatal(err)
	}
	if err := s.OpenRandom("o").Fill(t.Context(), make([]byte, 1), 0, false); !errors.Is(err, blob.ErrNotCached) {
		t.Errorf("a read that must not wait, from an empty cache: %v", err)
	}
	var readers sync.WaitGroup
	for i := range uint64(3 * maxRandomFetches) {
		readers.Go(func() {
			r := rand.New(rand.NewPCG(seed, i))
			ctx := t.Context()
			if i%2 == 0 {
				ctx = blob.Clustered(ctx)
			}
			for range 30 {
				b := make([]byte, 1+r.IntN(2*chunkBytes))
				at := r.IntN(len(object) - len(b) + 1)
				if err := s.OpenRandom("o").Fill(ctx, b, int64(at), true); err != nil || !bytes.Equal(b, object[at:][:len(b)]) {
					t.Errorf("%d bytes at %d are wrong: %v", len(b), at, err)
				}
				s.Resize(r.Int64N(int64(len(object))))
			}
		})
	}
	readers.Wait()

	s.Resize(DefaultMaxBytes)
	warmErr := s.Warm(t.Context(), "o", 0, int64(len(object)))
	s, err = Open(memblob.New(memblob.Options{}), dir, Options{MaxBytes: MinMaxBytes, Elastic: true})
	if err = errors.Join(warmErr, err); err != nil {
		t.Fatal(err)
	}
	b := make([]byte, len(object))
	if err := s.OpenRandom("o").Fill(t.Context(), b, 0, true); err != nil || !bytes.Equal(b, object) {
		t.Errorf("a cache that had grown lost chunks at a restart: %v", err)
	}
	if s.Resize(MinMaxBytes); s.Numbers().Bytes > MinMaxBytes {
		t.Errorf("%d bytes remain after shrinking to %d", s.Numbers().Bytes, MinMaxBytes)
	}
}

func TestAThrashingCacheDownloadsLittleMoreThanIsRead(t *testing.T) {
	const size, reads, page = 100 * chunkBytes, 2000, 4 << 10
	inner, r := meterblob.New(memblob.New(memblob.Options{})), rand.New(rand.NewPCG(1, 0))
	_, putErr := blob.PutBytes(t.Context(), inner, "o", make([]byte, size))
	s, err := Open(inner, t.TempDir(), Options{MaxBytes: MinMaxBytes})
	for i := 0; i < reads && err == nil; i++ {
		err = s.OpenRandom("o").Fill(t.Context(), make([]byte, page), r.Int64N(size-page), true)
	}
	if gets := inner.Numbers()[1]; errors.Join(putErr, err) != nil || gets.Bytes > 3*reads*page {
		t.Errorf("reading %d bytes caused %+v, %v", reads*page, gets, errors.Join(putErr, err))
	}
}

func TestAScanOfSmallReadsRequiresFewRequests(t *testing.T) {
	const chunks, page = 100, 4 << 10
	inner, object := meterblob.New(memblob.New(memblob.Options{})), content(1, chunks*chunkBytes-page)
	put(t, inner, "o", object)
	r, b := open(t, inner, t.TempDir(), 0).OpenRandom("o"), make([]byte, page)
	for at := 0; at < len(object); at += page {
		if err := r.Fill(t.Context(), b, int64(at), true); err != nil || !bytes.Equal(b, object[at:][:page]) {
			t.Fatalf("the page at %d is wrong: %v", at, err)
		}
	}
	// The requests have 1, 1, 2, 4 and 8 chunks, and then 16 each.
	if gets := inner.Numbers()[1]; gets.Count != 11 || int(gets.Bytes) != len(object) {
		t.Errorf("scanning %d bytes caused %+v, want 11 requests", len(object), gets)
	}
}

func TestConcurrentClusteredReadsShareTheirRequests(t *testing.T) {
	const clusters, page = 10, 4 << 10
	inner, object, dir := meterblob.New(memblob.New(memblob.Options{})), content(1, clusters*clusterChunks*chunkBytes-page), t.TempDir()
	put(t, inner, "o", object)
	s := open(t, inner, dir, 0)
	var readers sync.WaitGroup
	for at := 0; at < len(object); at += 7 * page {
		readers.Go(func() {
			b := make([]byte, page)
			if err := s.OpenRandom("o").Fill(blob.Clustered(t.Context()), b, int64(at), true); err != nil || !bytes.Equal(b, object[at:][:page]) {
				t.Errorf("the page at %d is wrong: %v", at, err)
			}
		})
	}
	readers.Wait()
	if gets := inner.Numbers()[1]; gets.Count != clusters || int(gets.Bytes) != len(object) {
		t.Errorf("reading %d clusters caused %+v", clusters, gets)
	}
	if got, want := open(t, inner, dir, 0).Numbers().Bytes, s.Numbers().Bytes; got != want {
		t.Errorf("the cache counts %d bytes after a restart, want %d", got, want)
	}
}

func TestAChunkThatIsDroppedWhileItIsReplacedHasAFileOrNoEntry(t *testing.T) {
	s, err := openShelf(t.TempDir(), DefaultMaxBytes)
	if err != nil {
		t.Fatal(err)
	}
	at, c := place{}, newChunk()
	for range 2000 {
		first, firstErr := s.draft(at, c)
		second, err := s.draft(at, c)
		if err = errors.Join(firstErr, err); err != nil {
			t.Fatal(err)
		}
		firstErr = first.keep()
		var dropping sync.WaitGroup
		dropping.Go(func() { s.drop(at) })
		err = second.keep()
		dropping.Wait()
		if _, absent := os.Stat(s.path(at)); errors.Join(firstErr, err) != nil || (s.use(at) != nil) != (absent == nil) {
			t.Fatalf("entry: %v, file: %v, errors: %v, %v", s.use(at), absent, firstErr, err)
		}
	}
}
