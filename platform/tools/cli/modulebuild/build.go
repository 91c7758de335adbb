// Package modulebuild builds a project's modules and detects whether a module is older than its
// source.
package modulebuild

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// killed is how long a killed build can keep its output open.
const killed = time.Second

// noSuchCommand is the exit code of a shell that cannot find a program.
const noSuchCommand = 127

// ErrToolNotInstalled is returned if the build tool is not installed.
var ErrToolNotInstalled = errors.New("the build tool is not installed")

// Module is the file that a build writes.
type Module struct {
	Path    string
	Command string // the build command; if empty, it is detected from the project's files
}

// Buildable reports whether the module has a build command.
func (m Module) Buildable() bool {
	if pipelinespec.IsScript(m.Path) {
		return false
	}
	return m.Command != "" || m.beside("build.sh") || m.beside("go.mod") || m.beside("Makefile")
}

func (m Module) dir() string { return filepath.Dir(m.Path) }

func (m Module) beside(name string) bool {
	_, err := os.Stat(filepath.Join(m.dir(), name))
	return err == nil
}

// Build builds the module with its command, or else with build.sh, go or make in its directory, and
// records the digest of its sources.
func (m Module) Build(ctx context.Context) error {
	var cmd *exec.Cmd
	switch {
	case m.Command != "":
		cmd = exec.CommandContext(ctx, "sh", "-c", m.Command)
	case m.beside("build.sh"):
		cmd = exec.CommandContext(ctx, "sh", "build.sh")
	case m.beside("go.mod"):
		cmd = exec.CommandContext(ctx, "go", "build", "-buildmode=c-shared", "-ldflags=-s -w", "-o", filepath.Base(m.Path), ".")
		cmd.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	default:
		cmd = exec.CommandContext(ctx, "make", filepath.Base(m.Path))
	}
	cmd.Dir = m.dir()
	// Kill the whole process group, so that a child of the shell cannot write the module later.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = killed
	before, _, beforeErr := m.source()
	out, err := cmd.CombinedOutput()
	if err != nil {
		var exit *exec.ExitError
		if errors.Is(err, exec.ErrNotFound) || errors.As(err, &exit) && exit.ExitCode() == noSuchCommand {
			err = fmt.Errorf("%w: %w", ErrToolNotInstalled, err)
		}
		return fmt.Errorf("build %s: %w\n%s", m.Path, err, told(out))
	}
	// The module may or may not include an edit that was made during the build.
	if after, _, err := m.source(); err == nil && beforeErr == nil && after == before {
		m.note(after)
	}
	return nil
}

// Ignored reports whether a path is irrelevant to a build: hidden files, editor backups, npm
// packages, the output of Python, Cargo and Maven, and the data directory of a server that runs in
// the project.
func Ignored(path string) bool {
	name := filepath.Base(path)
	if strings.HasPrefix(name, ".") || strings.HasSuffix(name, "~") || name == "node_modules" || name == "__pycache__" {
		return true
	}
	if _, err := os.Stat(filepath.Join(path, "CACHEDIR.TAG")); err == nil { // Cargo creates this file
		return true
	}
	if _, err := os.Stat(filepath.Join(filepath.Dir(path), "pom.xml")); err == nil && name == "target" { // Maven's
		return true
	}
	if _, err := os.Stat(filepath.Join(path, "lock")); err != nil {
		return false
	}
	info, err := os.Stat(filepath.Join(path, "cache"))
	return err == nil && info.IsDir()
}
