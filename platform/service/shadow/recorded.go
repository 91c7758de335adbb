package shadow

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// isRecorded reports whether production records the output of a source for the replays; see source.Recorded.
func isRecorded(o *jobgraph.Operator) bool {
	return o.Kind == source.Kind && sourcebound.StartsWithSnapshot(o) && !sourcebound.IsBounded(o)
}

func recordedSources(g *jobgraph.Graph) (sources []*jobgraph.Operator) {
	for _, o := range g.Operators() {
		if isRecorded(o) {
			sources = append(sources, o)
		}
	}
	return sources
}

// recordedCounterpart returns the ID of production's source that emits the same as o, or an empty string.
func recordedCounterpart(production *jobgraph.Graph, o *jobgraph.Operator) (id string) {
	emits := func(o *jobgraph.Operator) string {
		c, read := physical.As[source.Config](o), lineage.ConnectorOf(o)
		settings := read.Settings().With(connector.RoleSelection, connector.RoleEncoding, connector.RoleKey)
		return lineage.Fingerprint(read.Location(), settings, o.Outputs, c.EventTime, c.Declared, c.LatenessMs, c.MaxAheadMs, c.Ranges)
	}
	for _, old := range recordedSources(production) {
		if emits(old) == emits(o) && (id == "" || old.ID == o.ID) {
			id = old.ID
		}
	}
	return id
}

// checkRecorded rejects a run that requires input from before the recording.
func (r *run) checkRecorded() error {
	if all := recordedSources(r.fork.graph); len(all) > 0 && r.request.GetFromSavepoint() != "" {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "source %s reads %s, whose past changes cannot be read again", all[0].ID, pipelines.Endpoint(all[0])),
			"omit --from-savepoint")
	}
	stored := backfill.StoredTables(r.fork.graph)
	for _, o := range recordedSources(r.plan.Graph) {
		if r.plan.Backfill && stored[recordedCounterpart(r.fork.graph, o)] == nil {
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "the new version requires a backfill, but the production pipeline does not store the rows of %s", pipelines.Endpoint(o)),
				"use --allow-dropped-state, without --backfill, to start with empty state")
		}
	}
	return nil
}

type recordedOutput struct {
	source.Emitted
	source string // in the replayed version
}

// loadRecorded merges the recorded sources in the order in which production has read them.
func (p *replay) loadRecorded() error {
	fork, end := p.run.fork, p.run.end
	for _, o := range recordedSources(p.plan.Graph) {
		id := recordedCounterpart(fork.graph, o)
		if id != recordedCounterpart(end.graph, o) || len(end.progress[id].Splits) > 1 {
			return fmt.Errorf("source %s of the production pipeline has changed during the run, or has several splits", id)
		}
		all, err := source.Recorded(p.run.Answers, id, fork.Checkpoint, end.Checkpoint)
		if err != nil {
			return err
		}
		for _, e := range all {
			p.recorded = append(p.recorded, recordedOutput{e, o.ID})
		}
	}
	slices.SortStableFunc(p.recorded, func(a, b recordedOutput) int { return cmp.Compare(a.Nanos, b.Nanos) })
	return nil
}

// emitRecorded emits what production has read up to a time.
func (p *replay) emitRecorded(micros int64) (err error) {
	for ; err == nil && len(p.recorded) > 0 && p.recorded[0].Nanos/1000 <= micros; p.recorded = p.recorded[1:] {
		if err = p.advance(min(p.recorded[0].Nanos/1000, p.run.end.Created)); err == nil {
			err = p.emit(&p.recorded[0])
		}
	}
	return err
}

func (p *replay) emit(e *recordedOutput) error {
	if e.Watermark != nil {
		return p.direct.Watermark(e.source, *e.Watermark)
	}
	b, err := e.Batch()
	if err != nil {
		return err
	}
	p.records += uint64(b.Len())
	return p.direct.Emit(e.source, e.Output, b)
}
