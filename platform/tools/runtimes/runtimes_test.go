package runtimes

import (
	"archive/tar"
	"archive/zip"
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
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// fakeRuntime returns a runtime whose source archive has one file, and whose build copies src/main.c.
func fakeRuntime(t *testing.T, name string) (Runtime, *atomic.Int32) {
	t.Helper()
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", "")
	t.Setenv(MirrorVariable, "")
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
	source := download{urls: []string{server.URL + "/source.tar.gz"}, sha256: fmt.Sprintf("%x", sha256.Sum256(archive.Bytes())), root: "src"}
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

// respond starts a server that gives the same response to every request, and returns its URL.
func respond(t *testing.T, status int, body []byte) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = w.Write(body)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestInstallFallsBackToTheNextSource(t *testing.T) {
	r, requests := fakeRuntime(t, "src/main.c")
	good := r.source.urls[0]
	r.source.urls = []string{respond(t, http.StatusNotFound, nil) + "/source.tar.gz", respond(t, http.StatusOK, []byte("<html>")) + "/other.tgz"}
	_, err := Install(t.Context(), r, func(string) {})
	if !errors.Is(err, ErrChecksum) || !strings.Contains(err.Error(), r.source.urls[0]+": HTTP status 404") || !strings.Contains(err.Error(), MirrorVariable) {
		t.Errorf("without a good source: %v", err)
	}
	r.source.urls = append(r.source.urls, good, good)
	if _, err := Install(t.Context(), r, func(string) {}); err != nil || requests.Load() != 1 {
		t.Errorf("with a good source: %v, %d requests", err, requests.Load())
	}
}

func TestAMirrorReplacesTheOtherSources(t *testing.T) {
	r, requests := fakeRuntime(t, "src/main.c")
	for _, mirror := range []string{strings.Replace(respond(t, http.StatusNotFound, nil), "//", "//user:s3cret@", 1), "user:s3cret@mirror"} {
		t.Setenv(MirrorVariable, mirror)
		if _, err := Install(t.Context(), r, func(string) {}); err == nil || strings.Contains(err.Error(), "s3cret") || requests.Load() != 0 {
			t.Errorf("mirror %s: %v, %d requests to the default source", mirror, err, requests.Load())
		}
	}
	dir := t.TempDir()
	if err := get(t.Context(), r.source.urls[0], filepath.Join(dir, "source.tar.gz")); err != nil {
		t.Fatal(err)
	}
	mirror := httptest.NewServer(http.StripPrefix("/weir", http.FileServer(http.Dir(dir))))
	defer mirror.Close()
	t.Setenv(MirrorVariable, mirror.URL+"/weir/")
	if _, err := Install(t.Context(), r, func(string) {}); err != nil || requests.Load() != 1 {
		t.Errorf("with a complete mirror: %v, %d requests to the default source", err, requests.Load()-1)
	}
}

// condaPackage serves a package that contains one executable file.
func condaPackage(t *testing.T, name, content string) download {
	t.Helper()
	var archive bytes.Buffer
	outer := zip.NewWriter(&archive)
	payload, _ := outer.Create("pkg-test.tar.zst")
	compressed, _ := zstd.NewWriter(payload)
	w := tar.NewWriter(compressed)
	err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(content))})
	_, written := w.Write([]byte(content))
	if err := errors.Join(err, written, w.Close(), compressed.Close(), outer.Close()); err != nil {
		t.Fatal(err)
	}
	return download{urls: []string{respond(t, http.StatusOK, archive.Bytes()) + "/python.conda"}, sha256: fmt.Sprintf("%x", sha256.Sum256(archive.Bytes()))}
}

func TestAnInstalledPythonIsUsedOnlyIfThePinnedOneDoesNotRun(t *testing.T) {
	for system := range zig {
		if _, ok := hostPython[system]; !ok {
			t.Errorf("%s has a compiler, but no Python", system)
		}
	}
	original := hostPython
	defer func() { hostPython = original }()
	t.Setenv(MirrorVariable, "")
	for _, c := range []struct{ pinned, installed, want string }{
		{"echo pinned", "echo installed", "pinned"},
		{"exit 1", "echo installed", "installed"},
		{"exit 1", "exit 1", ""},
	} {
		hostPython = map[string]download{platform: condaPackage(t, "bin/python"+pythonVersion, "#!/bin/sh\n"+c.pinned)}
		dir := t.TempDir()
		t.Setenv("PATH", dir)
		if err := os.WriteFile(filepath.Join(dir, "python3"), []byte("#!/bin/sh\n"+c.installed), 0o700); err != nil {
			t.Fatal(err)
		}
		got, err := (&builder{downloads: t.TempDir(), work: t.TempDir(), progress: func(string) {}}).python(t.Context())
		if got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%+v: got %q, error %v", c, got, err)
		}
	}
}

func TestBuildKeepsItsIntermediateFiles(t *testing.T) {
	r, requests := fakeRuntime(t, "src/main.c")
	r.build = func(ctx context.Context, b *builder, source, out string) error {
		return b.run(ctx, nil, "sh", "-c", `printf + >>"$1/main.c"; cp "$1/main.c" "$2"`, "sh", source, out)
	}
	dir := t.TempDir()
	out := filepath.Join(dir, "out.wasm")
	for _, want := range []string{"code+", "code++"} {
		err := Build(t.Context(), r, filepath.Join(dir, "work"), out, func(string) {})
		if got, _ := os.ReadFile(out); err != nil || string(got) != want || requests.Load() != 1 {
			t.Errorf("got %q, want %q; error %v, %d requests", got, want, err, requests.Load())
		}
	}
}

func TestABuildScriptReportsProgressAndErrorsSeparately(t *testing.T) {
	var steps []string
	b := &builder{work: t.TempDir(), progress: func(step string) { steps = append(steps, step) }}
	err := b.run(t.Context(), nil, "sh", "-c", `printf 'progress: one\nwarning\nprog'; sleep 0.1; printf 'ress: two\nfatal' >&2; exit 1`)
	if !slices.Equal(steps, []string{"one", "two"}) || err == nil || !strings.HasSuffix(err.Error(), "1\nwarning\nfatal") {
		t.Errorf("steps %q, error %v", steps, err)
	}
}
