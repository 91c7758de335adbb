package kubernetes

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// fewerAfter is for how long fewer workers have to be enough before some go: each move of tasks costs a pause.
const fewerAfter = 5 * time.Minute

// Workers is a Deployment that is scaled to the slots that pipelines require.
type Workers struct {
	Namespace, Deployment string
	Least, Most           int
	Slots                 int // per worker
	Log                   *slog.Logger

	fewer time.Time // since when fewer are enough; zero: they are not
	most  int       // that were needed meanwhile
}

// wanted is how many slots pipelines need that run or wait to run: those that sleep have none.
func wanted(pipelines []*weirv1.Pipeline) (slots int) {
	for _, p := range pipelines {
		if p.GetDesired() == "running" && p.GetAsleepSince() == nil && !slices.Contains([]string{"failed", "finished"}, p.GetState()) {
			slots += int(p.GetParallelism())
		}
	}
	return slots
}

// pick says how many workers there should be now: more at once, fewer after a while.
func (w *Workers) pick(now time.Time, have, slots int) int {
	need := min(max((slots+w.Slots-1)/w.Slots, w.Least), w.Most)
	if need >= have {
		w.fewer = time.Time{}
		return need
	}
	if w.fewer.IsZero() {
		w.fewer, w.most = now, 0
	}
	w.most = max(w.most, need)
	if now.Sub(w.fewer) < fewerAfter {
		return have
	}
	w.fewer = time.Time{}
	return w.most
}

func (w *Workers) fit(ctx context.Context, api *API, pipelines []*weirv1.Pipeline, now time.Time) error {
	path := fmt.Sprintf("/apis/apps/v1/namespaces/%s/deployments/%s/scale", w.Namespace, w.Deployment)
	var scale struct{ Spec struct{ Replicas int } }
	if err := api.do(ctx, http.MethodGet, path, "", nil, &scale); err != nil {
		return fmt.Errorf("scale workers: %w", err)
	}
	slots, have := wanted(pipelines), scale.Spec.Replicas
	to := w.pick(now, have, slots)
	if to == have {
		return nil
	}
	if err := api.do(ctx, http.MethodPatch, path, mergePatch, map[string]any{"spec": map[string]any{"replicas": to}}, nil); err != nil {
		return fmt.Errorf("scale workers: %w", err)
	}
	w.Log.Info("scaled the workers to the slots that the pipelines require", "from", have, "to", to, "slots_wanted", slots)
	return nil
}
