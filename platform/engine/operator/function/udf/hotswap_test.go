package udf

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

func TestHotSwapReplacesAFunction(t *testing.T) {
	alive(t)
	r := open(t, plan{function: "script"})
	add := func(rows int) {
		t.Helper()
		if err := r.Process(0, batchOf(r, rows, -1, "")); err != nil {
			t.Fatal(err)
		}
	}
	add(10)
	r.event(7)
	calls, config := r.meter.GuestCalls.Load(), r.ctx.Config
	before, next := r.Operator, New(r.deps)
	if err := next.Follows(before, config); err != nil {
		t.Fatal(err)
	}
	about := *r.ctx
	if err := next.Open(&about); err != nil {
		t.Fatal(err)
	}
	next.Succeed(before)
	if err := before.Close(); err != nil {
		t.Fatal(err)
	}
	r.Operator = next
	add(10)
	// Each of the two versions has counted ten keys once.
	if got := r.texts(0); len(got) != 20 || got[0] != "sum 1" || slices.ContainsFunc(got[10:], func(s string) bool { return s != "sum 2" }) {
		t.Errorf("%q", got)
	}
	if now := r.meter.GuestCalls.Load(); now <= calls {
		t.Errorf("%d calls are counted after %d", now, calls)
	}
	if next.core().passed != 7 {
		t.Errorf("the watermark is %d", next.core().passed)
	}
	for name, c := range map[string]Config{"broadcast input": {Broadcast: true}, "another address": {Address: "a/b"}} {
		text, err := json.Marshal(c)
		if err != nil {
			t.Fatal(err)
		}
		if New(before.deps).Follows(before, text) == nil {
			t.Errorf("one with %s takes over", name)
		}
	}
}

// The tasks and the keeper hot swap at the same barrier. Earlier rules still apply, and later ones reach every task.
func TestHotSwapKeepsBroadcastState(t *testing.T) {
	alive(t)
	r := openRuled(t, 2, nil, false)
	r.order("put 1 one")
	before := r.known(0)
	for _, old := range append([]*rig{r.keeper}, r.tasks...) {
		old.barrier()
		next := New(old.deps)
		if err := next.Follows(old.Operator, old.ctx.Config); err != nil {
			t.Fatal(err)
		}
		about := *old.ctx
		about.Restored = nil
		if err := next.Open(&about); err != nil {
			t.Fatal(err)
		}
		next.Succeed(old.Operator)
		if err := old.Operator.Close(); err != nil {
			t.Fatal(err)
		}
		old.Operator = next
	}
	if now := r.known(1); now != before || before == "" {
		t.Errorf("the new function knows %q, the old one knew %q", now, before)
	}
	r.order("put 2 two")
	if now := r.known(0); now == before || !strings.Contains(now, "2=two") {
		t.Errorf("then it knows %q", now)
	}
}
