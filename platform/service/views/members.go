package views

import (
	"context"
	"slices"

	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// The members of a change set read each other's views, which are hidden from all other readers.

func changeSetOf(p *catalog.Pipeline) uint64 {
	if p == nil || p.Succeeds == nil {
		return 0
	}
	return p.Succeeds.ChangeSet
}

// ownerFor is like owner for a reader in a change set, whose ID can be 0.
func (s *Service) ownerFor(ctx context.Context, changeSet uint64, n name) (*catalog.Pipeline, error) {
	if changeSet != 0 {
		for _, member := range s.options.Node.View().Members(n.namespace, changeSet) {
			uses, err := s.options.Uses(ctx, member)
			if err != nil || slices.ContainsFunc(uses.Views(), func(v pipelines.View) bool { return v.Name == n.view }) {
				return member, err
			}
		}
	}
	return s.owner(ctx, n)
}

// follows reports whether a source determines which input the views of a pipeline reflect. The previous query of a member does
// not, because it reads the replaced version of a view.
func follows(p *catalog.Pipeline, in *pipelines.ViewRead) bool {
	return in.Aligned && (changeSetOf(p) == 0 || !in.IsPrevious())
}

// HasRead reports whether the last checkpoint of a pipeline reflects a checkpoint of another one, or a later one.
func (s *Service) HasRead(ctx context.Context, reader, upstream *catalog.Pipeline, checkpoint uint64) (bool, error) {
	mine, err := s.tracker.latest(ctx, reader)
	if err != nil {
		return false, err
	}
	theirs, err := s.tracker.latest(ctx, upstream)
	if err != nil {
		return false, err
	}
	return mine.Reflects(theirs) || slices.ContainsFunc(mine.inputs, func(in input) bool {
		return in.Pipeline == upstream.UID && in.Checkpoint != nil && in.Checkpoint.ID >= checkpoint
	}), nil
}

// HasReadAsFar reports whether the last checkpoint of a member reflects each view that it shares with its original at the same
// checkpoint as the original does, or at a later one.
func (s *Service) HasReadAsFar(ctx context.Context, member *catalog.Pipeline) (bool, error) {
	original, ok := s.options.Node.View().Pipeline(member.Succeeds.UID)
	if !ok {
		return true, nil
	}
	mine, err := s.tracker.latest(ctx, member)
	if err != nil {
		return false, err
	}
	theirs, err := s.tracker.latest(ctx, original)
	if err != nil {
		return false, err
	}
	return !slices.ContainsFunc(mine.inputs, func(in input) bool { return slices.ContainsFunc(theirs.inputs, in.precedes) }), nil
}

// precedes reports whether two inputs are from the same view, and the receiver has its earlier rows.
func (in input) precedes(other input) bool {
	return in.view == other.view && in.Pipeline == other.Pipeline && in.Stamp != other.Stamp && other.Checkpoint != nil &&
		(in.Checkpoint == nil || in.Checkpoint.ID < other.Checkpoint.ID)
}
