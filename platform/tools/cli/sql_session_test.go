package cli

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/server"
	"github.com/weirstream/weir/platform/tools/cli/lineeditor"
)

// realSession is a shell without a terminal, on a real server.
type realSession struct {
	*session
	t              *testing.T
	stdout, stderr bytes.Buffer
	entered        []string
}

func newRealSession(t *testing.T) *realSession {
	t.Helper()
	srv, err := server.Start(t.Context(), server.Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", LogBytes: 1 << 30})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { srv.Close() })
	s := &realSession{t: t}
	env := Env{Stdin: strings.NewReader(""), Stdout: &s.stdout, Stderr: &s.stderr, Getenv: func(string) string { return "" }}
	if Main(t.Context(), []string{"--server", srv.URL(), "topic", "create", "numbers", "--partitions", "1"}, env) != 0 {
		t.Fatal(s.stderr.String())
	}
	a := &app{env: env, server: srv.URL(), namespace: "default"}
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	if err := a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
		s.session = &session{app: a, cmd: cmd, c: c, format: formatCSV, columns: map[string][]string{}, history: lineeditor.OpenHistory("")}
		return nil
	})(cmd, nil); err != nil {
		t.Fatal(err)
	}
	s.must("CREATE TABLE numbers (n INT) WITH ('connector' = 'topic', 'topic' = 'numbers', 'format' = 'json');")
	return s
}

// try runs a statement, and returns its rows without the header.
func (s *realSession) try(statement string) (rows string, ok bool) {
	s.stdout.Reset()
	s.stderr.Reset()
	s.entered = append(s.entered, statement)
	ok = s.run(statement)
	_, rows, _ = strings.Cut(s.stdout.String(), "\n")
	return strings.TrimSpace(rows), ok
}

func (s *realSession) must(format string, args ...any) string {
	s.t.Helper()
	rows, ok := s.try(fmt.Sprintf(format, args...))
	if !ok {
		s.t.Fatalf("%s\n%s", strings.Join(s.entered, "\n"), s.stderr.String())
	}
	return rows
}

// An object of the session hides the persistent object of its name while it exists, and DROP removes the visible one. Each
// view returns a number that identifies it.
func TestSessionObjectsHidePersistentOnes(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(testseed.Next(t), 0))
	s := newRealSession(t)
	s.must("INSERT INTO numbers VALUES (0);")
	type view struct {
		kind   string
		number int
	}
	local, persistent := map[string]*view{}, map[string]*view{}
	for step := 1; step <= testseed.Size(60, 400); step++ {
		name, kind := []string{"a", "b"}[r.IntN(2)], []string{"VIEW", "MATERIALIZED VIEW"}[r.IntN(2)]
		query := fmt.Sprintf("SELECT n + %d AS n FROM numbers", step)
		switch action := r.IntN(3); {
		case local[name] != nil && action > 0:
			s.must("DROP %s %s;", local[name].kind, name)
			delete(local, name)
		case local[name] != nil:
		case persistent[name] != nil && action == 0:
			s.must("DROP %s %s;", persistent[name].kind, name)
			delete(persistent, name)
		case persistent[name] == nil && action > 0:
			s.must("CREATE %s %s AS %s;", map[string]string{"VIEW": kind, "MATERIALIZED VIEW": "PERSISTENT " + kind}[kind], name, query)
			persistent[name] = &view{kind, step}
		default:
			s.must("CREATE %s %s AS %s;", map[string]string{"VIEW": "TEMPORARY VIEW", "MATERIALIZED VIEW": kind}[kind], name, query)
			local[name] = &view{kind, step}
		}
		s.app.sqlAfter = "now"
		got, _ := s.try("SELECT n FROM " + name + ";")
		want := ""
		if visible := cmp.Or(local[name], persistent[name]); visible != nil {
			want = strconv.Itoa(visible.number)
		}
		if got != want {
			t.Fatalf("%s\ngot %q, want %q\n%s", strings.Join(s.entered, "\n"), got, want, s.stderr.String())
		}
	}
}

// Whenever an INSERT is canceled, the shell's message agrees with the table.
func TestACanceledInsertReportsItsOutcome(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(testseed.Next(t), 0))
	s := newRealSession(t)
	began := time.Now()
	s.must("INSERT INTO numbers VALUES (0);")
	duration := time.Since(began)
	for n := 1; n <= testseed.Size(8, 50); n++ {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Duration(r.Int64N(int64(duration))), cancel)
		s.cmd.SetContext(ctx)
		_, inserted := s.try(fmt.Sprintf("INSERT INTO numbers VALUES (%d);", n))
		message := s.stderr.String()
		s.cmd.SetContext(t.Context())
		got := s.must("SELECT n FROM numbers WHERE n = %d;", n)
		if (got == strconv.Itoa(n)) != inserted && !strings.Contains(message, "may have been inserted") {
			t.Fatalf("the shell printed %q for row %d, and the table contains %q", message, n, got)
		}
	}
}
