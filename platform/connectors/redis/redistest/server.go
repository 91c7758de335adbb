// Package redistest runs the installed Redis server for tests, with its own port and directory.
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

// Password is the password of the default user.
const Password = "5ecret"

// Server is a running server.
type Server struct{ *connectortest.Process }

var shared = connectortest.Real[*Server]{Create: func() (*Server, string) { return create() }, End: func(s *Server) { s.End() }}

// Shared returns the server of the test process. Without Redis, the test is skipped, or fails if CI is set.
func Shared(t testing.TB) *Server {
	t.Helper()
	return shared.Shared(t)
}

// Stop stops the shared server, if it was started, and deletes its data. Call it from TestMain.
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

// Ask runs a command and returns the lines of the reply.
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
