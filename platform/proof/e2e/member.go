package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"
)

// Member is a process of a cluster, which lives several times.
type Member struct {
	Name    string
	Binary  string
	Args    []string
	Env     []string // of every life
	Log     string   // file that all its lives write to
	Address string   // its host
	On      []string // command that runs another on its host; empty: this machine's
	Dir     string   // its working directory; empty: that of this process
	process *Process
	stopped bool // by SIGSTOP
}

// Start begins a life. With ErrDied it ended before it was ready.
func (m *Member) Start(ctx context.Context, env ...string) error {
	log, err := os.OpenFile(m.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close() // the child has its own
	fmt.Fprintf(log, "--- start %s %v %v\n", time.Now().UTC().Format("15:04:05.000"), m.Args, env)
	line := append(append(slices.Clone(m.On), m.Binary), m.Args...)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Dir = m.Dir
	cmd.Env = append(append(os.Environ(), m.Env...), env...)
	p, err := launch(ctx, cmd, log)
	m.process, m.stopped = p, false
	if err != nil {
		return fmt.Errorf("start %s: %w", m.Name, err)
	}
	return nil
}

// Up tells whether it lives.
func (m *Member) Up() bool {
	if m.process == nil {
		return false
	}
	select {
	case <-m.process.Ended():
		return false
	default:
		return true
	}
}

// PID is its process; 0 if there is none.
func (m *Member) PID() int {
	if m.process == nil {
		return 0
	}
	return m.process.PID()
}

// Flag is the value of one of its flags; empty if it has no such flag.
func (m *Member) Flag(name string) string {
	if i := slices.Index(m.Args, name); i >= 0 && i+1 < len(m.Args) {
		return m.Args[i+1]
	}
	return ""
}

// Kill ends it as kill -9 does.
func (m *Member) Kill() {
	if m.process != nil {
		m.process.Kill()
	}
}

// Suspend stops it as Ctrl-Z does, and Continue lets it go on.
func (m *Member) Suspend() error {
	m.stopped = true
	return m.process.Signal(syscall.SIGSTOP)
}

// Continue lets a suspended process go on.
func (m *Member) Continue() error {
	if !m.stopped || !m.Up() {
		return nil
	}
	m.stopped = false
	return m.process.Signal(syscall.SIGCONT)
}

// Stop ends it in order.
func (m *Member) Stop() error {
	if err := m.Continue(); err != nil {
		return err
	}
	if err := m.process.Stop(); err != nil {
		return fmt.Errorf("stop %s: %w; see %s", m.Name, err, m.Log)
	}
	return nil
}
