package compat

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/proof/e2e"
)

const (
	patience  = 3 * time.Minute // for operations that should take a second or two, and for compiling a module
	lookAgain = 50 * time.Millisecond
)

// site is a data directory that different program versions serve in turn.
type site struct {
	t *testing.T
	e2e.Setup
	token   string // of an admin
	process *e2e.Process
	client  *e2e.Client
	nc      *nats.Conn
	// releasedArgs are flags of the server that only a release has.
	releasedArgs []string
	cursor       string // of the subscription in features_test.go
}

// newSite picks ports, but does not start a server.
func newSite(t *testing.T, args ...string) *site {
	t.Helper()
	setup, err := e2e.NewSetup("", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	s := &site{t: t, Setup: setup}
	s.Args = append([]string{"--auth", "on"}, args...)
	t.Cleanup(func() {
		if s.process != nil {
			s.process.Kill()
		}
		if t.Failed() {
			text, err := os.ReadFile(s.LogPath())
			t.Logf("the end of the servers' log, %v:\n%s", err, text[max(0, len(text)-8000):])
		}
	})
	return s
}

// serve starts a server. A failpoint can kill it immediately.
func (s *site) serve(binary string, env ...string) {
	s.t.Helper()
	s.Binary = binary
	setup := s.Setup
	if setup.Args = slices.Concat(s.Args, s.upgradeFlags(binary)); binary != today(s.t) {
		setup.Args = append(setup.Args, s.releasedArgs...)
	}
	var err error
	if s.process, err = setup.Start(s.t.Context(), env...); err != nil && !(errors.Is(err, e2e.ErrDied) && len(env) > 0) {
		s.t.Fatal(err)
	}
	if s.token == "" {
		text, err := os.ReadFile(s.DataDir() + "/admin.token")
		if err != nil {
			s.t.Fatal(err)
		}
		s.token = strings.TrimSpace(string(text))
	}
	s.client = e2e.NewClientWith(s.URL(), s.token)
	if s.nc == nil && len(env) == 0 { // a failpoint can have killed the server already
		if s.nc, err = e2e.DialNATS("nats://" + s.token + "@" + s.NATSListen); err != nil {
			s.t.Fatal(err)
		}
		s.t.Cleanup(s.nc.Close)
		s.NATSClient = s.nc
	}
}

// upgradeFlags returns the flags that the changelog requires for the current version.
func (s *site) upgradeFlags(binary string) []string {
	if binary != today(s.t) {
		return nil
	}
	return []string{"--share-credentials", "default"}
}

// stop shuts the server down gracefully.
func (s *site) stop() {
	s.t.Helper()
	if err := s.process.Stop(); err != nil {
		s.t.Fatal(err)
	}
}

// try runs a client command with the server's binary and the site's token.
func (s *site) try(stdin string, args ...string) (string, error) {
	return s.Weir(within(s.t, patience), strings.NewReader(stdin), append([]string{"--token", s.token}, args...)...)
}

// weir runs a command that has to succeed.
func (s *site) weir(stdin string, args ...string) string {
	s.t.Helper()
	out, err := s.try(stdin, args...)
	if err != nil {
		s.t.Fatal(err)
	}
	return out
}

// await waits until the condition holds. The condition also returns the current status for the error message.
func (s *site) await(what string, is func() (bool, string)) {
	s.t.Helper()
	ctx := within(s.t, patience)
	for {
		ok, how := is()
		if ok {
			return
		}
		if pause(ctx) != nil {
			s.t.Fatalf("waited for %s: %s", what, how)
		}
	}
}

// state waits until a pipeline is in a state.
func (s *site) state(pipeline, state string) {
	s.t.Helper()
	if _, err := s.client.AwaitState(within(s.t, patience), pipeline, state); err != nil {
		s.t.Fatal(err)
	}
}

// read returns the records of a topic, one per line.
func (s *site) read(topic string) []string {
	s.t.Helper()
	out := strings.TrimSpace(s.weir("", "topic", "read", topic, "--from", "start", "--until-end"))
	if out == "" {
		return nil
	}
	return strings.Split(out, "\n")
}

// holds waits until a topic has the expected number of records, and compares them in order per key. The key is the text
// before the first comma.
func (s *site) holds(topic string, want []string) {
	s.t.Helper()
	var got []string
	s.await("all records of "+topic, func() (bool, string) {
		got = s.read(topic)
		return len(got) >= len(want), strings.Join(got, "\n")
	})
	a, b := byKey(got), byKey(want)
	for key := range a {
		if !slices.Equal(a[key], b[key]) {
			s.t.Errorf("topic %s has of %s\n%s\nwant\n%s", topic, key, strings.Join(a[key], "\n"), strings.Join(b[key], "\n"))
		}
	}
	for key := range b {
		if a[key] == nil {
			s.t.Errorf("topic %s has nothing of %s, want\n%s", topic, key, strings.Join(b[key], "\n"))
		}
	}
}

func byKey(lines []string) map[string][]string {
	out := map[string][]string{}
	for _, line := range lines {
		key, _, _ := strings.Cut(line, ",")
		out[key] = append(out[key], line)
	}
	return out
}

func within(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

func pause(ctx context.Context) error {
	select {
	case <-time.After(lookAgain):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// serveTwoWorkers starts a released server with one released worker and one of today's. With --nats-auth, they reach NATS
// in the same way under both versions of the server, and can keep running.
func (s *site) serveTwoWorkers(r *release) {
	s.t.Helper()
	s.releasedArgs = []string{"--nats-auth"}
	s.serve(r.binary)
	s.worker("old", r.binary)
	s.worker("new", today(s.t))
}

// worker starts a worker process with one slot that joins the site's server.
func (s *site) worker(name, binary string) {
	s.t.Helper()
	token := strings.TrimSpace(s.weir("", "token", "create", "--role", "worker"))
	m := &e2e.Member{
		Name: name, Binary: binary, Env: []string{"WEIR_TOKEN=" + token}, Log: filepath.Join(s.Dir, name+".log"),
		Args: append([]string{"worker", "--join", s.URL(), "--data-dir", filepath.Join(s.Dir, name), "--slots", "1", "--id", name}, s.upgradeFlags(binary)...),
	}
	s.t.Cleanup(m.Kill)
	if err := m.Start(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
}
