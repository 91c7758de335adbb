package runtimes

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
)

// fakeRuntime returns a runtime whose source archive has one file, and whose build copies src/main.c.
func fakeRuntime(t *testing.T, name string) (Runtime, *atomic.Int32) {
	t.Helper()
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", "")
	var archive bytes.Buffer
	compressed := gzip.NewWriter(&archive)
	w := tar.NewWriter(compressed)
	err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: 4})
	_, written := w.Write([]byte("code"))
	if err := errors.Join(err, written, w.Close(), compressed.Close()); err != nil {
		t.Fatal(err)
	}
	requests := new(atomic.Int32)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		_, _ = w.Write(archive.Bytes())
	}))
	t.Cleanup(server.Close)
	source := download{url: server.URL + "/source.tar.gz", sha256: fmt.Sprintf("%x", sha256.Sum256(archive.Bytes())), root: "src"}
	return Runtime{Name: "fake", source: source, build: func(_ context.Context, _ *builder, source, out string) error {
		return os.Rename(filepath.Join(source, "main.c"), out)
	}}, requests
}

// cached lists the files and build directories in the cache.
func cached(t *testing.T) []string {
	t.Helper()
	dir, err := cacheDir()
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, pattern := range []string{"*.wasm", "build-*", "downloads/*"} {
		found, _ := filepath.Glob(filepath.Join(dir, pattern))
		names = append(names, found...)
	}
	return names
}

func TestInstallDownloadsOnceAndReplacesACorruptPackage(t *testing.T) {
	r, requests := fakeRuntime(t, "src/main.c")
	for i, wantRequests := range []int32{1, 1, 2} {
		if i == 2 {
			if err := os.WriteFile(cached(t)[1], []byte("corrupt"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		path, err := Install(t.Context(), r, func(string) {})
		if err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(path)
		if err != nil || string(got) != "code" || requests.Load() != wantRequests || len(cached(t)) != 2 {
			t.Fatalf("installation %d: runtime %q (%v), %d requests, cache %q", i, got, err, requests.Load(), cached(t))
		}
	}
}

func TestInstallRejectsAWrongChecksum(t *testing.T) {
	r, _ := fakeRuntime(t, "src/main.c")
	r.source.sha256 = cpython.sha256
	if _, err := Install(t.Context(), r, func(string) {}); !errors.Is(err, ErrChecksum) || len(cached(t)) != 0 {
		t.Fatalf("error %v, cache %q", err, cached(t))
	}
}

func TestInstallRejectsAPathOutsideTheArchive(t *testing.T) {
	r, _ := fakeRuntime(t, "../../escaped.wasm")
	if _, err := Install(t.Context(), r, func(string) {}); err == nil || len(cached(t)) != 1 {
		t.Fatalf("error %v, cache %q", err, cached(t))
	}
}
