package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/testseed"
)

// clicks is the guide's project. Its function counts in steps of one, or of a size that the test sets, so a count shows
// which code processed each record.
type clicks struct {
	*world
	t         *testing.T
	dir       string
	users     int
	published int
}

const bySteps = 1000 // the increment of the new code

func newClicks(t *testing.T, w *world, users int, interval string) *clicks {
	t.Helper()
	c := &clicks{world: w, t: t, dir: filepath.Join(t.TempDir(), "clicks"), users: users}
	c.weir("", "init", "--lang", "go", c.dir)
	c.edit("pipeline.yaml", "module: clicks.wasm", "module: clicks.wasm\nsleep: never\nparallelism: 2\ncheckpoint: {interval: "+interval+"}")
	c.topic(t, "clicks", 4)
	c.topic(t, "counts", 4)
	c.weir("", "pipeline", "apply", c.file(), "--build")
	return c
}

func (c *clicks) file() string { return filepath.Join(c.dir, "pipeline.yaml") }

func (c *clicks) weir(stdin string, args ...string) string {
	c.t.Helper()
	out, err := c.setup.Weir(within(c.t, patience), strings.NewReader(stdin), args...)
	if err != nil {
		c.t.Fatal(err)
	}
	return out
}

func (c *clicks) edit(name, old, text string) {
	c.t.Helper()
	path := filepath.Join(c.dir, name)
	b, err := os.ReadFile(path)
	if err != nil {
		c.t.Fatal(err)
	}
	if !strings.Contains(string(b), old) {
		c.t.Fatalf("%s has no %q", name, old)
	}
	if err := os.WriteFile(path, []byte(strings.Replace(string(b), old, text, 1)), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// publish sends one click per user.
func (c *clicks) publish() {
	c.t.Helper()
	c.publishUsers(0, c.users)
	c.published++
}

// publishUsers sends one click for each user in a range.
func (c *clicks) publishUsers(from, to int) {
	c.t.Helper()
	var text strings.Builder
	for i := from; i < to; i++ {
		fmt.Fprintf(&text, `{"user":"u%d","page":"/","at":"2026-01-05T09:00:00Z"}`+"\n", i)
	}
	c.weir(text.String(), "topic", "publish", "clicks", "--file", "-", "--key", "user")
}

// steps waits for all output, and returns the increment of each click, by user.
func (c *clicks) steps() map[string][]int {
	c.t.Helper()
	for ctx := within(c.t, patience); ; {
		text := c.weir("", "topic", "read", "counts", "--from", "start", "--until-end")
		if n := strings.Count(text, "\n"); n < c.users*c.published {
			if err := pause(ctx, pollEvery); err != nil {
				c.t.Fatalf("%d counts came out, want %d", n, c.users*c.published)
			}
			continue
		}
		last, out := map[string]int{}, map[string][]int{}
		for lines := bufio.NewScanner(strings.NewReader(text)); lines.Scan(); {
			var row struct {
				User   string
				Clicks int
			}
			if err := json.Unmarshal(lines.Bytes(), &row); err != nil {
				c.t.Fatalf("%s: %v", lines.Text(), err)
			}
			out[row.User] = append(out[row.User], row.Clicks-last[row.User])
			last[row.User] = row.Clicks
		}
		return out
	}
}

// The process is killed while the canary's share grows, after the new code is opened and before the checkpoint of the
// hot swap completes. Each click counts once, and each user switches from the old code to the new code once.
func TestACanaryProcessesEachRecordOnceThroughAKill(t *testing.T) {
	testseed.SkipUnlessFull(t)
	c := newClicks(t, alone(t), 200, "1h")
	c.edit("main.go", "*n++", fmt.Sprint("*n += ", bySteps))
	revision := uint64(1)
	apply := func(args ...string) {
		t.Helper()
		revision++
		if err := insist(t.Context(), patience, func(ctx context.Context) error {
			select {
			case <-c.process.Ended():
				return nil // the server may be killed before it responds
			default:
				_, err := c.setup.Weir(ctx, nil, append([]string{"pipeline", "apply", c.file()}, args...)...)
				return err
			}
		}); err != nil {
			t.Fatal(err)
		}
	}
	for i, place := range []string{failpoint.PartWritten, failpoint.CheckpointCommit, failpoint.CommitNoticed, ""} {
		last := c.state(t, "clicks", "running").LastCheckpoint.GetId()
		c.restartAt(t, Death{Place: place, Nth: 2})
		c.publish()
		if _, err := c.client.Await(within(t, patience), "clicks", "to take a checkpoint", func(s *weirv1.PipelineStatus) bool {
			return s.Pipeline.State == "running" && s.LastCheckpoint.GetId() > last && s.LastCheckpoint.Published
		}); err != nil {
			t.Fatal(err)
		}
		c.publish()
		apply("--build", "--canary", fmt.Sprintf("%d%%", 20*(i+1)))
		if place != "" {
			c.awaitDeath(t)
			c.restartAt(t, Death{})
		}
		s, err := c.client.Await(within(t, patience), "clicks", "to run the new code", runsCode(revision))
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Pipeline.GetCanary(); got.GetShare() != uint32(2000*(i+1)) || got.GetOthers() != 1 {
			t.Errorf("its canary is %v", got)
		}
		c.publish()
	}
	c.weir("", "pipeline", "rescale", "clicks", "--parallelism", "3") // keys that have the new code keep it
	if _, err := c.client.Await(within(t, patience), "clicks", "to run at 3", runsAt(revision+1, 3)); err != nil {
		t.Fatal(err)
	}
	c.publish()
	c.weir("", "pipeline", "stop", "clicks")
	fresh := 0
	for user, steps := range c.steps() {
		if len(steps) != c.published {
			t.Errorf("%s has %d counts, want %d", user, len(steps), c.published)
		}
		for i, by := range steps {
			if by != 1 && by != bySteps || i > 0 && by < steps[i-1] {
				t.Errorf("%s counts by %v: each click counts once, by one code, and nobody goes back to the old one", user, steps)
				break
			}
		}
		if n := len(steps); n > 1 && steps[n-1] != steps[n-2] {
			t.Errorf("%s has other code at another parallelism: %v", user, steps)
		}
		if steps[len(steps)-1] == bySteps {
			fresh++
		}
	}
	if fresh < 130 || fresh > 190 {
		t.Errorf("%d of %d users have the new code, want about 80 %%", fresh, c.users)
	}
}

// A canary that starts to fail after its first checkpoint is rolled back, and the old code continues with its state.
// Records that failed before the last checkpoint are dead letters, and count exactly once after a replay.
func TestACanaryThatFailsLaterIsRolledBackAndThePipelineContinues(t *testing.T) {
	testseed.SkipUnlessFull(t)
	c := newClicks(t, alone(t), 200, "100ms")
	c.publish()
	c.edit("main.go", "*n++", `if *n++; *n > 2 { panic("too many") }`)
	c.weir("", "pipeline", "apply", c.file(), "--build", "--canary", "50%")
	if _, err := c.client.Await(within(t, patience), "clicks", "to run the canary", runsCode(2)); err != nil {
		t.Fatal(err)
	}
	c.publish() // the second click of each
	c.steps()
	if _, err := c.client.Await(within(t, patience), "clicks", "to have a checkpoint of the canary", func(s *weirv1.PipelineStatus) bool {
		return s.LastCheckpoint.GetRevision() == 2 && s.LastCheckpoint.GetPublished()
	}); err != nil {
		t.Fatal(err)
	}
	const belowThreshold = 15
	c.publishUsers(0, belowThreshold)
	for ctx := within(t, patience); !strings.Contains(c.weir("", "deadletter", "list", "clicks"), "too many"); {
		if err := pause(ctx, pollEvery); err != nil {
			t.Fatal("no dead letter was committed")
		}
	}
	c.publishUsers(belowThreshold, c.users)
	c.published++
	s, err := c.client.Await(within(t, patience), "clicks", "to run the code before", runsCode(3))
	if err != nil {
		t.Fatal(err)
	}
	if s.Pipeline.GetCanary() != nil {
		t.Errorf("it still has the canary %v", s.Pipeline.GetCanary())
	}
	for _, args := range [][]string{{"pipeline", "status", "clicks"}, {"why", "clicks"}, {"pipeline", "revisions", "clicks"}} {
		if out := c.weir("", args...); !strings.Contains(out, "too many") {
			t.Errorf("weir %s does not say why:\n%s", strings.Join(args, " "), out)
		}
	}
	if _, err := c.client.Await(within(t, patience), "clicks", "to publish a checkpoint of the old code", func(s *weirv1.PipelineStatus) bool {
		return s.LastCheckpoint.GetRevision() == 3 && s.LastCheckpoint.GetPublished()
	}); err != nil {
		t.Fatal(err)
	}
	c.weir("", "deadletter", "replay", "clicks", "--all")
	c.publish()
	for user, steps := range c.steps() {
		if fmt.Sprint(steps) != "[1 1 1 1]" {
			t.Errorf("%s counts by %v", user, steps)
		}
	}
}

// A message between functions is processed by the code version of its recipient.
func TestStatefulFunctionsHaveACanary(t *testing.T) {
	testseed.SkipUnlessFull(t)
	a := startFunctions(t, alone(t), "tried", 2)
	r := rand.New(rand.NewPCG(43, 1))
	for i, share := range []uint32{3000, 6000, 0} {
		a.send("", a.load(r, 200)...)
		if i != 1 {
			a.pushVersion(t, "functions", built.functions, "version", fmt.Sprint(i/2))
		}
		if _, err := a.client.Pipelines.ApplyPipeline(t.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{
			Namespace: Namespace, File: functionsFile(a.name, 2, "test/left, test/right"), Canary: share,
		})); err != nil {
			t.Fatal(err)
		}
		if _, err := a.client.Await(within(t, patience), a.name, "to run the new code", runsCode(uint64(i)+2)); err != nil {
			t.Fatal(err)
		}
		a.send("", a.load(r, 200)...)
		if share == 0 {
			break
		}
		if _, err := a.client.Await(within(t, patience), a.name, "to have records of both codes", func(s *weirv1.PipelineStatus) bool {
			for _, o := range s.Operators {
				if o.GetCanary().GetRecords() > 0 && o.GetOthers().GetRecords() > 0 {
					return true
				}
			}
			return false
		}); err != nil {
			t.Fatal(err)
		}
	}
	a.verify()
}

func TestUnsupportedCanariesAreRejectedByName(t *testing.T) {
	w := alone(t)
	w.pushGuest(t, "names.txt", "ada grace")
	w.topic(t, "tried-in", 2)
	w.topic(t, "tried-out", 2)
	const file = `pipeline: %s
module: guest
parallelism: %d
sources:
  in: {topic: tried-in, format: json, columns: "key:int64,value:int64,pad:utf8"}
operators:
  %s: {function: %s, input: in}
sinks:
  out: {topic: tried-out, input: %[3]s, format: json}
`
	one := func(name, operator, function string, parallelism int) string {
		return fmt.Sprintf(file, name, parallelism, operator, function)
	}
	const sql = `CREATE TABLE tried (key BIGINT) WITH ('connector' = 'topic', 'topic' = 'tried-in', 'format' = 'json');
CREATE TABLE large (key BIGINT) WITH ('connector' = 'topic', 'topic' = 'tried-out', 'format' = 'json');
INSERT INTO large SELECT key FROM tried WHERE key > %d;
SET 'pipeline.name' = 'asked';
`
	query := func(n int) string { return fmt.Sprintf(sql, n) }
	apply := func(text string, canary uint32) error {
		_, err := w.client.Pipelines.ApplyPipeline(t.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{Namespace: Namespace, File: text, Canary: canary}))
		return err
	}
	for _, text := range []string{one("plain", "named", "named", 1), one("stopped", "named", "named", 1), query(1)} {
		if err := apply(text, 0); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.client.Stop(t.Context(), "stopped"); err != nil {
		t.Fatal(err)
	}
	if err := apply(one("plain", "named", "named", 1), 500); err == nil || !strings.Contains(err.Error(), "nothing to test") {
		t.Errorf("the same file: %v", err)
	}
	w.pushGuest(t, "names.txt", "joan karen")
	for _, c := range []struct {
		name, file string
		canary     uint32
		want       string
	}{
		{"a new pipeline", one("fresh", "named", "named", 1), 500, "the pipeline is new"},
		{"a function without a key", one("plain", "named", "named", 1), 500, "function named cannot be deployed as a canary: the function has no key"},
		{"another parallelism", one("plain", "named", "named", 2), 500, "parallelism changed from 1 to 2"},
		{"another operator", one("plain", "other", "named", 1), 500, "operator other is new"},
		{"one that is stopped", one("stopped", "named", "named", 1), 500, "the pipeline is stopped"},
		{"a condition of SQL", query(2), 500, "a canary can only change the code of keyed functions"},
		{"other options", strings.Replace(one("plain", "named", "named", 1), "sources:", "sleep: never\nsources:", 1), 500, "changes the sleep setting"},
		{"all keys", one("plain", "named", "named", 1), 10_000, "out of range (10000 out of 10000)"},
	} {
		if err := apply(c.file, c.canary); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
	if s, err := w.client.Status(t.Context(), "plain"); err != nil || s.Pipeline.Revision != 1 {
		t.Errorf("%v, %v: a refusal has changed it", s, err)
	}
}

// canaryHeading starts the section on canaries in docs/operate/updates.md.
const canaryHeading = "## Canary deployments"

// The commands of that section work in order, and the status looks as documented.
func TestTheDocumentedCanaryCommandsWork(t *testing.T) {
	page, err := os.ReadFile("../../../docs/operate/updates.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), canaryHeading)
	c, status := newClicks(t, alone(t), 400, "100ms"), ""
	for line := range strings.Lines(text) {
		command, ok := strings.CutPrefix(line, "    $ ")
		if !ok {
			if !strings.HasPrefix(line, "    ") {
				continue
			}
			for _, word := range strings.Fields(line) {
				if !strings.ContainsAny(word, "0123456789") && !strings.Contains(status, word) {
					t.Errorf("the page shows %q, which is not in\n%s", word, status)
				}
			}
			continue
		}
		command, _, _ = strings.Cut(command, "#")
		if strings.HasPrefix(command, "sed ") {
			c.edit("main.go", "*n++", "*n += 10")
			continue
		}
		out := c.weir("", strings.Fields(strings.ReplaceAll(command, "pipeline.yaml", c.file()))[1:]...)
		if strings.Contains(command, "status") {
			for ctx := within(t, patience); !strings.Contains(out, "FUNCTION"); { // workers report every second
				if err := pause(ctx, pollEvery); err != nil {
					t.Fatalf("the status compares nothing:\n%s", out)
				}
				out = c.weir("", "pipeline", "status", "clicks")
			}
			status = out
			continue
		}
		s := c.state(t, "clicks", "running")
		if _, err := c.client.Await(within(t, patience), "clicks", "to run the new code", runsCode(s.Pipeline.Revision)); err != nil {
			t.Fatal(err)
		}
		c.publish()
	}
	shares := [4]int{}
	for user, steps := range c.steps() {
		if len(steps) != len(shares) {
			t.Fatalf("%s has %d clicks", user, len(steps))
		}
		for i, by := range steps {
			if by == 10 {
				shares[i]++
			}
		}
	}
	if shares[0] == 0 || shares[0] > 60 || shares[1] < 120 || shares[1] > 280 || shares[2] != 400 || shares[3] != 0 {
		t.Errorf("of 400 users, %v had the new code; want some 5 %%, some 50 %%, all, none", shares)
	}
}
