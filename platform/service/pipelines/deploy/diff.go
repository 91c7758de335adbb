package deploy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/row"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/difference"
	"github.com/weirstream/weir/platform/engine/operator/dispatch"
	"github.com/weirstream/weir/platform/engine/operator/outbox"
	"github.com/weirstream/weir/platform/engine/operator/parked"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/udf"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/twophase"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// positions is the state of a source: where it stands in what it reads.
const positions = "positions"

// diff compares the revision that is there with the planned one.
func (p *planned) diff() *weirv1.DiffPipelineResponse {
	out := &weirv1.DiffPipelineResponse{Name: p.File.Name.Value, Exists: p.old != nil}
	from := p.oldGraph
	if from == nil {
		from = &jobgraph.Graph{}
	}
	out.State = slices.Concat(stateChanges(from, p.Graph, p.Reused), p.unsavedRows(), p.lost)
	p.unreadableStates(out.State)
	out.Graph = graphLines(from, p.Graph)
	for _, o := range p.outcomes() {
		switch {
		case o.startsEmpty && o.fate != added, o.stale && o.fate == added:
			out.BeginsEmpty = append(out.BeginsEmpty, o.name)
		case o.stale:
			out.Graph = append(out.Graph, "~ "+o.String())
		}
	}
	out.Takeover = p.takeover()
	if p.old != nil {
		if was := time.Duration(p.old.Current.SleepMs) * time.Millisecond; was != p.sleep {
			out.Graph = append(out.Graph, fmt.Sprintf("~ sleep: changed from %s to %s", whenAsleep(was), whenAsleep(p.sleep)))
		}
		if was, is := whoseWidth(p.old.Current.Load), whoseWidth(p.load()); was != is {
			out.Graph = append(out.Graph, fmt.Sprintf("~ parallelism: changed from %s to %s", was, is))
		}
	}
	return out
}

func whenAsleep(after time.Duration) string {
	if after == 0 {
		return "never"
	}
	return "after " + after.String()
}

// shape is a state as it is compared.
type shape struct {
	operator, name string
	title          string // of a SQL operator
	summary        string // describes the state of a built-in SQL operator in place of its encoding
	state          jobgraph.State
	key            [][]string
	input          string // of a source: what its positions are in
}

func (s *shape) String() string {
	if s.name == positions && s.input != "" {
		return s.input
	}
	if s.summary != "" {
		return s.summary
	}
	text := s.state.Kind + " " + s.state.Codec
	if value := s.state.Value; value != "" {
		if s.state.Codec == manifest.CodecRow {
			value = row.Shown(value)
		}
		text += "(" + value + ")"
	}
	if s.state.Key != "" {
		text += " by " + s.state.Key
	}
	if s.state.Version != 0 {
		text += fmt.Sprintf(" version %d", s.state.Version)
	}
	if len(s.key) > 0 {
		text += " of " + strings.Join(s.key[0], ", ")
	}
	return text
}

// shapes lists the states of a graph in its order.
func shapes(g *jobgraph.Graph) []shape {
	var out []shape
	for i := range g.Stages {
		for j := range g.Stages[i].Operators {
			o := &g.Stages[i].Operators[j]
			title, summary := "", planner.Label(o)
			if summary != "" {
				title = planner.Title(o)
			}
			if o.Kind == udf.Kind {
				summary = ""
			}
			if o.Kind == source.Kind {
				out = append(out, shape{operator: o.ID, title: title, name: positions, input: pipelines.Endpoint(o)})
			}
			if o.Kind == difference.Kind {
				continue // it is empty once a backfill is complete
			}
			for _, st := range o.State {
				out = append(out, shape{operator: o.ID, title: title, summary: summary, name: st.Name, state: st, key: o.Key})
			}
		}
	}
	return out
}

// stateChanges compares the states of two graphs. The planner has verified those of the reused operators.
func stateChanges(from, to *jobgraph.Graph, reused map[string]bool) []*weirv1.StateChange {
	old, now := shapes(from), shapes(to)
	find := func(list []shape, s *shape) *shape {
		for i := range list {
			if list[i].operator == s.operator && list[i].name == s.name {
				return &list[i]
			}
		}
		return nil
	}
	var out []*weirv1.StateChange
	for i := range now {
		n := &now[i]
		c := &weirv1.StateChange{Operator: n.operator, Label: n.title, State: n.name, Now: n.String(), Kind: weirv1.StateChange_KIND_NEW}
		if o := find(old, n); o != nil {
			c.Was, c.Kind = o.String(), weirv1.StateChange_KIND_KEPT
			if why := incompatible(o, n); why != "" && !reused[n.operator] {
				c.Kind, c.Now = weirv1.StateChange_KIND_INCOMPATIBLE, c.Now+": "+why
			}
		}
		out = append(out, c)
	}
	for i := range old {
		if o := &old[i]; find(now, o) == nil {
			out = append(out, &weirv1.StateChange{Operator: o.operator, Label: o.title, State: o.name, Was: o.String(), Kind: weirv1.StateChange_KIND_DROPPED})
		}
	}
	return out
}

// incompatible says why stored bytes of one shape cannot be read as another; empty if they can.
func incompatible(old, now *shape) string {
	a, b := &old.state, &now.state
	switch {
	case old.input != now.input:
		return "positions in one input are not valid in the other"
	case a.Kind != b.Kind:
		return "the state kind differs"
	case a.Codec != b.Codec:
		return "the codec differs"
	case a.Key != b.Key:
		return "the key type of its entries differs"
	case jobgraph.Rekeyed(old.key, now.key):
		return "the key of the operator differs"
	case a.Value == b.Value && a.Version == b.Version:
		return ""
	case a.Codec != manifest.CodecRow:
		return "the old encoding cannot be migrated"
	}
	was, err := row.Parse(a.Value)
	if err != nil {
		return err.Error()
	}
	is, err := row.Parse(b.Value)
	if err != nil {
		return err.Error()
	}
	if err := row.Compatible(was, is); err != nil {
		return drifted(err)
	}
	return ""
}

// graphLines tells the difference of two graphs in lines: + added, - removed, ~ changed.
func graphLines(from, to *jobgraph.Graph) []string {
	var lines []string
	for _, c := range jobgraph.Diff(twophase.Merge(from), twophase.Merge(to)) {
		if c.State != "" || follows(to, c.Operator) || follows(from, c.Operator) {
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
				why = cmp.Or(canaryLine(old, now), values(old, now), why)
			}
			lines = append(lines, "~ "+describe(to, c.Operator)+": "+why)
		}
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
		return lines // the connections between the operators of SQL follow from the query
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

func isGenerated(g *jobgraph.Graph) bool {
	return pipelines.AnyOperator(g, func(o *jobgraph.Operator) bool { return planner.Label(o) != "" })
}

// follows tells whether an operator is what it is because of the types that it
// stands beside: it changes with each of them, and says nothing more.
func follows(g *jobgraph.Graph, id string) bool {
	_, o, ok := g.Operator(id)
	return ok && (o.Kind == dispatch.Kind || o.Kind == parked.Kind || o.Kind == outbox.Kind)
}

// moved tells whose state is kept elsewhere from now on.
func moved(from, to *jobgraph.Graph) (lines []string) {
	where := map[jobgraph.Backend]string{jobgraph.InMemory: "in memory", jobgraph.OnDisk: "on disk"}
	for i := range to.Stages {
		for j := range to.Stages[i].Operators {
			o := &to.Stages[i].Operators[j]
			if _, was, ok := from.Operator(o.ID); ok && was.Backend != o.Backend {
				lines = append(lines, fmt.Sprintf("~ operator %s: state was %s, is %s", planner.Title(o), where[was.Backend], where[o.Backend]))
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
	return fmt.Sprintf("operator %s (%s)", id, o.Kind)
}

// wires lists who reads from whom, whether through a channel or within a stage.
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
