package deploy

import (
	"context"
	"errors"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// letSleep raises the catalog level so that a pipeline can sleep at almost no cost, and reports whether it sleeps. If the
// cluster has older processes, a pipeline stays awake unless its file requests sleep.
func (s *Service) letSleep(ctx context.Context, p *plan) (sleeps bool, err error) {
	if p.sleep == 0 {
		return false, nil
	}
	for _, level := range []int{catalog.LevelUnborn, catalog.LevelLate, catalog.LevelSleep} {
		if err = s.Options.Node.Raise(ctx, level); !errors.Is(err, catalog.ErrOlder) {
			break
		}
	}
	if errors.Is(err, catalog.ErrOlder) && p.File.SleepAfter == 0 {
		return false, nil
	}
	return true, err
}

// beginsAsleep reports whether a new pipeline sleeps until the first record arrives in its topics. If a record already exists,
// the wake-up listener finds it.
func (s *Service) beginsAsleep(p *plan, c *catalog.ApplyPipeline) bool {
	if p.old != nil || c.Desired == catalog.DesiredStopped {
		return false
	}
	crowded := s.status.CountStart()
	return crowded && c.Revision.SleepMs > 0 && c.Succeeds == nil && len(p.modules) == 0 && onlyWaits(p.Graph) && s.Catalog().Settings.Level >= catalog.LevelUnborn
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

// sign records the author of a change and whether tasks can be hot swapped to it, if the catalog retains revisions. It also
// lets workers spill and compact, unless the cluster has older processes.
func (s *Service) sign(ctx context.Context, p *plan, c *catalog.ApplyPipeline) error {
	keeps, err := s.keepsRevisions(ctx)
	if !keeps || err != nil {
		return err
	}
	if err := s.Options.Node.Raise(ctx, catalog.LevelWorkerStorage); err != nil && !errors.Is(err, catalog.ErrOlder) {
		return err
	}
	if s.Options.CheckpointLog && p.settings().IntervalMs == 0 {
		for _, level := range []int{catalog.LevelCheckpointLog, catalog.LevelBucketCopies} {
			if err := s.Options.Node.Raise(ctx, level); err != nil && !errors.Is(err, catalog.ErrOlder) {
				return err
			}
		}
	}
	if s.Catalog().Settings.Level >= catalog.LevelPlanVersion3 { // no release can open the catalog any more
		if err := s.Options.Node.Raise(ctx, catalog.HighestLevel); err != nil && !errors.Is(err, catalog.ErrOlder) {
			return err
		}
	}
	c.By = auth.From(ctx).ID
	c.Alike = p.old != nil && p.savepoint == nil && jobgraph.Alike(p.oldGraph, p.Graph, registry.HotSwap())
	return nil
}

// keepsRevisions enables the revision history, and reports whether it is enabled. It stays disabled if the cluster has older
// processes, or has pipelines from an older version to which it may be downgraded.
func (s *Service) keepsRevisions(ctx context.Context) (bool, error) {
	state := s.Catalog()
	if state.Settings.Level == catalog.LevelReleased {
		for range state.Pipelines("") {
			return false, nil
		}
	}
	err := s.Options.Node.Raise(ctx, catalog.LevelRevisions)
	if errors.Is(err, catalog.ErrOlder) {
		return false, nil
	}
	return err == nil, err
}

func (p *plan) levelOfLoad() int {
	if p.load() == nil {
		return catalog.LevelReleased
	}
	return catalog.LevelWidth
}
