package connectortest

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/weirstream/weir/platform/base/testport"
)

// StartTimeout is the timeout for starting a server, generous enough for a slow machine.
const StartTimeout = 5 * time.Minute

// Process is a locally installed server with its own port and directory.
type Process struct {
	Dir  string
	Port uint16

	start func() *exec.Cmd
	ready func() error
	cmd   *exec.Cmd
	ended <-chan struct{}
}

// Begin creates the directory, calls prepare, runs the command that start returns, and waits until ready succeeds. The
// programs in find must be installed.
func Begin(find []string, prepare func(*Process) error, start func(*Process) *exec.Cmd, ready func(*Process) error) (p *Process, why string) {
	for _, program := range find {
		if _, err := exec.LookPath(program); err != nil {
			return nil, program + " is missing (go tool task tools installs it)"
		}
	}
	dir, err := os.MkdirTemp("", "weir-"+filepath.Base(find[0])+"-")
	if err != nil {
		return nil, err.Error()
	}
	p = &Process{Dir: dir}
	p.start, p.ready = func() *exec.Cmd { return start(p) }, func() error { return ready(p) }
	if p.Port, err = FreePort(); err == nil && prepare != nil {
		err = prepare(p)
	}
	if err == nil {
		err = p.Start()
	}
	if err != nil {
		_ = os.RemoveAll(dir)
		return nil, err.Error()
	}
	return p, ""
}

// FreePort returns an unused port that no other test receives while this process runs.
func FreePort() (uint16, error) { return testport.Reserve() }

// Address returns the server's listen address.
func (p *Process) Address() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(int(p.Port))) }

// Start starts the server. After Kill, it restarts the server with the same port and data.
func (p *Process) Start() error {
	log, err := os.Create(filepath.Join(p.Dir, "server.log"))
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	p.cmd = p.start()
	p.cmd.Stdout, p.cmd.Stderr = log, log
	if p.ended, err = Launch(p.cmd); err != nil {
		return err
	}
	for deadline := time.Now().Add(StartTimeout); ; {
		if err = p.ready(); err == nil {
			return nil
		}
		select {
		case <-p.ended:
		case <-time.After(20 * time.Millisecond):
			if time.Now().Before(deadline) {
				continue
			}
			p.Kill()
		}
		text, _ := os.ReadFile(log.Name())
		return errors.Join(fmt.Errorf("%s failed to start: %w", filepath.Base(p.cmd.Path), err), errors.New(string(text)))
	}
}

// Kill stops the server abruptly, like a crash.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill()
	<-p.ended
}

// End stops the server and deletes its data.
func (p *Process) End() {
	p.Kill()
	_ = os.RemoveAll(p.Dir)
}
