package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// startBackfill creates a second pipeline that rebuilds the results of p.old and then replaces it, if the request asks
// for that or the change allows it without a flag. It returns nil if the file is to be applied in place.
func (s *Service) startBackfill(ctx context.Context, p *planned, r *weirv1.ApplyPipelineRequest) (*weirv1.ApplyPipelineResponse, error) {
	if out, err := s.runningBackfill(p, r); out != nil || err != nil || p.old == nil {
		return out, err
	}
	diff := p.diff()
	var b *rebuild
	var err error
	switch inPlace := r.GetStopped() || r.GetFromSavepoint() != ""; {
	case r.GetBackfill():
		b, err = s.explicitBackfill(ctx, p, diff, inPlace)
	case !inPlace && !p.accepted && r.GetCanary() == 0:
		b, err = s.automaticBackfill(ctx, p, diff, false)
	}
	if b == nil || err != nil {
		return nil, err
	}
	if err := s.checkDestinations(ctx, p, b); err != nil {
		return nil, err
	}
	if !b.explicit {
		setStartsEmpty(diff, diff.GetBackfills())
	}
	p.Warnings = append(p.Warnings, b.warnings...)
	next, err := s.createSuccessor(ctx, p, b)
	if err != nil {
		return nil, err
	}
	return &weirv1.ApplyPipelineResponse{Pipeline: next, Diff: diff, Warnings: pipelines.Problems(p.Warnings)}, nil
}

// explicitBackfill plans the backfill that --backfill asks for. It returns nil if the file is to be applied in place.
func (s *Service) explicitBackfill(ctx context.Context, p *planned, diff *weirv1.DiffPipelineResponse, inPlace bool) (*rebuild, error) {
	name, b := p.File.Name.Value, &rebuild{explicit: true, acceptsLoss: p.accepted, outcomes: p.outcomes()}
	if setStartsEmpty(diff, p.rebuilt(b.outcomes)); len(diff.GetStartsEmpty()) == 0 {
		p.backfillIgnored = true
		p.warn("to recompute all results, apply the unchanged file with --backfill", "%s; other sinks receive the output of a changed query for new input only", noBackfillNeeded)
		return nil, nil //nolint:nilnil // in place
	}
	if !holdsState(p.old) {
		return nil, nil //nolint:nilnil // it has read nothing yet
	}
	if inPlace {
		return nil, problem.Refuse(catalog.ErrInvalid, "cannot apply pipeline %s: --backfill cannot be combined with --stopped or --from-savepoint", name)
	}
	switch err := s.prepare(ctx, p, b); {
	case err == nil:
		return b, nil
	case !errors.As(err, new(*obstacle)):
		return nil, fmt.Errorf("apply pipeline %s: %w", name, err)
	case b.acceptsLoss:
		p.warn("", "the change is applied without a backfill, because %v", err)
		return nil, nil //nolint:nilnil // in place
	default:
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot backfill pipeline %s, because %v", name, err), "%s", obstacleHint(err))
	}
}

// automaticBackfill plans the backfill that starts without a flag, and adds it to the diff. If there is none, it records in p
// why not, and what prevents an explicit one.
func (s *Service) automaticBackfill(ctx context.Context, p *planned, diff *weirv1.DiffPipelineResponse, preview bool) (*rebuild, error) {
	all, checkedHistory := p.outcomes(), false
	if names := p.backfillsAutomatically(diff, all); len(names) > 0 {
		b := &rebuild{preview: preview, outcomes: all}
		if p.declined = p.endangered(all); p.declined == nil {
			p.declined, checkedHistory = s.prepare(ctx, p, b), true
		}
		if p.declined == nil {
			diff.Backfills = names
			return b, nil
		}
		if !errors.As(p.declined, new(*obstacle)) {
			return nil, fmt.Errorf("plan the backfill of pipeline %s: %w", p.old.Name, p.declined)
		}
	}
	if !preview && holdsState(p.old) && slices.ContainsFunc(all, func(o outcome) bool { return o.stale || o.startsEmpty && o.fate != added }) {
		if err := s.prepare(ctx, p, &rebuild{explicit: true, preview: !checkedHistory, outcomes: all}); errors.As(err, new(*obstacle)) {
			p.obstacle = err
		}
	}
	return nil, nil //nolint:nilnil // in place
}

// previewBackfill adds to a diff whether applying the file would start a backfill, and its warnings.
func (s *Service) previewBackfill(ctx context.Context, p *planned, diff *weirv1.DiffPipelineResponse) error {
	if next, ok := s.Catalog().Successor(p.old); ok {
		diff.Graph = append(diff.Graph, "~ a backfill is in progress in pipeline "+next.Name)
		return nil
	}
	b, err := s.automaticBackfill(ctx, p, diff, true)
	switch {
	case err != nil:
		return err
	case b != nil:
		for _, w := range b.warnings {
			diff.Graph = append(diff.Graph, "~ "+w.Message)
		}
	case p.declined != nil:
		diff.Graph = append(diff.Graph, fmt.Sprintf("~ "+declinedFormat, p.declined))
	}
	return nil
}

const (
	declinedFormat   = "a backfill does not start automatically, because %v"
	noBackfillNeeded = "--backfill has no effect, because no view, keyed sink, changelog sink or output topic has a changed query"
)

// runningBackfill answers or rejects a request for a pipeline whose backfill is in progress.
func (s *Service) runningBackfill(p *planned, r *weirv1.ApplyPipelineRequest) (*weirv1.ApplyPipelineResponse, error) {
	if p.old == nil {
		return nil, nil //nolint:nilnil // there is none
	}
	name := p.File.Name.Value
	next, ok := s.Catalog().Successor(p.old)
	switch {
	case !ok, p.old.Current.Spec == p.spec && !r.GetBackfill() && !r.GetReplan():
		return nil, nil //nolint:nilnil // as above
	case next.Current.Spec == p.spec:
		return &weirv1.ApplyPipelineResponse{Pipeline: s.Describe(s.Catalog(), next), Unchanged: true, Diff: p.diff()}, nil
	}
	return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot apply pipeline %s: a backfill is in progress in pipeline %s", name, next.Name),
		"weir pipeline status %[1]s shows its progress; to cancel it, run weir pipeline stop %[1]s, then weir pipeline delete %[1]s", next.Name)
}

// rebuilt names the results that --backfill would correct.
func (p *planned) rebuilt(all []outcome) (names []string) {
	for _, o := range all {
		affected := o.fate != continued || o.startsEmpty || o.Incomplete || p.recomputesAll() || p.watermarkChanges(o.result)
		if affected && (o.maintained || o.topic() != "" || o.startsEmpty) {
			names = append(names, o.name)
		}
	}
	return names
}

// backfillsAutomatically names the results that may be backfilled without a flag. That is the case if no query selects other
// rows than before, and no state is lost except what the backfill computes again.
func (p *planned) backfillsAutomatically(diff *weirv1.DiffPipelineResponse, all []outcome) (names []string) {
	if p.savepoint != nil || !holdsState(p.old) || p.editedState() != nil || p.old.Desired != catalog.DesiredRunning || p.old.Current.Canary != 0 {
		return nil
	}
	recomputed := map[string]bool{}
	for _, o := range all {
		if o.leftovers || o.fate == changed && (o.maintained || o.startsEmpty) {
			return nil
		}
		if o.stale || o.startsEmpty && (o.fate == restarted || o.fate == narrowed) {
			names = append(names, o.name)
		}
		if o.previous != nil && o.fate != changed {
			for _, u := range o.previous.upstream {
				recomputed[u.ID] = u.Kind != source.Kind && (u.Kind != udf.Kind || o.fate == restarted)
			}
		}
	}
	for _, c := range diff.GetState() {
		if k := c.GetKind(); (k == weirv1.StateChange_KIND_DROPPED || k == weirv1.StateChange_KIND_INCOMPATIBLE) && !recomputed[c.GetOperator()] {
			return nil
		}
	}
	return names
}

// createSuccessor plans the file without state, and enters it into the catalog as the successor of p.old.
func (s *Service) createSuccessor(ctx context.Context, p *planned, b *rebuild) (*weirv1.Pipeline, error) {
	name, old, original, warnings := p.File.Name.Value, p.old, p.oldGraph, p.Warnings
	p.old, p.oldGraph, p.replaced = nil, nil, original
	if err := s.remake(ctx, p); err != nil {
		return nil, err
	}
	p.Warnings = warnings
	s.Typing().Lock()
	defer s.Typing().Unlock()
	if err := s.namesFree(ctx, s.Catalog(), p); err != nil {
		return nil, err
	}
	succeeds := &catalog.Succession{UID: old.UID, Spec: old.Current.Spec}
	if b.staged {
		if err := s.stage(ctx, p, original, b); err != nil {
			return nil, fmt.Errorf("apply pipeline %s: %w", name, err)
		}
		succeeds.Graph, succeeds.SleepMs = p.graph, p.sleep.Milliseconds()
	}
	result, err := s.enter(ctx, p, &catalog.ApplyPipeline{Name: name + backfill.Suffix, Succeeds: succeeds})
	if err != nil {
		return nil, err
	}
	state := s.Catalog()
	now, ok := state.Pipeline(result.UID)
	if !ok {
		return nil, problem.Refuse(catalog.ErrConflict, "cannot apply pipeline %s: the backfill pipeline was deleted concurrently", name)
	}
	return s.Describe(state, now), nil
}

// stage creates the topics that replace the beginnings of the rebuilt ones, and both job graphs.
func (s *Service) stage(ctx context.Context, p *planned, original *jobgraph.Graph, b *rebuild) (err error) {
	if err := s.Options.Node.Raise(ctx, catalog.LevelPlanVersion2); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(b.renewed)) {
		t := b.renewed[key]
		suffix := fmt.Sprintf("-built-%d", s.Catalog().Incarnations()+1)
		name := t.Name[:min(len(t.Name), catalog.MaxNameBytes-len(suffix), pipelinespec.MaxNameBytes-len(suffix))] + suffix
		made, err := s.Options.Topics.CreateBeginning(ctx, t, name)
		if err != nil {
			return fmt.Errorf("cannot create the backfill topic for %s: %w", t.Name, err)
		}
		for id, topic := range b.Topics {
			if topic == key {
				b.Topics[id] = catalog.Key(made.Namespace, made.Name)
			}
		}
	}
	if p.built, err = backfill.Stage(p.Graph, original, &b.Plan, b.progress); err != nil {
		return err
	}
	return p.encode()
}

// awaitBackfill lets the last backfill complete before the pipeline changes again.
func (s *Service) awaitBackfill(ctx context.Context, p *planned) (err error) {
	if p.pending, err = s.backfill.AwaitCompletion(ctx, p.namespace, p.old.Name); err != nil || !p.pending {
		return err
	}
	return s.settle(ctx, p)
}

// keepDifferences leaves the operators of the last backfill in the graph for as long as the file stays the same, or
// they have yet to emit their differences.
func (p *planned) keepDifferences() error {
	if p.oldGraph == nil || len(backfill.DifferencesOf(p.Graph)) > 0 {
		return nil
	}
	same, pending := p.old != nil && p.old.Current.Spec == p.spec, p.pending
	if p.savepoint != nil {
		same, pending = p.savepoint.Spec == p.spec, backfill.Pending(p.saved)
	}
	if !pending && (!same || p.oldGraph.PlanVersion != p.Graph.PlanVersion) {
		return nil
	}
	for _, d := range backfill.DifferencesOf(p.oldGraph) {
		if _, o, ok := p.Graph.Operator(d.Sink); ok && d.Fits(o) {
			if err := d.Insert(p.Graph); err != nil {
				return err
			}
			continue
		}
		if pending && !p.accepted {
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s has not yet received the result of the last backfill", d.Sink),
				"correct the destination if necessary, and let the pipeline complete a checkpoint before you change the sink's name or columns; to discard the result, add --allow-dropped-state")
		}
		if pending {
			p.dropDifference(d.Sink)
		}
	}
	return nil
}

// refuseBuilt rejects changes to a backfill that would make it write to its destinations too early.
func refuseBuilt(what string, p *catalog.Pipeline) error {
	if p.Succeeds == nil || p.Succeeds.Graph.IsZero() {
		return nil
	}
	return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s pipeline %s: this is a temporary pipeline that is running a backfill", what, p.Name), "wait until the backfill completes: weir pipeline status %s", p.Name)
}
