package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Irreplaceable returns why the state of a pipeline could not be computed again from its sources. It is empty if it could, or if
// the pipeline has only offsets.
func (s *Service) Irreplaceable(ctx context.Context, p *catalog.Pipeline) string {
	if !holdsState(p) {
		return ""
	}
	g, err := s.Graph(ctx, p)
	switch {
	case err != nil:
		return "its job graph cannot be read"
	case !pipelines.AnyOperator(g, func(o *jobgraph.Operator) bool {
		return o.Kind != source.Kind && o.Kind != sink.Kind && len(o.State) > 0
	}):
		return ""
	case g.EditedState:
		return "it was changed with weir savepoint edit"
	case p.Job.Last == nil:
		return "it comes from a savepoint"
	}
	progress, err := s.backfill.LastProgress(ctx, p)
	if err != nil {
		return "its last checkpoint cannot be read"
	}
	for _, o := range g.Operators() {
		if o.Kind != source.Kind {
			continue
		}
		if err := sourcebound.Replayable(o); err != nil {
			return fmt.Sprintf("source %s %v", o.ID, err)
		}
		err := sourcebound.CheckHistory(ctx, s.Service, connector.Caller{Namespace: p.Namespace}, o, progress.Sources[o.ID])
		if errors.As(err, new(*connector.HistoryError)) || progress.Sources[o.ID].Loss != "" {
			return "the history of source " + o.ID + " is incomplete"
		} else if err != nil {
			return "the history of source " + o.ID + " cannot be checked"
		}
	}
	return ""
}

// removedResults names the views and sinks that the plan does not continue.
func (c *comparison) removedResults(kind string) (names []string) {
	for _, r := range resultsOf(c.oldGraph) {
		if r.Kind == kind && !slices.ContainsFunc(c.outcomes, func(o outcome) bool { return o.name == r.name || o.destination == r.destination }) {
			names = append(names, r.name)
		}
	}
	return names
}

// backfillLosses describes what a backfill deletes, although it requires no consent in weir pipeline apply.
func (s *Service) backfillLosses(ctx context.Context, d *decision) []string {
	if d.backfill == nil {
		return nil
	}
	losses := d.backfill.replacedTopics()
	if removed := d.backfill.removedResults(view.Kind); len(removed) > 0 {
		if reason := s.Irreplaceable(ctx, d.backfill.old); reason != "" {
			losses = append(losses, fmt.Sprintf("the rows of %s are deleted, and may not be recomputable, because %s", enumerate(removed), reason))
		}
	}
	return losses
}

// skippedHistory describes the new append-only sinks that receive only new input.
func (d *decision) skippedHistory() (losses []string) {
	c, rebuiltTopics := d.comparison, map[string]string(nil)
	if d.backfill != nil {
		c, rebuiltTopics = d.backfill.comparison, d.backfill.Topics
	}
	for _, o := range c.outcomes {
		if o.fate == added && o.appendOnly() && rebuiltTopics[o.ID] == "" && slices.ContainsFunc(o.input.Sources, c.hasRead) {
			losses = append(losses, o.name+" receives no rows for the input that the pipeline has already read; for the whole history, move it to a new file")
		}
	}
	return losses
}

// Destination is where a sink writes.
type Destination struct {
	Sink       string // its name for messages
	Maintained bool   // it is keyed, or a changelog
}

// DestinationsOf returns the destinations of a pipeline by their locations. The pipeline can be nil.
func (s *Service) DestinationsOf(ctx context.Context, p *catalog.Pipeline) (map[string]Destination, error) {
	all := map[string]Destination{}
	if p == nil || p.Succeeded {
		return all, nil
	}
	g, err := s.Graph(ctx, p)
	if err != nil {
		return nil, err
	}
	for _, r := range resultsOf(g) {
		if c := lineage.ConnectorOf(r.Operator); r.Kind == sink.Kind && c.Options != nil && !c.SinkCapabilities().Discards {
			all[c.Address()+" "+r.destination] = Destination{r.name, r.maintained}
		}
	}
	return all, nil
}

// replacedTopics describes the append-only topics whose records a backfill deletes.
func (b *rebuild) replacedTopics() (losses []string) {
	for _, o := range b.outcomes {
		if _, name, _ := strings.Cut(o.topic(), "/"); b.Topics[o.ID] != "" && !o.maintained {
			losses = append(losses, "the records of topic "+name+" would be replaced with recomputed ones")
		}
	}
	return losses
}

// losses describes what a decision with consent loses. refusal is the error of the same request without consent, which names only
// the first loss.
func (d *decision) losses(refusal error) []string {
	reason := problem.Message(refusal)
	for _, verb := range []string{"apply", "create", "backfill"} {
		for _, separator := range []string{": ", ", because "} {
			reason = strings.TrimPrefix(reason, "cannot "+verb+" pipeline "+d.name()+separator)
		}
	}
	losses := []string{reason}
	for _, s := range d.states {
		if k := s.GetKind(); k == weirv1.StateChange_KIND_DROPPED && !strings.Contains(reason, lostState(s)) {
			losses = append(losses, lostState(s)+" is discarded")
		}
	}
	var others []string
	if b := d.backfill; b != nil {
		if others = slices.Clone(b.accepted); len(b.staleReaders) > 0 {
			others = append(others, enumerate(b.staleReaders)+" would keep the results of the old records")
		}
	}
	for _, o := range d.outcomes {
		if o.stale && !strings.Contains(reason, o.name+" ") {
			others = append(others, o.String())
		}
	}
	for _, other := range others {
		if !slices.ContainsFunc(losses, func(listed string) bool { return strings.Contains(listed, other) }) {
			losses = append(losses, other)
		}
	}
	return slices.Compact(losses)
}
