package windowagg

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/window/assigner"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/sqltype"
)

const (
	minute = 60 * second
	hour   = 60 * minute
)

// clockChange is an instant at which the UTC offset of a zone changes. All values are in microseconds.
type clockChange struct {
	zone              *time.Location
	at, before, after int64
}

func (c clockChange) String() string {
	return fmt.Sprintf("%s at %s", c.zone, time.UnixMicro(c.at).UTC().Format(time.RFC3339))
}

func (c clockChange) wall(at int64) int64 {
	if at < c.at {
		return at + c.before
	}
	return at + c.after
}

// bounds returns the first instant at or after a local time, and the instant after the last one before it.
func (c clockChange) bounds(wall int64) (start, end int64) {
	start, end = wall-c.before, wall-c.after
	if start >= c.at {
		start = max(wall-c.after, c.at)
	}
	if end <= c.at {
		end = min(wall-c.before, c.at)
	}
	return start, end
}

// clockChanges returns the transitions of every IANA time zone from 1970 to 2040.
func clockChanges(t *testing.T) (out []clockChange) {
	t.Helper()
	root, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	database, err := zip.OpenReader(filepath.Join(strings.TrimSpace(string(root)), "lib", "time", "zoneinfo.zip"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = database.Close() }()
	for _, file := range database.File {
		zone, err := time.LoadLocation(file.Name)
		if err != nil {
			t.Fatal(err)
		}
		for at := time.Unix(0, 0).In(zone); at.Year() < 2040; {
			_, next := at.ZoneBounds()
			if next.IsZero() {
				break
			}
			if !next.After(at) { // ZoneBounds ends a leap year one day early
				next = at.Add(24 * time.Hour)
			}
			_, before := next.Add(-time.Second).Zone()
			if _, after := next.Zone(); after != before {
				out = append(out, clockChange{zone, next.UnixMicro(), int64(before) * second, int64(after) * second})
			}
			at = next
		}
	}
	if len(out) < 10_000 {
		t.Fatalf("only %d transitions were found", len(out))
	}
	return out
}

func TestWindowBoundsAtEveryTransitionOfEveryZone(t *testing.T) {
	for _, c := range clockChanges(t) {
		for _, edge := range []int64{c.at + c.before, c.at + c.after} {
			for _, shift := range []int64{-15 * minute, -1, 0, 1, 15 * minute} {
				wall := edge + shift
				start, end := c.bounds(wall)
				if s, e := assigner.StartInstant(wall, c.zone), assigner.EndInstant(wall, c.zone); s != start || e != end {
					t.Fatalf("%s, local time %d: start %d and end %d, want %d and %d", c, wall, s, e, start, end)
				}
			}
		}
	}
}

// Windows depend only on the offsets and the time of day, so each combination is run once.
func TestOrderedRowsAreCountedAcrossEveryTransition(t *testing.T) {
	seen := map[[3]int64]bool{}
	for _, change := range clockChanges(t) {
		kind := [3]int64{change.before, change.after, change.at % (24 * hour)}
		if seen[kind] {
			continue
		}
		seen[kind] = true
		var times []int64
		for at, span := change.at-2*hour, max(change.before-change.after, 0); at < change.at+span+2*hour; at += 20 * minute {
			times = append(times, at)
		}
		for _, c := range []*Config{
			{Window: "tumble", Size: hour},
			{Window: "tumble", Size: 15 * minute},
			{Window: "tumble", Size: 24 * hour},
			{Window: "hop", Size: hour, Slide: 30 * minute},
			{Window: "cumulate", Size: 2 * hour, Slide: 30 * minute},
		} {
			c.Zone = change.zone.String()
			checkWindows(t, change, counting(c), times)
		}
		checkSessions(t, change)
	}
}

// feed sends each row, followed by a watermark just before the next one.
func feed(t *testing.T, s operatortest.Spec, times []int64) []operatortest.Row {
	t.Helper()
	o := operatortest.Open(t, s, operatortest.KeepRows)
	defer o.Close()
	for _, at := range times {
		o.Watermark(0, element.Watermark{Time: at - 1})
		o.Process(0, operatortest.Of(at, int64(1), at))
	}
	o.Watermark(0, element.Watermark{Time: element.MaxTime})
	return o.Rows
}

func checkWindows(t *testing.T, change clockChange, c *Config, times []int64) {
	t.Helper()
	want := map[[3]int64]int64{} // by start, end and window time
	for _, at := range times {
		for _, w := range windowsAt(c, change.wall(at)) {
			_, end := change.bounds(w[1])
			want[[3]int64{w[0], w[1], end - 1000}]++
		}
	}
	expect := func(what string, got map[[3]int64]int64) {
		t.Helper()
		if !maps.Equal(got, want) {
			t.Fatalf("%s, %s of %d min, %s:\n got %v\nwant %v", change, c.Window, c.Size/minute, what, got, want)
		}
	}
	c.As[2] = "last"
	for _, what := range []string{"panes", "one accumulator per window"} {
		got := map[[3]int64]int64{}
		for _, r := range feed(t, spec(t, c, numbers, "k"), times) {
			v := r.Values[1+len(c.Calls):]
			got[[3]int64{v[0].(int64), v[1].(int64), v[2].(int64)}] = r.Values[1].(int64)
		}
		expect(what, got)
		c.Calls = append(c.Calls, aggfunc.Call{Fn: "FIRST_VALUE", Column: "k", Type: sqltype.Of(sqltype.BigInt), As: "first"})
	}

	got := map[[3]int64]int64{}
	assign := assigner.Config{Window: c.Window, Time: "at", Size: c.Size, Slide: c.Slide, Zone: c.Zone, As: c.As}
	s := spec(t, c, numbers)
	s.Plan, s.New, s.Config = assigner.Plan, func() operator.Operator { return assigner.New() }, encode(t, assign)
	for _, r := range feed(t, s, times) {
		v := r.Values
		if v[4].(int64) < v[1].(int64) {
			t.Fatalf("%s: the window of row %v closes before the row", change, v)
		}
		got[[3]int64{v[2].(int64), v[3].(int64), v[4].(int64)}]++
	}
	expect("assigned rows", got)
}

// checkSessions verifies that gaps are elapsed time, and that only the bounds are local times.
func checkSessions(t *testing.T, change clockChange) {
	t.Helper()
	const gap = 20 * minute
	c := counting(&Config{})
	s := spec(t, c, numbers, "k")
	s.Plan, s.New = sessionagg.Plan, func() operator.Operator { return sessionagg.New() }
	s.Config = encode(t, sessionagg.Config{Time: "at", Gap: gap, Calls: c.Calls, Zone: change.zone.String(), As: [3]string{"start", "end", "last"}})
	first, last, alone := change.at-10*minute, change.at+5*minute, change.at+50*minute
	operatortest.SameTexts(t, change.String(), operatortest.Materialise(t, feed(t, s, []int64{first, last, alone})), operatortest.Materialise(t, []operatortest.Row{
		operatortest.Of(0, int64(1), int64(2), change.wall(first), change.wall(last+gap), last+gap-1000),
		operatortest.Of(0, int64(1), int64(1), change.wall(alone), change.wall(alone+gap), alone+gap-1000),
	}))
}

func encode(t *testing.T, config any) string {
	t.Helper()
	b, err := json.Marshal(config)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
