package query

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func discard(*weirv1.RunQueryResponse) error { return nil }

func TestAJobThatMayHaveStartedIsNotRepeated(t *testing.T) {
	for name, c := range map[string]struct {
		handler    http.HandlerFunc
		notStarted bool
	}{
		"an older worker":             {http.NotFound, true},
		"a failure before a response": {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, false},
		"a truncated response":        {func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte{frameRows, 0, 0, 0, 0}) }, false},
	} {
		worker := httptest.NewServer(c.handler)
		if err := Post(t.Context(), worker.Client(), worker.URL, "", &Job{}, discard); err == nil || errors.Is(err, ErrNotStarted) != c.notStarted {
			t.Errorf("%s: %v", name, err)
		}
		worker.Close()
	}
}

func TestAnErrorKeepsItsKindAndHintOnItsWayToTheController(t *testing.T) {
	err := outcomeOf(problem.Hint(fmt.Errorf("too much: %w", catalog.ErrLimit), "use 10%% less")).err()
	if hint, _ := problem.HintOf(err); !errors.Is(err, catalog.ErrLimit) || hint != "use 10% less" {
		t.Errorf("got %v with hint %q", err, hint)
	}
	var failed *EvaluationError
	if err := outcomeOf(&EvaluationError{Reason: "division by zero"}).err(); !errors.As(err, &failed) || failed.Reason != "division by zero" {
		t.Errorf("got %v", err)
	}
}

func TestANamespaceCannotTakeAllTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAdmission()
		enter := func(namespace string) (func(), error) { return a.enter(context.WithoutCancel(t.Context()), namespace) }
		var leave func()
		for range MaxRunning {
			leave, _ = enter("a")
		}
		if _, err := enter("a"); !errors.Is(err, ErrBusy) {
			t.Errorf("a query above the namespace's limit: %v", err)
		}
		if _, err := enter("b"); err != nil {
			t.Errorf("a query of another namespace: %v", err)
		}
		leave()
		if _, err := enter("a"); err != nil {
			t.Errorf("a query after another has ended: %v", err)
		}
	})
}

func FuzzReceive(f *testing.F) {
	f.Add([]byte("\x01\x00\x00\x00\x03\x12\x01x\x02\x00\x00\x00\x02{}"))
	f.Fuzz(func(t *testing.T, response []byte) {
		if receive(bytes.NewReader(response), discard) == nil && !bytes.Contains(response, []byte{frameEnd}) {
			t.Error("a response without an end was accepted")
		}
	})
}
