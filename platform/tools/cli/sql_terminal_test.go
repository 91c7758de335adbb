package cli

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/creack/pty"
	"github.com/hinshun/vt10x"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

const (
	keyUp, keyLeft, keyCtrlR = "\x1b[A", "\x1b[D", "\x12"

	shellRows, shellColumns = 20, 130
	shellTimeout            = time.Minute
	shellProcessVariable    = "WEIR_TEST_SHELL"
)

// TestMain runs weir sql in the processes that startShell starts, because the line editor uses the standard streams.
func TestMain(m *testing.M) {
	if os.Getenv(shellProcessVariable) != "" {
		os.Exit(Main(context.Background(), []string{"sql"}, Process(Build{}, Local{}, nil)))
	}
	os.Exit(m.Run())
}

// fakeQueries records each SELECT, and answers it with its number and the same three rows.
type fakeQueries struct {
	weirv1connect.UnimplementedQueryServiceHandler
	received chan string
	count    atomic.Int32
}

func (f *fakeQueries) Run(ctx context.Context, r *connect.Request[weirv1.RunQueryRequest], out *connect.ServerStream[weirv1.RunQueryResponse]) error {
	sql := r.Msg.GetSql()
	if sql == "SHOW FUNCTIONS" {
		return nil
	}
	if !strings.HasPrefix(sql, "SELECT") {
		return out.Send(&weirv1.RunQueryResponse{Columns: []*weirv1.QueryColumn{{Name: "table"}, {Name: "kind"}}, Rows: []string{`["orders","topic"]`}})
	}
	number := fmt.Sprintf("result%d", f.count.Add(1))
	if f.received <- sql; sql == "SELECT wait;" {
		<-ctx.Done()
		return ctx.Err()
	}
	return out.Send(&weirv1.RunQueryResponse{Notes: []string{number}, Columns: []*weirv1.QueryColumn{{Name: "value"}}, Rows: []string{`[null]`, `["NULL"]`, `["\u001b[2J"]`}})
}

// shellTerminal is a pseudo-terminal in which weir sql runs, with an emulated screen.
type shellTerminal struct {
	t        *testing.T
	keyboard *os.File
	screen   vt10x.Terminal
	exited   chan error
	received chan string

	statements int // received so far
}

func startShell(t *testing.T, home string, env ...string) *shellTerminal {
	t.Helper()
	s := &shellTerminal{t: t, screen: vt10x.New(vt10x.WithSize(shellColumns, shellRows)), exited: make(chan error, 1), received: make(chan string, 16)}
	mux := http.NewServeMux()
	mux.Handle(weirv1connect.NewQueryServiceHandler(&fakeQueries{received: s.received}))
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), self)
	cmd.Env = append(env, shellProcessVariable+"=1", "WEIR_SERVER="+server.URL, "HOME="+home, "INPUTRC="+os.DevNull, "TERM=xterm", "PATH="+os.Getenv("PATH"))
	if s.keyboard, err = pty.StartWithSize(cmd, &pty.Winsize{Rows: shellRows, Cols: shellColumns}); err != nil {
		t.Fatal(err)
	}
	go func() {
		for output := bufio.NewReader(s.keyboard); s.screen.Parse(output) == nil; {
			continue
		}
	}()
	go func() { s.exited <- cmd.Wait(); close(s.exited) }()
	t.Cleanup(func() { <-s.exited; s.keyboard.Close() })
	s.awaitPrompt()
	return s
}

func (s *shellTerminal) text() string {
	lines := strings.Split(s.screen.String(), "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return strings.TrimRight(strings.Join(lines, "\n"), "\n")
}

func (s *shellTerminal) await(what string, done func() bool) {
	s.t.Helper()
	for deadline := time.Now().Add(shellTimeout); !done(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.t.Fatalf("timed out waiting for %q; the screen is:\n%s", what, s.text())
		}
	}
}

// awaitPrompt waits for an empty prompt, which is drawn in raw mode. Before that, the terminal would interpret control keys.
func (s *shellTerminal) awaitPrompt() {
	s.t.Helper()
	s.await("the prompt", func() bool { return strings.HasSuffix(s.text(), "\nweir>") })
}

func (s *shellTerminal) sees(text string) {
	s.t.Helper()
	s.await(text, func() bool { return strings.Contains(s.text(), text) })
}

func (s *shellTerminal) press(keys string) {
	s.t.Helper()
	if _, err := s.keyboard.WriteString(keys); err != nil {
		s.t.Fatal(err)
	}
}

func (s *shellTerminal) receives(statement string) {
	s.t.Helper()
	s.await(statement, func() bool { return len(s.received) > 0 })
	s.statements++
	if got := <-s.received; got != statement {
		s.t.Fatalf("the server received %q, want %q", got, statement)
	}
}

// runs presses keys, and waits for the statements that they run and for the next prompt.
func (s *shellTerminal) runs(keys string, statements ...string) {
	s.t.Helper()
	s.press(keys)
	for _, statement := range statements {
		s.receives(statement)
	}
	// The screen can still show the previous prompt, but each result has a new number.
	result := fmt.Sprintf("result%d\n", s.statements)
	s.sees(result)
	s.awaitPrompt()
}

func (s *shellTerminal) resize(columns uint16) {
	s.t.Helper()
	s.screen.Resize(int(columns), shellRows)
	if err := pty.Setsize(s.keyboard, &pty.Winsize{Rows: shellRows, Cols: columns}); err != nil {
		s.t.Fatal(err)
	}
}

func (s *shellTerminal) quit(keys string) {
	s.t.Helper()
	s.press(keys)
	s.await("the shell to exit", func() bool { return len(s.exited) > 0 })
	if err := <-s.exited; err != nil {
		s.t.Fatal(err)
	}
}
