package planner

import (
	"cmp"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

const visits = `  visits: {topic: visits, format: json, columns: "user:utf8,points:int32?,at:timestamp", event_time: {column: at}}
  orders: {topic: orders, format: json, columns: "user:utf8,amount:int64,paid_at:timestamp", event_time: {column: paid_at}}`

func TestPipelineFileKindsBecomeOperators(t *testing.T) {
	for _, c := range []struct{ operator, kind, columns string }{
		{`{kind: window, input: visits, key: [user], config: {window: tumbling, size: 1m, aggregates: [{fn: count, as: n}, {fn: sum, column: points, as: total}, {fn: avg, column: points, as: mean}]}}`,
			"window", "user:utf8,n:int64,total:int64?,mean:float64?,window_start:timestamp,window_end:timestamp"},
		{`{kind: window, input: visits, key: [user], config: {window: sliding, size: 1m, slide: 10s, time: at, late: output, aggregates: [{fn: max, column: at, as: newest}]}}`,
			"window", "user:utf8,newest:timestamp,window_start:timestamp,window_end:timestamp"},
		{`{kind: window, input: visits, key: [user], config: {window: session, gap: 30m, time: at, aggregates: [{fn: count, as: n}]}}`,
			"sessions", "user:utf8,n:int64,window_start:datetime,window_end:datetime,window_time:timestamp"},
		{`{kind: deduplicate, input: visits, key: [user]}`, "rank", "user:utf8,points:int32?,at:timestamp"},
		{`{kind: join, inputs: [visits, orders], key: [user], config: {within: {time: at, right_time: paid_at, after: 5m}, right_prefix: order_}}`,
			"interval_join", "user:utf8,points:int32?,at:timestamp,order_user:utf8,order_amount:int64,order_paid_at:timestamp"},
		{`{kind: join, inputs: [visits, orders], key: [user], config: {right_key: [user], ttl: 1h}}`, "equijoin", "user:utf8,points:int32?,at:timestamp,amount:int64,paid_at:timestamp"},
	} {
		p, problems := plan(t, world(t, ""), visits, "  made: "+c.operator, "made")
		if len(problems) > 0 {
			t.Errorf("%s: %v", c.operator, problems)
			continue
		}
		_, op, ok := p.Graph.Operator("made")
		if !ok || op.Kind != c.kind || op.Outputs[0] != c.columns {
			t.Errorf("%s: kind %s gives %s, want %s and %s", c.operator, op.Kind, op.Outputs[0], c.kind, c.columns)
		}
	}
}

func TestWindowsKeepTheDefaultBackendWhereOtherStateIsOnDisk(t *testing.T) {
	p, problems := plan(t, world(t, ""), visits, `  made: {kind: window, input: visits, key: [user], config: {window: tumbling, size: 1m, aggregates: [{fn: count, as: n}]}}
  best: {kind: aggregate, input: made, key: [user], config: {aggregates: [{fn: max, column: n, as: most}]}}`, "best}\nstate: {backend: disk")
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	for id, want := range map[string]jobgraph.Backend{"made": jobgraph.InMemory, "best": jobgraph.OnDisk} {
		if _, op, _ := p.Graph.Operator(id); op.Backend != want {
			t.Errorf("%s keeps its state in %q, want %q", id, op.Backend, want)
		}
	}
	if len(p.Warnings) > 0 {
		t.Errorf("warnings: %v", p.Warnings)
	}
}

func TestUpdatesRequireASinkThatAcceptsThem(t *testing.T) {
	for _, operator := range []string{
		`{kind: top, input: visits, key: [user], config: {n: 3, by: [{column: points, descending: true}]}}`,
		`{kind: deduplicate, input: visits, key: [user], config: {keep: last}}`,
		`{kind: window, input: visits, key: [user], config: {window: tumbling, size: 1m, allowed_lateness: 1m, aggregates: [{fn: count, as: n}]}}`,
		`{kind: window, input: visits, key: [user], config: {window: session, gap: 1m, time: at, early_firing: true, aggregates: [{fn: count, as: n}]}}`,
		`{kind: join, inputs: [visits, orders], key: [user], config: {type: left, right_prefix: order_}}`,
	} {
		_, problems := plan(t, world(t, ""), visits, "  made: "+operator, "made")
		if len(problems) != 1 || !strings.Contains(problems[0].Message, "produces updates and retractions") {
			t.Errorf("%s: %v", operator, problems)
		}
	}
}

func TestInvalidKindsAreReportedWithAHint(t *testing.T) {
	for operator, want := range map[string]string{
		`{kind: window, input: visits, key: [user], config: {window: tumblin, size: 1m, aggregates: [{fn: count, as: n}]}}`: "did you mean",
		`{kind: window, input: visits, key: [user], config: {window: tumbling, aggregates: [{fn: count, as: n}]}}`:          "size must be positive",
		`{kind: window, input: visits, key: [user], config: {window: tumbling, size: soon}}`:                                "invalid duration",
		`{kind: window, input: visits, config: {window: tumbling, size: 1m, aggregates: [{fn: count, as: n}]}}`:             "add a 'key' field",
		`{kind: join, inputs: [visits, orders], key: [user], config: {type: left}}`:                                         "right_prefix",
		`{kind: join, inputs: [visits, orders], key: [user], config: {where: "amount > ponts", right_prefix: order_}}`:      "unknown column",
	} {
		_, problems := plan(t, world(t, ""), visits, "  made: "+operator, "made")
		if len(problems) == 0 || !strings.Contains(problems[0].Error(), want) {
			t.Errorf("%s: got %v, want %q", operator, problems, want)
		}
	}
}

func TestEveryAggregateFunctionIsAvailableInEveryWindow(t *testing.T) {
	for name := range aggfunc.Functions {
		arguments := cmp.Or(map[string]string{"LISTAGG": "column: user", "PERCENTILE": "column: points, fraction: 0.5"}[name], "column: points")
		for _, window := range []string{"tumbling, size: 1m", "sliding, size: 1m, slide: 10s", "cumulating, size: 1m, step: 10s", "session, gap: 1m, time: at"} {
			operator := "{kind: window, input: visits, key: [user], config: {window: " + window + ", aggregates: [{fn: " + strings.ToLower(name) + ", " + arguments + ", as: x}]}}"
			if _, problems := plan(t, world(t, ""), visits, "  made: "+operator, "made"); len(problems) > 0 {
				t.Errorf("%s: %v", operator, problems)
			}
		}
	}
	const percentile = "  made: {kind: window, input: visits, key: [user], config: {window: tumbling, size: 1m, aggregates: [{fn: percentile, column: points, as: x}]}}"
	if _, problems := plan(t, world(t, ""), visits, percentile, "made"); len(problems) != 1 || !strings.Contains(problems[0].Message, "requires a fraction") {
		t.Errorf("percentile without a fraction: %v", problems)
	}
}
