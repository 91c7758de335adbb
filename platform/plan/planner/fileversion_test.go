package planner_test

import (
	"cmp"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/planversion"
)

func TestAPipelineFileUsesTheSQLOperatorsOnlyInVersion3(t *testing.T) {
	const text = `pipeline: p
parallelism: 2
sources: {in: {topic: in, format: json, columns: "k:utf8,v:int32"}}
operators:
  p: {kind: project, input: in, config: {where: [{column: v, op: ">", value: 0}]}}
  a: {kind: aggregate, input: p, key: [k], config: {aggregates: [{fn: sum, column: v, as: total}]}}
  j: {kind: join, inputs: [in, a], key: [k]}
sinks: {out: {topic: out, input: j, format: json}}
`
	released := []string{"project", "aggregate", "join"}
	operators, configs := 0, map[string]string{}
	for version, want := range map[planversion.Version][]string{planversion.V1: released, planversion.V2: released, planversion.V3: {"calc", "group", "equijoin"}} {
		f, problems := frontend.ParseVersion([]byte(text), nil, version)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		p, problems := planner.Make(f, known{&file{topics: []string{"in", "out"}}, true})
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		var got []string
		for _, id := range []string{"p", "a", "j"} {
			_, o, _ := p.Graph.Operator(id)
			got = append(got, o.Kind)
		}
		for i, id := range []string{"p", "a", "j"} { // clients see what version 1 stores
			_, o, _ := p.Graph.Operator(id)
			public := o.Public()
			if configs[id] = cmp.Or(configs[id], string(public.Config)); public.Kind != released[i] || string(public.Config) != configs[id] {
				t.Errorf("version %d: operator %s is reported as %s %s, want %s %s", version, id, public.Kind, public.Config, released[i], configs[id])
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("version %d: got the kinds %q, want %q", version, got, want)
		}
		isNew := version == planversion.V3
		if isNew != (planversion.Of(p.Graph) > planversion.V1) {
			t.Errorf("version %d: the graph has version %d", version, planversion.Of(p.Graph))
		}
		n := 0
		for range p.Graph.Operators() {
			n++
		}
		if operators != 0 && n != operators {
			t.Errorf("version %d: %d operators, but another version has %d", version, n, operators)
		}
		operators = n
	}
}
