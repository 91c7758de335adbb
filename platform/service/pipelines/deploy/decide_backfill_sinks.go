package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// prepareSink decides whether a sink's topic is rebuilt, and which difference the sink receives.
func (s *Service) prepareSink(ctx context.Context, b *rebuild, o outcome) error {
	previous := o.previous
	if previous != nil && previous.destination != o.destination {
		previous = nil
	}
	if o.leftovers {
		if done, err := s.prepareLeftovers(ctx, b, o); done || err != nil {
			return err
		}
	}
	if b.explicit && o.topic() != "" && !o.leftovers && !writes(b.oldGraph, o.topic()) {
		b.Topics[o.ID] = o.topic() // it has no readers yet
		return nil
	}
	maintained := o.maintained || previous != nil && previous.maintained && o.fate == changed
	var past sinkHistory
	if maintained && previous != nil {
		past = b.historyOf(previous)
		if b.awaitsDifference(previous.ID) {
			past = sinkHistory{doubt: "it has not yet received the result of the last backfill"}
		}
		b.requireLossless(previous)
	}
	var d *backfill.Difference
	var incomparable error
	doubtful := past.doubt != "" || b.explicit && (b.recomputesAll() || (!b.oldGraph.SQL || b.oldGraph.KeptOperators) && o.fate != continued)
	doubtful = doubtful || o.changesServer() // the server may be empty
	if previous != nil && slices.Contains(b.failed.Operators, previous.ID) {
		b.warnings.add("check the destination, and then delete them", "the dead letters of %s stay open: a backfill writes the current rows of a keyed sink again, but does not repeat deletes or appended rows", o.name)
	}
	if key, _ := lineage.ConnectorOf(o.Operator).Options["key"].(string); previous != nil && key != "" { // the destination can lack rows that both queries produce
		doubtful = doubtful || b.failed.Expired || slices.Contains(b.failed.Operators, previous.ID)
		// The new sink cannot know that the table was replaced, so it would not repeat the warning about missing rows.
		doubtful = doubtful || lineage.ConnectorOf(o.Operator).SinkCapabilities().RecreatesTable
	}
	// A temporal filter changes its result between the original's last checkpoint and the cutover. A query with the same
	// meaning can accept rows that were dead letters, even if those have been deleted.
	differs := o.fate != continued && o.fate != restarted || len(past.windows) > 0 || b.readsUnsealed(o) ||
		previous != nil && (previous.hasTemporalFilter() || b.readsStoredTable(previous) || len(relaxedOperators(b.oldGraph, b.Graph, o)) > 0)
	if maintained && (differs || doubtful) {
		d, incomparable = differenceFor(o, previous, differs, doubtful)
	}
	if incomparable == nil && o.changesServer() && (d == nil || !d.Upsert) {
		incomparable = errors.New("it has another address, and its changelog cannot be written again")
	}
	if d != nil {
		d.KeepLateRows, past.keysRepeat = past.windows, past.keysRepeat && d.Upsert
	}
	stale := past.doubt != "" && (d == nil || !past.keysRepeat)
	keepsPast := b.intent != nil && !b.intent.Rebuild && !maintained && o.fate == continued
	if exact := d != nil && !d.Upsert && !stale; b.explicit && o.topic() != "" && !exact && !o.leftovers && !keepsPast {
		readers, err := s.renewTopic(ctx, b, o)
		if err != nil && (!maintained || !errors.As(err, new(*obstacle))) {
			return err
		}
		if uncorrected := incomparable != nil || (d == nil && stale) || d != nil && !d.Upsert; err == nil && uncorrected {
			return b.reportConsumers(o, readers, "receive no corrections and keep the rows of the previous query")
		}
		if err == nil && stale {
			b.Differences = append(b.Differences, *d)
			return b.reportConsumers(o, readers, "could keep stale rows: "+past.doubt)
		}
		if err == nil && len(readers) > 0 && o.continuesDestination() && s.completeness.Diverged(ctx, b.old, previous.ID) {
			if err := b.reportConsumers(o, readers, "could keep stale rows, because the topic may not match the pipeline's state"); err != nil {
				return err
			}
		}
	}
	if incomparable != nil {
		return &obstacle{reason: fmt.Sprintf("%s cannot be updated: %v", o.name, incomparable), hint: "write to a new table or topic, or add --allow-dropped-state to apply the change to new input only"}
	}
	if d != nil {
		b.Differences = append(b.Differences, *d)
	}
	if maintained && differs && len(o.removedWriters) > 0 && b.Topics[o.ID] == "" {
		b.keepsStaleRows = true
		b.warnings.add("", "%s keeps the rows that the removed %s wrote to the same destination, unless its query overwrites them", o.name, enumerate(o.removedWriters))
	}
	if stale {
		b.keepsStaleRows = true
		return b.requireConsent(o.name + " could keep stale rows: " + past.doubt)
	}
	return nil
}

// sinkHistory describes how well a second run of a sink's previous query reproduces the rows that the sink has received.
type sinkHistory struct {
	doubt      string   // why the rows can differ; empty if they cannot
	keysRepeat bool     // the second run produces all their keys
	windows    []string // see keyTrace
}

func (b *rebuild) historyOf(previous *result) (h sinkHistory) {
	for _, o := range previous.upstream[1:] {
		h.doubt = cmp.Or(h.doubt, b.lost[lineage.ConnectorOf(o).Location()])
	}
	switch found := previous.dependencies(); {
	case h.doubt != "":
	case b.failed.Oversized || b.failed.Removed && b.oldGraph.NarrowKeys(): // the causes of removed dead letters are unknown
		h.doubt = "it may lack rows that exceeded the size limit of a key"
	case slices.ContainsFunc(previous.upstream, func(o *jobgraph.Operator) bool { return o.Fault != nil }):
		h.doubt = "an earlier release has computed it with wrong results"
	case previous.Incomplete:
		h.doubt = "it was " + incompleteReason
	case len(found) > 0:
		h.doubt = "the rows already written depend on " + enumerate(found)
		h.windows, h.keysRepeat = previous.repeatsKeys()
	}
	return h
}

// reportConsumers reports a problem of the existing consumers of a rebuilt topic. It requires consent if one of them is a
// pipeline.
func (b *rebuild) reportConsumers(o outcome, readers []string, problem string) error {
	if len(readers) > 0 {
		return b.requireConsent(fmt.Sprintf("existing consumers of %s (pipeline %s) %s", o.name, enumerate(readers), problem))
	}
	b.warnings.add("new consumers read the complete result", "existing consumers of %s %s", o.name, problem)
	return nil
}

// differenceFor plans what a keyed or changelog sink receives at the cutover. It is nil if that is nothing.
func differenceFor(o outcome, previous *result, differs, doubtful bool) (*backfill.Difference, error) {
	var replaced *jobgraph.Operator
	if previous != nil && differs {
		if o.rekeys(previous) {
			return nil, fmt.Errorf("%w, because its key or its format has changed", backfill.ErrIncomparable)
		}
		for _, u := range previous.upstream {
			if err := backfill.CopyReplayable(u); err != nil {
				return nil, fmt.Errorf("%w, because the previous source %s %w", backfill.ErrIncomparable, u.ID, err)
			}
		}
		replaced = previous.Operator
	}
	reencoded := replaced != nil && o.reencodes(previous)
	d, err := backfill.NewDifference(o.Operator, replaced, doubtful || reencoded)
	if err == nil && reencoded && !d.Upsert {
		err = fmt.Errorf("%w, because they were written with other columns", backfill.ErrIncomparable)
	}
	if err != nil || !differs && !d.Upsert { // a changelog cannot be written twice
		return nil, err
	}
	return &d, nil
}

// topic returns the topic that a sink writes, as namespace/name, or an empty string.
func (r *result) topic() string {
	if kind, at := pipelines.Connection(r.Operator); kind == connectors.Topic {
		return at.Topic
	}
	return ""
}

func writes(g *jobgraph.Graph, topic string) bool {
	_, written := pipelines.TopicsOf(g)
	return slices.Contains(written, topic)
}

// renewTopic plans to replace the contents of a sink's topic, and returns the pipelines that read it. It returns an
// *obstacle if others would lose records.
func (s *Service) renewTopic(ctx context.Context, b *rebuild, o outcome) (readers []string, err error) {
	key := o.topic()
	namespace, name, _ := strings.Cut(key, "/")
	t, ok := s.Catalog().Topic(namespace, name)
	if !ok {
		return nil, fmt.Errorf("topic %s was deleted: %w", key, catalog.ErrNotFound)
	}
	if namespace != b.namespace {
		return nil, &obstacle{fmt.Sprintf("topic %s belongs to another namespace", key), "apply the pipeline in that namespace"}
	}
	if t.Streams > 1 {
		return nil, &obstacle{fmt.Sprintf("topic %s has %d streams, but only a topic with one stream can be backfilled", name, t.Streams), "write the new results to another topic"}
	}
	if reads, _ := pipelines.TopicsOf(b.Graph); slices.Contains(reads, key) {
		return nil, &obstacle{"the pipeline also reads topic " + name, "use different topics for input and output"}
	}
	users, err := s.Users(ctx, namespace, name)
	if err != nil {
		return nil, err
	}
	for _, other := range users.Writers {
		if other != b.name() {
			return nil, &obstacle{fmt.Sprintf("pipeline %s also writes to topic %s, and its records would be lost", other, name), "use a separate output topic for each pipeline"}
		}
	}
	for _, reader := range users.Readers {
		if b.renewed[key] == nil && !o.maintained {
			b.staleReaders = append(b.staleReaders, fmt.Sprintf("pipeline %s (topic %s)", reader, name))
			b.warnings.add("to recompute that pipeline's results, apply its file with --backfill", "pipeline %s reads topic %s and keeps the results that it computed from the old records", reader, name)
		}
	}
	b.renewed[key], b.Topics[o.ID] = t, key
	return users.Readers, nil
}

// prepareLeftovers handles the rows of a removed sink, which no query reproduces. A topic is rebuilt without them, and done is
// then set. Any other destination keeps them, which the user must accept.
func (s *Service) prepareLeftovers(ctx context.Context, b *rebuild, o outcome) (done bool, err error) {
	if o.topic() != "" {
		readers, err := s.renewTopic(ctx, b, o)
		if !errors.As(err, new(*obstacle)) {
			return true, cmp.Or(err, b.reportConsumers(o, readers, "receive no corrections and keep the rows of the removed sink"))
		}
	}
	if !b.acceptsLoss {
		return false, &obstacle{o.String(), emptyDestinationHint}
	}
	b.keepsStaleRows, b.accepted = true, append(b.accepted, o.String())
	b.warnings.add("", "%s", o)
	return false, nil
}
