package deploy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/twophase"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// graphLines describes the difference between two graphs as lines: + added, - removed, ~ changed.
func graphLines(from, to *jobgraph.Graph) []string {
	var lines []string
	computes := false // the details of generated operators are summarized in one line
	for _, c := range jobgraph.Diff(twophase.Merge(from), twophase.Merge(to)) {
		if c.State != "" || follows(to, c.Operator) || follows(from, c.Operator) || c.Fate == jobgraph.Dropped && backfill.EmitsDifference(c.Operator) {
			continue
		}
		if isDetail(from, to, c) {
			computes = true
			continue
		}
		switch c.Fate {
		case jobgraph.New:
			lines = append(lines, "+ "+describe(to, c.Operator))
		case jobgraph.Dropped:
			lines = append(lines, "- "+describe(from, c.Operator))
		case jobgraph.Changed:
			_, old, _ := from.Operator(c.Operator)
			_, now, _ := to.Operator(c.Operator)
			why := c.Why
			if old.Kind == now.Kind {
				why = cmp.Or(canaryLine(old, now), physical.ChangedSettings(old, now), why)
			}
			lines = append(lines, "~ "+describe(to, c.Operator)+": "+why)
		}
	}
	if computes && len(from.Stages) > 0 {
		lines = append(lines, "~ filters, expressions, columns or TTLs are added, removed or changed")
	}
	for i := range to.Stages {
		for j := range to.Stages[i].Operators {
			o := &to.Stages[i].Operators[j]
			if at, _, ok := from.Operator(o.ID); ok && from.Stages[at].Parallelism != to.Stages[i].Parallelism {
				lines = append(lines, fmt.Sprintf("~ operator %s: parallelism changed from %d to %d", planner.Title(o), from.Stages[at].Parallelism, to.Stages[i].Parallelism))
			}
		}
	}
	lines = append(lines, moved(from, to)...)
	if isGenerated(from) || isGenerated(to) {
		return lines // the connections between SQL operators follow from the query
	}
	old, now := wires(from), wires(to)
	for _, w := range now {
		if !slices.Contains(old, w) {
			lines = append(lines, "+ "+w)
		}
	}
	for _, w := range old {
		if !slices.Contains(now, w) {
			lines = append(lines, "- "+w)
		}
	}
	return lines
}

// isDetail reports whether a change concerns only how SQL was compiled: a projection that comes or goes, or the
// configuration of a built-in operator.
func isDetail(from, to *jobgraph.Graph, c jobgraph.Change) bool {
	_, o, ok := to.Operator(c.Operator)
	if !ok {
		_, o, _ = from.Operator(c.Operator)
	}
	if d, _ := registry.Lookup(o.Kind); d.Origin != registry.SQL || planner.Label(o) == "" {
		return false
	}
	return c.Fate == jobgraph.Changed || c.Fate != jobgraph.Kept && registry.FactsOf(o).Projection
}

func isGenerated(g *jobgraph.Graph) bool {
	return pipelines.AnyOperator(g, func(o *jobgraph.Operator) bool { return planner.Label(o) != "" })
}

// follows reports whether an operator is derived from the function types next to it, so that its changes add no
// information.
func follows(g *jobgraph.Graph, id string) bool {
	_, o, ok := g.Operator(id)
	return ok && registry.Of(o.Kind).Messages != registry.NoMessages
}

// moved describes the operators whose state backend changes.
func moved(from, to *jobgraph.Graph) (lines []string) {
	where := map[jobgraph.Backend]string{jobgraph.InMemory: "in memory", jobgraph.OnDisk: "on disk"}
	for i := range to.Stages {
		for j := range to.Stages[i].Operators {
			o := &to.Stages[i].Operators[j]
			if _, was, ok := from.Operator(o.ID); ok && was.Backend != o.Backend {
				lines = append(lines, fmt.Sprintf("~ operator %s: state was %s and is now %s", planner.Title(o), where[was.Backend], where[o.Backend]))
			}
		}
	}
	return lines
}

func describe(g *jobgraph.Graph, id string) string {
	_, o, _ := g.Operator(id)
	if slices.Contains(pipelines.FunctionTypes(g), id) {
		return "type " + id
	}
	if at := pipelines.Endpoint(o); at != "" {
		return fmt.Sprintf("%s %s (%s)", o.Kind, id, at)
	}
	if planner.Label(o) != "" {
		return "operator " + planner.Title(o)
	}
	return fmt.Sprintf("operator %s (%s)", id, o.Public().Kind)
}

// wires lists the connections between operators, through a channel or within a stage.
func wires(g *jobgraph.Graph) []string {
	var out []string
	for _, e := range g.Edges {
		from := g.Stages[e.From].Operators[e.Operator].ID
		if follows(g, from) {
			continue
		}
		for i := range g.Stages[e.To].Operators {
			o := &g.Stages[e.To].Operators[i]
			if slices.Contains(o.Upstream, jobgraph.Port{Operator: -1, Output: e.Input}) {
				line := wire(from, e.Output, o.ID) + ", " + string(e.Partitioning)
				if len(e.Key) > 0 {
					line += " by " + strings.Join(e.Key, ", ")
				}
				out = append(out, line)
			}
		}
	}
	for i := range g.Stages {
		s := &g.Stages[i]
		for j := range s.Operators {
			for _, up := range s.Operators[j].Upstream {
				if up.Operator >= 0 && !follows(g, s.Operators[j].ID) && !follows(g, s.Operators[up.Operator].ID) {
					out = append(out, wire(s.Operators[up.Operator].ID, up.Output, s.Operators[j].ID))
				}
			}
		}
	}
	return out
}

func wire(from string, output int, to string) string {
	if output > 0 {
		from = fmt.Sprintf("%s.%d", from, output)
	}
	return from + " -> " + to
}
