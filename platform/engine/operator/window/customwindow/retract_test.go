package customwindow

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/record/batch"
)

// describe is a window function that returns no row, one row or two rows, or fails.
func describe(key, start int64, values []int64) (texts []string, ok bool) {
	var sum int64
	for _, v := range values {
		sum += v
	}
	for i := range []int{0, 1, 1, 2}[sum%4] {
		texts = append(texts, fmt.Sprint(key, start, values, i))
	}
	return texts, sum%13 != 0
}

func (m *model) replaceResults(w *modelWindow, rows []modelRow) {
	var values []int64
	for _, row := range rows {
		values = append(values, row.value)
	}
	texts, ok := describe(w.key, w.start, values)
	if !ok {
		texts = nil
	}
	for _, previous := range w.results {
		m.out = append(m.out, previous.As(batch.Delete))
	}
	w.results = nil
	for _, text := range texts {
		w.results = append(w.results, operatortest.Of(0, text))
	}
	m.out = append(m.out, w.results...)
}

// goFunction runs describe, in one call up to each failure.
type goFunction struct{}

func (goFunction) Close() error { return nil }

func (goFunction) Map(in []frame.Column, n int, results udf.Results) error {
	out, first := frame.NewBuilder(textSchema), 0
	var causes []uint32
	take := func(end int) {
		results.Take(first, end-first, []frame.Output{{Rows: len(causes), Columns: out.Columns(), Causes: causes}})
		out, first, causes = frame.NewBuilder(textSchema), end+1, nil
	}
	for i := range n {
		var values []int64
		for from, to := in[2].Span(i); from < to; from++ {
			values = append(values, in[2].Children[0].Children[0].IntAt(from))
		}
		texts, ok := describe(in[1].IntAt(i), in[0].IntAt(i), values)
		if !ok {
			take(i)
			results.Fail(i, "failed")
			continue
		}
		for _, text := range texts {
			out.Column(0).AppendString(text)
			causes = append(causes, uint32(i-first))
		}
	}
	take(n)
	return nil
}

func retractingSpec(c *Config, decide func(triggerEvent) triggerResult) operatortest.Spec {
	spec := specOf(*c, decide, "timer")
	_ = json.Unmarshal([]byte(spec.Config), c)
	c.Function = "window_start:timestamp,k:int64?," + c.Function
	c.Retracting = &RetractingConfig{Config: udf.Config{Function: "describe"}, Outputs: []Output{{Columns: textSchema.String()}}}
	config, _ := json.Marshal(c)
	spec.Plan, spec.Config = Plan, string(config)
	spec.New = func() operator.Operator {
		return &Operator{openFunction: func(_ *operator.Context, f udf.Config) (mapper, error) {
			if f.Function == "describe" {
				return goFunction{}, nil
			}
			return goTrigger{decide, schema.MustParse(c.Trigger.Output)}, nil
		}}
	}
	return spec
}

var retractingWindows = []Config{
	{Window: "tumble", Size: 20, Offset: 3, Lateness: 9},
	{Window: "hop", Size: 15, Slide: 5, Lateness: 7},
	{Window: Session, Size: 3, Lateness: 12},
}

func TestRetractedResultsMatchTheModel(t *testing.T) {
	for _, window := range retractingWindows {
		for name, triggers := range map[string][2]func(triggerEvent) triggerResult{"default": {nil, standard}, "trigger": {busy, busy}} {
			t.Run(window.Window+"/"+name, func(t *testing.T) {
				c := window
				operatortest.Histories(t, retractingSpec(&c, triggers[0]), operatortest.WhatHolds, generate, func(events []operatortest.Event) []operatortest.Row {
					return runModel(c, triggers[1], events)
				})
			})
		}
	}
}
