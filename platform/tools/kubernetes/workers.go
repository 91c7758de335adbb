package kubernetes

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

// deletionCost is the annotation that orders the pods of a Deployment for removal, lowest first.
const deletionCost = "controller.kubernetes.io/pod-deletion-cost"

// Deployment is a provision.Provider that scales a Deployment of workers. Kubernetes replaces lost pods.
type Deployment struct {
	API             *API
	Namespace, Name string
	Workers         weirv1connect.WorkerServiceClient
}

func (d Deployment) scalePath() string {
	return fmt.Sprintf("/apis/apps/v1/namespaces/%s/deployments/%s/scale", d.Namespace, d.Name)
}

// Size returns the number of replicas.
func (d Deployment) Size(ctx context.Context) (int, error) {
	var scale struct{ Spec struct{ Replicas int } }
	err := d.API.do(ctx, http.MethodGet, d.scalePath(), "", nil, &scale)
	return scale.Spec.Replicas, err
}

// Resize sets the number of replicas. If that removes workers, the least busy ones are removed.
func (d Deployment) Resize(ctx context.Context, workers int) error {
	have, err := d.Size(ctx)
	if err == nil && workers < have {
		err = d.rankPods(ctx)
	}
	if err != nil {
		return err
	}
	return d.API.do(ctx, http.MethodPatch, d.scalePath(), mergePatch, map[string]any{"spec": map[string]any{"replicas": workers}}, nil)
}

// rankPods sets the deletion cost of each pod to its used slots. The chart names each worker after its pod.
func (d Deployment) rankPods(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	list, err := d.Workers.ListWorkers(ctx, connect.NewRequest(&weirv1.ListWorkersRequest{}))
	if err != nil {
		return fmt.Errorf("list workers: %w", err)
	}
	for _, w := range list.Msg.GetWorkers() {
		if !strings.HasPrefix(w.GetId(), d.Name+"-") {
			continue
		}
		patch := map[string]any{"metadata": map[string]any{"annotations": map[string]string{deletionCost: strconv.Itoa(int(w.GetUsed()))}}}
		err := d.API.do(ctx, http.MethodPatch, fmt.Sprintf("/api/v1/namespaces/%s/pods/%s", d.Namespace, w.GetId()), mergePatch, patch, nil)
		// The roles of earlier installations cannot patch pods. Kubernetes then chooses the pods itself.
		if err != nil && !isStatus(err, http.StatusNotFound) && !isStatus(err, http.StatusForbidden) {
			return fmt.Errorf("set the deletion cost of pod %s: %w", w.GetId(), err)
		}
	}
	return nil
}
