// Command release builds Weir's release files: archives, Debian and RPM packages, container images,
// the changelog, an SBOM and checksums. It requires only Go and git, and its output is
// reproducible.
package main

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
)

// sums is the file that lists the files of a release. The next release uses it to find the files to delete.
const sums = "SHA256SUMS"

type target struct{ os, arch string }

type options struct {
	root, out string
	// interpreters is the directory with the script interpreters. Missing ones are omitted.
	interpreters string
	targets      []target
	// build builds the program for a target.
	build func(context.Context, source, target) (string, error)
	log   io.Writer
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		stop()
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	root := flag.String("root", ".", "repository root")
	out := flag.String("out", "", "output directory (default: dist in the repository)")
	targets := flag.String("targets", "linux/amd64,linux/arm64,darwin/amd64,darwin/arm64", "target platforms, as OS/ARCH")
	interpreters := flag.String("interpreters", "", "directory that contains the script runtimes python.wasm and javascript.wasm (default: bin in the repository)")
	program := flag.String("program", "", "package this binary instead of building one")
	flag.Parse()
	if flag.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q", flag.Arg(0))
	}
	abs, err := filepath.Abs(*root)
	if err != nil {
		return err
	}
	o := options{root: abs, out: *out, interpreters: *interpreters, log: os.Stdout}
	if o.interpreters == "" {
		o.interpreters = filepath.Join(o.root, "bin")
	}
	if o.out == "" {
		o.out = filepath.Join(o.root, "dist")
	}
	for t := range strings.SplitSeq(*targets, ",") {
		system, arch, ok := strings.Cut(t, "/")
		if !ok || system != "linux" && system != "darwin" {
			return fmt.Errorf("invalid -targets value %q: expected a platform such as linux/amd64", t)
		}
		o.targets = append(o.targets, target{system, arch})
	}
	work, err := os.MkdirTemp("", "weir-release-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	o.build = builder(o.root, work)
	if *program != "" {
		o.build = func(context.Context, source, target) (string, error) { return *program, nil }
	}
	return release(ctx, o)
}

// release builds all release files.
func release(ctx context.Context, o options) error {
	s, err := sourceOf(ctx, o.root)
	if err != nil {
		return err
	}
	fmt.Fprintf(o.log, "weir %s of commit %.12s\n", s.version, s.commit)
	if s.changed {
		fmt.Fprintln(o.log, "warning: the working tree has uncommitted changes, so this release is not reproducible")
	}
	interpreters, err := interpretersIn(o.interpreters, o.log)
	if err != nil {
		return err
	}
	if err := sweep(o.out); err != nil {
		return err
	}
	var programs []string
	for _, t := range o.targets {
		fmt.Fprintf(o.log, "building for %s/%s\n", t.os, t.arch)
		program, err := o.build(ctx, s, t)
		if err != nil {
			return fmt.Errorf("cannot build for %s/%s: %w", t.os, t.arch, err)
		}
		programs = append(programs, program)
	}
	made := []string{"CHANGELOG.md", "THIRD-PARTY.txt", "weir_" + s.version + ".cdx.json"}
	inside, err := insideOf(programs, interpreters)
	if err != nil {
		return err
	}
	p := parts{root: o.root, changes: filepath.Join(o.out, made[0]), notices: filepath.Join(o.out, made[1]), interpreters: interpreters}
	if err := errors.Join(
		create(p.changes, func(w io.Writer) error { return writeChanges(w, o.root, s.commit) }),
		create(p.notices, func(w io.Writer) error { return inside.writeNotices(ctx, w, o.root) }),
		create(filepath.Join(o.out, made[2]), func(w io.Writer) error { return inside.writeBOM(w, o.root, s) }),
	); err != nil {
		return err
	}
	for i, t := range o.targets {
		p.program = programs[i]
		makers := []maker{archive}
		if t.os == "linux" {
			makers = append(makers, debian, redhat, image)
		}
		for _, m := range makers {
			name, write, err := m(s, t, p)
			if err == nil {
				err = create(filepath.Join(o.out, name), write)
			}
			if err != nil {
				return fmt.Errorf("cannot create %s for %s/%s: %w", name, t.os, t.arch, err)
			}
			made = append(made, name)
		}
	}
	return writeSums(o, made)
}

// parts lists the files from which installable artifacts are built.
type parts struct {
	root, program, changes, notices string
	interpreters                    []interpreter
}

// packaged returns the path of a file in platform/packaging/linux.
func (p parts) packaged(name string) string {
	return filepath.Join(p.root, "platform", "packaging", "linux", name)
}

func (p parts) license() string { return filepath.Join(p.root, "LICENSE") }

// A maker returns the name of a file and the function that writes it.
type maker func(source, target, parts) (name string, write func(io.Writer) error, err error)

// builder builds programs into a directory. It ignores the build settings of the environment.
func builder(root, work string) func(context.Context, source, target) (string, error) {
	return func(ctx context.Context, s source, t target) (string, error) {
		program := filepath.Join(work, t.os+"_"+t.arch, "weir")
		// Go detects the commit in some clones but not in linked work trees, which would produce different binaries.
		cmd := exec.CommandContext(ctx, "go", "build", "-tags=grpcnotrace", "-trimpath", "-buildvcs=false",
			"-ldflags=-s -w -X main.version=v"+s.version+" -X main.revision="+s.commit[:12], "-o", program, "./platform/cmd/weir")
		cmd.Dir, cmd.Stderr = root, os.Stderr
		cmd.Env = append(os.Environ(), "GOOS="+t.os, "GOARCH="+t.arch, "CGO_ENABLED=0",
			"GOFLAGS=-trimpath", "GOWORK=off", "GOAMD64=v1", "GOARM64=v8.0")
		return program, cmd.Run()
	}
}

// create writes a file that other users can read.
func create(path string, write func(io.Writer) error) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(f, 1<<20)
	return errors.Join(write(w), w.Flush(), f.Close())
}

// sweep creates the directory, and deletes only the files that the previous release left in it.
func sweep(out string) error {
	if err := os.MkdirAll(out, 0o755); err != nil {
		return err
	}
	list, err := os.ReadFile(filepath.Join(out, sums))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(list)) {
		if _, name, ok := strings.Cut(strings.TrimSpace(line), "  "); ok && filepath.Base(name) == name {
			if err := os.Remove(filepath.Join(out, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	return os.Remove(filepath.Join(out, sums))
}

// writeSums writes what `sha256sum --check` reads.
func writeSums(o options, made []string) error {
	return create(filepath.Join(o.out, sums), func(w io.Writer) error {
		for _, name := range made {
			f, err := os.Open(filepath.Join(o.out, name))
			if err != nil {
				return err
			}
			sum := sha256.New()
			size, err := io.Copy(sum, f)
			if err := errors.Join(err, f.Close()); err != nil {
				return err
			}
			fmt.Fprintf(w, "%x  %s\n", sum.Sum(nil), name)
			fmt.Fprintf(o.log, "%7.1f MB  %s\n", float64(size)/1e6, filepath.Join(o.out, name))
		}
		return nil
	})
}
