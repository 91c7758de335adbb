package shadow

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// forkPositions returns the positions of production at the fork, by the IDs of this version's sources.
func (p *replay) forkPositions() (positions map[string][]snapshot.Item, err error) {
	positions = map[string][]snapshot.Item{}
	for _, o := range p.plan.Graph.Operators() {
		if o.Kind != source.Kind {
			continue
		}
		if positions[o.ID], err = p.forkItems(sourcebound.Counterpart(p.run.fork.graph, o)); err != nil {
			return nil, err
		}
	}
	return positions, nil
}

// read feeds the job from the given positions up to those of a cut, and returns the new positions.
func (p *replay) read(job runtime.Job, from map[string][]snapshot.Item, until *cut) (reached map[string][]snapshot.Item, err error) {
	var sources []*source.Operator
	var contexts []*operator.Context
	defer func() {
		for _, s := range sources {
			err = errors.Join(err, s.Close())
		}
	}()
	for _, o := range p.graph.Operators() {
		if o.Kind != source.Kind || p.ended[o.ID] || isRecorded(o) && !p.inHistory || p.views != nil && p.run.isFed(o) {
			continue
		}
		if slices.Contains(p.run.Empty, pipelines.OwnTopic(o)) {
			if err := p.direct.Watermark(o.ID, idle); err != nil {
				return nil, err
			}
			continue
		}
		if kind := lineage.ConnectorOf(o).Kind; !isReplayed(o) && !isRecorded(o) && kind != connectors.Values && !p.run.scans(o) {
			if !hasEnded(from[o.ID]) {
				return nil, obstacleError{notReplayable(o)}
			}
			if err := p.end(o.ID); err != nil {
				return nil, err
			}
			continue
		}
		ctx, err := p.sourceContext(job, o, until)
		if err != nil {
			return nil, fmt.Errorf("source %s: %w", o.ID, err)
		}
		ctx.Restored = from[o.ID]
		s := source.New(source.Deps{Open: p.run.worker.OpenSource, Checkpoints: p.run.worker.Blobs, Replayed: true})
		sources, contexts = append(sources, s), append(contexts, ctx)
		if err := s.Open(ctx); err != nil {
			return nil, fmt.Errorf("source %s: %w", o.ID, err)
		}
	}
	advance := func(micros int64) error {
		if err := p.emitRecorded(micros); err != nil {
			return err
		}
		return p.advance(min(micros, until.Created))
	}
	p.records = 0
	if err := source.Replay(sources, advance, p.end); err != nil {
		return nil, err
	}
	reached = map[string][]snapshot.Item{}
	for i, s := range sources {
		at, err := s.Barrier(element.Barrier{})
		if err != nil {
			return nil, err
		}
		reached[contexts[i].Operator] = at.Items
		p.records += contexts[i].Meter.RecordsIn.Load()
	}
	return reached, nil
}

// hasEnded reports whether a source has been read to its end.
func hasEnded(items []snapshot.Item) bool {
	unfinished, err := source.SplitPositions(items)
	return err == nil && len(items) > 0 && len(unfinished) == 0
}

func (p *replay) end(id string) error {
	p.ended[id] = true
	return p.direct.End(id)
}

// sourceContext configures a source to stop at the position of production's source in a cut.
func (p *replay) sourceContext(job runtime.Job, o *jobgraph.Operator, until *cut) (*operator.Context, error) {
	config, invalid := physical.Load[source.Config](o)
	outputs, err := runtime.Schemas(o.Outputs)
	if err = errors.Join(err, invalid); err != nil {
		return nil, err
	}
	planned := cmp.Or(config.Until, &source.Until{}) // see backfill.WithWatermarksOf
	config.Until = &source.Until{
		Source: sourcebound.Counterpart(until.graph, o), Complete: p.inHistory && !p.run.Plan.Partial, OtherTime: planned.OtherTime, Idle: planned.Idle && p.inHistory,
	}
	if isRecorded(o) { // its history is the table that production has stored
		config.Until.Source = recordedCounterpart(until.graph, o)
		if config.Stored, config.SharedLog = backfill.StoredTables(until.graph)[config.Until.Source], ""; config.Stored == nil {
			return nil, obstacleError{fmt.Errorf("the production pipeline does not store these columns of %s", pipelines.Endpoint(o))}
		}
		config.Stored.Checkpoint = until.checkpoint()
	}
	if config.Until.Source == "" && !p.run.isPreview() { // in a preview, a new source reads its backlog
		return nil, fmt.Errorf("the production pipeline no longer reads %s", pipelines.Endpoint(o))
	}
	if err := sourcebound.Move(config, until.progress); err != nil {
		return nil, err
	}
	encoded, err := json.Marshal(config)
	return &operator.Context{
		Identity: operator.Identity{Pipeline: job.Pipeline, PipelineUID: job.PipelineUID, Born: job.Born, Operator: o.ID, Parallelism: 1, Attempt: job.Attempt},
		Config:   encoded, Outputs: outputs, Output: p.direct.Source(o.ID), Log: discardLog, Clock: p.clock.Load,
		Wake: func() {}, Fail: p.run.Cancel, Lifetime: p.run.Context, Meter: &operator.Meter{}, Memory: p.run.Account,
	}, err
}
