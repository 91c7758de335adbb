package deploy

import (
	"encoding/json"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/view"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// beginsEmpty names the views and the sinks of a pipeline that are there already, and whose
// results would begin with nothing: state that they are computed of is another one from now on.
func beginsEmpty(from, to *jobgraph.Graph, changes []*weirv1.StateChange) (out []string) {
	fresh := map[string]bool{}
	for _, c := range changes {
		if c.GetState() != positions && (c.GetKind() == weirv1.StateChange_KIND_NEW || c.GetKind() == weirv1.StateChange_KIND_INCOMPATIBLE) {
			fresh[c.GetOperator()] = true
		}
	}
	for i := range to.Stages {
		for j := range to.Stages[i].Operators {
			o := &to.Stages[i].Operators[j]
			name := resultOf(o)
			if name == "" || !hasResult(from, name) {
				continue
			}
			if behind(to, i, j, fresh, map[*jobgraph.Operator]bool{}) {
				out = append(out, name)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// resultOf is what people call the result that an operator keeps or writes; empty: it is in the middle.
func resultOf(o *jobgraph.Operator) string {
	switch {
	case o.Kind == view.Kind:
		var c view.Config
		if json.Unmarshal(o.Config, &c) == nil {
			return "view " + c.Name
		}
	case o.Kind == sink.Kind && !planner.IsDeadLetters(o.ID):
		return "sink " + strings.TrimPrefix(o.ID, planner.SinkID(""))
	}
	return ""
}

func hasResult(g *jobgraph.Graph, name string) bool {
	return pipelines.AnyOperator(g, func(o *jobgraph.Operator) bool { return resultOf(o) == name })
}

// behind tells whether an operator, or one that it reads from, begins with nothing.
func behind(g *jobgraph.Graph, stage, at int, fresh map[string]bool, seen map[*jobgraph.Operator]bool) bool {
	o := &g.Stages[stage].Operators[at]
	if seen[o] {
		return false
	}
	seen[o] = true
	if fresh[o.ID] {
		return true
	}
	for _, port := range o.Upstream {
		if port.Operator >= 0 {
			if behind(g, stage, port.Operator, fresh, seen) {
				return true
			}
			continue
		}
		for _, e := range g.Edges {
			if e.To == g.Stages[stage].ID && e.Input == port.Output && behind(g, int(e.From), e.Operator, fresh, seen) {
				return true
			}
		}
	}
	return false
}
