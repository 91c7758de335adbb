package kubernetes

import (
	"context"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/tools/provision"
)

type fixedWorkers struct {
	weirv1connect.WorkerServiceClient
	list []*weirv1.Worker
}

func (f fixedWorkers) ListWorkers(context.Context, *connect.Request[weirv1.ListWorkersRequest]) (*connect.Response[weirv1.ListWorkersResponse], error) {
	return connect.NewResponse(&weirv1.ListWorkersResponse{Workers: f.list}), nil
}

func TestTheNumberOfWorkersMatchesTheDemandOfPipelines(t *testing.T) {
	t.Parallel()
	c := Shared.Shared(t)
	namespace := c.Namespace(t)
	c.Apply(t, namespace, c.Helm(t, namespace, "template", "--set", "workers.maxReplicas=5"))
	c.Apply(t, namespace, "{apiVersion: v1, kind: Pod, metadata: {name: weir-workers-a}, spec: {serviceAccountName: weir, containers: [{name: weir, image: weir}]}}")
	keeper := c.as(t, namespace, "weir-keeper")
	Until(t, "the role is in effect", func() bool {
		_, err := Deployment{API: keeper, Namespace: namespace, Name: "weir-workers"}.Size(t.Context())
		return err == nil
	})
	workers := fixedWorkers{list: []*weirv1.Worker{{Id: "weir-workers-a", Used: 7}, {Id: "weir-workers-gone"}}}
	w := &provision.Scaler{Provider: Deployment{keeper, namespace, "weir-workers", workers}, Max: 5, ScaleDownDelay: provision.DefaultScaleDownDelay, Slots: 8, Log: slog.New(slog.DiscardHandler)}
	many := []*weirv1.Pipeline{
		{Desired: "running", State: "running", Parallelism: 10}, {Desired: "running", State: "starting", Parallelism: 7},
		{Desired: "stopped", State: "stopped", Parallelism: 90}, {Desired: "running", State: "failed", Parallelism: 90},
	}
	now := time.Now()
	for _, step := range []struct {
		after     time.Duration
		pipelines []*weirv1.Pipeline
		want      int
	}{{0, many, 3}, {time.Minute, many[:1], 3}, {2 * time.Minute, nil, 3}, {7 * time.Minute, nil, 2}, {8 * time.Minute, nil, 2}, {14 * time.Minute, nil, 0}, {15 * time.Minute, append(many, many...), 5}} {
		if err := w.Scale(t.Context(), step.pipelines, now.Add(step.after)); err != nil {
			t.Fatal(err)
		}
		var d struct{ Spec struct{ Replicas int } }
		if err := c.api.do(t.Context(), http.MethodGet, "/apis/apps/v1/namespaces/"+namespace+"/deployments/weir-workers", "", nil, &d); err != nil || d.Spec.Replicas != step.want {
			t.Errorf("after %v: %d workers, want %d: %v", step.after, d.Spec.Replicas, step.want, err)
		}
	}
	var pod resource
	if c.Get(t, "/api/v1/namespaces/"+namespace+"/pods/weir-workers-a", &pod); pod.Metadata.Annotations[deletionCost] != "7" {
		t.Errorf("the pod of a worker with 7 used slots has the annotations %v", pod.Metadata.Annotations)
	}
	if err := keeper.do(t.Context(), http.MethodGet, "/api/v1/namespaces/"+namespace+"/secrets", "", nil, nil); !isStatus(err, http.StatusForbidden) {
		t.Errorf("the operator can read Secrets: %v", err)
	}
}
