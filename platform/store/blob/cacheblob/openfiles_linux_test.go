package cacheblob

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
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
