package deploy

import (
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// planFreshness sets the freshness of a pipeline of materialized tables, so that it wakes before its topics delete unread records.
func (p *plan) planFreshness(state *catalog.State) {
	ms := p.File.Freshness.Milliseconds()
	if ms == 0 {
		return
	}
	for _, key := range pipelines.GraphUses(p.Graph).Reads {
		namespace, name, _ := strings.Cut(key, "/")
		if t, ok := state.Topic(namespace, name); ok && topics.MaxFreshnessMs(t.Retention) < ms {
			ms = topics.MaxFreshnessMs(t.Retention)
			p.Warnings = append(p.Warnings, pipelinespec.Problem{
				Message: fmt.Sprintf("the freshness is reduced to %s, because topic %s could otherwise delete unread records", time.Duration(ms)*time.Millisecond, name),
				Hint:    "retain records for at least twice the freshness, without a size limit",
			})
		}
	}
	if ms > 0 {
		p.freshness = catalog.Freshness{Ms: ms, OnePass: pipelines.SourceWithoutWakeup(p.Graph) == "" && !pipelines.AnyOperator(p.Graph, outlastsInput)}
	}
}

// outlastsInput reports whether an operator can have work left when a barrier follows the backlog. The job then sleeps only
// once it is idle.
func outlastsInput(o *jobgraph.Operator) bool {
	switch o.Kind {
	case source.Kind:
		return source.UsesProcessingTime(o.Config)
	case sink.Kind: // for dead letters
		return false
	}
	f := registry.FactsOf(o)
	return !f.Declared || f.Requests || f.Timers || registry.Of(o.Kind).EventTime || registry.Awaits(o)
}
