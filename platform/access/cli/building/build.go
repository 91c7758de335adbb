// Package building builds the modules of a project, and knows whether a module is still
// what its source says. It must not know pipelines, nor a server.
package building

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

	"github.com/weirstream/weir/platform/plan/planner/pipelinefile"
)

// killed is how long a build that was killed may hold its output open.
const killed = time.Second

// noSuchCommand is the exit code of a shell that does not find a program.
const noSuchCommand = 127

// ErrNoTools says that what a build needs is not on this machine.
var ErrNoTools = errors.New("the build tool is not installed")

// Module is the file that a build writes.
type Module struct {
	Path    string
	Command string // that builds it; empty: found out from what stands beside it
}

// Buildable tells whether there is something that makes the module.
func (m Module) Buildable() bool {
	if pipelinefile.IsScript(m.Path) {
		return false
	}
	return m.Command != "" || m.beside("build.sh") || m.beside("go.mod") || m.beside("Makefile")
}

func (m Module) dir() string { return filepath.Dir(m.Path) }

func (m Module) beside(name string) bool {
	_, err := os.Stat(filepath.Join(m.dir(), name))
	return err == nil
}

// Build makes the module by its command, else by build.sh, the go command or make in its
// folder, and notes what it was made of.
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
	// What a shell has started must not write the module after its time.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = killed
	before, _, beforeErr := m.source()
	out, err := cmd.CombinedOutput()
	if err != nil {
		var exit *exec.ExitError
		if errors.Is(err, exec.ErrNotFound) || errors.As(err, &exit) && exit.ExitCode() == noSuchCommand {
			err = fmt.Errorf("%w: %w", ErrNoTools, err)
		}
		return fmt.Errorf("build %s: %w\n%s", m.Path, err, told(out))
	}
	// An edit that came during the build may be in the module or not.
	if after, _, err := m.source(); err == nil && beforeErr == nil && after == before {
		m.note(after)
	}
	return nil
}

// Hidden tells whether a file or folder holds nothing that a build reads: what is hidden,
// copies of an editor, packages of npm, what Python, Cargo and Maven have compiled, and the data folder of a server that
// runs in the project, which changes all the time.
func Hidden(path string) bool {
	name := filepath.Base(path)
	if strings.HasPrefix(name, ".") || strings.HasSuffix(name, "~") || name == "node_modules" || name == "__pycache__" {
		return true
	}
	if _, err := os.Stat(filepath.Join(path, "CACHEDIR.TAG")); err == nil { // which Cargo puts there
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
