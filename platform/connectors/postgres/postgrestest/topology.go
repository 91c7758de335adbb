package postgrestest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// New starts another server, which stops when the test ends. bin is the directory of its programs, or empty for the installed ones.
func New(t testing.TB, bin string) *Server {
	t.Helper()
	own := connectortest.Real[*Server]{Create: create, End: (*Server).end}
	if bin != "" {
		own.Create = func() (*Server, string) { return createWith(bin) }
	}
	t.Cleanup(own.Stop)
	return own.Shared(t)
}

// Standby starts a streaming replica of the server that uses a physical slot.
func (s *Server) Standby(t testing.TB) *Server {
	t.Helper()
	standby := &Server{bin: s.bin}
	var err error
	if standby.dir, err = os.MkdirTemp("", "weir-postgres-"); err == nil { //nolint:usetesting // the user postgres cannot enter t.TempDir
		standby.Port, err = connectortest.FreePort()
	}
	if err == nil {
		err = give(standby.dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(standby.dir) })
	source := fmt.Sprintf("host=127.0.0.1 port=%d user=%s password=%s dbname=postgres", s.Port, Admin, Password)
	if out, err := connectortest.CombinedOutput(standby.command("pg_basebackup", "-N", "-c", "fast", "-R", "-C", "-S", "standby", "-d", source, "-D", standby.data())); err != nil {
		t.Fatalf("pg_basebackup: %v\n%s", err, out)
	}
	if err := standby.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(standby.Kill)
	return standby
}

// Await waits until a query returns a single row with the given text.
func (s *Server) Await(t testing.TB, sql, want string) {
	t.Helper()
	for deadline := time.Now().Add(Patience); ; time.Sleep(10 * time.Millisecond) {
		got := s.Rows(t, sql)
		if len(got) == 1 && got[0] == want {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: got %q, want %q", sql, got, want)
		}
	}
}

// Pooler starts PgBouncer in transaction mode, with one server session for a user whose password is Password, and returns its
// port. Without PgBouncer the test is skipped, also if CI is set.
func (s *Server) Pooler(t testing.TB, user string) uint16 {
	t.Helper()
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		if program, err = exec.LookPath("/usr/sbin/pgbouncer"); err != nil {
			t.Skip("PgBouncer is not installed")
		}
	}
	port, err := connectortest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	config := filepath.Join(s.dir, fmt.Sprintf("pooler-%d.ini", port))
	text := fmt.Sprintf("[databases]\n%s = host=127.0.0.1 port=%d user=%s password=%s\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = %d\n"+
		"unix_socket_dir =\nauth_type = any\npool_mode = transaction\ndefault_pool_size = 1\nquery_wait_timeout = 20\n", Database, s.Port, user, Password, port)
	if err = os.WriteFile(config, []byte(text), 0o600); err == nil {
		err = give(config)
	}
	c := exec.Command(program, config)
	var ended <-chan struct{}
	if limit(c); err == nil {
		ended, err = connectortest.Launch(c)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = c.Process.Kill()
		<-ended
	})
	for deadline := time.Now().Add(Patience); ; time.Sleep(10 * time.Millisecond) {
		if conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port)); err == nil {
			_ = conn.Close()
			return port
		} else if time.Now().After(deadline) {
			t.Fatalf("PgBouncer does not start: %v", err)
		}
	}
}
