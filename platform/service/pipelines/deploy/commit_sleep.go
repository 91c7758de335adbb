package deploy

import (
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// beginsAsleep reports whether a new pipeline sleeps until the first record arrives in its topics. If a record already exists,
// the wake-up listener finds it.
func (s *Service) beginsAsleep(p *plan, c *catalog.ApplyPipeline) bool {
	if p.old != nil || c.Desired == catalog.DesiredStopped {
		return false
	}
	crowded := s.status.CountStart()
	return crowded && c.Revision.SleepMs > 0 && c.Succeeds == nil && len(p.modules) == 0 && onlyWaits(p.Graph)
}

// onlyWaits reports whether a graph does nothing until a record arrives. Such a graph uses no external system whose
// availability a start would test, and has no state that can be queried.
func onlyWaits(g *jobgraph.Graph) bool {
	return !pipelines.AnyOperator(g, func(o *jobgraph.Operator) bool {
		switch kind, _ := pipelines.Connection(o); o.Kind {
		case source.Kind:
			return kind != connectors.Topic || !source.IdleUntilFirstRecord(o.Config)
		case sink.Kind:
			return kind != connectors.Topic
		}
		return !registry.IdleUntilInput(o)
	})
}
