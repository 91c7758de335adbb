package windowagg

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/coretime"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/sqltype"
)

const second = int64(1e6)

var clicks = native.Input{Schema: schema.MustParse("user:utf8,points:int64?,at:timestamp")}

func config(c *Config) *Config {
	c.Time, c.As = "at", [3]string{"start", "end", "last"}
	c.Calls = []aggfunc.Call{
		{Fn: "COUNT", Type: sqltype.Of(sqltype.BigInt), As: "n"},
		{Fn: "SUM", Column: "points", Type: sqltype.Of(sqltype.BigInt).Null(), As: "total"},
		{Fn: "MAX", Column: "points", Type: sqltype.Of(sqltype.BigInt).Null(), As: "best"},
	}
	return c
}

func spec(t testing.TB, c *Config, in native.Input, key ...string) operatortest.Spec {
	b, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	return operatortest.Spec{Plan: Plan, New: func() operator.Operator { return New() }, Config: string(b), Inputs: []native.Input{in}, Key: key}
}

// visits returns rows that are out of order by up to a few seconds, with watermarks that make some of them late.
func visits(r *rand.Rand) []operatortest.Event {
	var out []operatortest.Event
	now := int64(0)
	for range 50 + r.IntN(400) {
		now += r.Int64N(3 * second)
		if r.IntN(12) == 0 {
			out = append(out, operatortest.Event{Mark: max(1, now-r.Int64N(6*second))})
		}
		at := max(0, now-r.Int64N(10*second))
		points := any(r.Int64N(9))
		if r.IntN(8) == 0 {
			points = nil
		}
		out = append(out, operatortest.Event{Row: operatortest.Of(at, fmt.Sprint("u", r.IntN(5)), points, at)})
	}
	return append(out, operatortest.Event{Mark: element.MaxTime})
}

type totals struct {
	n, sum, best int64
	any          bool
}

// windowsAt returns the start and end of every window that contains a local time.
func windowsAt(c *Config, wall int64) (out [][2]int64) {
	step, longest := c.Size, c.Size
	if c.Window == "hop" {
		step = c.Slide
	}
	for start := (wall/step - longest/step - 2) * step; start <= wall; start += step {
		ends := []int64{start + c.Size}
		if c.Window == "cumulate" {
			ends = nil
			for end := start + c.Slide; end <= start+c.Size; end += c.Slide {
				ends = append(ends, end)
			}
		}
		for _, end := range ends {
			if start <= wall && wall < end {
				out = append(out, [2]int64{start, end})
			}
		}
	}
	return out
}

// naive adds each row to all windows that are still open, by trying every window start.
func naive(c *Config, zone *time.Location) operatortest.Model {
	instant := func(wall int64) int64 {
		t := time.UnixMicro(wall).UTC()
		return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), 0, zone).UnixMicro()
	}
	return func(events []operatortest.Event) []operatortest.Row {
		type group struct {
			start, end int64
			user       string
		}
		found, passed := map[group]*totals{}, element.MinTime
		for _, e := range events {
			if e.Mark != 0 {
				passed = max(passed, e.Mark)
				continue
			}
			at := e.Row.Values[2].(int64)
			_, ahead := time.UnixMicro(at).In(zone).Zone()
			for _, w := range windowsAt(c, at+int64(ahead)*second) {
				if instant(w[1])-1 <= passed {
					continue
				}
				g := group{w[0], w[1], e.Row.Values[0].(string)}
				if found[g] == nil {
					found[g] = &totals{}
				}
				t := found[g]
				t.n++
				if v, ok := e.Row.Values[1].(int64); ok {
					t.sum, t.any, t.best = t.sum+v, true, max(t.best, v)
				}
			}
		}
		var out []operatortest.Row
		for g, t := range found {
			sum, best := any(t.sum), any(t.best)
			if !t.any {
				sum, best = nil, nil
			}
			row := []any{g.user, t.n, sum, best}[:1+len(c.Calls)]
			out = append(out, operatortest.Of(0, append(row, g.start, g.end, instant(g.end)-1000)...))
		}
		return out
	}
}

func TestWindowsMatchANaiveCount(t *testing.T) {
	for _, c := range []*Config{
		{Window: "tumble", Size: 10 * second},
		{Window: "hop", Size: 10 * second, Slide: 4 * second},
		{Window: "hop", Size: 4 * second, Slide: 10 * second}, // some rows are between windows
		{Window: "hop", Size: 60 * second, Slide: second},
		{Window: "cumulate", Size: 12 * second, Slide: 3 * second},
	} {
		t.Run(fmt.Sprint(c.Window, c.Size/second, "/", c.Slide/second), func(t *testing.T) {
			operatortest.Histories(t, spec(t, config(c), clicks, "user"), operatortest.WhatHolds, visits, naive(c, time.UTC))
			c.Calls = c.Calls[:2] // additive aggregates are derived from the previous window
			operatortest.Histories(t, spec(t, c, clicks, "user"), operatortest.WhatHolds, visits, naive(c, time.UTC))
		})
	}
}

// In Oslo the clocks went from 02:00 to 03:00 on 31 March 2024 at 01:00 UTC, and back on 27 October.
func TestDaysAreThoseOfTheZone(t *testing.T) {
	oslo, err := time.LoadLocation("Europe/Oslo")
	if err != nil {
		t.Fatal(err)
	}
	for _, day := range []time.Time{time.Date(2024, 3, 30, 0, 0, 0, 0, time.UTC), time.Date(2024, 10, 26, 0, 0, 0, 0, time.UTC)} {
		c := config(&Config{Window: "tumble", Size: 24 * 3600 * second, Zone: "Europe/Oslo"})
		generate := func(r *rand.Rand) []operatortest.Event {
			var out []operatortest.Event
			for at := day.UnixMicro(); at < day.AddDate(0, 0, 3).UnixMicro(); at += r.Int64N(3600 * second) {
				out = append(out, operatortest.Event{Row: operatortest.Of(at, "u", int64(1), at)})
			}
			return append(out, operatortest.Event{Mark: element.MaxTime})
		}
		operatortest.Histories(t, spec(t, c, clicks, "user"), operatortest.WhatHolds, generate, naive(c, oslo))
	}
}

func batches(keys, n int, spread int64) []*batch.Batch {
	r := rand.New(rand.NewPCG(1, 2))
	var out []*batch.Batch
	for i := range n {
		var rows []operatortest.Row
		for range 1024 {
			at := int64(i)*spread + r.Int64N(spread)
			rows = append(rows, operatortest.Of(at, r.Int64N(int64(keys)), at))
		}
		out = append(out, operatortest.Batch(nil, numbers.Schema, rows))
	}
	return out
}

var numbers = native.Input{Schema: schema.MustParse("k:int64,at:timestamp")}

func counting(c *Config) *Config {
	c.Time, c.As = "at", [3]string{"start", "end", ""}
	c.Calls = []aggfunc.Call{{Fn: "COUNT", Type: sqltype.Of(sqltype.BigInt), As: "n"}}
	return c
}

// BenchmarkCount counts by key, with 10 M rows per window in stream order.
func BenchmarkCount(b *testing.B) {
	for _, c := range []struct {
		name string
		keys int
		of   Config
	}{
		{"tumble/1000 keys", 1000, Config{Window: "tumble", Size: 10 * second}},
		{"tumble/100000 keys", 100_000, Config{Window: "tumble", Size: 10 * second}},
		{"hop 100ms/1000 keys", 1000, Config{Window: "hop", Size: 10 * second, Slide: second / 10}},
	} {
		b.Run(c.name, func(b *testing.B) {
			const pieces, times = 512, 19 // a window has 512 time ranges, and the batch of each is sent 19 times: 10 M rows
			o := operatortest.Open(b, spec(b, counting(&c.of), numbers, "k"), operatortest.DropRows)
			defer o.Close()
			in := batches(c.keys, pieces, 10*second/pieces)
			b.ResetTimer()
			cpu := coretime.Start()
			rows := 0
			for i := 0; b.Loop(); i++ {
				piece, time := i/times%pieces, i%times
				if at := in[piece].Columns[1].Int64s(); i >= pieces*times && time == 0 { // the batch is reused in the next window
					for j := range at {
						at[j] += 10 * second
					}
				}
				if err := o.Operator.Process(0, in[piece].Retain()); err != nil {
					b.Fatal(err)
				}
				if rows += 1024; time == 0 {
					o.Watermark(0, element.Watermark{Time: slices.Min(in[piece].Columns[1].Int64s()) - second/10})
				}
			}
			cpu.Report(b, rows)
		})
	}
}

// BenchmarkFire emits a window with a million keys.
func BenchmarkFire(b *testing.B) {
	c := counting(&Config{Window: "tumble", Size: 10 * second})
	var in []*batch.Batch
	for i := range 1_000_000 / 1000 {
		var rows []operatortest.Row
		for j := range 1000 {
			rows = append(rows, operatortest.Of(0, int64(i*1000+j), int64(j)))
		}
		in = append(in, operatortest.Batch(nil, numbers.Schema, rows))
	}
	var spent time.Duration
	for b.Loop() {
		b.StopTimer()
		o := operatortest.Open(b, spec(b, c, numbers, "k"), operatortest.DropRows)
		for _, x := range in {
			if err := o.Operator.Process(0, x.Retain()); err != nil {
				b.Fatal(err)
			}
		}
		b.StartTimer()
		cpu := coretime.Start()
		o.Watermark(0, element.Watermark{Time: 20 * second})
		spent += cpu.Spent()
		b.StopTimer()
		o.Close()
		b.StartTimer()
	}
	b.ReportMetric(spent.Seconds()*1000/float64(b.N), "core-ms/op")
}
