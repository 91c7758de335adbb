package gateway

import (
	"context"

	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/service/workflows"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// SetSchedule stores the command that sets or removes the schedule of a project. The pipeline need not be running.
func (g *Gateway) SetSchedule(ctx context.Context, p *catalog.Pipeline, at functions.Address, c *functions.RunCommand, value []byte) error {
	t, err := g.workflowAt(ctx, "schedule", p.Namespace, at)
	if err != nil {
		return err
	}
	return g.command(ctx, t, functions.EncodeWithValue(c, value), functions.CallID{})
}

// RunAt returns the run of an address in the last checkpoint of a pipeline, or nil.
func (g *Gateway) RunAt(ctx context.Context, p *catalog.Pipeline, at functions.Address) (run *functions.Run, _ error) {
	if p.Job.Restore().IsZero() {
		return nil, nil //nolint:nilnil // the pipeline has no state
	}
	err := g.workflows.Each(ctx, p, workflows.Selection{Type: at.Type, ID: at.ID}, func(w workflows.Workflow) error {
		if w.Run != nil {
			run = w.Run
		}
		return nil
	})
	return run, err
}
