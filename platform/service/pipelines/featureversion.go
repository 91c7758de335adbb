package pipelines

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/aggfunc"
	natives "github.com/weirstream/weir/platform/engine/operator/all"
	"github.com/weirstream/weir/platform/engine/operator/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/externalsort"
	"github.com/weirstream/weir/platform/engine/operator/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/view"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// levelOf is the catalog's level that a graph needs: older workers do not know all
// operators and connectors.
func levelOf(g *jobgraph.Graph) int {
	level := catalog.LevelReleased
	if g.PlanVersion != 0 {
		level = catalog.LevelPlanVersion2
	}
	for i := range g.Stages {
		for j := range g.Stages[i].Operators {
			o := &g.Stages[i].Operators[j]
			if o.Broadcasts() {
				level = max(level, catalog.LevelBroadcast)
			}
			if natives.Later(o.Kind) {
				level = max(level, catalog.LevelRelations)
			}
			if kind, _ := connection(o); kind != "" && connectors.Later(kind) {
				level = max(level, catalog.LevelConnectors)
			}
			if o.Kind == view.Kind {
				level = max(level, catalog.LevelViews)
			}
			if answersOnce(o) {
				level = max(level, catalog.LevelOnce)
			}
			if tellsChanges(o) {
				level = max(level, catalog.LevelChanges)
			}
			if folds(o) {
				level = max(level, catalog.LevelFolds)
			}
			if hasSchema(o) {
				level = max(level, catalog.LevelFormats)
			}
			if hasCanary(o) {
				level = max(level, catalog.LevelCanary)
			}
			if hasBuckets(o) {
				level = max(level, catalog.LevelBuckets)
			}
		}
	}
	return level
}

// answersOnce finds what workers below LevelOnce do not know, or would answer again and again.
func answersOnce(o *jobgraph.Operator) bool {
	var c groupagg.Config
	return o.Kind == externalsort.Kind || o.Kind == groupagg.Kind && json.Unmarshal(o.Config, &c) == nil && c.AtEnd
}

// folds finds aggregates that workers below LevelFolds do not know.
func folds(o *jobgraph.Operator) bool {
	var c struct {
		Calls []aggfunc.Call `json:"calls"`
	}
	return (o.Kind == groupagg.Kind || o.Kind == sessionagg.Kind) && json.Unmarshal(o.Config, &c) == nil &&
		slices.ContainsFunc(c.Calls, func(call aggfunc.Call) bool { return call.Outside() })
}

// hasSchema finds formats that workers below LevelFormats do not know.
func hasSchema(o *jobgraph.Operator) bool {
	var c struct {
		Connector string         `json:"connector"`
		Options   map[string]any `json:"options"`
	}
	return (o.Kind == source.Kind || o.Kind == sink.Kind) && json.Unmarshal(o.Config, &c) == nil && connectors.HasSchema(c.Connector, o.Kind == source.Kind, c.Options)
}

// hasBuckets finds files that workers below LevelBuckets do not know how to reach.
func hasBuckets(o *jobgraph.Operator) bool {
	var c struct {
		Connector string         `json:"connector"`
		Options   map[string]any `json:"options"`
	}
	return (o.Kind == source.Kind || o.Kind == sink.Kind) && json.Unmarshal(o.Config, &c) == nil && connectors.HasBuckets(c.Connector, c.Options)
}

// tellsChanges finds what workers below LevelChanges would pass over: they would take
// changes for rows that stay.
func tellsChanges(o *jobgraph.Operator) bool {
	var c struct {
		Connector string         `json:"connector"`
		Mode      connector.Mode `json:"mode"`
		Options   map[string]any `json:"options"`
	}
	switch o.Kind {
	case changelognormalize.Kind:
		return true
	case source.Kind:
		return json.Unmarshal(o.Config, &c) == nil && connectors.TellsChanges(c.Options, true)
	case sink.Kind:
		return json.Unmarshal(o.Config, &c) == nil && (c.Mode == connector.Upsert || c.Mode == connector.Retract && !connectors.Later(c.Connector) || connectors.TellsChanges(c.Options, false))
	}
	return false
}
