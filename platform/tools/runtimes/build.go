package runtimes

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/weirstream/weir/wasmhost"
)

const (
	platform = runtime.GOOS + "/" + runtime.GOARCH

	maxOutputBytes = 4096         // of a failed build, in the error
	progressPrefix = "progress: " // of the lines in which a build script reports a step
)

// builder holds the directories of one build.
type builder struct {
	downloads string // verified packages, kept between installations
	work      string // unpacked packages and intermediate files
	progress  func(step string)
}

func buildJavaScript(ctx context.Context, b *builder, source, out string) error {
	compiler, err := b.compiler(ctx)
	if err != nil {
		return err
	}
	b.progress("compiling QuickJS, which takes about two minutes")
	env := []string{"ZIG=" + compiler, "WORK=" + filepath.Join(b.work, "objects")}
	return b.run(ctx, env, "sh", "sdk/typescript/base/build.sh", out, source)
}

func buildPython(ctx context.Context, b *builder, source, out string) error {
	python, err := b.python(ctx)
	if err != nil {
		return err
	}
	compiler, err := b.compiler(ctx)
	if err != nil {
		return err
	}
	zones, err := b.unpack(ctx, tzdata)
	if err != nil {
		return err
	}
	zlibSource, err := b.unpack(ctx, zlib)
	if err != nil {
		return err
	}
	b.progress("compiling CPython, which takes about three minutes on two CPUs")
	err = b.run(ctx, []string{"PYTHONHASHSEED=0", "PYTHONHOME=", "PYTHONPATH="}, python, "-S", "sdk/python/base/build.py", "--source", source, "--zlib", zlibSource,
		"--tzdata", filepath.Join(zones, "tzdata"), "--zig", compiler, "--work", "objects", out)
	if err != nil {
		return err
	}
	b.progress("initializing the interpreter")
	wasm, err := os.ReadFile(out)
	if err != nil {
		return err
	}
	if wasm, err = wasmhost.Warm(ctx, wasm, "weir_warm"); err != nil {
		return err
	}
	return os.WriteFile(out, wasm, 0o600)
}

// compiler returns the path of Zig.
func (b *builder) compiler(ctx context.Context) (string, error) {
	d, ok := zig[platform]
	if !ok {
		return "", fmt.Errorf("the runtime cannot be built on %s; copy it from a release", platform)
	}
	dir, err := b.unpack(ctx, d)
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "ziglang", "zig")
	return path, os.Chmod(path, 0o700)
}

// python returns the Python that generates the runtime's bytecode. It prefers the pinned package, because bytecode can
// differ between patch releases. That package does not run on every system, such as Linux without glibc.
func (b *builder) python(ctx context.Context) (string, error) {
	const name = "python" + pythonVersion
	candidates := []string{name, "python3"}
	if d, ok := hostPython[platform]; ok {
		dir, err := b.unpack(ctx, d)
		if err != nil {
			return "", err
		}
		candidates = append([]string{filepath.Join(dir, "bin", name)}, candidates...)
	}
	for _, candidate := range candidates {
		out, err := exec.CommandContext(ctx, candidate, "-IS", "-c", "import sys; assert sys.version.startswith('"+pythonVersion+".'); print(sys.executable)").Output()
		if err == nil {
			return strings.TrimSpace(string(out)), nil
		}
	}
	return "", fmt.Errorf("%s not found in PATH; install it, for example with uv python install %s", name, pythonVersion)
}

func (b *builder) run(ctx context.Context, env []string, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = b.work
	cmd.WaitDelay = time.Second // after a cancellation, a compiler process may still hold the output pipe
	zigCache := filepath.Join(b.work, "zig-cache")
	cmd.Env = append(append(os.Environ(), "ZIG_GLOBAL_CACHE_DIR="+zigCache, "ZIG_LOCAL_CACHE_DIR="+zigCache, "PYTHONUTF8=1"), env...)
	out := &buildOutput{progress: b.progress}
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("compile: %w\n%s%s", err, out.messages, out.line)
	}
	return nil
}

// buildOutput reports the progress lines of a build script, and keeps the end of its other output.
type buildOutput struct {
	progress       func(step string)
	messages, line []byte
}

func (o *buildOutput) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		if o.line = append(o.line, part...); !bytes.HasSuffix(part, []byte("\n")) {
			break
		}
		if step, ok := bytes.CutPrefix(o.line, []byte(progressPrefix)); ok {
			o.progress(string(bytes.TrimSpace(step)))
		} else {
			o.messages = append(o.messages, o.line...)
			o.messages = o.messages[max(0, len(o.messages)-maxOutputBytes):]
		}
		o.line = o.line[:0]
	}
	return len(p), nil
}
