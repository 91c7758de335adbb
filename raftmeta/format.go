package raftmeta

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// raiseTries is the maximum number of attempts to check the cluster's processes, which is repeated when another worker joins.
const raiseTries = 5

// RequireFormat raises the catalog to catalog.Format, before the caller stores something that the previous release cannot
// read. If a process does not support that format, the error wraps catalog.ErrOlder and names the processes to upgrade.
func (n *Node) RequireFormat(ctx context.Context) error {
	if err := n.upgradeOutdated(ctx); err != nil {
		return err
	}
	for try := 1; ; try++ {
		view := n.View()
		if view.Settings.Level >= catalog.Format {
			return nil
		}
		if !n.Leads() {
			return n.notLeader()
		}
		if n.options.Survey != nil {
			if err := n.options.Survey(ctx); err != nil {
				return fmt.Errorf("the upgrade of the cluster is not complete: %w", err)
			}
		}
		if err := n.raise(ctx, view, catalog.Format); !errors.Is(err, catalog.ErrStale) || try == raiseTries {
			return err
		}
	}
}

// upgradeOutdated runs before a leader decides or proposes anything. It gives a new catalog this release's format, and an
// outdated one the previous release's. The catalog does not record which workers support that format, so all of them
// must join again. An older worker is rejected then, and receives no state that it cannot read.
func (n *Node) upgradeOutdated(ctx context.Context) error {
	if !n.View().Settings.Outdated() {
		return nil
	}
	select {
	case n.upgrading <- struct{}{}:
		defer func() { <-n.upgrading }()
	case <-ctx.Done():
		return fmt.Errorf("upgrade the catalog: %w", ctx.Err())
	}
	if err := n.barrier(ctx); err != nil {
		return err
	}
	view := n.View()
	switch {
	case !view.Settings.Outdated():
		return nil
	case view.Revision == 0:
		return n.raise(ctx, view, catalog.Format)
	}
	var removals []catalog.Command
	for w := range view.Workers() {
		removals = append(removals, &catalog.RemoveWorker{At: time.Now().UnixMicro(), Epoch: w.Epoch, Reason: "the catalog was upgraded", Left: true})
	}
	for commands := range slices.Chunk(removals, maxGroup) {
		if _, err := n.propose(ctx, commands...); err != nil {
			return err
		}
	}
	return n.raise(ctx, view, catalog.PreviousFormat)
}

// raise proposes a format that the workers in checked support.
func (n *Node) raise(ctx context.Context, checked *catalog.State, format int) error {
	raise := &catalog.RaiseLevel{At: time.Now().UnixMicro(), Level: format}
	for w := range checked.Workers() {
		raise.Worker = max(raise.Worker, w.Epoch)
	}
	outcomes, err := n.propose(ctx, raise)
	if err == nil {
		err = outcomes[0].Err
	}
	if err == nil && checked.Revision > 0 {
		n.options.Logger.Info("upgraded the catalog; earlier releases can no longer join the cluster or open its data", "from", checked.Settings.Level, "to", format)
	}
	return err
}

// admit raises the catalog to the format that the commands require.
func (n *Node) admit(ctx context.Context, commands []catalog.Command) error {
	if n.View().Settings.Level < catalog.Format && slices.ContainsFunc(commands, func(c catalog.Command) bool { return catalog.Needs(c) == catalog.Format }) {
		return n.RequireFormat(ctx)
	}
	return n.upgradeOutdated(ctx)
}
