package planner_test

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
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
	declared, want := []string{"project", "aggregate", "join"}, []string{"calc", "group", "equijoin"}
	f, problems := frontend.Parse(nil, []byte(text)).Pipeline()
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	p, problems := planner.Make(f, known{&file{topics: []string{"in", "out"}}})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	var got []string
	for i, id := range []string{"p", "a", "j"} {
		_, o, _ := p.Graph.Operator(id)
		if got = append(got, o.Kind); o.Public().Kind != declared[i] {
			t.Errorf("operator %s is reported as %s, want %s", id, o.Public().Kind, declared[i])
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the kinds %q, want %q", got, want)
	}
}
