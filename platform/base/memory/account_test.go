package memory

import (
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
)

const mib = 1 << 20

// fill reserves 1 MiB at a time until reserve fails, and returns the total in MiB.
func fill(reserve func(int64) bool) (n int) {
	for reserve(mib) {
		n++
	}
	return n
}

func required(a *Account) func(int64) bool {
	return func(n int64) bool { return a.Reserve(n) == nil }
}

func operatorOf(root *Account, namespace, pipeline string) *Account {
	return root.Namespace(namespace).Child(Pipeline, pipeline, 0).Child(Operator, "op", 0)
}

func TestAPipelineLeavesMemoryForItsNeighbors(t *testing.T) {
	root := NewRoot(1000 * mib)
	// 1000 * (8/9)^2 = 790; then 8/9 of the namespace's remaining 98.9; then (8/9)^2 of the process's remaining 123.
	for _, c := range []struct {
		namespace, pipeline string
		want                int
	}{{"a", "first", 790}, {"a", "second", 87}, {"b", "third", 97}} {
		if got := fill(required(operatorOf(root, c.namespace, c.pipeline))); got != c.want {
			t.Errorf("pipeline %s reserved %d MiB, want %d", c.pipeline, got, c.want)
		}
	}
}

func TestSpillableMemoryIsRejectedFirstAndYieldsToNeighbors(t *testing.T) {
	root := NewRoot(1000 * mib)
	large, small := operatorOf(root, "a", "large"), operatorOf(root, "b", "small")
	if got := fill(large.ReserveSpillable); got < 511 || got > 512 { // 1000 * (4/5)^3
		t.Errorf("reserved %d MiB, want 512", got)
	}
	if large.ShouldSpill() {
		t.Error("an account within its share should not spill")
	}
	if !small.ReserveSpillable(50 * mib) {
		t.Fatal("the neighbor was rejected")
	}
	if !large.ShouldSpill() || small.ShouldSpill() {
		t.Errorf("ShouldSpill is %v for the large and %v for the small account", large.ShouldSpill(), small.ShouldSpill())
	}
	if err := large.Reserve(100 * mib); err != nil {
		t.Errorf("required memory: %v", err)
	}
}

func TestTheErrorNamesTheLimit(t *testing.T) {
	root := NewRoot(900 * mib)
	root.Namespace("small").SetLimits(Limits{Total: 90 * mib})
	root.Namespace("each").SetLimits(Limits{Pipeline: 20 * mib, Query: 5 * mib})
	for _, c := range []struct {
		account *Account
		scope   Scope
		text    string
	}{
		{operatorOf(root, "a", "p"), Process, "the pipeline requires 800MiB, but its share of the process's memory budget of 900MiB is 712MiB"},
		{operatorOf(root, "small", "p"), Namespace, "its share of the limit of 90MiB for namespace small is 80MiB"},
		{operatorOf(root, "each", "p"), Pipeline, "its limit is 20MiB; raise the limit with: weir namespace limit each --pipeline-memory"},
		{root.Namespace("each").Child(Query, "q", 10*mib), Query, "the query requires 800MiB, but its limit is 5MiB"},
		{root.Namespace("a").Child(Query, "q", 10*mib).Child(Operator, "op", 0), Query, "the query requires 800MiB, but its limit is 10MiB"},
	} {
		var limit *LimitError
		if err := c.account.Reserve(800 * mib); !errors.As(err, &limit) || limit.Scope != c.scope || !strings.Contains(err.Error(), c.text) || !limit.UserFault() {
			t.Errorf("got %v, want a permanent error with %q", err, c.text)
		}
	}
	if root.Used() != 0 {
		t.Errorf("rejected reservations hold %d bytes", root.Used())
	}
	operatorOf(root, "a", "large").Charge(900 * mib)
	var limit *LimitError
	if err := operatorOf(root, "b", "small").Reserve(mib); !errors.As(err, &limit) || limit.UserFault() {
		t.Errorf("got %v, want an error that a restart can resolve", err)
	}
}

func TestCloseReleasesEverything(t *testing.T) {
	root := NewRoot(100 * mib)
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			job := root.Namespace("a").Child(Pipeline, "p", 0)
			op := job.Child(Operator, "op", 0)
			for range 1000 {
				if n := rand.Int64N(mib); op.Reserve(n) == nil {
					op.Release(n / 2)
				}
			}
			job.Close()
			op.Charge(mib)
			op.Close()
		})
	}
	wg.Wait()
	if u := root.Usage(); u.Used != 0 || u.Peak > 100*mib || len(u.Children) != 1 || len(u.Children[0].Children) != 0 {
		t.Errorf("usage after closing: %+v", u)
	}
}

func TestBudget(t *testing.T) {
	for limit, want := range map[int64]int64{256: 128, 1024: 512, 1536: 1024, 8192: 6144} {
		if got := Budget(limit*mib) / mib; got != want {
			t.Errorf("the budget of %d MiB is %d MiB, want %d", limit, got, want)
		}
	}
}
