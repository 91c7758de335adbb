package kubernetes

import (
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/testport"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/server"
)

// fixture is a Weir server with an operator for one Kubernetes namespace. Tests run the operator's passes themselves,
// so they can assert that a pass has left something alone.
type fixture struct {
	*Reconciler
	t         *testing.T
	cluster   *Cluster
	namespace string
	stopWeir  func()
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	t.Parallel()
	c := Shared.Shared(t)
	return startWeir(t, c, c.Namespace(t))
}

// startWeir starts a server that has the topic events.
func startWeir(t *testing.T, c *Cluster, namespace string) *fixture {
	t.Helper()
	s, err := server.Start(t.Context(), server.Options{DataDir: t.TempDir(), Listen: testport.Address(t)})
	Must(t, err)
	stop := sync.OnceFunc(func() { s.Close() })
	t.Cleanup(stop)
	f := &fixture{t: t, cluster: c, namespace: namespace, stopWeir: stop, Reconciler: &Reconciler{
		API: c.api, Namespaces: Namespaces{namespace: anyNamespace}, Log: slog.New(slog.DiscardHandler),
		Pipelines: weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL()),
		Topics:    weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL()),
		System:    weirv1connect.NewSystemServiceClient(http.DefaultClient, s.URL()),
	}}
	f.createTopic("events")
	return f
}

// view returns a script whose view, named after the pipeline, aggregates the topic events.
func view(name, aggregate string) string {
	return "CREATE TABLE events (k STRING, id BIGINT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');\n" +
		fmt.Sprintf("CREATE MATERIALIZED VIEW %s AS SELECT k, %s AS n FROM events GROUP BY k;", name, aggregate)
}

func (f *fixture) path(resource string) string {
	return "/apis/" + group + "/v1/namespaces/" + f.namespace + "/" + resource
}

// put creates or updates a Pipeline resource. Fields are further entries of its spec.
func (f *fixture) put(name, file string, fields ...string) {
	f.t.Helper()
	f.cluster.Apply(f.t, f.namespace, fmt.Sprintf("{apiVersion: %s/v1, kind: Pipeline, metadata: {name: %s}, spec: {file: %q, %s}}", group, name, file, strings.Join(fields, ", ")))
}

func (f *fixture) annotate(resource, key, value string) {
	f.t.Helper()
	f.cluster.patch(f.t, f.path(resource), fmt.Sprintf(`{"metadata": {"annotations": {%q: %q}}}`, key, value))
}

func (f *fixture) pass() {
	if _, err := f.reconcileAll(f.t.Context()); err != nil {
		f.t.Log(err)
	}
}

func (f *fixture) status(path string) status {
	f.t.Helper()
	var r resource
	f.cluster.Get(f.t, f.path(path), &r)
	return r.Status
}

// expect reconciles until a resource has a state, then checks that another pass keeps it, and checks the rest of the status.
func (f *fixture) expect(resource, state string, ready bool, message string) {
	f.t.Helper()
	var s status
	seen := 0
	defer func() {
		if f.t.Failed() {
			f.t.Logf("status of %s: %+v", resource, s)
		}
	}()
	Until(f.t, resource+" is "+state, func() bool {
		f.pass()
		if s = f.status(resource); strings.Replace(s.State, "asleep", "running", 1) != state {
			seen = -1
		}
		seen++
		return seen == 2
	})
	if (s.Conditions[0].Status == "True") != ready || !strings.Contains(s.Message, message) {
		f.t.Fatalf("expected ready = %v and the message %q", ready, message)
	}
}

// remove deletes a resource and reconciles until it is gone.
func (f *fixture) remove(resource string) {
	f.t.Helper()
	Must(f.t, f.cluster.api.do(f.t.Context(), http.MethodDelete, f.path(resource), "", nil, nil))
	Until(f.t, resource+" is gone", func() bool {
		f.pass()
		return !f.cluster.Get(f.t, f.path(resource), nil)
	})
}

// pipeline returns a pipeline of the default namespace, or nil.
func (f *fixture) pipeline(name string) *weirv1.Pipeline { return f.statusIn("", name).GetPipeline() }

func (f *fixture) statusIn(namespace, name string) *weirv1.PipelineStatus {
	f.t.Helper()
	r, err := f.Pipelines.GetPipeline(f.t.Context(), connect.NewRequest(&weirv1.GetPipelineRequest{Namespace: namespace, Name: name}))
	if connect.CodeOf(err) == connect.CodeNotFound {
		return nil
	}
	Must(f.t, err)
	return r.Msg.GetStatus()
}

// unchanged checks that a pipeline still exists with the same revision and desired state.
func (f *fixture) unchanged(before *weirv1.Pipeline) {
	f.t.Helper()
	if p := f.pipeline(before.GetName()); p.GetUid() != before.GetUid() || p.GetRevision() != before.GetRevision() || p.GetDesired() != before.GetDesired() {
		f.t.Fatalf("the pipeline was %v, and is now %v", before, p)
	}
}

// deploy applies a script as the CLI does.
func (f *fixture) deploy(name, file string) *weirv1.Pipeline {
	f.t.Helper()
	r, err := f.Pipelines.ApplyPipeline(f.t.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{File: string(frontend.Named([]byte(file), name)), AllowDroppedState: true}))
	Must(f.t, err)
	return r.Msg.GetPipeline()
}

func (f *fixture) stop(name string) {
	f.t.Helper()
	_, err := f.Pipelines.StopPipeline(f.t.Context(), connect.NewRequest(&weirv1.StopPipelineRequest{Name: name}))
	Must(f.t, err)
	Until(f.t, name+" has stopped", func() bool { return atRest(f.pipeline(name)) })
}

func (f *fixture) drop(name string) {
	f.t.Helper()
	f.stop(name)
	_, err := f.Pipelines.DeletePipeline(f.t.Context(), connect.NewRequest(&weirv1.DeletePipelineRequest{Name: name}))
	Must(f.t, err)
}

func (f *fixture) createTopic(name string) {
	f.t.Helper()
	_, err := f.Topics.CreateTopic(f.t.Context(), connect.NewRequest(&weirv1.CreateTopicRequest{Name: name, Partitions: 1}))
	Must(f.t, err)
}

// fill gives a pipeline state.
func (f *fixture) fill(name string) {
	f.t.Helper()
	_, err := f.Topics.Publish(f.t.Context(), connect.NewRequest(&weirv1.PublishRequest{Topic: "events", Records: []*weirv1.Record{{Value: []byte(`{"k": "a", "id": 1}`)}}}))
	Must(f.t, err)
	Until(f.t, name+" has a checkpoint", func() bool { return f.statusIn("", name).GetLastCheckpoint() != nil })
}
