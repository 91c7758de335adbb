package planner

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A keyed sink reads changes directly if they are ordered by its key, and otherwise through an operator that merges
// them.
func TestChangesReachASinkByItsKey(t *testing.T) {
	const counts = `  counts: {kind: aggregate, input: visits, key: [user], config: {emit: changelog, aggregates: [{fn: count, as: n}]}}
`
	for _, c := range []struct{ operators, out, kinds, partitioning string }{
		{counts, "counts, key: user", "group source source sink", ""},
		{counts, "counts, key: [user, n]", "group source source sink", ""},
		{counts, "counts, key: n", "group source source rank sink", ""},
		{counts + `  more: {kind: project, input: counts, config: {columns: [{column: user, as: who}, n], where: [{column: n, op: ">", value: 1}]}}`, "more, key: who", "group calc source source sink", ""},
		{counts + `  more: {kind: project, input: counts, config: {columns: [n]}}`, "more, key: n", "group calc source source rank sink", ""},
		{`  made: {kind: join, inputs: [visits, orders], key: [user], config: {type: left, right_prefix: order_}}`, "made, key: user", "source source equijoin rank sink", ""},
	} {
		p, problems := plan(t, world(t, ""), visits, c.operators, c.out)
		if len(problems) > 0 {
			t.Errorf("%s: %v", c.out, problems)
			continue
		}
		var kinds []string
		for i := range p.Graph.Stages {
			for _, op := range p.Graph.Stages[i].Operators {
				if !strings.HasPrefix(op.ID, "dead_letters") {
					kinds = append(kinds, op.Kind)
				}
				if op.Kind == sink.Kind && op.ID == "sink.out" && !strings.Contains(string(op.Config), `"mode":"upsert","key":[`) {
					t.Errorf("%s: the sink is told %s", c.out, op.Config)
				}
			}
		}
		slices.SortStableFunc(kinds, func(a, b string) int { return strings.Index(c.kinds, a) - strings.Index(c.kinds, b) })
		if got := strings.Join(kinds, " "); got != c.kinds {
			t.Errorf("%s: the operators are %s, want %s", c.out, got, c.kinds)
		}
		for _, e := range p.Graph.Edges {
			if e.Partitioning == jobgraph.Rebalance && !strings.Contains(e.Schema, "reason") {
				t.Errorf("%s: changes are dealt out", c.out)
			}
		}
	}
}
