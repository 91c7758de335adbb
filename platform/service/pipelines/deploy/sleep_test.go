package deploy

import (
	"testing"
	"time"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestPipelinesSleepByDefaultUnlessSleepWasDisabledBefore(t *testing.T) {
	spec := jobgraph.DigestOf([]byte("as it was"))
	stored := func(sleepMs int64) *catalog.Pipeline {
		return &catalog.Pipeline{Current: catalog.Revision{Spec: spec, SleepMs: sleepMs}}
	}
	const never, silent = pipelinespec.NoLimit, 0
	for _, c := range []struct {
		name string
		says time.Duration
		old  *catalog.Pipeline
		same bool // its file has not changed
		want time.Duration
	}{
		{"a new one", silent, nil, false, 10 * time.Second},
		{"a requested delay", 3 * time.Second, nil, false, 3 * time.Second},
		{"sleep disabled", never, nil, false, 0},
		{"a stored one, applied again", silent, stored(0), true, 0},
		{"a sleeping pipeline, applied again", silent, stored(10_000), true, 10 * time.Second},
		{"a stored one with another file", silent, stored(0), false, 10 * time.Second},
		{"sleep disabled by an edit", never, stored(10_000), false, 0},
	} {
		p := &definition{compiled: &pipelinespec.Pipeline{SleepAfter: c.says}, baseline: baseline{old: c.old}}
		if c.same {
			p.spec = spec
		}
		if got := p.sleepsAfter(); got != c.want {
			t.Errorf("%s sleeps after %s, want %s", c.name, got, c.want)
		}
	}
}

func TestOnlyPipelinesThatWaitForInputStartAsleep(t *testing.T) {
	const topic = `{"connector":"topic","options":{"topic":"default/t"}}`
	for _, c := range []struct {
		kind, config string
		want         bool
	}{
		{"source", topic, true},
		{"source", `{"connector":"topic","options":{"topic":"default/t","start":"earliest"}}`, true},
		{"source", `{"connector":"topic","options":{"topic":"default/t","start":"latest"}}`, false},
		{"source", `{"connector":"topic","options":{"topic":"default/t","bounded":true}}`, false},
		{"source", `{"connector":"topic","options":{"topic":"default/t"},"hold":"x"}`, false},
		{"source", `{"connector":"topic","options":{"topic":"default/t"},"declared":{"time":{"op":"call","name":"PROCTIME"},"watermark":{"op":"call","name":"PROCTIME"}}}`, false},
		{"source", `{"connector":"kafka","options":{"topic":"t"}}`, false},
		{"sink", topic, true},
		{"sink", `{"connector":"print"}`, false},
		{"aggregate", `{}`, true},
		{"group", `{}`, true},
		{"view", `{}`, false},
		{"ask", `{}`, false},
		{"udf", `{}`, false},
		{"dispatch", `{}`, false},
	} {
		g := &jobgraph.Graph{Stages: []jobgraph.Stage{{Operators: []jobgraph.Operator{{Kind: "source", Config: []byte(topic)}, {Kind: c.kind, Config: []byte(c.config)}}}}}
		if got := onlyWaits(g); got != c.want {
			t.Errorf("%s %s only waits: %t", c.kind, c.config, got)
		}
	}
}
