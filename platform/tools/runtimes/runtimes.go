// Package runtimes builds the Python and JavaScript runtimes from checksummed packages and stores
// them in the user's cache. Only CLI commands install runtimes; a server never downloads anything.
package runtimes

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/weirstream/weir/sdk"
)

// Runtime is the WebAssembly module that runs the scripts of one language.
type Runtime struct {
	// Name is the language, as in "weir runtime install NAME".
	Name string

	source download // of the interpreter
	build  func(ctx context.Context, b *builder, source, out string) error
}

// The runtimes that Weir can install.
var (
	Python     = Runtime{Name: "python", source: cpython, build: buildPython}
	JavaScript = Runtime{Name: "javascript", source: quickJS, build: buildJavaScript}
)

// ByName returns the runtime of a language. TypeScript uses the JavaScript runtime.
func ByName(name string) (Runtime, bool) {
	switch name {
	case Python.Name:
		return Python, true
	case JavaScript.Name, "typescript":
		return JavaScript, true
	}
	return Runtime{}, false
}

// Path returns the runtime's location in the cache, whether or not it is installed. The path
// depends on the runtime's sources, so versions of Weir with different SDKs do not share a file.
func (r Runtime) Path() (string, error) {
	cache, err := cacheDir()
	if err != nil {
		return "", err
	}
	digest, err := sourcesDigest()
	if err != nil {
		return "", err
	}
	version := sha256.Sum256([]byte(digest + r.source.sha256 + zigVersion + tzdata.sha256 + zlib.sha256))
	return filepath.Join(cache, fmt.Sprintf("%s-%x.wasm", r.Name, version[:8])), nil
}

// Install downloads the sources and the compiler, builds the runtime and returns its path. It
// calls progress at the start of each step. Concurrent and interrupted installations are safe,
// because the runtime is built in a temporary directory and then renamed.
func Install(ctx context.Context, r Runtime, progress func(step string)) (path string, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("cannot install the %s runtime: %w", r.Name, err)
		}
	}()
	if path, err = r.Path(); err != nil {
		return "", err
	}
	b := &builder{downloads: filepath.Join(filepath.Dir(path), "downloads"), progress: progress}
	if err := os.MkdirAll(b.downloads, 0o750); err != nil {
		return "", err
	}
	if b.work, err = os.MkdirTemp(filepath.Dir(path), "build-"); err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.work)) }()

	return path, b.build(ctx, r, path)
}

// Build builds the same runtime as Install, and writes it to out. It keeps the packages and the intermediate files in dir,
// so a later build compiles only what has changed. Concurrent builds require different directories.
func Build(ctx context.Context, r Runtime, dir, out string, progress func(step string)) error {
	work, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	b := &builder{downloads: filepath.Join(work, "downloads"), work: work, progress: progress}
	if err := errors.Join(os.MkdirAll(b.downloads, 0o750), os.RemoveAll(filepath.Join(work, "sdk"))); err != nil {
		return err
	}
	return b.build(ctx, r, out)
}

func (b *builder) build(ctx context.Context, r Runtime, out string) error {
	if err := os.CopyFS(filepath.Join(b.work, "sdk"), sdk.RuntimeSources); err != nil {
		return err
	}
	source, err := b.unpack(ctx, r.source)
	if err != nil {
		return err
	}
	draft := filepath.Join(b.work, "runtime.wasm")
	if err := r.build(ctx, b, source, draft); err != nil {
		return err
	}
	return os.Rename(draft, out)
}

func cacheDir() (string, error) {
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("cannot locate the cache directory: %w", err)
	}
	return filepath.Join(dir, "weir", "runtimes"), nil
}

var sourcesDigest = sync.OnceValues(func() (string, error) {
	h := sha256.New()
	err := fs.WalkDir(sdk.RuntimeSources, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := sdk.RuntimeSources.ReadFile(name)
		fmt.Fprintf(h, "%s %d\n%s", name, len(data), data)
		return err
	})
	return string(h.Sum(nil)), err
})
