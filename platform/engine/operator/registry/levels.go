package registry

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/function/predict"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/match"
	"github.com/weirstream/weir/platform/engine/operator/statefun/ingress"
	"github.com/weirstream/weir/platform/engine/operator/statefun/remote"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/connector/mirror"
	"github.com/weirstream/weir/platform/record/connector/viewsource"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// planVersionLevels contains the catalog level of each plan version that a job graph can record.
var planVersionLevels = map[int]int{2: catalog.LevelPlanVersion2, 3: catalog.LevelPlanVersion3}

// RequiredLevel returns the catalog level that a job graph requires. Workers below that level would reject or, worse,
// ignore one of its operators or options.
func RequiredLevel(g *jobgraph.Graph) int {
	level := max(planVersionLevels[max(g.PlanVersion, g.FileVersion)], levelIf(g.EditedState, catalog.LevelPlanVersion2))
	level = max(level, levelIf(g.Version >= jobgraph.RenumberedMembers, catalog.LevelWorkflowRecovery))
	for i := range g.Stages {
		for j := range g.Stages[i].Operators {
			o := &g.Stages[i].Operators[j]
			d, _ := Lookup(o.Kind)
			level = max(level, d.Level, levelIf(o.Broadcasts(), catalog.LevelBroadcast))
			if d.ConfigLevel != nil {
				level = max(level, d.ConfigLevel(o.Config))
			}
		}
	}
	return level
}

func levelIf(used bool, level int) int {
	if used {
		return level
	}
	return catalog.LevelReleased
}

// decoded adapts a function of a typed configuration to Descriptor.ConfigLevel. An invalid configuration requires no
// level, because every version rejects it.
func decoded[Config any](level func(*Config) int) func(json.RawMessage) int {
	return func(raw json.RawMessage) int {
		var c Config
		if json.Unmarshal(raw, &c) != nil {
			return catalog.LevelReleased
		}
		return level(&c)
	}
}

// connectorConfig is the part of a source or sink configuration that determines its level.
type connectorConfig struct {
	Connector string         `json:"connector"`
	Mode      connector.Mode `json:"mode"`
	Options   map[string]any `json:"options"`
	SharedLog string         `json:"shared_log"`
}

func (c *connectorConfig) level(isSource bool) int {
	return max(
		levelIf(connectors.Later(c.Connector), catalog.LevelConnectors),
		levelIf(connectors.TellsChanges(c.Options, isSource), catalog.LevelChanges),
		levelIf(connectors.HasSchema(c.Connector, isSource, c.Options), catalog.LevelFormats),
		levelIf(connectors.UsesKerberos(c.Connector, c.Options), catalog.LevelNATSStreams),
		levelIf(connectors.HasBuckets(c.Connector, c.Options), catalog.LevelBuckets),
		c.streamLevel(),
		levelIf(c.Connector == connectors.Topic && c.Options["exact_numbers"] != nil, catalog.LevelDottedTopics),
		levelIf(connectors.UsesAccessOptions(c.Connector, c.Options), catalog.LevelAccessOptions),
		levelIf(strings.HasSuffix(c.Connector, mirror.Suffix) || c.Options["on_data_lost"] == string(connector.ResyncOnLoss), catalog.LevelResync),
	)
}

func (c *connectorConfig) streamLevel() int {
	return levelIf(connectors.UsesStreamOptions(c.Connector, c.Options), catalog.LevelNATSStreams)
}

func sourceLevel(c *connectorConfig) int {
	return max(c.level(true), levelIf(c.SharedLog != "", catalog.LevelSharedLogs), levelIf(c.Options[connector.FailOnOverflow] != nil, catalog.LevelResync),
		levelIf(c.SharedLog != "" && c.Connector == viewsource.Name, catalog.LevelViewApplications))
}

func sinkLevel(c *connectorConfig) int {
	changelog := c.Mode == connector.Upsert || c.Mode == connector.Retract && !connectors.Later(c.Connector)
	kafkaChangelog := connectors.WritesKafkaChangelog(c.Connector, c.Options)
	return max(c.level(false), levelIf(changelog, catalog.LevelChanges), levelIf(kafkaChangelog, catalog.LevelPlanVersion2),
		levelIf(c.Connector == "http" && c.Options["signing_secret"] != nil, catalog.LevelViewApplications),
		levelIf(c.Options[connector.WaitForCheckpoint] != nil, catalog.LevelWorkflowRecovery),
		levelIf(c.Options[connector.ConflictTimeout] != nil || c.Options[connector.RoundedColumns] != nil, catalog.LevelResync))
}

func functionLevel(c *udf.Config) int {
	return max(levelIf(c.Canary != nil, catalog.LevelCanary), levelIf(len(c.Endpoints) > 0, catalog.LevelEndpoints), levelIf(c.Workflow, catalog.LevelWorkflows),
		levelIf(len(c.Workflows) > 0, catalog.LevelWorkflowRecovery), levelIf(c.UsesAccessOptions(), catalog.LevelAccessOptions))
}

func awaitCalcLevel(c *udf.AwaitCalcConfig) (level int) {
	for _, f := range c.Functions {
		level = max(level, levelIf(f.UsesAccessOptions(), catalog.LevelAccessOptions))
	}
	return level
}

func predictLevel(c *predict.Config) int {
	return levelIf(c.Endpoint.UsesAccessOptions(), catalog.LevelAccessOptions)
}

func remoteLevel(c *remote.Config) int {
	return max(levelIf(c.UsesNamedEndpoint(), catalog.LevelWorkflows), levelIf(c.UsesAccessOptions(), catalog.LevelAccessOptions),
		levelIf(c.WaitsForCheckpoints(), catalog.LevelWorkflowRecovery), levelIf(c.UsesGRPC(), catalog.LevelNATSStreams))
}

func aggregateCallsLevel(calls []aggfunc.Call) int {
	return levelIf(slices.ContainsFunc(calls, func(call aggfunc.Call) bool { return call.Outside() }), catalog.LevelFolds)
}

func groupLevel(c *groupagg.Config) int {
	return max(aggregateCallsLevel(c.Calls), levelIf(c.AtEnd, catalog.LevelOnce), levelIf(c.Emit.Updates(), catalog.LevelPlanVersion2))
}

func windowLevel(c *windowagg.Config) int { return levelIf(c.Emit.Updates(), catalog.LevelWorkflows) }

func sessionLevel(c *sessionagg.Config) int {
	return max(aggregateCallsLevel(c.Calls), levelIf(c.Changes || c.Emit.Updates(), catalog.LevelPlanVersion2))
}

func ingressLevel(c *ingress.Config) int { return levelIf(c.Rows, catalog.LevelWorkflows) }

func matchLevel(c *match.Config) int { return levelIf(c.Extended(), catalog.LevelPlanVersion2) }
