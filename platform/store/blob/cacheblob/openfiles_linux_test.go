package cacheblob

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
)

// openPaths returns the files below a directory that the process has open.
func openPaths(dir string) (paths []string) {
	links, _ := filepath.Glob("/proc/self/fd/*")
	for _, link := range links {
		if path, err := os.Readlink(link); err == nil && strings.HasPrefix(path, dir) {
			paths = append(paths, path)
		}
	}
	return paths
}

func TestOpenChunksAreLimitedAndClosedOnlyAfterTheirReads(t *testing.T) {
	const chunks, limit, page = 8, 3, 100
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	s, seed := open(t, memblob.New(memblob.Options{}), dir, 0), testseed.Next(t)
	s.shelf.limitOpenFiles(limit)
	object := make([]byte, chunks*chunkBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(object)
	put(t, s, "o", object)
	read := func(at int) {
		b, reader, batch := make([]byte, page), s.OpenRandom("o"), blob.Batch{Direct: at%2 == 1}
		defer batch.Reset()
		err := batch.Fill(t.Context(), reader, b, int64(at))
		if batch.Pending() {
			batch.Run()
			err = batch.Fill(t.Context(), reader, b, int64(at))
		}
		if err != nil {
			err = reader.Fill(t.Context(), b, int64(at), true)
		}
		if err != nil || !bytes.Equal(b, object[at:][:page]) {
			t.Errorf("the page at %d is wrong: %v", at, err)
		}
	}
	var readers sync.WaitGroup
	for i := range uint64(8) {
		readers.Go(func() {
			r := rand.New(rand.NewPCG(seed, i))
			for range 2000 {
				if read(r.IntN(len(object) - page)); r.IntN(500) == 0 {
					s.Forget("o")
				}
			}
		})
	}
	readers.Wait()
	for _, end := range []func(){func() { s.Forget("o") }, func() { _ = s.Close() }} {
		want(t, s, "o", object)
		for i := range chunks {
			read(i * chunkBytes)
		}
		if paths := openPaths(dir); len(paths) != limit {
			t.Errorf("open files: %v, expected %d", paths, limit)
		}
		if end(); len(openPaths(dir)) > 0 {
			t.Errorf("still open: %v", openPaths(dir))
		}
	}
}

func TestChunksThatPointReadsKeepUsingAreNotEvicted(t *testing.T) {
	const room, hot = 12, 4
	s, r := open(t, memblob.New(memblob.Options{}), t.TempDir(), room*(chunkBytes+headBytes)), rand.New(rand.NewPCG(testseed.Next(t), 0))
	put(t, s, "hot", content(0, hot*chunkBytes-1))
	reader := s.OpenRandom("hot")
	for round := range 40 {
		for _, chunk := range r.Perm(hot) {
			if err := reader.Fill(t.Context(), make([]byte, 1), int64(chunk*chunkBytes), false); errors.Is(err, blob.ErrNotCached) {
				t.Fatalf("round %d: chunk %d was evicted", round, chunk)
			}
		}
		put(t, s, strconv.Itoa(round), content(round, 1+r.IntN(2*chunkBytes-1)))
	}
	if _, evicted := s.shelf.numbers(); evicted == 0 {
		t.Error("no chunk was evicted")
	}
}
