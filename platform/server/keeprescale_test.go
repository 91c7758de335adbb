package server

import (
	"maps"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (e *editing) rescale(operator string, parallelism uint32) {
	e.t.Helper()
	if _, err := e.pipelines.RescalePipeline(e.ctx, connect.NewRequest(&weirv1.RescalePipelineRequest{Name: "p", Operator: operator, Parallelism: parallelism})); err != nil {
		e.t.Fatal(err)
	}
}

// widths returns the parallelism of each operator, except for the dead-letter sink.
func (e *editing) widths() map[string]uint32 {
	e.t.Helper()
	r, err := e.pipelines.GetPipeline(e.ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: "p"}))
	if err != nil {
		e.t.Fatal(err)
	}
	widths := map[string]uint32{}
	for _, o := range r.Msg.GetGraph() {
		if !strings.Contains(o.GetOperator(), "dead") {
			widths[o.GetOperator()] = o.GetParallelism()
		}
	}
	return widths
}

func TestAnApplyKeepsARescaleUnlessTheFileSetsTheParallelism(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "in", "out")
	const file = "pipeline: p\nsources: {in: {topic: in, format: json, columns: \"a:int64\"}}\nsinks:\n  a: {topic: out, input: in, format: json}\n" +
		"  own: {topic: out, input: in, format: json, parallelism: 4}\n"
	const added = file + "  b: {topic: out, input: in, format: json}\n"
	expect := func(text string, unchanged bool, want map[string]uint32) {
		t.Helper()
		if applied := e.mustApply(&weirv1.ApplyPipelineRequest{File: text}, nil); applied.GetUnchanged() != unchanged || !maps.Equal(e.widths(), want) {
			t.Fatalf("unchanged: %v, parallelism: %v; expected %v and %v", applied.GetUnchanged(), e.widths(), unchanged, want)
		}
	}
	expect(file, false, map[string]uint32{"in": 1, "sink.a": 1, "sink.own": 4})
	e.rescale("sink.a", 2)
	expect(file, true, map[string]uint32{"in": 1, "sink.a": 2, "sink.own": 4})
	e.rescale("", 3)
	e.rescale("sink.own", 5)
	expect(added, false, map[string]uint32{"in": 3, "sink.a": 3, "sink.b": 3, "sink.own": 4})
	expect(added, true, map[string]uint32{"in": 3, "sink.a": 3, "sink.b": 3, "sink.own": 4})
	expect(added+"parallelism: 2\n", false, map[string]uint32{"in": 2, "sink.a": 2, "sink.b": 2, "sink.own": 4})
	expect(added, false, map[string]uint32{"in": 1, "sink.a": 1, "sink.b": 1, "sink.own": 4})
}

func TestABackfillKeepsARescale(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events")
	const script = editingSettings + "CREATE TABLE events (k INT, n INT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');" +
		"CREATE MATERIALIZED VIEW v AS SELECT k, SUM(n) AS n FROM events GROUP BY k"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.publish("events", 1, `{"k": 1, "n": 2}`)
	e.publish("events", 1, `{"k": 1, "n": 5}`)
	e.until("SELECT * FROM v", []string{"[1,7]"})
	e.rescale("", 3)
	if applied := e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil); !applied.GetUnchanged() {
		t.Errorf("the same script changed the pipeline: %v", applied.GetDiff())
	}
	applied := e.mustApply(&weirv1.ApplyPipelineRequest{File: strings.Replace(script, "GROUP", "WHERE n > 2 GROUP", 1), Backfill: true}, nil)
	e.until("SELECT * FROM v", []string{"[1,5]"})
	if p := applied.GetPipeline(); p.GetReplaces() != "p" || p.GetFileParallelism() != 1 {
		t.Errorf("the backfill is %v", p)
	}
	for operator, width := range e.widths() {
		if width != 3 {
			t.Errorf("operator %s has parallelism %d", operator, width)
		}
	}
}
