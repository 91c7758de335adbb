package deploy

import (
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/function/predict"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// sleepsAfter returns the idle time after which a pipeline sleeps; 0 means never. An existing pipeline keeps its setting until
// its file changes. The default alone must not prevent a downgrade to an older version whose pipelines still exist.
func (p *planned) sleepsAfter(state *catalog.State) time.Duration {
	switch {
	case p.old != nil && p.old.Current.Spec == p.spec:
		return time.Duration(p.old.Current.SleepMs) * time.Millisecond
	case p.File.SleepAfter != 0:
		return max(p.File.SleepAfter, 0)
	case state.Settings.Level < catalog.LevelSleep:
		for range state.Pipelines("") {
			return 0
		}
	}
	return pipelinespec.DefaultSleepAfter
}

// letSleep raises the catalog level so that a pipeline can sleep at almost no cost. If the cluster has older processes, a
// pipeline stays awake unless its file requests sleep.
func (s *Service) letSleep(ctx context.Context, p *planned) error {
	if p.sleep == 0 {
		return nil
	}
	var err error
	for _, level := range []int{catalog.LevelUnborn, catalog.LevelLate, catalog.LevelSleep} {
		if err = s.Options.Node.Raise(ctx, level); !errors.Is(err, catalog.ErrOlder) {
			break
		}
	}
	if errors.Is(err, catalog.ErrOlder) && p.File.SleepAfter == 0 {
		p.sleep, err = 0, nil
	}
	return err
}

// beginsAsleep reports whether a new pipeline sleeps until the first record arrives in its topics. If a record already exists,
// the wake-up listener finds it.
func (s *Service) beginsAsleep(p *planned, c *catalog.ApplyPipeline) bool {
	if p.old != nil || c.Desired == catalog.DesiredStopped {
		return false
	}
	crowded := s.status.CountStart()
	return crowded && p.sleep > 0 && c.Succeeds == nil && len(p.modules) == 0 && onlyWaits(p.Graph) && s.Catalog().Settings.Level >= catalog.LevelUnborn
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
		case view.Kind, lookupjoin.Kind, predict.Kind:
			return true
		}
		d, _ := registry.Lookup(o.Kind)
		return d.Origin == registry.Internal
	})
}
