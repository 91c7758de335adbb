package wasmhost

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"weak"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/experimental"

	"github.com/weirstream/weir/wasmhost/rewrite"
	"github.com/weirstream/weir/wasmhost/sourcelines"
)

// Host compiles modules and owns their machine code. It is safe for use by
// several goroutines.
type Host struct {
	options Options
	policy  rewrite.Policy

	mu      sync.Mutex // guards what follows
	modules map[Digest]*compilation
	closed  bool

	images *images
}

// Digest names a module: SHA-256 of the bytes that were uploaded.
type Digest [sha256.Size]byte

func (d Digest) String() string { return hex.EncodeToString(d[:]) }

// compilation is a module in the making: whoever comes second waits for the first. What
// nobody uses any more goes, with its machine code, when the garbage is collected.
type compilation struct {
	done   chan struct{} // closed when module or err is set
	module weak.Pointer[Module]
	err    error
}

// NewHost makes a host.
func NewHost(ctx context.Context, options Options) (*Host, error) {
	if err := options.Validate(); err != nil {
		return nil, err
	}
	if options.MemoryPages == 0 {
		options.MemoryPages = DefaultMemoryPages
	}
	if options.Log == nil {
		options.Log = slog.New(slog.DiscardHandler)
	}
	if options.CacheDir != "" {
		var err error
		if options.CacheDir, err = openCodeFolders(options.CacheDir); err != nil {
			return nil, err
		}
	}
	h := &Host{options: options, policy: policy(), modules: map[Digest]*compilation{}, images: newImages()}
	// Without a module, so that what the engine cannot do here is said at once.
	e, err := newEngine(ctx, "", false)
	if err != nil {
		return nil, err
	}
	return h, e.close(ctx)
}

// Close ends all instances and frees all code.
func (h *Host) Close(ctx context.Context) error {
	h.images.close()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	var errs []error
	for _, c := range h.modules {
		select {
		case <-c.done:
			if m := c.module.Value(); m != nil {
				errs = append(errs, m.engine.close(ctx))
			}
		default: // whoever compiles it finds the host closed
		}
	}
	return errors.Join(errs...)
}

// Module is a checked, metered and compiled module.
type Module struct {
	host   *Host
	digest Digest
	engine *engine
	code   wazero.CompiledModule
	report rewrite.Report
	places *sourcelines.Table // nil: the module tells none

	begin beginning
}

// Digest names the module.
func (m *Module) Digest() Digest { return m.digest }

// Report is what the rewriter saw in the module.
func (m *Module) Report() rewrite.Report { return m.report }

// Compile checks and compiles a module, once for as long as anybody has it. A refusal is
// a *rewrite.Error or wraps ErrInvalidModule.
func (h *Host) Compile(ctx context.Context, wasm []byte) (*Module, error) {
	if len(wasm) > MaxModuleBytes {
		return nil, fmt.Errorf("compile module: %w", &rewrite.Error{Kind: rewrite.OverLimit, Offset: -1,
			Msg:  fmt.Sprintf("the module has %d bytes, but the limit is %d", len(wasm), MaxModuleBytes),
			Hint: "strip debug information, and upload large data as an asset"})
	}
	digest := Digest(sha256.Sum256(wasm))
	for {
		h.mu.Lock()
		c, found := h.modules[digest]
		if !found {
			c = &compilation{done: make(chan struct{})}
			h.modules[digest] = c
		}
		h.mu.Unlock()
		if !found {
			return h.first(ctx, c, digest, wasm)
		}
		select {
		case <-c.done:
		case <-ctx.Done():
			return nil, fmt.Errorf("cannot compile module %s: %w", digest, ctx.Err())
		}
		if m := c.module.Value(); m != nil || c.err != nil {
			return m, c.err
		}
		h.drop(digest, c)
	}
}

// first compiles what others may wait for.
func (h *Host) first(ctx context.Context, c *compilation, digest Digest, wasm []byte) (*Module, error) {
	m, err := h.compile(ctx, digest, wasm)
	h.mu.Lock()
	if err == nil && h.closed {
		err = errors.Join(errClosed, m.engine.close(ctx))
	}
	if err == nil {
		c.module = weak.Make(m)
	}
	c.err = err
	h.mu.Unlock()
	if err != nil {
		h.drop(digest, c)
		m = nil
	}
	close(c.done)
	return m, err
}

// drop forgets a compilation, if another has not taken its place.
func (h *Host) drop(digest Digest, c *compilation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.modules[digest] == c {
		delete(h.modules, digest)
	}
}

var errClosed = errors.New("the module host is closed")

func (h *Host) compile(ctx context.Context, digest Digest, wasm []byte) (*Module, error) {
	res, err := rewrite.Rewrite(wasm, h.policy)
	if err != nil {
		return nil, fmt.Errorf("cannot compile module %s: %w", digest, err)
	}
	name := digest.String()
	if h.options.Unmetered {
		if res.Wasm, err = rewrite.Patch(wasm); err != nil {
			return nil, fmt.Errorf("cannot compile module %s: %w", digest, err)
		}
		res.Data, res.Places, name = nil, nil, name+"-unmetered"
	}
	m := &Module{host: h, digest: digest, report: res.Report, places: res.Places, begin: beginning{segments: res.Data}}
	if h.options.CacheDir != "" {
		err := h.buildKept(ctx, m, res.Wasm, moduleFolder(filepath.Join(h.options.CacheDir, name)))
		if err == nil || ctx.Err() != nil {
			return m, err
		}
		// The next try says whether the module is at fault, or the disk.
		defer func() {
			if m.engine != nil {
				h.options.Log.Warn("cannot cache the machine code of a module; it will be recompiled at the next start", "module", digest, "error", err)
			}
		}()
	}
	if err := m.build(ctx, res.Wasm, ""); err != nil {
		return nil, err
	}
	return m, nil
}

// build compiles a module, or reads its code from a folder that has it.
func (m *Module) build(ctx context.Context, wasm []byte, dir string) error {
	e, err := newEngine(ctx, dir, m.places != nil)
	if err != nil {
		return err
	}
	code, err := e.runtime.CompileModule(ctx, wasm)
	if err != nil {
		return errors.Join(fmt.Errorf("cannot compile module %s: %w: %w", m.digest, ErrInvalidModule, err), e.close(ctx))
	}
	m.engine, m.code = e, code
	return nil
}

// Forget frees a module's code. Its instances must be closed.
func (h *Host) Forget(ctx context.Context, m *Module) error {
	h.mu.Lock()
	delete(h.modules, m.digest)
	h.mu.Unlock()
	h.images.forget(m.digest)
	if err := m.engine.close(ctx); err != nil {
		return fmt.Errorf("cannot evict module %s: %w", m.digest, err)
	}
	return nil
}

// withInstance is the context in which all code of an instance runs.
func withInstance(in *Instance) context.Context {
	ctx := context.WithValue(context.Background(), instanceKey{}, in)
	return experimental.WithMemoryAllocator(ctx, &in.memory)
}
