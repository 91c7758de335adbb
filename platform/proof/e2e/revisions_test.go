package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/testseed"
)

// pushGuest pushes a version of the guest with an asset.
func (w *world) pushGuest(t *testing.T, asset, text string) {
	t.Helper()
	w.pushVersion(t, "guest", built.guest, asset, text)
}

// pushVersion pushes a version of a module with an asset, which gives it its own digest.
func (w *world) pushVersion(t *testing.T, name, file, asset, text string) {
	t.Helper()
	wasm, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.client.Modules.PushModule(t.Context(), connect.NewRequest(&weirv1.PushModuleRequest{
		Namespace: Namespace, Name: name, Wasm: wasm, Assets: []*weirv1.Asset{{Name: asset, Data: []byte(text)}},
	})); err != nil {
		t.Fatal(err)
	}
}

// runsCode reports whether the tasks run the revision's code. The job was already running when the revision was
// applied.
func runsCode(revision uint64) func(*weirv1.PipelineStatus) bool {
	return func(s *weirv1.PipelineStatus) bool {
		return s.Pipeline.RunningRevision == revision && s.Pipeline.State == "running"
	}
}

// A new leader takes a checkpoint as soon as there is activity. The hot swap follows the next checkpoint, so it happens
// on the second pass through the failpoints.
func TestHotSwapIsExactlyOnceThroughAKill(t *testing.T) {
	w := alone(t)
	w.pushGuest(t, "version", "0")
	streams := map[string]string{}
	for _, name := range rescaleTopics {
		streams[name] = w.topic(t, name, 8)
	}
	file := pipelineFile(2, time.Hour, "")
	if _, err := w.client.Apply(t.Context(), file); err != nil {
		t.Fatal(err)
	}
	w.state(t, "chaos", "running")
	load := NewWorkload(29, 30_000, 1_000, 8)
	feed, err := StartFeed(t.Context(), w.nc, streams["steps"], "steps", load)
	if err != nil {
		t.Fatal(err)
	}
	for i, place := range []string{failpoint.PartWritten, failpoint.CheckpointCommit, failpoint.CommitNoticed, ""} {
		last := w.state(t, "chaos", "running").LastCheckpoint.GetId()
		w.restartAt(t, Death{Place: place, Nth: 2})
		feed.Allow(0.2*float64(i) + 0.1)
		before, err := w.client.Await(within(t, patience), "chaos", "to take a checkpoint", func(s *weirv1.PipelineStatus) bool {
			return s.Pipeline.State == "running" && s.LastCheckpoint.GetId() > last && s.LastCheckpoint.Published
		})
		if err != nil {
			t.Fatal(err)
		}
		feed.Allow(0.2*float64(i) + 0.2)
		w.pushGuest(t, "version", fmt.Sprint(i+1))
		if refused := insist(t.Context(), patience, func(ctx context.Context) error {
			select {
			case <-w.process.Ended():
				return nil // the server may be killed before it responds
			default:
				_, err := w.client.Apply(ctx, file)
				return err
			}
		}); refused != nil {
			t.Fatal(refused)
		}
		if place != "" {
			w.awaitDeath(t)
			w.restartAt(t, Death{})
		}
		after, err := w.client.Await(within(t, patience), "chaos", "to run the new code", runsCode(uint64(i)+2))
		if err != nil {
			t.Fatal(err)
		}
		if place == "" && after.Pipeline.Attempt != before.Pipeline.Attempt {
			t.Errorf("attempt %d became %d: the tasks were stopped", before.Pipeline.Attempt, after.Pipeline.Attempt)
		}
	}
	feed.Allow(1)
	w.verdict(t, feed, streams, load)
}

// Functions that send messages in cycles are hot-swapped while messages are in flight, and their tasks keep running.
// Each message counts once, on top of the existing count.
func TestStatefulFunctionsAreHotSwapped(t *testing.T) {
	testseed.SkipUnlessFull(t)
	a := startFunctions(t, alone(t), "renewed", 2)
	r := rand.New(rand.NewPCG(41, 1))
	attempt := a.state(t, a.name, "running").Pipeline.Attempt
	revision := uint64(1)
	for version, parallelism := range []int{2, 2, 3, 3} {
		a.send("", a.load(r, 200)...)
		widens := version == 2
		if !widens {
			a.pushVersion(t, "functions", built.functions, "version", fmt.Sprint(version))
		}
		a.apply(parallelism, "test/left, test/right")
		a.send("", a.load(r, 200)...)
		revision++
		s, err := a.client.Await(within(t, patience), a.name, "to run the new code", runsAt(revision, parallelism))
		if err != nil {
			t.Fatal(err)
		}
		if widens {
			attempt = s.Pipeline.Attempt
		}
		if s.Pipeline.Attempt != attempt {
			t.Errorf("attempt %d became %d: the tasks were stopped", attempt, s.Pipeline.Attempt)
		}
	}
	a.verify()
}

// The function reads names from an asset. If the asset has none, it divides by zero for every record.
func TestAModuleThatTrapsImmediatelyIsRolledBackWithoutLoss(t *testing.T) {
	w := alone(t)
	weir := func(stdin string, args ...string) string {
		t.Helper()
		out, err := w.setup.Weir(within(t, patience), strings.NewReader(stdin), args...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	w.topic(t, "trapped-in", 1)
	w.topic(t, "trapped-out", 1)
	const file = `pipeline: trapped
module: guest
checkpoint: {interval: 100ms}
sources:
  in: {topic: trapped-in, format: json, columns: "key:int64,value:int64,pad:utf8"}
operators:
  named: {function: named, input: in}
sinks:
  out: {topic: trapped-out, input: named, format: json}
`
	rows := 0
	more := func() { // sends more records, and expects each record so far exactly once
		t.Helper()
		var text strings.Builder
		for range 5 {
			fmt.Fprintf(&text, `{"key":%d,"value":1,"pad":""}`+"\n", rows)
			rows++
		}
		weir(text.String(), "topic", "publish", "trapped-in", "--file", "-")
		for ctx, out := within(t, patience), ""; strings.Count(out, "\n") < rows; {
			out = weir("", "topic", "read", "trapped-out", "--from", "start", "--until-end")
			if err := pause(ctx, pollEvery); err != nil {
				t.Fatalf("%d rows should come out:\n%s", rows, out)
			}
		}
		if out := weir("", "topic", "read", "trapped-out", "--from", "start", "--until-end"); strings.Count(out, "\n") != rows {
			t.Errorf("want %d rows:\n%s", rows, out)
		}
	}
	w.pushGuest(t, "names.txt", "ada grace")
	weir(file, "pipeline", "apply", "-")
	more()
	w.pushGuest(t, "names.txt", " ")
	weir(file, "pipeline", "apply", "-")
	if _, err := w.client.Await(within(t, patience), "trapped", "to run the new code", runsCode(2)); err != nil {
		t.Fatal(err)
	}
	more()
	if _, err := w.client.Await(within(t, patience), "trapped", "to run the code before", runsCode(3)); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"pipeline", "status", "trapped"}, {"why", "trapped"}, {"pipeline", "revisions", "trapped"}} {
		if out := weir("", args...); !strings.Contains(out, "divide by zero") || !strings.Contains(out, "2") {
			t.Errorf("weir %s does not say why:\n%s", strings.Join(args, " "), out)
		}
	}
	if letters := weir("", "deadletter", "list", "trapped", "-o", "json"); strings.Contains(letters, "reason") {
		t.Errorf("there are dead letters: %s", letters)
	}
	// Returning to a revision that was rolled back is allowed, and causes another rollback.
	weir("", "pipeline", "rollback", "trapped", "2")
	if _, err := w.client.Await(within(t, patience), "trapped", "to run the new code", runsCode(4)); err != nil {
		t.Fatal(err)
	}
	more()
	if _, err := w.client.Await(within(t, patience), "trapped", "to run the code before", runsCode(5)); err != nil {
		t.Fatal(err)
	}
}

// The examples in docs/operate/updates.md work as shown.
func TestTheDocumentedRevisionCommandsWork(t *testing.T) {
	w := alone(t)
	page, err := os.ReadFile("../../../docs/operate/updates.md")
	if err != nil {
		t.Fatal(err)
	}
	text, _, _ := strings.Cut(string(page), canaryHeading) // that section has its own test
	block := func(language string) string {
		_, rest, found := strings.Cut(text, "```"+language+"\n")
		code, after, ended := strings.Cut(rest, "```")
		if !found || !ended {
			t.Fatalf("the page has no %s", language)
		}
		text = after
		return code
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "large.sql")
	write := func(sql string) {
		if err := os.WriteFile(file, []byte(sql), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	sql := block("sql")
	write(sql)
	shown, steps := "", 0
	for line := range strings.Lines(text) {
		command, ok := strings.CutPrefix(strings.TrimSpace(line), "$ ")
		if !ok || !strings.HasPrefix(line, "    ") {
			if !strings.HasPrefix(line, " ") {
				shown = "" // the command's output ends here
			}
			if steps > 0 && strings.HasPrefix(line, "    ") && strings.Contains(shown, "REVISION") {
				for _, word := range strings.Fields(line) { // except for times
					if !strings.Contains(shown, word) && !strings.ContainsAny(word, "-:") {
						t.Errorf("the page shows %q, which is not in\n%s", word, shown)
					}
				}
			}
			continue
		}
		steps++
		args := strings.Fields(command)
		if args[0] == "sed" {
			write(strings.ReplaceAll(sql, "> 100", "> 1000"))
			continue
		}
		for i := range args {
			if args[i] == "large.sql" {
				args[i] = file
			}
		}
		if shown, err = w.setup.Weir(within(t, patience), nil, args[1:]...); err != nil {
			t.Fatal(err)
		}
	}
	if steps < 6 {
		t.Errorf("%d steps of the page were taken", steps)
	}
}
