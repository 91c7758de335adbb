package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

// Two flows of one pipeline that have nothing to do with each other, the second of
// which has a task on a worker that dies.
const twoFlows = `pipeline: two
checkpoint: {interval: 200ms}
sources:
  near: {topic: near-in, format: json, columns: "user:utf8"}
  far: {topic: far-in, format: json, columns: "user:utf8"}
operators:
  near-count: {kind: aggregate, input: near, key: [user], config: {aggregates: [{fn: count, as: n}]}}
  far-count: {kind: aggregate, input: far, key: [user], parallelism: 2, config: {aggregates: [{fn: count, as: n}]}}
sinks:
  near: {topic: near-out, input: near-count, format: json, key: user}
  far: {topic: far-out, input: far-count, format: json, key: user, parallelism: 2}
`

func TestTheDeathOfAWorkerRestartsOnlyTheRegionThatHadTasksThere(t *testing.T) {
	testseed.SkipUnlessFull(t)
	s, admin := gated(t)
	token := s.as(t, admin, "", "token", "create", "--role", "worker")
	members := map[string]*Member{}
	for _, name := range []string{"first", "second"} {
		members[name] = worker(t, s, name, token, "--slots", "1")
		if err := members[name].Start(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for _, topic := range []string{"near-in", "near-out", "far-in", "far-out"} {
		s.as(t, admin, "", "topic", "create", topic, "--partitions", "2")
	}
	file := filepath.Join(s.Dir, "two.yaml")
	if err := os.WriteFile(file, []byte(twoFlows), 0o600); err != nil {
		t.Fatal(err)
	}
	s.as(t, admin, "", "pipeline", "apply", file)
	publish := func() {
		t.Helper()
		in := filepath.Join(s.Dir, "in.jsonl")
		var lines strings.Builder
		for i := range 100 {
			fmt.Fprintf(&lines, "{\"user\":\"u%d\"}\n", i%10)
		}
		if err := os.WriteFile(in, []byte(lines.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		s.as(t, admin, "", "topic", "publish", "near-in", "--file", in, "--key", "user")
		s.as(t, admin, "", "topic", "publish", "far-in", "--file", in, "--key", "user")
	}
	// shown waits until a topic has the counts of every user up to n, each once.
	shown := func(topic string, n int) {
		t.Helper()
		ctx := within(t, patience)
		for {
			out := s.as(t, admin, "", "topic", "read", topic, "--from", "start", "--until-end")
			if lines := strings.Count(out, "}"); lines >= 10*n {
				for user := range 10 {
					for i := 1; i <= n; i++ {
						if line := fmt.Sprintf(`{"user":"u%d","n":%d}`, user, i); lines > 10*n || strings.Count(out, line) != 1 {
							t.Fatalf("%s has %d lines, want %d, and %s %d times", topic, lines, 10*n, line, strings.Count(out, line))
						}
					}
				}
				return
			}
			if pause(ctx, pollEvery) != nil {
				t.Fatalf("%s: no count of %d:\n%s\n%s", topic, n, out, s.as(t, admin, "", "pipeline", "status", "two"))
			}
		}
	}
	read := func() map[string]int {
		t.Helper()
		text := s.as(t, admin, "", "pipeline", "status", "two", "-o", "json")
		var status struct {
			Operators []struct {
				Operator  string
				RecordsIn int `json:"records_in"`
			}
		}
		if err := json.Unmarshal([]byte(text), &status); err != nil {
			t.Fatalf("%v in %s", err, text)
		}
		out := map[string]int{}
		for _, o := range status.Operators {
			out[o.Operator] = o.RecordsIn
		}
		return out
	}
	publish()
	shown("near-out", 10)
	shown("far-out", 10)
	members["second"].Kill()
	third := worker(t, s, "third", token, "--slots", "1")
	if err := third.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	publish()
	shown("near-out", 20)
	shown("far-out", 20)
	// Meters begin at nothing with their task: those of the near flow know both halves.
	ctx := within(t, patience)
	for got := read(); got["near-count"] != 200 || got["far-count"] != 100; got = read() {
		if pause(ctx, pollEvery) != nil { // workers tell them every second
			t.Fatalf("records read since each flow began: %v, want 200 near and 100 far\n%s", got, s.as(t, admin, "", "pipeline", "status", "two", "-o", "json"))
		}
	}
}
