// Package redistest runs a real server for tests: Redis as the system has it, on a port and in a
// folder of its own. It must not know who tests what with it.
package redistest

import (
	"context"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// Password is that of everybody who names no user.
const Password = "5ecret"

// Server is one.
type Server struct{ *connectortest.Process }

var shared = connectortest.Real[*Server]{Create: func() (*Server, string) { return create() }, End: func(s *Server) { s.End() }}

// Shared gives the server of the test process, which Stop ends. Without Redis the test is skipped,
// but under CI it fails.
func Shared(t testing.TB) *Server {
	t.Helper()
	return shared.Shared(t)
}

// Stop ends the shared server, if there is one, and deletes what it holds: TestMain does it.
func Stop() { shared.Stop() }

func create(options ...string) (*Server, string) {
	p, why := connectortest.Begin([]string{"redis-server", "redis-cli"}, nil, func(p *connectortest.Process) *exec.Cmd {
		return exec.Command("redis-server", append([]string{"--port", strconv.Itoa(int(p.Port)), "--bind", "127.0.0.1", "--dir", p.Dir, "--requirepass", Password, "--appendonly", "yes", "--appendfsync", "no", "--save", ""}, options...)...)
	}, func(p *connectortest.Process) error {
		c, err := net.DialTimeout("tcp", p.Address(), time.Second)
		if err != nil {
			return err
		}
		_ = c.Close()
		_, err = ask(context.Background(), p, "PING")
		return err
	})
	return &Server{p}, why
}

func ask(ctx context.Context, p *connectortest.Process, command ...string) (string, error) {
	c := exec.CommandContext(ctx, "redis-cli", append([]string{"-e", "-p", strconv.Itoa(int(p.Port)), "-a", Password, "--no-auth-warning"}, command...)...)
	out, err := c.Output()
	return strings.TrimSuffix(string(out), "\n"), err
}

// Ask runs a command, and gives the lines of the answer.
func (s *Server) Ask(t testing.TB, command ...string) []string {
	t.Helper()
	out, err := ask(t.Context(), s.Process, command...)
	if err != nil {
		t.Fatalf("%q: %v: %s", command, err, out)
	}
	if out == "" {
		return nil
	}
	return strings.Split(out, "\n")
}
