package customwindow

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/disk"
)

var (
	input      = schema.MustParse("k:int64,v:int32,note:utf8")
	textSchema = schema.MustParse("text:utf8")
)

// goTrigger runs a trigger that is written in Go.
type goTrigger struct {
	decide func(triggerEvent) triggerResult
	output *schema.Schema
}

func (goTrigger) Close() error { return nil }

func (g goTrigger) Map(in []frame.Column, n int, results udf.Results) error {
	for i := range n {
		e := triggerEvent{event: in[0].StringAt(i), count: in[1].IntAt(i), time: in[2].IntAt(i), timing: "early"}
		if !in[3].Null(i) {
			e.value = in[3].Children[0].IntAt(i)
		}
		if !in[4].Null(i) {
			e.state = in[4].IntAt(i)
		}
		if len(in) > 5 {
			e.timing = in[5].StringAt(i)
		}
		r, out := g.decide(e), frame.NewBuilder(g.output)
		if r.fail {
			results.Fail(i, "failed")
			continue
		}
		out.Column(0).AppendBool(r.fire)
		out.Column(1).AppendBool(r.purge)
		for c, v := range []int64{r.state, r.timer} {
			if v == 0 {
				out.Column(2 + c).AppendNull()
			} else {
				out.Column(2 + c).AppendInt64(v)
			}
		}
		results.Take(i, 1, []frame.Output{{Rows: 1, Columns: out.Columns(), Causes: []uint32{0}}})
	}
	return nil
}

// asText is the operator with an output that describes each firing as a string.
type asText struct{ *Operator }

type textOutput struct{ operator.Output }

func (o asText) Open(ctx *operator.Context) error {
	ctx.Output = textOutput{ctx.Output}
	return o.Operator.Open(ctx)
}

func (o textOutput) Emit(port int, b *batch.Batch) error {
	defer b.Release()
	out, c := batch.NewBuilder(textSchema), b.Columns
	for row := range b.Len() {
		text := fmt.Sprint(c[0].IntAt(row), ":")
		for from, to := c[1].Span(row); from < to; from++ {
			text += fmt.Sprint(" ", c[1].Children[0].Children[0].IntAt(from))
		}
		if len(c) > 2 {
			text += fmt.Sprintf(" [%d,%d) %s #%d at %d", c[2].IntAt(row), c[3].IntAt(row), c[4].StringAt(row), c[5].IntAt(row), b.Time(row))
		}
		out.Column(0).AppendString(text)
		out.EndRow(b.Time(row))
	}
	return o.Output.Emit(port, out.Finish("", 0))
}

// specOf describes the operator with an optional trigger, whose timer is the output column with the given name.
func specOf(c Config, decide func(triggerEvent) triggerResult, timer string) operatortest.Spec {
	c.Function = "rows:list<struct<v:int64>>"
	output := "fire:bool,purge:bool,state:int64?," + timer + ":timestamp?"
	if decide != nil {
		c.Trigger = &TriggerConfig{Input: "event:utf8,count:int64,time:timestamp,row:struct<v:int64>?,state:int64?", Output: output}
		if c.timed() {
			c.Trigger.Input += ",timing:utf8"
		}
	}
	config, _ := json.Marshal(c)
	return operatortest.Spec{
		Plan: func(raw json.RawMessage, inputs []native.Input, key []string) (native.Plan, error) {
			p, err := native.Typed(Plan)(raw, inputs, key)
			p.Output = textSchema
			return p, err
		},
		New: func() operator.Operator {
			return asText{&Operator{openFunction: func(*operator.Context, udf.Config) (mapper, error) {
				return goTrigger{decide, schema.MustParse(output)}, nil
			}}}
		},
		Config: string(config), Inputs: []native.Input{{Schema: input}}, Key: []string{"k"}, DeadLetters: true,
	}
}

func generate(r *rand.Rand) (events []operatortest.Event) {
	now, mark := int64(100), int64(0)
	for range 250 {
		if now += r.Int64N(3); r.IntN(8) == 0 && now-8 > mark {
			mark = now - 8
			events = append(events, operatortest.Event{Mark: mark})
		}
		events = append(events, operatortest.Event{Row: operatortest.Of(now-r.Int64N(30), r.Int64N(4), 1+r.Int64N(99), "")})
	}
	return append(events, operatortest.Event{Mark: element.MaxTime})
}

func TestWindowsMatchTheModel(t *testing.T) {
	disk, err := disk.OpenStore(disk.StoreOptions{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = disk.Close() })
	for _, c := range []Config{
		{Window: "tumble", Size: 10},
		{Window: "tumble", Size: 20, Offset: 3, Lateness: 9},
		{Window: "hop", Size: 15, Slide: 5, Lateness: 7},
		{Window: Session, Size: 4},
		{Window: Session, Size: 5, Lateness: 12},
		{Window: Global},
		{Window: Count, Size: 4, Slide: 4},
		{Window: Count, Size: 5, Slide: 2},
		{Window: Count, Size: 2, Slide: 5},
	} {
		run := func(name string, spec operatortest.Spec, decide func(triggerEvent) triggerResult) {
			t.Run(fmt.Sprint(c.Window, c.Size, "_", c.Slide, "/", name), func(t *testing.T) {
				operatortest.Histories(t, spec, operatortest.WhatHolds, generate, func(events []operatortest.Event) []operatortest.Row {
					return runModel(c, decide, events)
				})
			})
		}
		if c.Window != Global {
			run("default", specOf(c, nil, ""), standard)
		}
		if c.Window != Count {
			run("trigger", specOf(c, busy, "timer"), busy)
		}
		if c.Window == Session && c.Lateness > 0 {
			spec := specOf(c, busy, "timer")
			spec.NewState = func(o state.Options) (state.Backend, error) { return disk.Open(o) }
			run("disk", spec, busy)
		}
	}
}

func texts(r *operatortest.Run) (out []string) {
	for _, row := range r.Rows {
		out = append(out, row.Values[0].(string))
	}
	return out
}

func TestExpiredWindowsLeaveNoState(t *testing.T) {
	specs := []operatortest.Spec{specOf(Config{Window: Global}, busy, "timer")}
	for _, c := range retractingWindows {
		specs = append(specs, specOf(c, busy, "timer"))
		specs = append(specs, retractingSpec(&c, busy))
	}
	for _, spec := range specs {
		r := operatortest.Open(t, spec, operatortest.DropRows)
		for _, e := range generate(rand.New(rand.NewPCG(1, 2))) {
			if e.Mark != 0 {
				r.Watermark(0, element.Watermark{Time: e.Mark})
			} else {
				r.Process(0, e.Row)
			}
		}
		for _, e := range r.Barrier() {
			if !e.Tombstone {
				t.Errorf("%s: state %s still has the entry %x", spec.Config, e.State, e.Sub)
			}
		}
		r.Close()
	}
}

func TestAProcessingTimerSurvivesARestore(t *testing.T) {
	spec := specOf(Config{Window: Global}, func(e triggerEvent) triggerResult {
		if e.event == "row" {
			return triggerResult{timer: 1000 + e.value}
		}
		return triggerResult{fire: true, purge: true}
	}, "processing_timer")
	r := operatortest.Open(t, spec, operatortest.KeepRows)
	r.Process(0, operatortest.Of(5, int64(1), int64(1), ""), operatortest.Of(6, int64(1), int64(9), ""))
	segment := r.Barrier()
	r.Close()
	r = operatortest.Open(t, spec, operatortest.KeepRows, segment)
	defer r.Close()
	r.Watermark(0, element.Watermark{Time: 50})
	for _, step := range []struct {
		clock int64
		want  []string
	}{{1008, nil}, {1009, []string{"1: 1 9"}}, {5000, []string{"1: 1 9"}}} {
		if err := r.Operator.Timers(step.clock); err != nil || !slices.Equal(texts(r), step.want) {
			t.Fatalf("at %d: got %q and error %v, want %q", step.clock, texts(r), err, step.want)
		}
	}
	if r.Rows[0].Time != 51 {
		t.Errorf("the result has the time %d, want the first one after the watermark", r.Rows[0].Time)
	}
}

func TestATimerMustAdvance(t *testing.T) {
	spec := specOf(Config{Window: "tumble", Size: 10}, func(e triggerEvent) triggerResult {
		return triggerResult{timer: e.time, fire: e.event == "end"}
	}, "timer")
	r := operatortest.Open(t, spec, operatortest.KeepRows)
	defer r.Close()
	r.Process(0, operatortest.Of(5, int64(1), int64(1), ""))
	r.Watermark(0, element.Watermark{Time: 50})
	if len(r.Rows) != 1 || len(r.Refused) == 0 || !strings.Contains(r.Refused[0], "must be later") {
		t.Errorf("got %q and the dead letters %q", texts(r), r.Refused)
	}
}

func TestAFullWindowRejectsOnlyFurtherRows(t *testing.T) {
	for _, c := range []struct {
		Config
		want []string
	}{
		{Config{Window: "tumble", Size: 10}, []string{"1: 1 2 3 4 7 [0,10) on_time #0 at 9"}},
		{Config{Window: Count, Size: 5, Slide: 5}, []string{"1: 1 2 3 4"}},
	} {
		r := operatortest.Open(t, specOf(c.Config, nil, ""), operatortest.KeepRows)
		for v, size := range []int{1e6, 1e6, 1e6, 1e6, 1e6, 2e6, 1} {
			r.Process(0, operatortest.Of(5, int64(1), int64(v+1), strings.Repeat("x", size)))
		}
		r.Watermark(0, element.Watermark{Time: 50})
		if !slices.Equal(texts(r), c.want) || len(r.Refused) != 2 {
			t.Errorf("%s: got %q and the dead letters %q, want %q", c.Window, texts(r), r.Refused, c.want)
		}
		r.Close()
	}
}

func TestPlanNamesTheMistake(t *testing.T) {
	const rows, fire = "rows:list<struct<v:int64>>", "fire:bool"
	for _, c := range []struct{ function, in, out, want string }{
		{"k:int64", "event:utf8", fire, "requires the column rows"},
		{"rows:list<struct<w:int64>>", "event:utf8", fire, "reads column w"},
		{"rows:list<struct<v:int8>>", "event:utf8", fire, "to have type int8, but the input column has type int32"},
		{rows, "window_end:timestamp", fire, "unknown input column window_end"},
		{rows, "count:int32", fire, "must have type int64"},
		{rows, "row:struct<v:int64>", fire, "must be nullable"},
		{rows, "k:int64", "purge:bool", "no column named 'fire'"},
		{rows, "k:int64", "fire:bool,timer:timestamp", "must have type timestamp?"},
		{rows, "k:int64", "fire:bool,state:int64", "has no such field in its input"},
		{rows, "state:int64?", "fire:bool,state:utf8", "must have type int64?"},
		{rows, "state:int64?", fire, "but not in its output"},
	} {
		config, _ := json.Marshal(Config{Window: Global, Function: c.function, Trigger: &TriggerConfig{Input: c.in, Output: c.out}})
		if _, err := native.Typed(Plan)(json.RawMessage(config), []native.Input{{Schema: input}}, []string{"k"}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got the error %v", c, err)
		}
	}
}

func TestAnEditKeepsOrDropsAllStates(t *testing.T) {
	before := specOf(Config{Window: "tumble", Size: 10}, nil, "").MustPlan(t).State
	wider := specOf(Config{Window: "tumble", Size: 10}, nil, "")
	wider.Inputs = []native.Input{{Schema: schema.MustParse("k:int64,v:int64")}}
	for _, c := range []struct {
		edit string
		spec operatortest.Spec
		kept bool
	}{
		{"lateness", specOf(Config{Window: "tumble", Size: 10, Lateness: 5}, nil, ""), true},
		{"size", specOf(Config{Window: "tumble", Size: 20}, nil, ""), false},
		{"trigger state", specOf(Config{Window: "tumble", Size: 10}, busy, "timer"), false},
		{"input", wider, false},
	} {
		for i, after := range c.spec.MustPlan(t).State {
			if kept := after.Value == before[i].Value; kept != c.kept {
				t.Errorf("another %s: state %s is kept: %t", c.edit, after.Name, kept)
			}
		}
	}
}

func FuzzDecodeWindow(f *testing.F) {
	w := newWindow(1, 2)
	f.Add(w.encode(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if w, err := decodeWindow(b); err == nil {
			if again, err := decodeWindow(w.encode(nil)); err != nil || !slices.Equal(again.encode(nil), w.encode(nil)) {
				t.Errorf("%x does not survive a round trip: %v", b, err)
			}
		}
	})
}
