package deploy

import (
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// freshness returns the setting of a pipeline of materialized tables. A source that cannot sleep runs continuously.
func (p *plan) freshness() catalog.Freshness {
	if p.File.Freshness == 0 {
		return catalog.Freshness{}
	}
	onePass := pipelines.SourceWithoutWakeup(p.Graph) == "" && !pipelines.AnyOperator(p.Graph, outlastsInput)
	return catalog.Freshness{Ms: p.File.Freshness.Milliseconds(), OnePass: onePass}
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
