// Package provision requests workers from a resource manager as pipelines require slots, and releases them again. It
// uses only Weir's public API.
package provision

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/backoff"
)

// DefaultScaleDownDelay is long because every release moves tasks, which pauses their pipelines.
const DefaultScaleDownDelay = 5 * time.Minute

// Provider starts and stops workers through a resource manager.
type Provider interface {
	// Size returns the number of workers that are running or starting. It does not count a lost worker, unless the
	// resource manager replaces that worker itself.
	Size(ctx context.Context) (int, error)
	// Resize changes the number of workers. It is called after Size.
	Resize(ctx context.Context, workers int) error
}

// Scaler sizes a Provider for the slots that pipelines require.
type Scaler struct {
	Provider       Provider
	Min, Max       int // workers
	Slots          int // per worker
	ScaleDownDelay time.Duration
	Log            *slog.Logger

	surplusSince time.Time // zero unless there are more workers than required
	peak         int       // the most workers that were required since then
}

// Run scales the workers at an interval until ctx is canceled. It changes nothing while the API is unavailable.
func (s *Scaler) Run(ctx context.Context, system weirv1connect.SystemServiceClient, api weirv1connect.PipelineServiceClient, interval time.Duration) {
	previous := ""
	for {
		err := s.Poll(ctx, system, api)
		if err != nil && ctx.Err() == nil && err.Error() != previous {
			s.Log.Warn("failed to scale the workers; retrying", "error", err)
		}
		previous = fmt.Sprint(err)
		if !backoff.Sleep(ctx, interval) {
			return
		}
	}
}

// apiTimeout limits a call of Weir's API.
const apiTimeout = 20 * time.Second

// Poll scales the workers once, for the pipelines of all namespaces.
func (s *Scaler) Poll(ctx context.Context, system weirv1connect.SystemServiceClient, api weirv1connect.PipelineServiceClient) error {
	call, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	namespaces, err := system.ListNamespaces(call, connect.NewRequest(&weirv1.ListNamespacesRequest{}))
	if err != nil {
		return fmt.Errorf("list namespaces: %w", err)
	}
	var all []*weirv1.Pipeline
	for _, n := range namespaces.Msg.GetNamespaces() {
		r, err := api.ListPipelines(call, connect.NewRequest(&weirv1.ListPipelinesRequest{Namespace: n.GetName()}))
		if err != nil {
			return fmt.Errorf("cannot list the pipelines of namespace %s: %w", n.GetName(), err)
		}
		all = append(all, r.Msg.GetPipelines()...)
	}
	return s.Scale(ctx, all, time.Now())
}

// Scale adds workers immediately, and releases them after ScaleDownDelay.
func (s *Scaler) Scale(ctx context.Context, pipelines []*weirv1.Pipeline, now time.Time) error {
	have, err := s.Provider.Size(ctx)
	if err != nil {
		return fmt.Errorf("count workers: %w", err)
	}
	slots := requiredSlots(pipelines)
	target := s.target(now, have, slots)
	if target == have {
		return nil
	}
	if err := s.Provider.Resize(ctx, target); err != nil {
		return fmt.Errorf("cannot scale from %d to %d workers: %w", have, target, err)
	}
	s.Log.Info("adjusted the number of workers to provide the required slots", "from", have, "to", target, "slots_wanted", slots)
	return nil
}

// requiredSlots counts the slots of the pipelines that are running or waiting for slots.
func requiredSlots(pipelines []*weirv1.Pipeline) (slots int) {
	for _, p := range pipelines {
		if p.GetDesired() == "running" && p.GetAsleepSince() == nil && !slices.Contains([]string{"failed", "finished"}, p.GetState()) {
			slots += int(p.GetParallelism())
		}
	}
	return slots
}

func (s *Scaler) target(now time.Time, have, slots int) int {
	required := min(max((slots+s.Slots-1)/s.Slots, s.Min), s.Max)
	if required >= have {
		s.surplusSince = time.Time{}
		return required
	}
	if s.surplusSince.IsZero() {
		s.surplusSince, s.peak = now, 0
	}
	s.peak = max(s.peak, required)
	if now.Sub(s.surplusSince) < s.ScaleDownDelay {
		return have
	}
	s.surplusSince = time.Time{}
	return min(s.peak, have)
}
