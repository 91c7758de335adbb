package pipelines

import (
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// IsMaintainedSink reports whether an operator is a keyed or changelog sink, whose destination should equal its query.
func IsMaintainedSink(o *jobgraph.Operator) bool {
	c, to := physical.As[sink.Config](o), lineage.ConnectorOf(o)
	if c == nil || to.Options == nil || to.Options["path"] == "-" {
		return false
	}
	key, _ := to.Options["key"].(string)
	format, _ := to.Options["format"].(string)
	return c.Mode != connector.Append || formats.TellsChanges(format) || key != "" && to.SinkCapabilities().Upserts
}
