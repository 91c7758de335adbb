// Package mysqltest runs a real server for tests, with its own port and directory: the installed MariaDB, or the mysqld
// that WEIR_MYSQLD names, with the flags in WEIR_MYSQLD_FLAGS. It does not depend on the code under test.
package mysqltest

import (
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// The superuser's credentials and the test database. Tests create other users with SQL.
const (
	Admin    = "admin"
	Password = "admin-5ecret"
	Database = "shop"
)

// Server is a running MySQL or MariaDB server.
type Server struct {
	*connectortest.Process
	// Flags override the default flags at the next start.
	Flags []string
	db    *sql.DB
}

var shared = connectortest.Real[*Server]{Create: func() (*Server, string) { return create() }, End: (*Server).end}

func (s *Server) end() {
	_ = s.db.Close()
	s.End()
}

// New starts another server with additional flags, which stops when the test ends.
func New(t testing.TB, flags ...string) *Server {
	t.Helper()
	own := connectortest.Real[*Server]{Create: func() (*Server, string) { return create(flags...) }, End: (*Server).end}
	t.Cleanup(own.Stop)
	return own.Shared(t)
}

// Shared returns the server of the test process. Without MariaDB, the test is skipped, or fails if CI is set.
func Shared(t testing.TB) *Server {
	t.Helper()
	return shared.Shared(t)
}

// Stop stops the shared server, if it was started, and deletes its data. Call it from TestMain.
func Stop() { shared.Stop() }

// mysqld is the MySQL server that the tests use instead of MariaDB; if it is empty, they use MariaDB.
var mysqld = os.Getenv("WEIR_MYSQLD")

// Installed returns the path of the MySQL server in the repository's bin directory, for use as WEIR_MYSQLD.
// Without one the test is skipped, but under CI it fails.
func Installed(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if path, err := exec.LookPath(filepath.Join(dir, "bin", "mysql-server", "bin", "mysqld")); err == nil {
			return path
		}
	}
	const missing = "MySQL is not installed as bin/mysql-server/bin/mysqld"
	if os.Getenv("CI") != "" {
		t.Fatal(missing)
	}
	t.Skip(missing)
	return ""
}

// Maria reports whether the server is MariaDB rather than MySQL.
func (s *Server) Maria() bool { return mysqld == "" }

func create(flags ...string) (*Server, string) {
	s := &Server{Flags: flags}
	var why string
	programs := []string{"mariadbd", "mariadb-install-db"}
	if mysqld != "" {
		programs = []string{mysqld}
	}
	s.Process, why = connectortest.Begin(programs, initialize, s.command, func(p *connectortest.Process) error {
		if s.db == nil {
			cfg := mysql.NewConfig()
			cfg.User, cfg.Passwd, cfg.Net, cfg.Addr, cfg.DBName = Admin, Password, "tcp", p.Address(), Database
			cfg.MultiStatements, cfg.Logger = true, new(mysql.NopLogger)
			at, err := mysql.NewConnector(cfg)
			if err != nil {
				return err
			}
			s.db = sql.OpenDB(at)
		}
		return s.db.Ping()
	})
	return s, why
}

// someone returns the flag that the server requires to run as root, or a harmless flag for other users.
func someone() string {
	if os.Getuid() == 0 {
		return "--user=root"
	}
	return "--skip-name-resolve"
}

// tmpdir returns the flag for a private temporary directory. At startup, a server deletes all temporary tables in its
// temporary directory, including those of other servers.
func tmpdir(p *connectortest.Process) string { return "--tmpdir=" + p.Dir }

func initialize(p *connectortest.Process) error {
	users := fmt.Sprintf("CREATE DATABASE IF NOT EXISTS %s; CREATE USER IF NOT EXISTS %s@'%%' IDENTIFIED BY '%s'; GRANT ALL ON *.* TO %s@'%%' WITH GRANT OPTION;", Database, Admin, Password, Admin)
	if err := os.WriteFile(filepath.Join(p.Dir, "users.sql"), []byte(strings.ReplaceAll(users, "; ", ";\n")+"\n"), 0o600); err != nil {
		return err
	}
	if mysqld != "" {
		if out, err := exec.Command(mysqld, "--no-defaults", "--initialize-insecure", "--datadir="+filepath.Join(p.Dir, "data"), someone(), tmpdir(p)).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", mysqld, err, out)
		}
		return nil
	}
	c := exec.Command("mariadb-install-db", "--no-defaults", "--datadir="+filepath.Join(p.Dir, "data"), "--auth-root-authentication-method=normal", "--skip-test-db", someone(), tmpdir(p))
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("mariadb-install-db: %w\n%s", err, out)
	}
	return nil
}

func (s *Server) command(p *connectortest.Process) *exec.Cmd {
	program := "mariadbd"
	if mysqld != "" {
		program = mysqld
	}
	c := exec.Command(program, "--no-defaults", someone(), tmpdir(p), "--skip-name-resolve", "--datadir="+filepath.Join(p.Dir, "data"), "--port="+strconv.Itoa(int(p.Port)), "--bind-address=127.0.0.1",
		"--socket="+filepath.Join(p.Dir, "s"), "--pid-file="+filepath.Join(p.Dir, "pid"), "--init-file="+filepath.Join(p.Dir, "users.sql"),
		"--log-bin=log", "--binlog-format=ROW", "--server-id=1", "--innodb-flush-log-at-trx-commit=2", "--sync-binlog=0", "--innodb-buffer-pool-size=64M", "--loose-innodb-log-file-size=64M", "--loose-mysqlx=OFF",
		"--max-connections=100", "--performance-schema=OFF", "--character-set-server=utf8mb4")
	c.Args = append(c.Args, strings.Fields(os.Getenv("WEIR_MYSQLD_FLAGS"))...)
	c.Args = append(c.Args, s.Flags...)
	return c
}

// URL returns the URL of the test database.
func (s *Server) URL() string { return "mysql://" + s.Address() + "/" + Database }

// Exec runs SQL in the test database.
func (s *Server) Exec(t testing.TB, text string) {
	t.Helper()
	if _, err := s.db.ExecContext(t.Context(), text); err != nil {
		t.Fatalf("%.200s: %v", text, err)
	}
}

// EndDumps ends the server's binlog connections, which outlive their clients until the next heartbeat.
func (s *Server) EndDumps(t testing.TB) {
	t.Helper()
	for {
		ids := s.Rows(t, "SELECT id FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%' OR command = 'Killed'")
		if len(ids) == 0 {
			return
		}
		for _, id := range ids {
			_, _ = s.db.ExecContext(t.Context(), "KILL "+id) // it may have ended
		}
	}
}

// Rows returns the rows of a query, each as its values separated by spaces. NULL is formatted as null.
func (s *Server) Rows(t testing.TB, query string) (out []string) {
	t.Helper()
	rows, err := s.db.QueryContext(t.Context(), query)
	if err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	defer func() { _ = rows.Close() }()
	names, err := rows.Columns()
	if err != nil {
		t.Fatal(err)
	}
	values, into := make([]sql.NullString, len(names)), make([]any, len(names))
	for i := range values {
		into[i] = &values[i]
	}
	for rows.Next() {
		if err := rows.Scan(into...); err != nil {
			t.Fatal(err)
		}
		texts := make([]string, len(values))
		for i, v := range values {
			if texts[i] = v.String; !v.Valid {
				texts[i] = "null"
			}
		}
		out = append(out, strings.Join(texts, " "))
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	return out
}

// Numbers creates a table whose column n contains 1 to most, and returns its name.
func (s *Server) Numbers(t testing.TB, most int) string {
	t.Helper()
	name := s.Table(t, "n int PRIMARY KEY")
	s.Exec(t, "INSERT INTO "+name+" VALUES (1)")
	for have := 1; have < most; have *= 2 {
		s.Exec(t, fmt.Sprintf("INSERT INTO %s SELECT * FROM (SELECT n + %d AS n FROM %s) AS more WHERE n <= %d", name, have, name, most))
	}
	return name
}

var tables atomic.Int64

// Table creates a table with the given columns for a test, and returns its name.
func (s *Server) Table(t testing.TB, columns string) string {
	t.Helper()
	name := fmt.Sprintf("t%d", tables.Add(1))
	s.Exec(t, "CREATE TABLE "+name+" ("+columns+")")
	return name
}
