package backfill

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/blackhole"
	"github.com/weirstream/weir/platform/engine/operator/changelog/temporalfilter"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/window/watermarklimit"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A backfill that writes to sinks, uses event time, or reads anything but topics, has two job graphs. It runs the
// staging graph until the cutover: sources read no further than the original pipeline has, watermarks advance no
// further than in that pipeline, and sinks write nothing to their destinations.
// The final graph then continues from the staging graph's last checkpoint.

// Deferred is the counterpart of a source that reads nothing until the cutover. No source has this ID, so the original
// pipeline has no progress in it.
const Deferred = "(deferred)"

// Plan describes how a job graph replaces that of the original pipeline.
type Plan struct {
	// Sources maps source IDs to those of the original's sources that read the same data, or to Deferred.
	Sources map[string]string
	// Topics maps the IDs of topic sinks to the topics that they write until the cutover. Other sinks write nothing.
	Topics      map[string]string
	Differences []Difference
	// Complete is set if the backfill must fail when a source has lost records.
	Complete bool
	// Lossless lists the original's sources that fail the backfill if they report missed changes before the cutover.
	Lossless []string
	// Guards contains the guards of sources, by ID.
	Guards map[string]*source.Guard
	// Stored contains the original's CDC sources that the previous query reads from its checkpoint, by ID.
	Stored map[string]*source.StoredTable
}

// StagingGraph is the job graph that a backfill runs until the cutover.
type StagingGraph struct {
	Digest  catalog.Digest
	Encoded []byte
}

// Stage returns the two graphs of a backfill that runs g. The final one also has the operators that emit the differences.
func Stage(g, original *jobgraph.Graph, plan *Plan, progress *Progress) (final *jobgraph.Graph, staging *StagingGraph, err error) {
	if final, err = g.Clone(); err != nil {
		return nil, nil, err
	}
	staging, err = stage(final, original, plan, progress)
	return final, staging, err
}

// stage returns the staging graph for g, and turns g into the final graph.
func stage(g, original *jobgraph.Graph, plan *Plan, progress *Progress) (*StagingGraph, error) {
	staging, err := g.Clone()
	if err != nil {
		return nil, err
	}
	for _, o := range staging.Operators() {
		switch {
		case o.Kind == source.Kind:
			err = stageSource(o, plan.Sources[o.ID])
		case o.Kind == sink.Kind && !planner.IsDeadLetters(o.ID):
			err = stageSink(o, plan.Topics[o.ID])
		}
		if err != nil {
			return nil, fmt.Errorf("operator %s: %w", o.ID, err)
		}
	}
	sameTime := map[string]string{} // the sources of plan.Sources whose event time is unchanged
	for id, counterpart := range plan.Sources {
		if counterpart != Deferred && EventTimeOf(g, id) == EventTimeOf(original, counterpart) {
			sameTime[id] = counterpart
		}
	}
	timed := timedOperators(g, func(id string) string { return sameTime[id] })
	if original, err = withStoredTables(original, plan.Stored); err != nil {
		return nil, err
	}
	var keepLate []string
	for i := range plan.Differences {
		d := &plan.Differences[i]
		keepLate = append(keepLate, d.KeepLateRows...)
		if err := errors.Join(d.collect(staging, original), d.Insert(g)); err != nil {
			return nil, fmt.Errorf("%s: %w", d.Sink, err)
		}
	}
	for _, o := range staging.Operators() {
		if o.Kind != source.Kind {
			continue
		}
		if err := physical.Edit(o, func(c *source.Config) error {
			c.Until.Complete, c.Until.OtherTime = plan.Complete, plan.Sources[o.ID] != sameTime[o.ID]
			c.Until.Guard = plan.Guards[o.ID]
			c.Until.Lossless = slices.Contains(plan.Lossless, c.Until.Source)
			if _, isCopy := originalOf(o.ID); isCopy && plan.Complete && sourcebound.IsCDC(o) {
				c.DeadLetters = false // the sink can contain an earlier version of such a row, which nothing would delete
			}
			return nil
		}); err != nil {
			return nil, fmt.Errorf("source %s: %w", o.ID, err)
		}
	}
	if err := limitWatermarks(staging, original, timed, keepLate); err != nil {
		return nil, err
	}
	for _, o := range staging.Operators() {
		o.Fault = nil // the comparison knows that the previous query is not reproduced
	}
	return holdAt(staging, progress)
}

// equals reports whether a staging graph is that of a running backfill, which an earlier release may have encoded differently.
func (s *StagingGraph) equals(running *jobgraph.Graph) bool {
	digest, err := running.Digest()
	return err == nil && digest == s.Digest
}

func stageSource(o *jobgraph.Operator, original string) error {
	return physical.Edit(o, func(c *source.Config) error {
		c.Until = &source.Until{Source: original}
		spec, err := connectors.SourceSpec(c.Connector)
		if err != nil {
			return err
		}
		return physical.EditOptions(&c.Options, func(options map[string]json.RawMessage) {
			for _, f := range spec.Fields {
				if f.Exclusive && original != "" { // the original still uses the resource
					delete(options, f.Name)
				}
			}
		})
	})
}

func stageSink(o *jobgraph.Operator, topic string) error {
	return physical.Edit(o, func(c *sink.Config) error {
		if topic == "" {
			o.NetChanges = nil
			*c = sink.Config{Connector: blackhole.Connector.Name, Guarantee: connector.AtLeastOnce, Mode: connector.Retract}
			return nil
		}
		return physical.EditOptions(&c.Options, func(options map[string]json.RawMessage) { options["topic"] = json.RawMessage(strconv.Quote(topic)) })
	})
}

// holdAt returns a staging graph that proceeds up to the given progress of the original pipeline.
func holdAt(staging *jobgraph.Graph, progress *Progress) (*StagingGraph, error) {
	g, err := staging.Clone()
	if err != nil {
		return nil, err
	}
	for _, o := range g.Operators() {
		switch original, isCopy := originalOf(o.ID); {
		case o.Kind == source.Kind:
			err = physical.Edit(o, func(c *source.Config) error {
				if c.Stored != nil {
					c.Stored.Checkpoint = progress.checkpoint
				}
				return sourcebound.Move(c, progress.Sources)
			})
		case physical.Is[temporalfilter.Config](o) && isCopy:
			err = holdFilter(o, progress.clocks[original])
		case o.Kind == watermarklimit.Kind:
			err = physical.Edit(o, func(c *watermarklimit.Config) error {
				holdLimit(c, progress)
				return nil
			})
		}
		if err != nil {
			return nil, fmt.Errorf("operator %s: %w", o.ID, err)
		}
	}
	if err := g.Validate(); err != nil {
		return nil, err
	}
	b, err := jobgraph.Encode(g)
	return &StagingGraph{jobgraph.DigestOf(b), b}, err
}

// detours maps the topics of a final graph to those that its staging graph writes in their place.
func detours(final, staging *jobgraph.Graph) map[string]string {
	out := map[string]string{}
	for _, o := range final.Operators() {
		if _, staged, ok := staging.Operator(o.ID); ok && o.Kind == sink.Kind {
			_, at := pipelines.Connection(o)
			if kind, to := pipelines.Connection(staged); kind == connectors.Topic && to.Topic != at.Topic {
				out[at.Topic] = to.Topic
			}
		}
	}
	return out
}
