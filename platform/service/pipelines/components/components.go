// Package components wires the pipeline services together.
package components

import (
	"context"
	"sync"

	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/autoscale"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/pipelines/completeness"
	"github.com/weirstream/weir/platform/service/pipelines/deadletters"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/service/pipelines/resync"
	"github.com/weirstream/weir/platform/service/pipelines/status"
)

// Components contains all pipeline services.
type Components struct {
	*pipelines.Service
	Deploy       *deploy.Service
	Status       *status.Service
	DeadLetters  *deadletters.Service
	Backfill     *backfill.Service
	Completeness *completeness.Service
	Resync       *resync.Service

	autoscale *autoscale.Service
}

// New creates the services.
func New(o pipelines.Options) *Components {
	base := pipelines.New(o)
	c := &Components{Service: base, DeadLetters: deadletters.New(base)}
	c.Completeness = completeness.New(base, c.DeadLetters)
	c.Backfill = backfill.New(base, c.Completeness.Supersede)
	c.Status = status.New(base, c.Backfill, c.DeadLetters, c.Completeness)
	c.Deploy = deploy.New(base, c.Backfill, c.Status, c.DeadLetters, c.Completeness)
	c.Resync = resync.New(base, c.Status, c.Completeness)
	c.autoscale = autoscale.New(base, c.Deploy, c.Status)
	return c
}

// Run runs the background work of all services until ctx is canceled.
func (c *Components) Run(ctx context.Context) {
	var loops sync.WaitGroup
	for _, loop := range []func(context.Context){c.Status.Run, c.Status.Observe, c.Backfill.Run, c.Completeness.Run, c.Resync.Run, c.autoscale.Run, c.Deploy.Migrate} {
		loops.Go(func() { loop(ctx) })
	}
	loops.Wait()
}
