package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// comparison is the result of the compare stage: what a plan does to the state and the results of its baseline.
type comparison struct {
	*plan
	states   []*weirv1.StateChange
	outcomes []outcome   // of the plan's views and sinks; nil without a baseline
	final    storedGraph // the plan's graph, in which the incomplete results are marked
}

// storedGraph is a job graph with its stored form.
type storedGraph struct {
	*jobgraph.Graph
	encoded []byte
	digest  catalog.Digest
}

func encodeGraph(g *jobgraph.Graph) (storedGraph, error) {
	encoded, err := jobgraph.Encode(g)
	return storedGraph{g, encoded, jobgraph.DigestOf(encoded)}, err
}

// copyOperators returns a graph in which the fields of operators can be replaced without affecting g.
func copyOperators(g *jobgraph.Graph) *jobgraph.Graph {
	out := *g
	out.Stages = slices.Clone(g.Stages)
	for i := range out.Stages {
		out.Stages[i].Operators = slices.Clone(out.Stages[i].Operators)
	}
	return &out
}

func (s *Service) planAndCompare(ctx context.Context, d *definition, o planOptions) (*comparison, error) {
	p, err := s.plan(ctx, d, o)
	if err != nil {
		return nil, err
	}
	return s.compare(ctx, p)
}

// compare compares a plan with its baseline. It reads the dead letters of the running pipeline only if they can affect a
// maintained result of a submitted text.
func (s *Service) compare(ctx context.Context, p *plan) (*comparison, error) {
	c, err := compareWith(p, failures{})
	if err != nil || p.retained != nil || p.old == nil || !holdsState(p.old) || p.sameDefinition() || !slices.ContainsFunc(c.outcomes, func(o outcome) bool {
		return o.maintained && o.fate < changed && len(relaxedOperators(p.oldGraph, p.Graph, o)) > 0
	}) {
		return c, err
	}
	failed, err := s.failuresOf(ctx, p.old)
	if err != nil {
		return nil, err
	}
	return compareWith(p, failed)
}

func compareWith(p *plan, failed failures) (_ *comparison, err error) {
	c := &comparison{plan: p, states: stateChanges(cmp.Or(p.oldGraph, &jobgraph.Graph{}), p.Graph, p.Reused)}
	if p.oldGraph != nil { // a copy of a pipeline usually writes to another destination, so its sinks are matched by name
		c.outcomes = outcomes(p.oldGraph, p.Graph, c.states, failed, p.savepoint != nil)
	}
	c.states = slices.Concat(c.states, p.unsavedRows(), p.lostState)
	p.unreadableStates(c.states)
	final := copyOperators(p.Graph)
	for i := range c.outcomes {
		o := &c.outcomes[i]
		o.stale = o.stale && p.continuesState() && !p.resetsPositions() && (p.savepoint != nil || !p.sameDefinition())
		p.skipHistory(o)
		o.incomplete = o.fromNow || p.leavesIncomplete(*o)
		_, stored, _ := final.Operator(o.ID)
		stored.Incomplete = o.incomplete
	}
	if len(p.incomplete) > 0 {
		for _, r := range resultsOf(p.Graph) {
			_, stored, _ := final.Operator(r.ID)
			stored.Incomplete = slices.Contains(p.incomplete, r.name)
		}
	}
	c.final, err = encodeGraph(final)
	return c, about("plan pipeline "+p.name(), err)
}

// leavesIncomplete reports whether a result may differ from its query after the plan is applied. A pipeline file keeps
// the mark of a backfill, but its edits set none.
func (p *plan) leavesIncomplete(o outcome) bool {
	inherited, dropped := o.previous != nil && o.previous.Incomplete, o.previous != nil && slices.Contains(p.droppedDifferences, o.previous.ID)
	accepted := p.acceptsLoss && p.continuesState() && o.maintained && (o.stale || o.startsEmpty && o.fate != added)
	return inherited || p.Graph.SQL && (dropped || accepted || p.resetsPositions())
}

// sameFile reports whether the pipeline already runs the same file and modules.
func (p *plan) sameFile() bool {
	return p.old.Current.Spec == p.spec && slices.Equal(p.old.Current.Modules, p.modules)
}

// sameDefinition is like sameFile, but also requires the same plan.
func (p *plan) sameDefinition() bool { return p.sameFile() && !p.recompiled }

// recomputesAll reports whether a backfill applies to all results, because the user's file is unchanged or a change set asks for it.
func (p *plan) recomputesAll() bool {
	return p.sameScript || p.sameFile() || p.intent != nil && p.intent.Rebuild
}

// diff returns a new description of the comparison for a client.
func (c *comparison) diff() *weirv1.DiffPipelineResponse {
	out := &weirv1.DiffPipelineResponse{Name: c.name(), Exists: c.old != nil, State: c.states, Takeover: c.takeover()}
	out.Graph = graphLines(cmp.Or(c.oldGraph, &jobgraph.Graph{}), c.Graph)
	out.StartsEmpty = c.startingEmpty()
	for _, o := range c.outcomes {
		if o.stale && !o.missesHistory() {
			out.Graph = append(out.Graph, "~ "+o.String())
		}
	}
	if c.old != nil {
		if was := time.Duration(c.old.Current.SleepMs) * time.Millisecond; was != c.sleep {
			out.Graph = append(out.Graph, fmt.Sprintf("~ sleep: changed from %s to %s", whenAsleep(was), whenAsleep(c.sleep)))
		}
		if was, is := whoseWidth(c.old.Current.Load), whoseWidth(c.load()); was != is {
			out.Graph = append(out.Graph, fmt.Sprintf("~ parallelism: changed from %s to %s", was, is))
		}
	}
	return out
}

// startingEmpty names the results that would omit the input that the pipeline has already read.
func (c *comparison) startingEmpty() (names []string) {
	for _, o := range c.outcomes {
		if o.missesHistory() {
			names = append(names, o.name)
		}
	}
	return names
}

func (o outcome) missesHistory() bool {
	return o.startsEmpty && o.fate != added || o.stale && o.fate == added
}

func whenAsleep(after time.Duration) string {
	if after == 0 {
		return "never"
	}
	return "after " + after.String()
}
