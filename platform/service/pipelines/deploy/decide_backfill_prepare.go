package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// rebuild is a backfill. Only prepare and the functions that it calls modify it.
type rebuild struct {
	*comparison // with the pipeline that it replaces
	backfill.Plan
	explicit bool // requested with --backfill
	preview  bool // it is not started, and must not connect to external systems

	staged   bool                      // it needs a staging graph
	progress *backfill.Progress        // of the original
	failed   failures                  // of the original, if the pipeline has sinks
	lost     map[string]string         // why a source no longer delivers the records that the original has read, by location
	renewed  map[string]*catalog.Topic // topics whose contents are replaced, by key
	unsealed []string                  // IDs of the sources that can read other rows than the original has
	warnings warnings
	// accepted contains the reasons of the obstacles that the consent of the user has removed.
	accepted []string
	// staleReaders describes the pipelines that keep what they have computed from the old records of a renewed topic.
	staleReaders []string
	// keepsStaleRows is set if a keyed or changelog sink can keep rows that its query does not produce.
	keepsStaleRows bool
}

// obstacle is a reason why a pipeline cannot be backfilled.
type obstacle struct{ reason, hint string }

func (o *obstacle) Error() string { return o.reason }

const applyInPlaceHint = "add --allow-dropped-state to apply the change to new input only, or run the query as a new pipeline that writes to an empty destination"

func obstacleHint(err error) string {
	if o := (*obstacle)(nil); errors.As(err, &o) && o.hint != "" {
		return o.hint
	}
	return applyInPlaceHint
}

// consentHint is the hint of an obstacle that --allow-dropped-state removes.
const consentHint = "run the query as a new pipeline that writes to an empty destination, or add --backfill and --allow-dropped-state to accept this"

// requireConsent returns an *obstacle for a risk to a result, or adds a warning if the user has accepted such risks.
func (b *rebuild) requireConsent(risk string) error {
	if !b.acceptsLoss {
		return &obstacle{risk, consentHint}
	}
	b.accepted = append(b.accepted, risk)
	b.warnings.add("", "%s", risk)
	return nil
}

// replayable returns an *obstacle if a pipeline's input cannot be processed again.
func (p *plan) replayable() error {
	if p.Messages != "" || len(pipelines.FunctionTypes(p.oldGraph)) > 0 {
		return &obstacle{reason: "the pipeline has or had stateful functions"}
	}
	for _, o := range p.Graph.Operators() {
		if registry.FactsOf(o).EmitsAtEnd {
			return &obstacle{reason: planner.Title(o) + " runs in batch mode and would emit a second result at the cutover"}
		}
		if err := sourcebound.Replayable(o); err != nil {
			return &obstacle{reason: fmt.Sprintf("source %s %v", o.ID, err)}
		}
	}
	return nil
}

// editedState returns an *obstacle if the pipeline has state that a backfill would not reproduce.
func (p *plan) editedState() error {
	if p.oldGraph == nil || !p.oldGraph.EditedState {
		return nil
	}
	return &obstacle{
		"its state was changed with weir savepoint edit, and cannot be recomputed from the sources",
		"add --backfill and --allow-dropped-state to discard those changes, or add only --allow-dropped-state to apply the change to new input, " +
			"which keeps only the state that weir pipeline diff FILE lists as kept",
	}
}

// prepare decides how the sources are read and how each sink is switched. It returns an *obstacle if that is impossible.
func (s *Service) prepare(ctx context.Context, b *rebuild) (err error) {
	if err := b.replayable(); err != nil {
		return err
	}
	if err := sharedDestination(b.outcomes); err != nil {
		return err
	}
	if err := lostVersions(b.outcomes); err != nil {
		if !b.acceptsLoss {
			return err
		}
		b.accepted = append(b.accepted, err.Error())
	}
	if err := b.editedState(); err != nil {
		if !b.acceptsLoss {
			return err
		}
		b.accepted = append(b.accepted, err.Error())
		b.warnings.add("", "the changes that were made with weir savepoint edit are discarded")
	}
	if b.old.Job.Last == nil && b.old.Job.Base != nil {
		return &obstacle{"the pipeline has no checkpoint since it was started from a savepoint", "wait until it has completed a checkpoint"}
	}
	if b.progress, err = s.backfill.LastProgress(ctx, b.old); s.backfill.Lost(b.old, err) {
		if err := b.requireConsent("the pipeline's last checkpoint is lost, so its input is processed again from the start: append-only sinks receive their rows again, and keyed sinks keep rows that are no longer produced"); err != nil {
			return err
		}
		b.keepsStaleRows = true
		b.progress, err = s.backfill.InitialProgress(ctx, b.old)
	}
	if err != nil {
		return err
	}
	b.Sources, b.Topics, b.lost, b.renewed = map[string]string{}, map[string]string{}, map[string]string{}, map[string]*catalog.Topic{}
	b.Complete, b.staged = !b.acceptsLoss, backfill.UsesEventTime(b.Graph) || b.member != nil
	if slices.ContainsFunc(b.outcomes, func(o outcome) bool { return o.Kind == sink.Kind }) {
		if b.failed, err = s.failuresOf(ctx, b.old); err != nil {
			return err
		}
		if err := b.checkSnapshots(); err != nil {
			return err
		}
	}
	for _, o := range b.Graph.Operators() {
		if o.Kind == source.Kind {
			if err := s.prepareSource(ctx, b, o); err != nil {
				return err
			}
		}
	}
	if err := s.guardSources(ctx, b); err != nil {
		return err
	}
	b.unsealSources()
	if err := b.releaseViewSources(); err != nil {
		return err
	}
	before := resultsOf(b.oldGraph)
	for _, o := range b.outcomes {
		if found := o.dependencies(); len(found) > 0 && o.previous != nil {
			b.warnings.add("", "%s is recomputed, and its rows may change even where its query has not, because it depends on %s", o.name, enumerate(found))
		}
		if o.Kind == sink.Kind {
			b.staged = true
			if err := s.checkMovedSink(ctx, b, o, before); err != nil {
				return err
			}
			if err := s.prepareSink(ctx, b, o); err != nil {
				return err
			}
			s.keepMark(ctx, b, o)
		}
		if err := s.checkPendingWork(ctx, b, o); err != nil {
			return err
		}
	}
	if s.Catalog().HasSavepoints(b.old.UID) {
		b.warnings.add("to start from one of them, use weir pipeline apply --from-savepoint", "after the backfill, weir pipeline restore cannot select the existing savepoints of pipeline %s", b.old.Name)
	}
	if b.old.Desired == catalog.DesiredStopped {
		b.warnings.add("resume the pipeline if the backfill waits for it to catch up", "pipeline %s is stopped, and will be running after the backfill", b.old.Name)
	}
	return b.prepareAppendOnly()
}

// releaseViewSources lets a backfill follow its input views freely if its change set also builds one of them, because the original
// has no position in the new view. All views are released, since they share one consistent log. The same applies if it feeds another
// member, whose epochs it could not serve from the positions of the paused original.
func (b *rebuild) releaseViewSources() error {
	reads, err := pipelines.ViewReadsOf(b.Graph)
	if b.member == nil || !b.member.Feeds && !slices.ContainsFunc(reads, func(r pipelines.ViewRead) bool { return b.member.NewViews[r.View] }) {
		return err
	}
	for _, r := range reads {
		b.Sources[b.sourceName(r.Operator)], b.unsealed = "", append(b.unsealed, r.Operator)
	}
	return nil
}

// sourceName returns the ID that a source has in a plan without earlier state, which is the name of its table.
func (p *plan) sourceName(id string) string {
	for written, planned := range p.IDs {
		if planned == id {
			return written
		}
	}
	return id
}

func (s *Service) prepareSource(ctx context.Context, b *rebuild, o *jobgraph.Operator) error {
	c, original := lineage.ConnectorOf(o), sourcebound.Counterpart(b.oldGraph, o)
	if b.Stored != nil && sourcebound.StartsWithSnapshot(o) {
		original = "" // the failed pipeline never reaches the new snapshot
	}
	name := b.sourceName(o.ID)
	b.Sources[name], b.staged = original, b.staged || c.Kind != connectors.Topic || sourcebound.IsBounded(o)
	if original != "" && s.rebuiltSince(b.old, o) {
		b.lost[c.Location()] = "the topic of source " + name + " was rebuilt after the pipeline had started to read it"
		if !b.explicit {
			return &obstacle{reason: b.lost[c.Location()]}
		}
	}
	if original != "" && !b.explicit && hasOrderedNames(o) {
		return &obstacle{reason: "source " + name + " has ordered_names, so it has no list of the files that it has read"}
	}
	var err error
	switch read := b.progress.Sources[original]; {
	case read.Loss != "" && !sourcebound.IsCDC(o):
		err = &connector.HistoryError{Reason: "it cannot read earlier records again: " + read.Loss}
	case !b.preview || c.Kind == connectors.Topic:
		err = sourcebound.CheckHistory(ctx, s.Service, connector.Caller{Namespace: b.namespace, ReadsVersions: b.readsVersionsOf(o)}, o, read)
	}
	var gone *connector.HistoryError
	if !errors.As(err, &gone) {
		return about("check the history of source "+name, err)
	}
	reason := fmt.Sprintf("the history of source %s is incomplete: %v", name, gone)
	if b.accepted = append(b.accepted, reason); !b.acceptsLoss {
		return &obstacle{
			reason,
			"add --backfill and --allow-dropped-state to rebuild all results from the remaining records, or add only --allow-dropped-state to apply the change to new input",
		}
	}
	b.lost[c.Location()] = "the history of source " + name + " is incomplete"
	for _, r := range b.outcomes {
		if slices.Contains(r.input.Sources, o.ID) {
			if r.maintained {
				b.incomplete = append(b.incomplete, r.name)
			}
			b.warnings.add("", "%s is rebuilt from incomplete input: %v", r.name, gone)
		}
	}
	return nil
}

// readsVersionsOf reports whether an existing result depends on the earlier row versions of a source.
func (b *rebuild) readsVersionsOf(from *jobgraph.Operator) bool {
	return slices.ContainsFunc(b.outcomes, func(o outcome) bool {
		return o.previous != nil && len(o.previous.versioned) > 0 && slices.ContainsFunc(o.versioned, func(v *jobgraph.Operator) bool { return v.ID == from.ID })
	})
}

// rebuiltSince reports whether a backfill has replaced the records of a source's topic during the life of a pipeline. A source
// with a key has received the corrections.
func (s *Service) rebuiltSince(p *catalog.Pipeline, from *jobgraph.Operator) bool {
	kind, at := pipelines.Connection(from)
	namespace, name, _ := strings.Cut(at.Topic, "/")
	t, ok := s.Catalog().Topic(namespace, name)
	if kind != connectors.Topic || !ok || t.Begins == nil || lineage.ConnectorOf(from).Options["key"] != nil {
		return false
	}
	prefix, ok := s.Catalog().Topic(namespace, t.Begins.Topic)
	return !ok || prefix.Created > p.Created
}

// hasOrderedNames reports whether a source watches a directory and records only the name of the last file.
func hasOrderedNames(o *jobgraph.Operator) bool {
	c := lineage.ConnectorOf(o)
	return c.Kind == connectors.File && c.Settings().Has("ordered_names")
}
