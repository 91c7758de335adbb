package deploy

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// CorrectedTopics returns the keyed and changelog sinks of a plan that write to Weir's topics, by the key of the topic. The entry of
// a topic with several sinks is nil.
func (p *ShadowPlan) CorrectedTopics() map[string]*jobgraph.Operator {
	sinks := map[string]*jobgraph.Operator{}
	for _, r := range resultsOf(p.Graph) {
		topic := pipelines.OwnTopic(r.Operator)
		if _, shared := sinks[topic]; shared {
			sinks[topic] = nil
		} else if topic != "" && r.maintained {
			sinks[topic] = r.Operator
		}
	}
	return sinks
}

// ReadsRowsOf reports whether all sources of a graph that read the topic of a keyed or changelog sink emit exactly the rows of that
// sink. A preview can then pass the rows on without encoding them.
func ReadsRowsOf(g *jobgraph.Graph, sink *jobgraph.Operator) bool {
	written := lineage.ConnectorOf(sink).Options
	return !pipelines.AnyOperator(g, func(o *jobgraph.Operator) bool {
		c, read := physical.As[source.Config](o), lineage.ConnectorOf(o).Options
		if c == nil || pipelines.OwnTopic(o) != pipelines.OwnTopic(sink) {
			return false
		}
		usesTime := c.EventTime != "" || c.Declared != nil || len(c.VersionKey) > 0
		return usesTime || read["format"] != written["format"] || read["key"] != written["key"] || !isLossless(read) || !isLossless(written)
	})
}

// isLossless reports whether the options of a topic select all records, and neither add, omit nor change a value.
func isLossless(options map[string]any) bool {
	format, _ := options["format"].(string)
	return slices.Contains([]string{"", "json", "changelog-json"}, format) && len(without(slices.Collect(maps.Keys(options)), "topic", "format", "key", "check_names", "json_as_string")) == 0
}

// DependsOnVersions reports whether a result of the plan reads one of some sources in a temporal join or in TO_CHANGELOG.
func (p *ShadowPlan) DependsOnVersions(of func(source *jobgraph.Operator) bool) bool {
	return slices.ContainsFunc(resultsOf(p.Graph), func(r *result) bool { return slices.ContainsFunc(r.versioned, of) })
}
