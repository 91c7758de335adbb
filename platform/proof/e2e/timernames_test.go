package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

// remindsCode sets two timers per user. The test chooses the order of its declarations.
const remindsCode = `package main

import (
	"fmt"
	"time"

	weir "github.com/weirstream/weir/sdk/go"
)

type Click struct {
	User, Page string
	At         time.Time
}

type Said struct{ User, What string }

var (
	counter = weir.Keyed("counter", "user")
	clicks  = weir.In[Click](counter, "clicks")
	counts  = weir.Out[Said](counter)
)

var (
%s
)

func init() {
	clicks.On(func(ctx *weir.Context, c *Click) error {
		if c.Page == "end" {
			return nil
		}
		pages.Append(ctx, c.Page)
		visits.Put(ctx, c.Page, 7)
		remind.Set(ctx, c.At.Add(time.Hour))
		forget.Set(ctx, c.At.Add(2*time.Hour))
		return nil
	})
	remind.On(func(ctx *weir.Context, _ time.Time) error { return say(ctx, "remind") })
	forget.On(func(ctx *weir.Context, _ time.Time) error { return say(ctx, "forget") })
}

func say(ctx *weir.Context, what string) error {
	for p := range pages.All(ctx) {
		n, _ := visits.Get(ctx, p)
		what += fmt.Sprint(" ", p, n)
	}
	counts.Emit(ctx, Said{weir.Key[string](ctx), what})
	return nil
}

func main() {}
`

var remindsStates = []string{
	`	remind = weir.EventTimer(counter, "remind")`,
	`	forget = weir.EventTimer(counter, "forget")`,
	`	pages  = weir.ListOf[string](counter, "pages", weir.Hosted())`,
	`	visits = weir.MapOf[string, int64](counter, "visits")`,
}

// declares makes the project's code declare its timers and states in the given order.
func (c *clicks) declares(lines []string) {
	c.t.Helper()
	if err := os.WriteFile(filepath.Join(c.dir, "main.go"), fmt.Appendf(nil, remindsCode, strings.Join(lines, "\n")), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// send publishes one click per user, and a click of another user that advances event time.
func (c *clicks) send(page, at string) {
	c.t.Helper()
	var text strings.Builder
	for i := range c.users {
		fmt.Fprintf(&text, `{"user":"u%d","page":"%s","at":"%s"}`+"\n", i, page, at)
	}
	c.weir(text.String(), "topic", "publish", "clicks", "--file", "-", "--key", "user")
}

// said checks that every user has had these firings, in this order.
func (c *clicks) said(topic string, want ...string) {
	c.t.Helper()
	for ctx := within(c.t, patience); ; {
		text := c.weir("", "topic", "read", topic, "--from", "start", "--until-end")
		if n := strings.Count(text, "\n"); n < c.users*len(want) {
			if err := pause(ctx, pollEvery); err != nil {
				c.t.Fatalf("%d rows came out, want %d of each of %d users", n, len(want), c.users)
			}
			continue
		}
		got := map[string][]string{}
		for line := range strings.Lines(text) {
			var row struct{ User, What string }
			if err := json.Unmarshal([]byte(line), &row); err != nil {
				c.t.Fatalf("%s: %v", line, err)
			}
			got[row.User] = append(got[row.User], row.What)
		}
		for _, user := range slices.Sorted(maps.Keys(got)) {
			if !slices.Equal(got[user], want) {
				c.t.Fatalf("user %s had %q, want %q", user, got[user], want)
			}
		}
		return
	}
}

// Timers and state are matched by name, regardless of the order in which a new version declares them. This holds for a
// hot swap, a canary, a restart of the tasks, and a restore from a savepoint.
func TestTimersAndStateSurviveReorderedDeclarations(t *testing.T) {
	testseed.SkipUnlessFull(t)
	w := alone(t)
	c := &clicks{world: w, t: t, dir: filepath.Join(t.TempDir(), "clicks"), users: 40}
	c.weir("", "init", "--lang", "go", c.dir)
	c.edit("pipeline.yaml", "module: clicks.wasm", "module: clicks.wasm\nsleep: never\ncheckpoint: {interval: 100ms}")
	c.topic(t, "clicks", 1)
	c.topic(t, "counts", 1)
	if err := os.RemoveAll(filepath.Join(c.dir, "main_test.go")); err != nil {
		t.Fatal(err)
	}
	revision := uint64(0)
	apply := func(args ...string) {
		t.Helper()
		c.weir("", append([]string{"pipeline", "apply", c.file()}, args...)...)
		revision++
		if _, err := c.client.Await(within(t, patience), "clicks", "to run the new code", runsCode(revision)); err != nil {
			t.Fatal(err)
		}
	}
	lines := slices.Clone(remindsStates)
	c.declares(lines)
	apply("--build")
	c.send("a", "2026-01-05T09:00:00Z") // due at 10 and 11
	c.send("b", "2026-01-05T09:30:00Z") // due at 10:30 and 11:30

	lines[0], lines[1] = lines[1], lines[0]
	c.declares(lines)
	apply("--build", "--canary", "50%")
	c.send("end", "2026-01-05T10:10:00Z")
	want := []string{"remind a7 b7"}
	c.said("counts", want...)
	apply() // for all keys
	c.send("end", "2026-01-05T10:40:00Z")
	want = append(want, "remind a7 b7")
	c.said("counts", want...)

	var saved struct{ ID string }
	if err := json.Unmarshal([]byte(c.weir("", "savepoint", "create", "clicks", "-o", "json")), &saved); err != nil {
		t.Fatal(err)
	}
	slices.Reverse(lines) // the states too, which restarts the tasks
	c.declares(lines)
	apply("--build")
	c.send("end", "2026-01-05T11:10:00Z")
	c.said("counts", append(want, "forget a7 b7")...)

	c.topic(t, "copied", 1)
	c.edit("pipeline.yaml", "pipeline: clicks", "pipeline: copied")
	c.edit("pipeline.yaml", "topic: counts", "topic: copied")
	lines = append(lines[1:], lines[0])
	c.declares(lines)
	c.weir("", "pipeline", "apply", c.file(), "--build", "--from-savepoint", saved.ID)
	c.said("copied", "forget a7 b7")

	// A timer that is no longer declared has no handler to call.
	gone := slices.DeleteFunc(lines, func(line string) bool { return strings.Contains(line, "forget") })
	c.declares(gone)
	c.edit("main.go", "		forget.Set(ctx, c.At.Add(2*time.Hour))\n", "")
	c.edit("main.go", "	forget.On(func(ctx *weir.Context, _ time.Time) error { return say(ctx, \"forget\") })\n", "")
	c.refusedWeir(t, "state forget of operator counter (timer in event time) would be lost", "", "pipeline", "apply", c.file(), "--build")
	c.weir("", "pipeline", "apply", c.file(), "--allow-dropped-state")
	// The command's own wait is limited, and the previous revision would still fire the dropped timers.
	if _, err := c.client.Await(within(t, patience), "copied", "to run the new code", runsCode(2)); err != nil {
		t.Fatal(err)
	}
	c.send("c", "2026-01-05T12:00:00Z")
	c.send("end", "2026-01-05T13:10:00Z")
	c.said("copied", "forget a7 b7", "remind a7 b7 c7")
}
