package planner_test

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/plan/pipelinefile"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// known is a world in which the pipeline may already be running.
// known is the world of a server that plans a new pipeline.
type known struct{ *file }

func (known) Before() *jobgraph.Graph { return nil }

func TestANativeOperatorHasDeadLettersUnlessErrorsFail(t *testing.T) {
	const ends = "pipeline: p\nsources: {in: {topic: in, format: json, columns: \"k:utf8,at:timestamp\", event_time: at}}\nsinks: {out: {topic: out, input: n, format: json}}\n"
	const text = ends + "operators: {n: {kind: aggregate, input: in, key: [k], config: {aggregates: [{fn: count, as: n}]}}}\n"
	const windows = ends + "operators: {n: {kind: window, input: in, key: [k], config: {window: tumbling, size: 1m, aggregates: [{fn: count, as: n}]}}}\n"
	const computes = ends + "operators: {n: {kind: project, input: in, config: {columns: [{as: k, value: \"UPPER(k)\"}]}}}\n"
	for _, c := range []struct {
		text    string
		letters bool
	}{{text, true}, {text + "errors: fail\n", false}, {windows, true}, {computes, true}} {
		f, problems := pipelinefile.Parse([]byte(c.text))
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		p, problems := planner.Make(f, known{&file{topics: []string{"in", "out"}}})
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		_, o, _ := p.Graph.Operator("n")
		if got := o.Outputs[len(o.Outputs)-1] == deadletter.Schema.String(); got != c.letters {
			t.Errorf("%s: its outputs are %q", c.text, o.Outputs)
		}
	}
}

func TestEventTimeOfLiveDataIsBounded(t *testing.T) {
	for _, c := range []struct {
		source string
		ahead  int64 // milliseconds
	}{
		{"topic: in", 24 * 3_600_000},
		{"topic: in, bounded: true", 0},
		{"file: in.jsonl", 0},
		{"topic: in, event_time: {max_ahead: none}", 0},
		{"topic: in, event_time: {max_ahead: 5m}", 300_000},
		{"file: in.jsonl, event_time: {max_ahead: 5m}", 300_000},
	} {
		text := "pipeline: p\nsources: {in: {" + c.source + ", format: json, columns: \"k:utf8\"}}\nsinks: {out: {topic: out, input: in, format: json}}\n"
		f, problems := pipelinefile.Parse([]byte(text))
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		p, problems := planner.Make(f, known{&file{topics: []string{"in", "out"}}})
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		var got source.Config
		_, o, _ := p.Graph.Operator("in")
		if err := json.Unmarshal(o.Config, &got); err != nil || got.MaxAheadMs != c.ahead {
			t.Errorf("%s: %d ms, want %d (%v)", c.source, got.MaxAheadMs, c.ahead, err)
		}
	}
	for _, bad := range []string{"0s", "-1h", "soon"} {
		_, problems := pipelinefile.Parse([]byte("pipeline: p\nsources: {in: {topic: in, event_time: {max_ahead: " + bad + "}}}\nsinks: {out: {topic: out, input: in}}\n"))
		if len(problems) != 1 {
			t.Errorf("%s: %v", bad, problems)
		}
	}
}
