package deploy

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/abi/manifest"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/store/blob"
)

// checkWorkflow reports as lost state whatever a new version of a workflow removes, because suspended handlers continue on
// the previous version and may use it.
func (s *Service) checkWorkflow(ctx context.Context, p *plan, operator string, was, now *udf.Config) error {
	if !was.Workflow || !now.Workflow || was.Module == now.Module {
		return nil
	}
	lose := func(name, what string) {
		p.lostState = append(p.lostState, &weirv1.StateChange{Operator: operator, State: name, Kind: weirv1.StateChange_KIND_DROPPED, Was: what})
	}
	before, err := s.function(ctx, was)
	if errors.Is(err, blob.ErrNotFound) { // a savepoint can come from another cluster
		lose("handlers", "suspended on module "+was.Module+"; push it to keep them")
		return nil
	}
	if err != nil {
		return err
	}
	after, err := s.function(ctx, now)
	if err != nil {
		return err
	}
	removed := func(kind string, before, after []string) {
		for _, name := range before {
			if !slices.Contains(after, name) {
				lose(name, kind+" that suspended handlers may still use; see weir function workflow list")
			}
		}
	}
	removed("an endpoint", before.Endpoints, after.Endpoints)
	removed("a signal", before.Workflow.Signals, after.Workflow.Signals)
	removed("an output", outputNames(before), outputNames(after))
	return nil
}

func outputNames(f *manifest.Function) (names []string) {
	for _, o := range f.Outputs {
		names = append(names, o.Name)
	}
	return names
}
