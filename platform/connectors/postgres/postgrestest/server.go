// Package postgrestest runs the installed PostgreSQL server for tests, with its own port and directory. It does not
// depend on the code under test.
package postgrestest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// Patience is the timeout for starting a server, generous enough for a slow machine.
const Patience = 2 * time.Minute

// The superuser's credentials and the test database. Tests create other users with SQL.
const (
	Admin    = "admin"
	Password = "admin-5ecret"
	Database = "shop"
)

// Server is a running PostgreSQL server.
type Server struct {
	Port uint16

	dir     string // contains all of the server's files
	bin     string
	process *exec.Cmd
	ended   <-chan struct{}
}

var shared = connectortest.Real[*Server]{Create: create, End: (*Server).end}

func (s *Server) end() {
	s.Kill()
	_ = os.RemoveAll(s.dir)
}

// Shared returns the server of the test process. Without PostgreSQL, the test is skipped, or fails if CI is set.
func Shared(t testing.TB) *Server {
	t.Helper()
	return shared.Shared(t)
}

// Stop stops the shared server, if it was started, and deletes its data. Call it from TestMain.
func Stop() { shared.Stop() }

// programs finds the newest installed version. Debian installs it outside the PATH.
func programs() (string, error) {
	if path, err := exec.LookPath("initdb"); err == nil {
		path, err = filepath.EvalSymlinks(path) // not all programs may have a link
		return filepath.Dir(path), err
	}
	found, err := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if err != nil || len(found) == 0 {
		return "", errors.Join(errors.New("PostgreSQL's server is missing (task tools installs it where it can)"), err)
	}
	version := func(path string) int {
		n, _ := strconv.Atoi(filepath.Base(filepath.Dir(filepath.Dir(path))))
		return n
	}
	slices.SortFunc(found, func(a, b string) int { return version(b) - version(a) })
	return filepath.Dir(found[0]), nil
}

func create() (s *Server, why string) {
	bin, err := programs()
	if err != nil {
		return nil, err.Error()
	}
	return createWith(bin)
}

func createWith(bin string) (s *Server, why string) {
	dir, err := os.MkdirTemp("", "weir-postgres-")
	if err != nil {
		return nil, err.Error()
	}
	s = &Server{dir: dir, bin: bin}
	if err := s.initialize(); err != nil {
		_ = os.RemoveAll(dir)
		return nil, err.Error()
	}
	if err := s.Start(); err != nil {
		_ = os.RemoveAll(dir)
		return nil, err.Error()
	}
	if err := s.exec("postgres", "CREATE DATABASE "+Database); err != nil {
		s.Kill()
		_ = os.RemoveAll(dir)
		return nil, err.Error()
	}
	return s, ""
}

func (s *Server) initialize() error {
	secret := filepath.Join(s.dir, "password")
	if err := os.WriteFile(secret, []byte(Password+"\n"), 0o600); err != nil {
		return err
	}
	if err := give(s.dir, secret); err != nil {
		return err
	}
	c := s.command("initdb", "-D", s.data(), "-U", Admin, "--pwfile", secret, "-A", "scram-sha-256", "-E", "UTF8", "--locale", "C", "--no-sync")
	if out, err := connectortest.CombinedOutput(c); err != nil {
		return fmt.Errorf("initdb: %w\n%s", err, out)
	}
	var err error
	s.Port, err = connectortest.FreePort()
	return err
}

func (s *Server) data() string { return filepath.Join(s.dir, "data") }

// command returns a command for a PostgreSQL program. These programs cannot run as root, so another user is used in that case.
func (s *Server) command(name string, args ...string) *exec.Cmd {
	c := exec.Command(filepath.Join(s.bin, name), args...)
	c.Dir, c.Env = s.dir, []string{"LC_ALL=C", "PATH=" + os.Getenv("PATH")}
	limit(c)
	return c
}

// Start starts the server. After Kill, it restarts the server with the same port and data.
func (s *Server) Start() error {
	settings := []string{
		"port=" + strconv.Itoa(int(s.Port)), "listen_addresses=127.0.0.1", "unix_socket_directories=" + s.dir, "wal_level=logical", "fsync=off", "full_page_writes=off",
		"max_wal_senders=20", "max_replication_slots=20", "shared_buffers=32MB", "max_connections=60", "log_min_messages=fatal", "autovacuum=off", "jit=off",
	}
	args := []string{"-D", s.data()}
	for _, set := range settings {
		args = append(args, "-c", set)
	}
	s.process = s.command("postgres", args...)
	log, err := os.Create(filepath.Join(s.dir, "server.log"))
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	s.process.Stdout, s.process.Stderr = log, log
	if s.ended, err = connectortest.Launch(s.process); err != nil {
		return err
	}
	for deadline := time.Now().Add(Patience); ; {
		if err = s.exec("postgres", "SELECT 1"); err == nil {
			return nil
		}
		select {
		case <-s.ended:
		case <-time.After(20 * time.Millisecond):
			if time.Now().Before(deadline) {
				continue
			}
			s.Kill()
		}
		text, _ := os.ReadFile(log.Name())
		return fmt.Errorf("the server does not start: %w\n%s", err, text)
	}
}

// Kill stops the server abruptly, like a crash, and waits for it and its child processes to exit.
func (s *Server) Kill() {
	_ = s.process.Process.Signal(quit)
	select {
	case <-s.ended:
	case <-time.After(10 * time.Second):
		_ = s.process.Process.Kill()
		<-s.ended
	}
}

// Shut shuts the server down gracefully, as for an upgrade. It returns false if the shutdown times out waiting for a
// client.
func (s *Server) Shut() bool {
	_ = s.process.Process.Signal(os.Interrupt)
	select {
	case <-s.ended:
		return true
	case <-time.After(Patience / 4):
		return false
	}
}

// Address returns the server's listen address.
func (s *Server) Address() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(int(s.Port))) }

// URL returns the URL of the test database.
func (s *Server) URL() string { return "postgres://" + s.Address() + "/" + Database }

func (s *Server) connect(ctx context.Context, database string) (*pgconn.PgConn, error) {
	return pgconn.Connect(ctx, fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable&connect_timeout=5", Admin, Password, s.Address(), database))
}

func (s *Server) exec(database, sql string) error {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	c, err := s.connect(ctx, database)
	if err != nil {
		return err
	}
	return errors.Join(c.Exec(ctx, sql).Close(), c.Close(ctx))
}

// Exec runs SQL in the test database.
func (s *Server) Exec(t testing.TB, sql string) {
	t.Helper()
	s.ExecIn(t, Database, sql)
}

// ExecIn runs SQL in a database.
func (s *Server) ExecIn(t testing.TB, database, sql string) {
	t.Helper()
	if err := s.exec(database, sql); err != nil {
		t.Fatalf("%.200s: %v", sql, err)
	}
}

// Rows returns the rows of a query, each as its values separated by spaces. NULL is formatted as null.
func (s *Server) Rows(t testing.TB, sql string) []string {
	t.Helper()
	c, err := s.connect(t.Context(), Database)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close(context.Background()) }()
	r := c.ExecParams(t.Context(), sql, nil, nil, nil, nil).Read()
	if r.Err != nil {
		t.Fatalf("%s: %v", sql, r.Err)
	}
	out := make([]string, len(r.Rows))
	for i, row := range r.Rows {
		values := make([]string, len(row))
		for j, v := range row {
			if values[j] = string(v); v == nil {
				values[j] = "null"
			}
		}
		out[i] = strings.Join(values, " ")
	}
	return out
}

// DropSlotsAfter drops all replication slots when the test ends. Call it before you start the servers that use them.
func (s *Server) DropSlotsAfter(t testing.TB) {
	t.Cleanup(func() {
		for deadline := time.Now().Add(Patience); ; time.Sleep(20 * time.Millisecond) { // a slot stays active until its client's exit is noticed
			err := s.exec(Database, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots")
			if err == nil {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("drop replication slots: %v", err)
			}
		}
	})
}

var numbers struct {
	sync.Mutex
	last int
}

// Table creates a table with the given columns for a test, and returns its name.
func (s *Server) Table(t testing.TB, columns string) string {
	t.Helper()
	numbers.Lock()
	numbers.last++
	name := fmt.Sprintf("t%d", numbers.last)
	numbers.Unlock()
	s.Exec(t, "CREATE TABLE "+name+" ("+columns+")")
	return name
}
