package shadow

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// isReplayed reports whether a source can read a range of records again without affecting other readers.
func isReplayed(o *jobgraph.Operator) bool {
	c := lineage.ConnectorOf(o)
	return c.SourceCapabilities().Replay == connector.ReplayLog && c.Options["path"] != "-"
}

// checkGraph rejects a version that cannot be given production's input, or cannot run without external effects.
// A bounded source of any connector passes, because production has normally read it before the fork.
func checkGraph(g, production *jobgraph.Graph) error {
	for _, o := range g.Operators() {
		switch external := physical.ExternalOf(o); {
		case external == registry.RemoteFunctions:
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "operator %s calls remote functions, and a shadow run cannot prevent their side effects", o.ID),
				"test the new version of a remote function with a separate pipeline")
		case external == registry.Callbacks:
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "operator %s sends HTTP requests whose responses are delivered to callbacks, and a shadow run cannot reuse those responses", o.ID),
				"await an endpoint in the function instead")
		case o.Kind != source.Kind:
		case !isReplayed(o) && !isRecorded(o) && !sourcebound.IsBounded(o):
			return notReplayable(o)
		case sourcebound.Counterpart(production, o) == "":
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "source %s reads %s, which the production pipeline does not read", o.ID, pipelines.Endpoint(o)),
				"both versions must read the same input")
		case isRecorded(o) && recordedCounterpart(production, o) == "":
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "source %s reads %s with other columns or options than the production pipeline, whose rows a shadow run reuses", o.ID, pipelines.Endpoint(o)),
				"declare the table as in the deployed version")
		}
	}
	return nil
}

func notReplayable(o *jobgraph.Operator) error {
	return problem.Hint(problem.Refuse(pipelines.ErrRefused, "source %s uses the connector %s, which cannot reread the production pipeline's records without side effects", o.ID, lineage.ConnectorOf(o).Kind),
		"a shadow run can read topics, JetStream streams, Kafka, files, CDC tables and views; copy this source to a topic with a separate pipeline")
}

// obstacleError means that a result cannot be computed from history without side effects. Neither version has failed.
type obstacleError struct{ error }

// checkRecomputable rejects a graph whose results do not follow from the history of its sources. A preview reads lookup tables.
func checkRecomputable(g *jobgraph.Graph, preview bool) error {
	if len(pipelines.FunctionTypes(g)) > 0 {
		return obstacleError{errors.New("the results of stateful functions cannot be recomputed")}
	}
	for _, o := range g.Operators() {
		if external := physical.ExternalOf(o); external != registry.NoExternal && (external != registry.ExternalTable || !preview) {
			return obstacleError{fmt.Errorf("operator %s makes external calls, whose earlier responses were not recorded", o.Title())}
		}
	}
	return nil
}

// scans reports whether a preview reads the current rows of a source, as a backfill does.
func (r *execution) scans(o *jobgraph.Operator) bool {
	return r.isPreview() && sourcebound.IsScan(o) && sourcebound.IsBounded(o)
}

// externalCaller returns an operator that calls endpoints or looks up rows, or nil.
func externalCaller(g *jobgraph.Graph) *jobgraph.Operator {
	for _, o := range g.Operators() {
		if external := physical.ExternalOf(o); external == registry.ExternalTable || external == registry.Endpoint {
			return o
		}
	}
	return nil
}
