package workflows

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Queued describes the function messages that a pipeline has read but not yet delivered, or returns an empty string.
func (r *Reader) Queued(ctx context.Context, p *catalog.Pipeline, g *jobgraph.Graph) (string, error) {
	errFound := errors.New("a message was found")
	for _, o := range g.Operators() {
		queue := registry.Of(o.Kind).MessageQueue
		if queue == "" {
			continue
		}
		err := catalog.ErrStale
		for stale := 0; errors.Is(err, catalog.ErrStale) && stale <= maxStaleReads; stale++ {
			err = r.State.Entries(ctx, p.UID, o.ID, 0, math.MaxUint64, func(e state.Entry) error {
				if e.State == queue {
					return errFound
				}
				return ctx.Err()
			})
		}
		switch {
		case errors.Is(err, errFound):
			return "the messages that are queued in " + planner.Title(o), nil
		case err != nil:
			return "", fmt.Errorf("read the queued messages of %s: %w", planner.Title(o), err)
		}
	}
	return "", nil
}
