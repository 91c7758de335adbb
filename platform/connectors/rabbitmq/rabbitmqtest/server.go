// Package rabbitmqtest runs Debian's RabbitMQ server for tests, with its own ports and directory.
package rabbitmqtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/rabbitmq/amqp091-go"

	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// Server is a running server.
type Server struct {
	*connectortest.Process
	names uint16 // the port of the Erlang port mapper, which the server starts
}

var shared = connectortest.Real[*Server]{Create: create, End: func(s *Server) {
	s.End()
	_ = exec.Command("epmd", "-port", strconv.Itoa(int(s.names)), "-kill").Run()
}}

// Shared returns the server of the test process. Without RabbitMQ, the test is skipped, or fails if CI is set.
func Shared(t testing.TB) *Server {
	t.Helper()
	return shared.Shared(t)
}

// Stop stops the shared server, if it was started, and deletes its data. Call it from TestMain.
func Stop() { shared.Stop() }

// MaxMessageSize is the server's size limit for messages, in bytes.
const MaxMessageSize = 20_000

// program is the script that Debian's wrapper in the PATH starts, as another user and with another environment.
const program = "/usr/lib/rabbitmq/bin/rabbitmq-server"

func create() (*Server, string) {
	s := new(Server)
	var why string
	s.Process, why = connectortest.Begin([]string{program, "epmd"}, func(p *connectortest.Process) (err error) {
		if s.names, err = connectortest.FreePort(); err != nil {
			return err
		}
		return os.WriteFile(p.Dir+"/rabbitmq.conf", fmt.Appendf(nil, "max_message_size = %d\n", MaxMessageSize), 0o600)
	}, func(p *connectortest.Process) *exec.Cmd {
		c := exec.Command(program)
		between, err := connectortest.FreePort()
		if err != nil {
			between = p.Port + 1
		}
		c.Env = append(os.Environ(), "HOME="+p.Dir, "RUNNING_UNDER_SYSTEMD=true", "ERL_EPMD_ADDRESS=127.0.0.1", fmt.Sprint("ERL_EPMD_PORT=", s.names), fmt.Sprint("RABBITMQ_DIST_PORT=", between),
			"RABBITMQ_NODE_IP_ADDRESS=127.0.0.1", fmt.Sprint("RABBITMQ_NODE_PORT=", p.Port), fmt.Sprintf("RABBITMQ_NODENAME=weir%d@localhost", p.Port), "RABBITMQ_MNESIA_BASE="+p.Dir, "RABBITMQ_LOG_BASE="+p.Dir, "RABBITMQ_LOGS=-",
			"RABBITMQ_PID_FILE="+p.Dir+"/pid", "RABBITMQ_ENABLED_PLUGINS_FILE="+p.Dir+"/plugins", "RABBITMQ_CONFIG_FILE="+p.Dir+"/rabbitmq.conf")
		return c
	}, func(p *connectortest.Process) error {
		c, err := dial(p)
		if err == nil {
			err = c.Close()
		}
		return err
	})
	return s, why
}

func dial(p *connectortest.Process) (*amqp091.Connection, error) {
	return amqp091.Dial("amqp://guest:guest@" + p.Address() + "/")
}

// URL returns the server's URL.
func (s *Server) URL() string { return "amqp://" + s.Address() }

// SyncDeclarations writes the declared queues to disk. RabbitMQ does that with a delay, so a kill can otherwise lose a
// durable queue.
func (s *Server) SyncDeclarations(t testing.TB) {
	t.Helper()
	c := exec.CommandContext(t.Context(), filepath.Join(filepath.Dir(program), "rabbitmqctl"), "-n", fmt.Sprintf("weir%d@localhost", s.Port), "eval", "ok = mnesia:sync_log().")
	c.Env = append(os.Environ(), "HOME="+s.Dir, "ERL_EPMD_ADDRESS=127.0.0.1", fmt.Sprint("ERL_EPMD_PORT=", s.names))
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("sync the declarations of RabbitMQ: %v: %s", err, out)
	}
}

// Do calls a function with a new channel.
func (s *Server) Do(t testing.TB, do func(*amqp091.Channel) error) {
	t.Helper()
	c, err := dial(s.Process)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	channel, err := c.Channel()
	if err == nil {
		err = do(channel)
	}
	if err != nil {
		t.Fatal(err)
	}
}
