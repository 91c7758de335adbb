package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Change is what a change set does to one pipeline.
type Change struct {
	decision *decision
	// Losses describes what the user has to accept.
	Losses []string
	// Views and Reads are the materialized views that the new definition has and reads.
	Views []pipelines.View
	Reads []pipelines.ViewRead

	// The remaining fields belong to a command.
	entry catalog.ApplyPipeline
	// Cascade accepts that a dependent which cannot follow keeps its previous definition.
	Cascade bool
	// Undecided is set for a diff. The change could be an update or a backfill, and cannot be committed.
	Undecided bool
}

func (c *Change) listViews() (err error) {
	if c.Views, err = pipelines.ViewsOf(c.decision.Graph); err == nil {
		c.Reads, err = pipelines.ViewReadsOf(c.decision.Graph)
	}
	return err
}

// Namespace returns the namespace of the pipeline.
func (c *Change) Namespace() string { return c.decision.namespace }

// Name returns the name of the pipeline.
func (c *Change) Name() string { return c.decision.name() }

// existing returns the pipeline as it was when the change was decided, or nil.
func (c *Change) existing() *catalog.Pipeline {
	if b := c.decision.backfill; b != nil {
		return b.old
	}
	return c.decision.old
}

// HasFunctions reports whether the new definition has stateful functions.
func (c *Change) HasFunctions() bool { return c.decision.Messages != "" }

// DiscardsState reports whether the change loses state that it does not recompute.
func (c *Change) DiscardsState() bool {
	d := c.decision
	if d.backfill != nil {
		return len(d.backfill.accepted) > 0
	}
	return d.acceptsLoss && d.savepoint == nil && slices.ContainsFunc(d.states, isDropped)
}

func isDropped(s *weirv1.StateChange) bool { return s.GetKind() == weirv1.StateChange_KIND_DROPPED }

// Rebuilds reports whether a backfill replaces the pipeline.
func (c *Change) Rebuilds() bool { return c.decision.backfill != nil }

// Script returns the self-contained text of the new definition.
func (c *Change) Script() *frontend.Script { return c.decision.script }

// Modules returns the modules of the new definition.
func (c *Change) Modules() []catalog.Digest { return c.decision.modules }

// Warnings returns the warnings of the plan.
func (c *Change) Warnings() []*weirv1.Problem { return pipelines.Problems(c.decision.warnings) }

// CheckBuildable returns an error unless a new pipeline can run before the switch without any effect.
func (c *Change) CheckBuildable() error {
	if c.HasFunctions() {
		return errors.New("it has stateful functions")
	}
	for _, o := range c.decision.Graph.Operators() {
		if o.Kind == sink.Kind && !planner.IsDeadLetters(o.ID) {
			return errors.New("it also writes to " + ResultName(o))
		}
		if err := sourcebound.Replayable(o); err != nil {
			return fmt.Errorf("its source %s %w", o.ID, err)
		}
	}
	return nil
}

// Details describes the change: the input that it reads, the state that it keeps, and what its sinks receive.
func (c *Change) Details() (lines []string) {
	d := c.decision
	switch b := d.backfill; {
	case b != nil:
		for _, o := range b.outcomes {
			lines = append(lines, o.name+" "+b.describe(o))
		}
		for _, name := range slices.Concat(b.removedResults(view.Kind), b.removedResults(sink.Kind)) {
			lines = append(lines, name+" is removed")
		}
		return append(lines, "reads the history of "+inputsOf(d.Graph))
	case d.old == nil:
		for _, r := range resultsOf(d.Graph) {
			if r.ID != planner.RepliesID && r.ID != planner.CommittedID { // the user has not declared them
				lines = append(lines, r.name+" is new")
			}
		}
		return append(lines, "reads "+inputsOf(d.Graph))
	}
	lines = slices.Clone(d.changes.GetGraph())
	if slices.ContainsFunc(d.states, isDropped) {
		return append(lines, "keeps the state that is not listed as a loss")
	}
	return append(lines, "keeps all of its state and offsets")
}

func inputsOf(g *jobgraph.Graph) string {
	var inputs []string
	for _, o := range g.Operators() {
		input := pipelines.Endpoint(o)
		if c := lineage.ConnectorOf(o); c.Kind == viewsource.Name {
			input = fmt.Sprint("view ", c.Options["view"])
		}
		if o.Kind == source.Kind && !slices.Contains(inputs, input) {
			inputs = append(inputs, input)
		}
	}
	return cmp.Or(strings.Join(inputs, ", "), "no input")
}

// describe states why a result is rebuilt, and what its destination receives.
func (b *rebuild) describe(o outcome) string {
	reason := map[fate]string{continued: "has the same query", restarted: "has new state", narrowed: "has a changed query", changed: "has a changed query", added: "is new"}[o.fate]
	switch {
	case o.Kind != sink.Kind:
		return reason + ", and is recomputed"
	case b.Topics[o.ID] != "":
		return reason + ", and its topic is rebuilt"
	case slices.ContainsFunc(b.Differences, func(d backfill.Difference) bool { return d.Sink == o.ID }):
		return reason + ", and receives the rows that differ"
	}
	return reason + ", and keeps the rows that it has received"
}

// Prepare stores the objects of a change, and returns its command. The commands in before have to precede the change set. With
// early, a new pipeline becomes a member. The caller holds Typing and Naming until the catalog refers to the objects.
func (s *Service) Prepare(ctx context.Context, c *Change, early bool) (before []catalog.Command, _ *catalog.ApplyPipeline, err error) {
	command := new(c.entry)
	if command.From = c.decision.start; early {
		command.Succeeds = &catalog.Succession{}
	}
	before, err = s.prepareCommand(ctx, c.decision, command)
	return before, command, err
}

// CreateTopics creates the topics of a change whose preceding commands were rejected, or reports the cause.
func (s *Service) CreateTopics(ctx context.Context, c *Change) error {
	return s.makeTopics(ctx, c.decision.plan, true)
}
