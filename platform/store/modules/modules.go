// Package modules keeps uploaded Wasm modules: checked, described and compiled
// once, found again by digest. It must not know pipelines or tasks.
package modules

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"weak"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/modules/bundle"
	"github.com/weirstream/weir/platform/store/modules/onnx"
	"github.com/weirstream/weir/wasmhost"
)

// MaxCompiled bounds the modules that are kept compiled in memory without being used;
// the machine code of others is read from the cache on disk when they are needed.
const MaxCompiled = 256

// ErrRefused is wrapped by every refusal of an upload.
var ErrRefused = errors.New("module rejected")

// Digest names a module by its content.
type Digest [sha256.Size]byte

func (d Digest) String() string { return fmt.Sprintf("%x", d[:]) }

// Store checks, keeps and gives modules.
type Store struct {
	// Memory limits the instances that Push starts. It can be nil, and must be set before the first push.
	Memory *memory.Account

	host    *wasmhost.Host
	blobs   blob.Store
	parsing chan struct{} // see parseModel

	mu       sync.Mutex // guards what follows
	compiled map[string]*entry
	models   map[string]weak.Pointer[onnx.Model]
	asked    uint64 // how often for a module
}

type entry struct {
	used     uint64 // Store.asked, when it was last asked for
	once     sync.Once
	module   *wasmhost.Module
	manifest *manifest.Manifest
	err      error
}

// New makes a store.
func New(host *wasmhost.Host, blobs blob.Store) *Store {
	return &Store{host: host, blobs: blobs, parsing: make(chan struct{}, 1), compiled: map[string]*entry{}, models: map[string]weak.Pointer[onnx.Model]{}}
}

// Pushed is what an upload came to.
type Pushed struct {
	Digest         Digest
	ManifestDigest Digest
	Manifest       *manifest.Manifest
	SizeBytes      int64 // with assets
	Warnings       []string
}

// Push checks a module, asks it twice what it is, and keeps it with its assets
// and its manifest. The digest is that of the whole; the same bytes give the same
// result without a second copy.
func (s *Store) Push(ctx context.Context, wasm []byte, assets ...frame.Asset) (Pushed, error) {
	if onnx.Is(wasm) {
		return s.pushModel(ctx, wasm, assets)
	}
	if bytes.HasPrefix(wasm, []byte("version https://git-lfs")) {
		return Pushed{}, fmt.Errorf("%w: the file is a Git LFS pointer; run git lfs pull to get its contents", ErrRefused)
	}
	if isProcess(wasm) {
		return s.pushProcess(ctx, wasm, assets)
	}
	whole, err := bundle.Encode(wasm, assets)
	if err != nil {
		return Pushed{}, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	out := Pushed{Digest: sha256.Sum256(whole), SizeBytes: int64(len(whole))}
	module, err := s.host.Compile(ctx, wasm)
	if err != nil {
		return out, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	text, memoryBytes, err := s.describe(ctx, module, assets)
	if err != nil {
		return out, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	if out.Manifest, err = manifest.Parse(text); err != nil {
		if own := (*manifest.RefusalError)(nil); errors.As(err, &own) {
			return out, fmt.Errorf("%w: %s", ErrRefused, own.Reason) // such as the line of a script
		}
		return out, fmt.Errorf("%w: invalid manifest: %w", ErrRefused, err)
	}
	if out.Manifest.Model != nil || out.Manifest.Process != nil {
		return out, fmt.Errorf("%w: invalid manifest: a WebAssembly module cannot declare a model or a process", ErrRefused)
	}
	if err := s.checkModels(ctx, out.Manifest, assets); err != nil {
		return out, err
	}
	if memoryBytes > defaultMemoryBytes {
		out.Warnings = append(out.Warnings, fmt.Sprintf("the module uses %d MiB of memory when it starts; set memory_mib to more than that for its functions", memoryBytes>>20))
	}
	if module.Report().CopiesByLoop {
		out.Warnings = append(out.Warnings, "the module copies memory byte by byte; build it with bulk memory (clang: -mbulk-memory) to make it faster")
	}
	out.ManifestDigest = sha256.Sum256(text)
	if err := blob.PutContent(ctx, s.blobs, name(out.Digest.String()), whole); err != nil {
		return out, fmt.Errorf("store module: %w", err)
	}
	if err := s.putManifest(ctx, out.Digest.String(), text); err != nil {
		return out, fmt.Errorf("store manifest: %w", err)
	}
	e := &entry{module: module, manifest: out.Manifest}
	e.once.Do(func() {})
	s.mu.Lock()
	s.keep(out.Digest.String(), e)
	s.mu.Unlock()
	return out, nil
}

// describeRequest writes the container that weir_describe takes.
func describeRequest(assets []frame.Asset) []byte {
	var w frame.ContainerWriter
	params := []byte("{}")
	w.Reset(frame.KindDescribe)
	w.Reserve(abi.DescribeSectionParams, 0, abi.SectionMustUnderstand, len(params))
	for i, a := range assets {
		w.Reserve(abi.DescribeSectionAsset, uint32(i), 0, a.Size())
	}
	request := make([]byte, w.Size())
	w.Begin(request)
	copy(w.Body(0), params)
	for i, a := range assets {
		a.Put(w.Body(1 + i))
	}
	return request
}

// Assets gives what comes with a module; none with most.
func (s *Store) Assets(ctx context.Context, digest string) ([]frame.Asset, error) {
	digest = strings.TrimPrefix(digest, "sha256:")
	_, assets, err := s.bundle(ctx, digest)
	if err != nil {
		return nil, fmt.Errorf("cannot open the assets of module %.12s: %w", digest, err)
	}
	return assets, nil
}

// Module returns a compiled module and its manifest. The module is nil if its functions run in a process.
func (s *Store) Module(ctx context.Context, digest string) (*wasmhost.Module, *manifest.Manifest, error) {
	digest = strings.TrimPrefix(digest, "sha256:")
	for {
		s.mu.Lock()
		e := s.compiled[digest]
		if e == nil {
			e = &entry{}
		}
		s.keep(digest, e)
		s.mu.Unlock()
		mine := false
		e.once.Do(func() {
			mine = true
			e.module, e.manifest, e.err = s.load(ctx, digest)
		})
		if e.err == nil {
			return e.module, e.manifest, nil
		}
		s.mu.Lock()
		if s.compiled[digest] == e {
			delete(s.compiled, digest)
		}
		s.mu.Unlock()
		if !mine && ctx.Err() == nil {
			continue // whoever came first may have given up, or met what has passed since
		}
		return nil, nil, fmt.Errorf("cannot open module %.12s: %w", digest, e.err)
	}
}

// keep has a module at hand from now on, in the place of the one that nobody has asked
// for the longest. The lock is held.
func (s *Store) keep(digest string, e *entry) {
	s.asked++
	e.used = s.asked
	s.compiled[digest] = e
	if len(s.compiled) <= MaxCompiled {
		return
	}
	oldest := digest
	for d, other := range s.compiled {
		if other.used < s.compiled[oldest].used {
			oldest = d
		}
	}
	delete(s.compiled, oldest)
}

func (s *Store) load(ctx context.Context, digest string) (*wasmhost.Module, *manifest.Manifest, error) {
	m, err := s.Manifest(ctx, digest)
	if err != nil || m.Process != nil {
		return nil, m, err
	}
	wasm, _, err := s.bundle(ctx, digest)
	if err != nil {
		return nil, nil, err
	}
	module, err := s.host.Compile(ctx, wasm)
	return module, m, err
}

// bundle reads a module with its assets and holds them against their digest.
func (s *Store) bundle(ctx context.Context, digest string) (wasm []byte, assets []frame.Asset, err error) {
	whole, err := s.get(ctx, name(digest))
	if err != nil {
		return nil, nil, err
	}
	if got := fmt.Sprintf("%x", sha256.Sum256(whole)); got != digest {
		return nil, nil, fmt.Errorf("object %s is corrupt: its digest is %.12s", name(digest), got)
	}
	return bundle.Decode(whole)
}

// Manifest gives a module's manifest without compiling it.
func (s *Store) Manifest(ctx context.Context, digest string) (*manifest.Manifest, error) {
	object := manifestName(strings.TrimPrefix(digest, "sha256:"))
	sealed, err := s.get(ctx, object)
	if err != nil {
		return nil, err
	}
	text, err := unseal(sealed)
	if err != nil {
		return nil, fmt.Errorf("object %s is corrupt: %w", object, err)
	}
	return manifest.Parse(text)
}

// A manifest stands under its module's digest, so it brings its own along:
//
//	| SHA-256 of the text, 64 hex digits | "\n" | text |
func seal(text []byte) []byte { return fmt.Appendf(nil, "%x\n%s", sha256.Sum256(text), text) }

func unseal(sealed []byte) ([]byte, error) {
	sum, text, found := bytes.Cut(sealed, []byte{'\n'})
	if !found || string(sum) != fmt.Sprintf("%x", sha256.Sum256(text)) {
		return nil, errors.New("digest mismatch")
	}
	return text, nil
}

func name(digest string) string         { return "modules/" + digest }
func manifestName(digest string) string { return "manifests/" + digest }

// putManifest keeps an intact manifest that is already stored, because another version may have described the module in
// other words.
func (s *Store) putManifest(ctx context.Context, digest string, text []byte) error {
	return blob.PutVerified(ctx, s.blobs, manifestName(digest), seal(text), func(stored []byte) bool {
		_, err := unseal(stored)
		return err == nil
	})
}

func (s *Store) get(ctx context.Context, name string) ([]byte, error) {
	r, err := s.blobs.Get(ctx, name, 0, -1)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}
