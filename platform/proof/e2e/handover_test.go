package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/testseed"
)

// longestSilence is the maximum pause in the output during a graceful shutdown. The pause is usually below a second,
// and the limit allows for shared machines.
const longestSilence = 30 * time.Second

// ruled is a cluster of three controllers and two workers with a pipeline that copies records.
type ruled struct {
	*Cluster
	t     *testing.T
	setup Setup
}

func ruledCluster(t *testing.T) *ruled {
	t.Helper()
	dir := t.TempDir()
	c, err := NewCluster(ClusterSetup{Binary: built.binary, Dir: dir, Controllers: 3, Workers: 2, Slots: 1, BlobURL: "file://" + filepath.Join(dir, "blobs")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Kill()
		if t.Failed() {
			showTails(t, dir)
		}
	})
	if err := c.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return &ruled{c, t, Setup{Binary: built.binary, Dir: dir}}
}

// weir runs a command against a controller once. Weir itself retries a call that a leader change interrupts.
func (r *ruled) weir(controller int, args ...string) string {
	r.t.Helper()
	out, err := r.setup.Weir(within(r.t, 3*patience), nil, append([]string{"--server", r.URLs[controller]}, args...)...)
	if err != nil {
		r.t.Errorf("weir %v: %v", args, err)
	}
	return out
}

// leader returns the index of the leading controller.
func (r *ruled) leader() int {
	r.t.Helper()
	var all []struct {
		Raft   string `json:"raft_address"`
		Leader bool
	}
	if err := json.Unmarshal([]byte(r.weir(0, "controller", "list", "-o", "json")), &all); err != nil {
		r.t.Fatal(err)
	}
	for _, c := range all {
		for i, m := range r.Controllers {
			if c.Leader && m.Flag("--raft-listen") == c.Raft {
				return i
			}
		}
	}
	r.t.Fatalf("nobody leads: %+v", all)
	return 0
}

// flow publishes a record every 20 ms, and tracks the longest time without output. stop returns the number of records.
func (r *ruled) flow(partitions int, record func(i int) string) (longest *atomic.Int64, stop func() int) {
	r.t.Helper()
	nc, err := DialNATS(r.NATSURL)
	if err != nil {
		r.t.Fatal(err)
	}
	longest = new(atomic.Int64)
	last := time.Now()
	if _, err := nc.Subscribe("weir.t.default.out.>", func(*nats.Msg) {
		longest.Store(max(longest.Load(), int64(time.Since(last))))
		last = time.Now()
	}); err != nil {
		r.t.Fatal(err)
	}
	done, ended := make(chan struct{}), make(chan int)
	go func() {
		for i := 0; ; i++ {
			_ = nc.Publish(fmt.Sprintf("weir.t.default.in.%d.r", i%partitions), []byte(record(i)))
			select {
			case <-time.After(20 * time.Millisecond):
			case <-done:
				ended <- i + 1
				return
			}
		}
	}()
	return longest, func() int {
		close(done)
		defer nc.Close()
		sent := <-ended
		if err := nc.FlushWithContext(within(r.t, patience)); err != nil {
			r.t.Error(err)
		}
		return sent
	}
}

// flows waits until the output is steady.
func (r *ruled) flows(pipeline string, longest *atomic.Int64) {
	r.t.Helper()
	for ctx := within(r.t, patience); longest.Load() == 0; {
		if pause(ctx, pollEvery) != nil {
			r.t.Fatalf("no output:\n%s", r.weir(0, "pipeline", "status", pipeline))
		}
	}
	time.Sleep(time.Second) // the first records waited for their tasks
	longest.Store(0)
}

// apply applies a pipeline file.
func (r *ruled) apply(text string) {
	r.t.Helper()
	file := filepath.Join(r.Dir, "p.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
	r.weir(0, "pipeline", "apply", file)
}

func TestAPipelineKeepsRunningWhileItsNewModuleIsCompiled(t *testing.T) {
	testseed.SkipUnlessFull(t)
	r := ruledCluster(t)
	r.weir(0, "topic", "create", "in", "--partitions", "2", "--layout", "records")
	r.weir(0, "topic", "create", "out", "--layout", "records")
	wasm, err := os.ReadFile(built.guest)
	if err != nil {
		t.Fatal(err)
	}
	// push creates a module that no worker has compiled, by adding a meaningless section.
	push := func(version byte) {
		file := filepath.Join(r.Dir, "guest.wasm")
		if err := os.WriteFile(file, append(wasm[:len(wasm):len(wasm)], 0, 3, 1, 'v', version), 0o600); err != nil {
			t.Fatal(err)
		}
		r.weir(0, "module", "push", file)
	}
	const text = `pipeline: steps
module: guest
parallelism: 2
checkpoint: {interval: 200ms}
sources:
  in: {topic: in, format: json, columns: "` + StepColumns + `"}
operators:
  chaos: {function: chaos, input: in}
sinks:
  out: {topic: out, input: chaos, format: json}
`
	push(1)
	r.apply(text)
	longest, stop := r.flow(2, func(i int) string { return fmt.Sprintf(`{"key":"k%d","seq":1,"value":1}`, i) })
	defer func() { stop() }()
	r.flows("steps", longest)
	second := regexp.MustCompile(`"running_revision": ?"?2`)
	begun := time.Now()
	push(2)
	r.apply(text)
	for ctx := within(t, 3*patience); !second.MatchString(r.weir(0, "pipeline", "status", "steps", "-o", "json")); {
		if pause(ctx, pollEvery) != nil {
			t.Fatalf("the new module does not run:\n%s", r.weir(0, "pipeline", "status", "steps", "-o", "json"))
		}
	}
	time.Sleep(time.Second)
	t.Logf("the new module runs after %s; the longest silence: %s", time.Since(begun), time.Duration(longest.Load()))
	const prepared = 2 * time.Minute // a module that is not compiled by then is compiled while the job waits
	if gap := time.Duration(longest.Load()); gap > longestSilence && time.Since(begun) < prepared {
		t.Errorf("no output for %s", gap)
	}
}

func TestGracefulLeaderShutdownDoesNotStallOutput(t *testing.T) {
	r := ruledCluster(t)
	r.weir(0, "topic", "create", "in", "--partitions", "2", "--layout", "records")
	r.weir(0, "topic", "create", "out", "--layout", "records")
	r.apply(`pipeline: copy
parallelism: 2
checkpoint: {interval: 200ms}
sources:
  in: {topic: in, format: json, columns: "user:utf8"}
sinks:
  out: {topic: out, input: in, format: json}
`)
	longest, stop := r.flow(2, func(i int) string { return fmt.Sprintf(`{"user":"u%d"}`, i) })
	defer func() { stop() }()
	r.flows("copy", longest)
	leader := r.leader()
	other := (leader + 1) % len(r.Controllers)
	ended := make(chan error, 1)
	begun := time.Now()
	go func() { ended <- r.Controllers[leader].Stop() }()
	for i, running := 0, true; running; i++ {
		r.weir(other, "topic", "create", fmt.Sprintf("t%d", i)) // no call fails, regardless of the leader
		select {
		case err := <-ended:
			if err != nil {
				t.Error(err)
			}
			running = false
		default:
		}
	}
	t.Logf("it ended within %s", time.Since(begun))
	time.Sleep(time.Second)
	if gap := time.Duration(longest.Load()); gap > longestSilence {
		t.Errorf("no output for %s", gap)
	} else {
		t.Logf("the longest silence: %s", gap)
	}
	if status := r.weir(other, "pipeline", "status", "copy"); !strings.Contains(status, "0 restarts") {
		t.Errorf("a change of leader is no failure of a job:\n%s", status)
	}
	// The unreachable controller is reported.
	if list := r.weir(other, "controller", "list"); strings.Count(list, "no (unreachable for") != 1 || strings.Count(list, "yes") != 2 {
		t.Errorf("controllers:\n%s", list)
	}
	out, err := r.setup.Weir(within(t, patience), nil, "--server", r.URLs[other], "doctor")
	if all := fmt.Sprint(out, err); !strings.Contains(all, "has not responded for") {
		t.Errorf("the doctor says nothing of it:\n%s", all)
	}
}

func TestAHungLeaderDoesNotBlockTheCluster(t *testing.T) {
	testseed.SkipUnlessFull(t)
	r := ruledCluster(t)
	r.weir(0, "topic", "create", "before")
	leader := r.leader()
	other := (leader + 1) % len(r.Controllers)
	if err := r.Controllers[leader].process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	begun := time.Now()
	if list := r.weir(other, "topic", "list"); !strings.Contains(list, "before") {
		t.Errorf("topics:\n%s", list)
	}
	t.Logf("answered after %s", time.Since(begun))
}
