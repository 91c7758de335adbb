package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
)

// A message of 200 KiB that sends itself to two others: after some ten rounds 256
// MiB wait. The pipeline beside it is called all the while.
func TestALoopThatMakesMoreThanItTakesIsStoppedByNameAndItsNeighbourGoesOn(t *testing.T) {
	testseed.SkipUnlessFull(t)
	a := startFunctions(t, alone(t), "calm", 1)
	if err := a.client.PushModule(t.Context(), "commands", built.commands); err != nil {
		t.Fatal(err)
	}
	a.world.apply(t, "pipeline: wild\nparallelism: 2\nfunctions: {modules: [commands], types: [test.wasm/t0]}\n")
	a.state(t, "wild", "running")
	var before, during []time.Duration
	call := func() time.Duration {
		begin := time.Now()
		if _, err := a.call("test/left/ann", order{Get: true}, false, patience); err != nil {
			t.Fatal(err)
		}
		return time.Since(begin)
	}
	for range 100 {
		before = append(before, call())
	}
	begin := time.Now()
	a.send("", &weirv1.FunctionMessage{Type: "test.wasm/t0", Id: "0", Typename: "test/doubling", Value: make([]byte, 200<<10)})
	var last *weirv1.PipelineStatus
	for last.GetPipeline().GetState() != "failed" {
		during = append(during, call())
		var err error
		if last, err = a.client.Status(t.Context(), "wild"); err != nil {
			t.Fatal(err)
		}
		if time.Since(begin) > patience {
			t.Fatalf("it goes on: %v", last)
		}
	}
	t.Logf("stopped after %s; calls of the neighbour: median %s, worst %s before, median %s, worst %s of %d meanwhile",
		time.Since(begin).Round(time.Millisecond), middle(before), slices.Max(before), middle(during), slices.Max(during), len(during))
	for _, want := range []string{"the limit is 256", `"functions"`, "test.wasm/t0"} {
		if !strings.Contains(last.Pipeline.Error, want) {
			t.Errorf("the error has no %s: %s", want, last.Pipeline.Error)
		}
	}
	if last.Pipeline.Restarts > 0 {
		t.Errorf("it was started %d times again", last.Pipeline.Restarts)
	}
	a.send("", a.message("test/left/ann", order{}))
	a.verify()
}

func middle(d []time.Duration) time.Duration {
	d = slices.Sorted(slices.Values(d))
	return d[len(d)/2]
}
