package windowagg

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// orderedCalls are aggregates that depend on the order of rows and have no fixed width.
func orderedCalls() []aggfunc.Call {
	return []aggfunc.Call{
		{Fn: "FIRST_VALUE", Column: "points", Type: sqltype.Of(sqltype.BigInt).Null(), As: "earliest"},
		{Fn: "LAST_VALUE", Column: "points", Type: sqltype.Of(sqltype.BigInt).Null(), As: "latest"},
		{Fn: "LISTAGG", Column: "user", Separator: ",", Type: sqltype.String(), As: "users"},
	}
}

func TestAggregatesWithoutAFixedWidthMatchTheModel(t *testing.T) {
	for _, c := range []*Config{
		{Window: "tumble", Size: 10 * second},
		{Window: "hop", Size: 10 * second, Slide: 4 * second},
		{Window: "hop", Size: 4 * second, Slide: 10 * second},
		{Window: "cumulate", Size: 12 * second, Slide: 3 * second},
	} {
		config(c).Calls = orderedCalls()
		model := func(events []operatortest.Event) (out []operatortest.Row) {
			type group struct {
				user   string
				window [2]int64
			}
			points, passed := map[group][]any{}, element.MinTime
			for _, e := range events {
				if e.Mark != 0 {
					passed = max(passed, e.Mark)
					continue
				}
				for _, w := range windowsAt(c, e.Row.Values[2].(int64)) {
					if g := (group{e.Row.Values[0].(string), w}); w[1]-1 > passed {
						points[g] = append(points[g], e.Row.Values[1])
					}
				}
			}
			for g, values := range points {
				var first, last any
				for _, v := range values {
					if first == nil {
						first = v
					}
					if v != nil {
						last = v
					}
				}
				users := strings.Repeat(","+g.user, len(values))[1:]
				out = append(out, operatortest.Of(0, g.user, first, last, users, g.window[0], g.window[1], g.window[1]-1000))
			}
			return out
		}
		t.Run(fmt.Sprint(c.Window, c.Size/second, "/", c.Slide/second), func(t *testing.T) {
			operatortest.Histories(t, spec(t, c, clicks, "user"), operatortest.WhatHolds, visits, model)
		})
	}
}

func TestProcessingTimeWindowsSupportAggregatesWithoutAFixedWidth(t *testing.T) {
	c := &Config{Window: "tumble", Size: 10 * second, Clock: true, Calls: orderedCalls(), As: [3]string{"start", "end"}}
	o := operatortest.Open(t, spec(t, c, clicks, "user"), operatortest.KeepRows)
	defer o.Close()
	start := (o.Clock/c.Size + 1) * c.Size
	advance := func(to int64) {
		o.Advance(to)
		if err := o.Operator.Timers(to); err != nil {
			t.Fatal(err)
		}
	}
	advance(start + second)
	o.Process(0, operatortest.Of(0, "u", int64(7), int64(0)), operatortest.Of(0, "u", int64(9), int64(0)))
	advance(start + 9*second)
	if len(o.Rows) != 0 {
		t.Fatalf("rows before the end of the window: %v", o.Rows)
	}
	advance(start + c.Size)
	operatortest.Equal(t, "at the end of the window", o.Rows, []operatortest.Row{operatortest.Of(start+c.Size-1000, "u", int64(7), int64(9), "u,u", start, start+c.Size)})
}
