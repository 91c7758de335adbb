package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
)

// leavingPipeline emits rows immediately, so a restart from the last checkpoint would duplicate the rows after it.
const leavingPipeline = `pipeline: copy
parallelism: 2
checkpoint: {interval: 1h}
sources:
  in: {topic: in, format: json, columns: "n:int64"}
sinks:
  out: {topic: out, input: in, format: json, guarantee: at_least_once}
`

func TestWorkersThatAreReplacedOneByOneRepeatNothing(t *testing.T) {
	testseed.SkipUnlessFull(t)
	r := ruledCluster(t)
	// The cluster has one worker of each kind, and a third with room for the tasks of either.
	r.Workers[1].Args = append([]string{"server", "--role", "worker"}, r.Workers[1].Args[1:]...)
	if err := r.Workers[1].Stop(); err != nil { // gracefully, so that no tasks are assigned to a lost worker
		t.Fatal(err)
	}
	third := &Member{Name: "worker-3", Binary: built.binary, Log: filepath.Join(r.Dir, "worker-3.log"), Args: []string{
		"worker", "--join", strings.Join(r.URLs, ","), "--slots", "1", "--data-dir", filepath.Join(r.Dir, "worker-3"),
	}}
	t.Cleanup(third.Kill)
	if err := startAll(t.Context(), []*Member{r.Workers[1], third}); err != nil {
		t.Fatal(err)
	}
	for _, w := range r.Workers {
		w.Args = append(w.Args, "--drain-timeout", patience.String())
	}
	r.weir(0, "topic", "create", "in", "--partitions", "2", "--layout", "records")
	r.weir(0, "topic", "create", "out", "--layout", "records")
	r.apply(leavingPipeline)
	longest, stop := r.flow(2, func(i int) string { return fmt.Sprintf(`{"n":%d}`, i) })
	r.flows("copy", longest)
	for _, w := range r.Workers {
		begun := time.Now()
		if err := w.Stop(); err != nil {
			t.Error(err)
		}
		took := time.Since(begun)
		if err := w.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		t.Logf("%s left within %s; the longest silence so far: %s", w.Name, took, time.Duration(longest.Load()))
	}
	sent := stop()
	var out []string
	for ctx := within(t, patience); len(out) < sent; {
		if out = strings.Fields(r.weir(0, "topic", "read", "out", "--from", "start", "--until-end")); pause(ctx, pollEvery) != nil {
			t.Fatalf("%d of %d records came out", len(out), sent)
		}
	}
	seen := map[string]int{}
	for _, line := range out {
		seen[line]++
	}
	if len(out) != sent || len(seen) != sent {
		t.Errorf("%d records were sent, %d came out, of which %d differ", sent, len(out), len(seen))
	}
	s, err := NewClient(r.URLs[0]).Status(t.Context(), "copy")
	if err != nil || s.Pipeline.Restarts != 0 || s.Pipeline.Attempt < 2 {
		t.Errorf("the job should have moved without a restart: %v, %v", s, err)
	}
}
