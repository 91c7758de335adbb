package backup

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/service/backup/archive"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// savepoint enters a staged savepoint, unless an earlier try has.
func (p *plan) savepoint(sp *archive.Savepoint) {
	staged := p.r.staged[sp.Number]
	want := staged.Command(sp.Namespace, p.r.service.options.Clock())
	for old := range p.view.Savepoints() {
		if old.Namespace == want.Namespace && old.Pipeline == want.Pipeline && old.Cluster == want.Cluster && old.Checkpoint == want.Checkpoint &&
			old.Revision == want.Revision && old.Graph == want.Graph && old.Spec == want.Spec && old.Label == want.Label {
			p.ids[sp.Number] = old.ID
			p.add("savepoint", sp.Namespace, old.ID, doneThere, step{}).entry.Note = "of pipeline " + sp.Pipeline
			return
		}
	}
	s := p.add("savepoint", sp.Namespace, "", doneMade, step{
		before: func(ctx context.Context) error {
			if _, err := p.r.service.options.Savepoints.Keep(ctx, staged, sp.Namespace); err != nil {
				return err
			}
			p.r.entered[sp.Number] = true // from now on it may be, whatever becomes of the proposal
			return nil
		},
		command: func() catalog.Command { return staged.Command(sp.Namespace, p.r.service.options.Clock()) },
	})
	s.entry.Note = fmt.Sprintf("of pipeline %s, checkpoint %d", sp.Pipeline, sp.Checkpoint)
	s.entered = func(r catalog.Result) {
		p.ids[sp.Number] = fmt.Sprintf("s%d", r.Number)
		s.entry.Name = p.ids[sp.Number]
	}
}

// pipeline makes a stopped pipeline that goes on from its savepoint.
func (p *plan) pipeline(ctx context.Context, d *archive.Pipeline, topics map[string]*restoredTopic) error {
	key, service := catalog.Key(d.Namespace, d.Name), p.r.service.options.Pipelines
	graph := p.r.graphs[d.Revision.Graph]
	revision := catalog.Revision{
		Graph: d.Revision.Graph, Spec: d.Revision.Spec, Modules: d.Revision.Modules, Widths: catalog.Widths(graph), FileSlots: d.Revision.FileSlots,
		Delivery: catalog.Delivery(d.Revision.Delivery), IntervalMs: d.Revision.IntervalMs, PauseMs: d.Revision.PauseMs, TimeoutMs: d.Revision.TimeoutMs,
		Retain: d.Revision.Retain, MaxRestart: d.Revision.MaxRestart, SleepMs: d.Revision.SleepMs, Freshness: d.Revision.Freshness, Load: d.Revision.Load,
		SavepointIntervalMs: d.Revision.SavepointIntervalMs, SavepointRetentionMs: d.Revision.SavepointRetentionMs,
	}
	if old, ok := p.view.PipelineNamed(d.Namespace, d.Name); ok {
		if why := p.differs(old, &revision, d); why != "" {
			p.clash("pipeline", key, why)
			return nil
		}
		p.uids[key] = old.UID
		p.add("pipeline", d.Namespace, d.Name, doneThere, step{})
		return p.positions(ctx, d, topics)
	}
	other, taken, err := service.Taken(ctx, p.view, d.Namespace, d.Name, graph)
	if err != nil {
		return err
	}
	if other != "" {
		p.bad = append(p.bad, problem.Refuse(catalog.ErrExists, "pipeline %s conflicts with the existing pipeline %s, which already defines %s", key, other, taken))
		return nil
	}
	if err := p.positions(ctx, d, topics); err != nil {
		return err
	}
	from, note := catalog.Positions(d.Positions), d.NoState
	if len(p.lost[key]) > 0 && p.r.request.GetPositions() == string(catalog.PositionsStart) && !readsCDC(graph) {
		from, note = catalog.PositionsStart, "all its sources start at their first record"
		delete(p.lost, key)
	}
	nonce, repeated := newNonce(), repeatedOutput(d, graph, topics)
	if len(repeated) > 0 {
		p.notes = append(p.notes, fmt.Sprintf("pipeline %s kept running after its savepoint, so its later output to %s will be duplicated, and weir pipeline resume requires "+
			"--allow-duplicates (use weir backup create --stop to avoid this)", key, strings.Join(repeated, ", ")))
	}
	s := p.add("pipeline", d.Namespace, d.Name, doneMade, step{
		before: func(ctx context.Context) error {
			return service.KeepDefinition(ctx, p.r.texts[d.Revision.Graph], p.r.texts[d.Revision.Spec])
		},
		command: func() catalog.Command {
			c := &catalog.ApplyPipeline{At: p.now(), Namespace: d.Namespace, Name: d.Name, Nonce: nonce, Revision: revision, Desired: catalog.DesiredStopped}
			if d.Savepoint != 0 {
				c.From = catalog.StartFrom{Savepoint: p.ids[d.Savepoint], Positions: from}
				c.Repeats = len(repeated) > 0
				c.Diverges = d.RanOn || from != catalog.PositionsKeep
			}
			return c
		},
	})
	s.entry.Note = note
	s.entered = func(r catalog.Result) {
		p.uids[key] = r.UID
		if d.Savepoint != 0 && note == "" {
			s.entry.Note = "stopped; resumes from savepoint " + p.ids[d.Savepoint]
		}
	}
	return nil
}

// readsCDC reports whether starting the sources again would skip deletes, which requires the consent of an apply.
func readsCDC(g *jobgraph.Graph) bool {
	for _, o := range g.Operators() {
		if sourcebound.IsCDC(o) {
			return true
		}
	}
	return false
}

// repeatedOutput returns the destinations to which a restored pipeline would append rows for a second time.
func repeatedOutput(d *archive.Pipeline, g *jobgraph.Graph, topics map[string]*restoredTopic) (destinations []string) {
	for _, o := range g.Operators() {
		c := physical.As[sink.Config](o)
		if !d.RanOn || c == nil || c.Overwrites() || deadletter.IsSink(o.ID) || lineage.ConnectorOf(o).SinkCapabilities().Discards {
			continue
		}
		if _, at := pipelines.Connection(o); topics[at.Topic] == nil || !topics[at.Topic].empty {
			destinations = append(destinations, pipelines.Endpoint(o))
		}
	}
	return destinations
}

// differs says why a pipeline is not what an earlier try made of the backup; empty if it is.
func (p *plan) differs(old *catalog.Pipeline, r *catalog.Revision, d *archive.Pipeline) string {
	switch first := deploy.BeforeMigration(p.view, old); {
	case first.Graph != r.Graph || first.Spec != r.Spec || !slices.Equal(first.Modules, r.Modules):
		return "its definition differs"
	case old.Job.Attempt != 0 || old.Desired != catalog.DesiredStopped:
		return "it has been started since the restore"
	case (d.Savepoint != 0) != (old.Job.Base != nil):
		return "it starts from different state"
	case d.Savepoint != 0 && old.Job.Base.Savepoint != p.ids[d.Savepoint]:
		return "it starts from savepoint " + old.Job.Base.Savepoint
	}
	return ""
}

// maxLostShown bounds the reasons why positions do not hold that are told of one pipeline.
const maxLostShown = 8

// positions finds out which positions of a pipeline do not hold in the topics that
// are here, by the rule by which its sources will.
func (p *plan) positions(ctx context.Context, d *archive.Pipeline, topics map[string]*restoredTopic) error {
	if len(p.bad) > 0 {
		return nil // it is refused anyway, and topics may be others'
	}
	key, options := catalog.Key(d.Namespace, d.Name), &p.r.service.options
	if d.Savepoint == 0 || d.Positions != "" {
		return nil
	}
	sp := &p.r.catalog.Savepoints[slices.IndexFunc(p.r.catalog.Savepoints, func(s archive.Savepoint) bool { return s.Number == d.Savepoint })]
	readings, err := options.Pipelines.Readings(ctx, p.r.graphs[d.Revision.Graph], p.r.staged[sp.Number].Manifest())
	if err != nil {
		return fmt.Errorf("cannot read the savepoint for pipeline %s: %w", key, err)
	}
	var reasons []string // in the order of their first partitions
	partitions := map[string]int{}
	lose := func(topic string, n int, reason string) {
		text := fmt.Sprintf("topic %s: %s", topic, reason)
		if partitions[text] == 0 {
			reasons = append(reasons, text)
		}
		partitions[text] += n
	}
	for _, at := range readings {
		t := topics[at.Topic]
		if t == nil { // of a namespace that is not restored
			namespace, name, _ := strings.Cut(at.Topic, "/")
			here, ok := p.view.Topic(namespace, name)
			if !ok || here.Origin != p.r.header.Cluster {
				lose(at.Topic, len(at.Positions), "the topic is not part of this or an earlier restore")
				continue
			}
			t = &restoredTopic{topic: here}
		}
		if t.truncated { // the positions are valid, so reading from the start would repeat records
			p.notes = append(p.notes, fmt.Sprintf("pipeline %s will fail with data_lost for the end of topic %s; to continue, set on_data_lost to skip", key, at.Topic))
		}
		if t.restored || t.truncated {
			continue
		}
		if t.empty {
			lose(at.Topic, len(at.Positions), "its stream does not exist here, so it starts empty")
			continue
		}
		lost, err := options.Topics.Lost(ctx, t.topic, at.Positions)
		if err != nil {
			return fmt.Errorf("cannot validate the positions of pipeline %s: %w", key, err)
		}
		for _, l := range lost {
			lose(at.Topic, 1, l.Reason)
		}
	}
	for i, reason := range reasons {
		if i == maxLostShown {
			p.lost[key] = append(p.lost[key], fmt.Sprintf("and %d more reasons", len(reasons)-i))
			break
		}
		what := fmt.Sprintf("%d partitions", partitions[reason])
		if partitions[reason] == 1 {
			what = "1 partition"
		}
		p.lost[key] = append(p.lost[key], what+" of "+reason)
	}
	return nil
}

func newNonce() string {
	var b [4]byte
	rand.Read(b[:]) // never fails, see crypto/rand
	return hex.EncodeToString(b[:])
}
