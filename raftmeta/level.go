package raftmeta

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// raiseTries is the maximum number of attempts to check the cluster's processes, which is repeated when another worker joins.
const raiseTries = 5

// Raise raises the catalog to a level, before a command that older versions cannot read. Its error
// wraps catalog.ErrOlder and names the processes to upgrade.
func (n *Node) Raise(ctx context.Context, level int) error {
	for try := 1; ; try++ {
		view := n.View()
		if view.Settings.Level >= level {
			return nil
		}
		if !n.Leads() {
			return n.notLeader()
		}
		raise := &catalog.RaiseLevel{At: time.Now().UnixMicro(), Level: level}
		for w := range view.Workers() {
			raise.Worker = max(raise.Worker, w.Epoch)
		}
		if n.options.Survey != nil {
			if err := n.options.Survey(ctx, level); err != nil {
				return fmt.Errorf("cannot raise the catalog level to %d (%s): %w", level, catalog.LevelFeatures(level), err)
			}
		}
		outcomes, err := n.propose(ctx, raise)
		if err == nil {
			err = outcomes[0].Err
		}
		if err == nil {
			n.options.Logger.Info("the catalog level was raised; nodes that run older versions can no longer join the cluster", "level", level, "for", catalog.LevelFeatures(level))
		}
		if !errors.Is(err, catalog.ErrStale) || try == raiseTries {
			return err
		}
	}
}

// RaiseNew raises a new cluster to the highest level without a survey, because its controllers have not registered their
// addresses yet. If a worker has already joined, it is like Raise.
func (n *Node) RaiseNew(ctx context.Context) error {
	outcomes, err := n.propose(ctx, &catalog.RaiseLevel{At: time.Now().UnixMicro(), Level: catalog.HighestLevel})
	if err == nil {
		err = outcomes[0].Err
	}
	if errors.Is(err, catalog.ErrStale) {
		return n.Raise(ctx, catalog.HighestLevel)
	}
	return err
}

// within rejects a command that would permanently stop nodes of an older version.
func (n *Node) within(commands []catalog.Command) error {
	at := n.View().Settings.Level
	if at >= catalog.HighestLevel {
		return nil
	}
	for _, c := range commands {
		if need := catalog.Needs(c); need > at {
			return fmt.Errorf("cannot propose %s: the command requires catalog level %d (%s), but the current level is %d: %w", catalog.Name(c), need, catalog.LevelFeatures(need), at, catalog.ErrOlder)
		}
	}
	return nil
}
