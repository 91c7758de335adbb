package cluster_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// released responds like a process of the first release, which does not report a level.
func released(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("ok\n")) }

func upgraded(w http.ResponseWriter, _ *http.Request) {
	cluster.SetLevelHeader(w.Header())
	w.WriteHeader(http.StatusServiceUnavailable) // the level is valid even without a leader
}

func serve(t *testing.T, h http.HandlerFunc) string {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

func stateAfter(t *testing.T, s *catalog.State, commands ...catalog.Command) *catalog.State {
	t.Helper()
	for _, c := range commands {
		next, _, err := s.Apply(c)
		if err != nil {
			t.Fatal(err)
		}
		s = next
	}
	return s
}

func TestALevelIsRejectedWithTheNamesOfOlderProcesses(t *testing.T) {
	old, upgraded := serve(t, released), serve(t, upgraded)
	view := stateAfter(t, catalog.New(),
		&catalog.PutNode{ID: "c1", HTTPAddress: "http://self"}, &catalog.PutNode{ID: "c2", HTTPAddress: old}, &catalog.PutNode{ID: "c3", HTTPAddress: upgraded},
		&catalog.RegisterWorker{ID: "w1", Address: upgraded, Slots: 1}, &catalog.RegisterWorker{ID: "w2", Address: old, Slots: 1})
	s := cluster.Survey{
		Members: func() ([]raftmeta.Member, error) {
			return []raftmeta.Member{{ID: "c1"}, {ID: "c2"}, {ID: "c3"}, {ID: "c4"}}, nil
		},
		View: func() *catalog.State { return view }, Client: func() *http.Client { return http.DefaultClient }, Self: "http://self",
	}
	err := s.Ask(t.Context())
	var refusal *cluster.OlderError
	if !errors.As(err, &refusal) || !errors.Is(err, catalog.ErrOlder) || refusal.Hint() == "" {
		t.Fatalf("got %v", err)
	}
	want := []string{"controller c2 at " + old + " runs an earlier release", "controller c4 is unreachable (its address is not known yet)", "worker w2 at " + old + " runs an earlier release"}
	if got := strings.Join(refusal.Processes, "\n"); got != strings.Join(want, "\n") {
		t.Errorf("refused for\n%s", got)
	}
}

func TestAFailedWorkerBlocksTheFormatOnlyWhileItIsRegistered(t *testing.T) {
	up := serve(t, upgraded)
	dead := httptest.NewServer(http.HandlerFunc(upgraded))
	dead.Close()
	with := stateAfter(t, catalog.New(), &catalog.RegisterWorker{ID: "w1", Address: up, Slots: 1}, &catalog.RegisterWorker{ID: "w2", Address: dead.URL, Slots: 1})
	without := stateAfter(t, with, &catalog.RemoveWorker{Epoch: 2})
	var views atomic.Int32
	s := cluster.Survey{
		Members: func() ([]raftmeta.Member, error) { return nil, nil },
		View: func() *catalog.State {
			if views.Add(1) == 1 {
				return with
			}
			return without
		},
		Client: func() *http.Client { return http.DefaultClient },
	}
	if err := s.Ask(t.Context()); err != nil || views.Load() != 2 {
		t.Errorf("after %d rounds: %v", views.Load(), err)
	}
}
