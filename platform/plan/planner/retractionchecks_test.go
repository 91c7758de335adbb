package planner_test

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/platform/plan/pipelinefile"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

type editedFile struct {
	*file
	before *jobgraph.Graph
}

func (e editedFile) Before() *jobgraph.Graph { return e.before }

func TestAnEditOfAPipelineFileKeepsTheDigestsOfItsRows(t *testing.T) {
	const text = `pipeline: p
parallelism: 2
check_retractions: %t
sources: {in: {topic: in, format: debezium-json, columns: "%s"}}
operators: {n: {kind: aggregate, input: in, key: [k], config: {emit: changelog, aggregates: [{fn: count, as: n}]}}}
sinks: {out: {topic: out, input: n, format: changelog-json}}
`
	var graph *jobgraph.Graph
	for i, edit := range []struct {
		checks        bool
		columns, want string
	}{
		{true, "k:utf8,id:int32", "id:int32,k:utf8"},
		{true, "added:bool?,id:int32,k:utf8", "id:int32,k:utf8"},
		{true, "added:bool?,k:utf8", "added:bool?,k:utf8"},
		{false, "k:utf8", ""},
		{true, "k:utf8", ""},
	} {
		f, problems := pipelinefile.Parse(fmt.Appendf(nil, text, edit.checks, edit.columns))
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		p, problems := planner.Make(f, editedFile{&file{topics: []string{"in", "out"}}, graph})
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		got := ""
		if _, check, ok := p.Graph.Operator("retractions.in"); ok {
			got = check.State[0].Value
		}
		if graph = p.Graph; got != edit.want {
			t.Errorf("edit %d: the digests cover %q, want %q", i, got, edit.want)
		}
	}
}
