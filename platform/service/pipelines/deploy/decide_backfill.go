package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// backfillChoice states whether a request starts a backfill, or why it does not.
type backfillChoice struct {
	rebuild  *rebuild // nil if the plan is to be applied in place
	results  []string // the names of those that the backfill corrects
	ignored  bool     // --backfill was requested, but no result requires it
	declined error    // why a backfill does not start automatically, although the edit would allow it
	obstacle error    // why --backfill would be rejected, if that was checked
	warnings warnings
}

// chooseBackfill plans a backfill if the request asks for one, or if the change allows it without a flag.
func (s *Service) chooseBackfill(ctx context.Context, c *comparison, r *weirv1.ApplyPipelineRequest) (backfillChoice, error) {
	switch inPlace := r.GetStopped() || c.savepoint != nil; {
	case c.old == nil:
	case r.GetBackfill():
		return s.explicitBackfill(ctx, c, inPlace)
	case !inPlace && !c.acceptsLoss && c.canary == 0:
		return s.automaticBackfill(ctx, c, false)
	}
	return backfillChoice{}, nil
}

// explicitBackfill plans the backfill that --backfill asks for.
func (s *Service) explicitBackfill(ctx context.Context, c *comparison, inPlace bool) (choice backfillChoice, err error) {
	switch choice.results = c.rebuilt(); {
	case len(choice.results) == 0:
		choice.ignored = true
		choice.warnings.add("to recompute all results, apply the unchanged file with --backfill", "%s; other sinks receive the output of a changed query for new input only", noBackfillNeeded)
		return choice, nil
	case !holdsState(c.old):
		return choice, nil // it has read nothing yet
	case inPlace:
		return choice, problem.Refuse(catalog.ErrInvalid, "cannot apply pipeline %s: --backfill cannot be combined with --stopped or --from-savepoint", c.name())
	}
	b := &rebuild{comparison: c, explicit: true}
	switch err := s.prepare(ctx, b); {
	case err == nil:
		choice.rebuild = b
	case !errors.As(err, new(*obstacle)):
		return choice, fmt.Errorf("apply pipeline %s: %w", c.name(), err)
	case c.acceptsLoss:
		choice.warnings.add("", "the change is applied without a backfill, because %v", err)
	default:
		return choice, problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot backfill pipeline %s, because %v", c.name(), err), "%s", obstacleHint(err))
	}
	return choice, nil
}

// automaticBackfill plans the backfill that starts without a flag. If there is none, it finds out why not, and what
// prevents an explicit one.
func (s *Service) automaticBackfill(ctx context.Context, c *comparison, preview bool) (choice backfillChoice, err error) {
	checkedHistory := false
	if names := c.backfillsAutomatically(); len(names) > 0 {
		b := &rebuild{comparison: c, preview: preview}
		if choice.declined = c.endangered(); choice.declined == nil {
			choice.declined, checkedHistory = s.prepare(ctx, b), true
		}
		if choice.declined == nil {
			return backfillChoice{rebuild: b, results: names}, nil
		}
		if !errors.As(choice.declined, new(*obstacle)) {
			return choice, fmt.Errorf("plan the backfill of pipeline %s: %w", c.name(), choice.declined)
		}
	}
	if !preview && holdsState(c.old) && slices.ContainsFunc(c.outcomes, func(o outcome) bool { return o.stale || o.missesHistory() }) {
		if err := s.prepare(ctx, &rebuild{comparison: c, explicit: true, preview: !checkedHistory}); errors.As(err, new(*obstacle)) {
			choice.obstacle = err
		}
	}
	return choice, nil
}

// previewBackfill returns a diff that also states whether applying the file would start a backfill, and its warnings.
func (s *Service) previewBackfill(ctx context.Context, c *comparison) (*weirv1.DiffPipelineResponse, error) {
	diff := c.diff()
	if next, ok := s.Catalog().Successor(c.old); ok {
		diff.Graph = append(diff.Graph, "~ a backfill is in progress in pipeline "+next.Name)
		return diff, nil
	}
	choice, err := s.automaticBackfill(ctx, c, true)
	switch {
	case err != nil:
		return nil, err
	case choice.rebuild != nil:
		diff.Backfills = choice.results
		for _, w := range choice.rebuild.warnings {
			diff.Graph = append(diff.Graph, "~ "+w.Message)
		}
	case choice.declined != nil:
		diff.Graph = append(diff.Graph, fmt.Sprintf("~ "+declinedFormat, choice.declined))
	}
	return diff, nil
}

const (
	declinedFormat   = "a backfill does not start automatically, because %v"
	noBackfillNeeded = "--backfill has no effect, because no view, keyed sink, changelog sink or output topic has a changed query"
)

// runningBackfill answers or rejects a request for a pipeline whose backfill is in progress.
func (s *Service) runningBackfill(c *comparison, r *weirv1.ApplyPipelineRequest) (*weirv1.ApplyPipelineResponse, error) {
	if c.old == nil {
		return nil, nil //nolint:nilnil // there is none
	}
	name := c.name()
	next, ok := s.Catalog().Successor(c.old)
	switch {
	case !ok, c.old.Current.Spec == c.spec && !r.GetBackfill() && !r.GetReplan():
		return nil, nil //nolint:nilnil // as above
	case next.Current.Spec == c.spec:
		return &weirv1.ApplyPipelineResponse{Pipeline: s.Describe(s.Catalog(), next), Unchanged: true, Diff: c.diff()}, nil
	}
	return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot apply pipeline %s: a backfill is in progress in pipeline %s", name, next.Name),
		"weir pipeline status %[1]s shows its progress; to cancel it, run weir pipeline stop %[1]s, then weir pipeline delete %[1]s", next.Name)
}

// rebuilt names the results that --backfill would correct.
func (c *comparison) rebuilt() (names []string) {
	for _, o := range c.outcomes {
		affected := o.fate != continued || o.startsEmpty || o.incomplete || c.recomputesAll() || c.watermarkChanges(o.result) || o.changesServer()
		if affected && (o.maintained || o.topic() != "" || o.startsEmpty) {
			names = append(names, o.name)
		}
	}
	return names
}

// backfillsAutomatically names the results that may be backfilled without a flag. That is the case if no query selects other
// rows than before, and no state is lost except what the backfill computes again.
func (c *comparison) backfillsAutomatically() (names []string) {
	if c.savepoint != nil || !holdsState(c.old) || c.editedState() != nil || c.old.Desired != catalog.DesiredRunning || c.old.Current.Canary != 0 {
		return nil
	}
	recomputed := map[string]bool{}
	for _, o := range c.outcomes {
		if o.leftovers || o.fate == changed && (o.maintained || o.startsEmpty) {
			return nil
		}
		if o.stale || o.startsEmpty && (o.fate == restarted || o.fate == narrowed) {
			names = append(names, o.name)
		}
		if o.previous != nil && o.fate != changed {
			for _, u := range o.previous.upstream {
				recomputed[u.ID] = u.Kind != source.Kind && (!registry.Of(u.Kind).UserState || o.fate == restarted)
			}
		}
	}
	for _, change := range c.states {
		if k := change.GetKind(); (k == weirv1.StateChange_KIND_DROPPED || k == weirv1.StateChange_KIND_INCOMPATIBLE) && !recomputed[change.GetOperator()] {
			return nil
		}
	}
	return names
}

// endangered returns an *obstacle if a backfill could change an existing result in a way that the edit does not ask for.
func (c *comparison) endangered() error {
	for _, o := range c.outcomes {
		if c.declinesBackfill(o) && o.fate == added && o.maintained {
			return &obstacle{reason: o.name + " has 'backfill' = 'false'"}
		}
		if o.previous == nil {
			continue
		}
		if o.previous.Incomplete {
			return &obstacle{reason: fmt.Sprintf("it would also recompute %s, which was %s", o.name, incompleteReason)}
		}
		found := o.previous.dependencies()
		if slices.ContainsFunc(o.upstream, func(u *jobgraph.Operator) bool { return sqlTTLChanges(c.oldGraph, u) }) {
			found = without(found, registry.StateTTL)
		}
		if len(found) > 0 {
			return &obstacle{reason: fmt.Sprintf("it could change the rows of %s, which depend on %s", o.name, enumerate(found))}
		}
	}
	return nil
}
