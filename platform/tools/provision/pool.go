package provision

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// workerID matches the IDs that Pool assigns. They are safe as arguments, file names and DNS labels.
var workerID = lazyregexp.New(`^weir-[a-z2-7]{12}$`)

func newWorkerID() string { return "weir-" + strings.ToLower(rand.Text()[:12]) }

// startGrace is how long a new worker counts as starting although the Launcher does not list it. It tolerates a listing
// that lags, and limits how often a worker that exits immediately is replaced.
const startGrace = 30 * time.Second

// Launcher starts and stops individual workers. It is the only record of which workers exist.
type Launcher interface {
	// List returns the IDs of the workers that exist or are starting.
	List(ctx context.Context) ([]string, error)
	Start(ctx context.Context, id string) error
	Stop(ctx context.Context, id string) error
}

// Pool is a Provider that replaces lost workers itself, and drains workers before it stops them.
type Pool struct {
	Launcher Launcher
	Workers  weirv1connect.WorkerServiceClient
	// Timeout is how long a worker may be unconnected or draining before it is stopped.
	Timeout time.Duration
	Log     *slog.Logger

	active        []*weirv1.Worker     // as of the last Size
	unusableSince map[string]time.Time // by ID
	// expected contains the workers that should be listed, with their start time if they have never connected.
	expected map[string]time.Time
}

// Size stops the workers that are lost, drained or timed out, and counts those that can take tasks or are starting.
func (p *Pool) Size(ctx context.Context) (int, error) {
	ids, err := p.Launcher.List(ctx)
	if err != nil {
		return 0, err
	}
	call, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	r, err := p.Workers.ListWorkers(call, connect.NewRequest(&weirv1.ListWorkersRequest{}))
	if err != nil {
		return 0, fmt.Errorf("list workers: %w", err)
	}
	registered := map[string]*weirv1.Worker{}
	for _, w := range r.Msg.GetWorkers() {
		registered[w.GetId()] = w
	}
	now, since := time.Now(), map[string]time.Time{}
	p.active = nil
	for _, id := range append(ids, p.checkUnlisted(ctx, ids, now)...) {
		w := cmp.Or(registered[id], &weirv1.Worker{Id: id})
		timedOut := false
		if !w.GetConnected() || w.GetDraining() {
			since[id] = cmp.Or(p.unusableSince[id], now)
			timedOut = now.Sub(since[id]) >= p.Timeout
		}
		switch {
		case w.GetLost() != nil:
			p.stop(ctx, id, "lost")
		case w.GetDraining() && w.GetUsed() == 0:
			p.stop(ctx, id, "drained")
		case timedOut:
			p.stop(ctx, id, "timeout")
		case !w.GetDraining():
			p.active = append(p.active, w)
			if w.GetConnected() {
				p.expected[id] = time.Time{}
			}
		}
	}
	p.unusableSince = since
	return len(p.active), nil
}

// checkUnlisted stops the workers that have disappeared, to free their resources, and returns those that may be starting.
func (p *Pool) checkUnlisted(ctx context.Context, listed []string, now time.Time) (starting []string) {
	if p.expected == nil {
		p.expected = map[string]time.Time{}
	}
	for id, started := range p.expected {
		switch {
		case slices.Contains(listed, id):
		case now.Sub(started) < min(startGrace, p.Timeout):
			starting = append(starting, id)
		default:
			if !started.IsZero() {
				p.Log.Warn("a worker exited before it connected, or is not listed; check the worker's log", "worker", id)
			}
			p.stop(ctx, id, "not listed")
		}
	}
	return starting
}

// stop only logs a failure, so that a worker that cannot be stopped is still replaced. The next Size retries if
// the worker is listed.
func (p *Pool) stop(ctx context.Context, id, reason string) {
	delete(p.expected, id)
	if err := p.Launcher.Stop(ctx, id); err != nil {
		p.Log.Warn("failed to stop a worker; retrying", "worker", id, "error", err)
		return
	}
	p.Log.Info("stopped a worker", "worker", id, "reason", reason)
}

// Resize starts workers, or drains those with the fewest tasks.
func (p *Pool) Resize(ctx context.Context, workers int) error {
	for range workers - len(p.active) {
		id := newWorkerID()
		if err := p.Launcher.Start(ctx, id); err != nil {
			return err
		}
		p.expected[id] = time.Now()
	}
	slices.SortStableFunc(p.active, func(a, b *weirv1.Worker) int { return cmp.Compare(load(a), load(b)) })
	for _, w := range p.active[:max(len(p.active)-workers, 0)] {
		if !w.GetConnected() {
			p.stop(ctx, w.GetId(), "not required")
		} else if err := p.drain(ctx, w.GetId()); err != nil {
			return fmt.Errorf("cannot drain worker %s: %w", w.GetId(), err)
		}
	}
	return nil
}

// load orders workers for release. A worker that has not connected yet is released before an idle one.
func load(w *weirv1.Worker) int {
	if w.GetUsed() == 0 && !w.GetConnected() {
		return -1
	}
	return int(w.GetUsed())
}

func (p *Pool) drain(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	_, err := p.Workers.DrainWorker(ctx, connect.NewRequest(&weirv1.DrainWorkerRequest{Id: id}))
	return err
}
