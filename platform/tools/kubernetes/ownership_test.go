package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

func TestAResourceLeavesAForeignPipelineAlone(t *testing.T) {
	f := newFixture(t)
	foreign := f.deploy("counts", view("counts", "COUNT(*)"))
	for _, c := range []struct {
		file, field, state string
		ready              bool
	}{
		{"INSERT INTO nowhere SELECT * FROM nothing;", "", stateConflict, false},
		{view("counts", "MAX(id)"), "allowDroppedState: true", stateConflict, false},
		{view("counts", "COUNT(*)"), "", "running", true},
		{view("counts", "COUNT(*)"), "suspend: true", "running", false},
	} {
		f.put("counts", c.file, c.field)
		f.expect("pipelines/counts", c.state, c.ready, adoptAnnotation+"="+foreign.GetUid())
		f.remove("pipelines/counts")
		f.unchanged(foreign)
	}

	f.put("counts", view("counts", "COUNT(*)"), "suspend: true")
	f.pass()
	f.annotate("pipelines/counts", adoptAnnotation, foreign.GetUid())
	f.expect("pipelines/counts", "stopped", true, "")
	if f.remove("pipelines/counts"); f.pipeline("counts") != nil {
		t.Error("the adopted pipeline was not deleted")
	}
}

func TestOwnershipEndsWithThePipeline(t *testing.T) {
	f := newFixture(t)
	f.put("counts", view("counts", "COUNT(*)"))
	f.expect("pipelines/counts", "running", true, "")
	f.drop("counts")
	f.expect("pipelines/counts", stateMissing, false, "deleted outside Kubernetes")
	foreign := f.deploy("counts", view("counts", "COUNT(*)"))
	f.put("counts", view("counts", "MAX(id)"))
	f.expect("pipelines/counts", stateConflict, false, "does not belong")
	f.remove("pipelines/counts")
	f.unchanged(foreign)
}

func TestACopyOfAResourceDoesNotOwnThePipeline(t *testing.T) {
	f := newFixture(t)
	f.put("counts", view("counts", "COUNT(*)"))
	f.expect("pipelines/counts", "running", true, "")
	original, other := f.pipeline("counts"), *f
	other.namespace = f.namespace + "-copy"
	f.cluster.Apply(t, "", "{apiVersion: v1, kind: Namespace, metadata: {name: "+other.namespace+"}}")
	f.Namespaces[other.namespace] = anyNamespace
	other.put("counts", view("counts", "MAX(id)"))
	other.annotate("pipelines/counts", ownerAnnotation, f.status("pipelines/counts").Owner)
	other.expect("pipelines/counts", stateConflict, false, "in namespace "+f.namespace)
	other.remove("pipelines/counts")
	f.unchanged(original)

	// kubectl replace removes the annotations and the finalizer.
	f.cluster.patch(t, f.path("pipelines/counts"), `{"metadata": {"annotations": null, "finalizers": null}, "spec": {"suspend": true}}`)
	f.expect("pipelines/counts", "stopped", true, "")
}

// lostResponse applies a pipeline and then fails, as if the operator had been killed.
type lostResponse struct {
	weirv1connect.PipelineServiceClient
}

func (l lostResponse) ApplyPipeline(ctx context.Context, r *connect.Request[weirv1.ApplyPipelineRequest]) (*connect.Response[weirv1.ApplyPipelineResponse], error) {
	_, err := l.PipelineServiceClient.ApplyPipeline(ctx, r)
	return nil, errors.Join(err, errors.New("connection reset"))
}

func TestAPipelineIsOwnedAlthoughTheResponseWasLost(t *testing.T) {
	f := newFixture(t)
	f.Pipelines = lostResponse{f.Pipelines}
	f.put("counts", view("counts", "COUNT(*)"))
	f.expect("pipelines/counts", "running", true, "")
	if f.remove("pipelines/counts"); f.pipeline("counts") != nil {
		t.Error("the pipeline was not deleted")
	}
}

// predate gives a resource the finalizer and status that the operator of 9edf33cb wrote, whatever it had applied.
func (f *fixture) predate(name string, generation int) {
	f.cluster.patch(f.t, f.path("pipelines/"+name), `{"metadata": {"finalizers": ["`+finalizer+`"]}}`)
	f.cluster.patch(f.t, f.path("pipelines/"+name)+"/status", fmt.Sprintf(`{"status": {"observedGeneration": %d, "state": "running", "message": ""}}`, generation))
}

func TestResourcesOfEarlierOperatorsAreAdoptedOnlyWithEvidence(t *testing.T) {
	f := newFixture(t)
	pipelines := map[string]*weirv1.Pipeline{}
	for _, name := range []string{"applied", "hotfixed", "mistyped"} {
		f.put(name, view(name, "COUNT(*)"))
		pipelines[name] = f.deploy(name, view(name, "COUNT(*)"))
		f.predate(name, 1)
	}
	pipelines["hotfixed"] = f.deploy("hotfixed", view("hotfixed", "MAX(id)"))
	f.put("mistyped", view("mistyped", "SUM(missing)"))
	f.predate("mistyped", 2)
	pipelines["foreign"] = f.deploy("foreign", view("others", "COUNT(*)"))
	f.put("foreign", "INSERT INTO nowhere SELECT * FROM nothing;")
	f.predate("foreign", 1)
	f.put("elsewhere", view("elsewhere", "COUNT(*)"))
	f.predate("elsewhere", 1)

	f.expect("pipelines/applied", "running", true, "")
	f.expect("pipelines/hotfixed", "running", true, "")
	f.expect("pipelines/mistyped", stateRefused, false, "missing")
	f.expect("pipelines/foreign", stateConflict, false, "does not belong")
	if f.pipeline("elsewhere") != nil || f.status("pipelines/elsewhere").Owner != "" {
		t.Error("the operator claimed a resource that runs in another Weir cluster")
	}
	for name, p := range pipelines {
		f.unchanged(p)
		if f.remove("pipelines/" + name); (f.pipeline(name) != nil) != (name == "foreign") {
			t.Errorf("after deleting the resource %s, the pipeline is %v", name, f.pipeline(name))
		}
	}
}

func TestOneOfTwoReleasesDeploysAResource(t *testing.T) {
	production := newFixture(t)
	staging := startWeir(t, production.cluster, production.namespace)
	production.Instance, staging.Instance = "production", "staging"
	for _, name := range []string{"claimed", "chosen"} {
		production.put(name, view(name, "COUNT(*)"))
	}
	production.annotate("pipelines/chosen", instanceAnnotation, "staging")
	production.expect("pipelines/claimed", "running", true, "")
	staging.expect("pipelines/chosen", "running", true, "")
	if production.pipeline("chosen") != nil || staging.pipeline("claimed") != nil {
		t.Error("both releases deployed a resource")
	}

	// A restored backup has the same pipelines with other UIDs.
	production.Instance, staging.Instance = "lost", "production"
	restored := staging.deploy("claimed", view("claimed", "COUNT(*)"))
	staging.pass()
	staging.unchanged(restored)
	if staging.remove("pipelines/claimed"); staging.pipeline("claimed") != nil || production.pipeline("claimed") == nil {
		t.Error("the resource did not delete exactly the restored pipeline")
	}
}

func TestTheNamespaceMappingConfinesResources(t *testing.T) {
	f := newFixture(t)
	_, err := f.System.CreateNamespace(t.Context(), connect.NewRequest(&weirv1.CreateNamespaceRequest{Name: "team"}))
	Must(t, err)
	const counter = "CREATE TABLE t (n INT) WITH ('connector' = 'datagen', 'rows-per-second' = '1'); CREATE MATERIALIZED VIEW v AS SELECT COUNT(*) AS n FROM t"
	f.put("counter", counter)
	f.Namespaces = Namespaces{"another": "team"}
	if f.pass(); f.status("pipelines/counter").State != "" {
		t.Fatal("a resource outside the mapping was reconciled")
	}

	f.Namespaces = Namespaces{f.namespace: "team"}
	if f.expect("pipelines/counter", "running", true, ""); f.statusIn("team", "counter") == nil {
		t.Fatal("the pipeline is not in the mapped namespace")
	}
	f.put("field", counter, "namespace: other")
	f.put("file", "pipeline: file\nnamespace: other\nsources: {in: {topic: events, format: json, columns: \"a:int64\"}}\nsinks: {out: {topic: events, input: in, format: json}}\n")
	f.expect("pipelines/field", stateRefused, false, "can only use Weir namespace team")
	f.expect("pipelines/file", stateRefused, false, "can only use Weir namespace team")

	f.Namespaces = Namespaces{f.namespace: "default"}
	if f.expect("pipelines/counter", stateRefused, false, "cannot move"); f.pipeline("counter") != nil {
		t.Error("a change of the mapping started a second pipeline")
	}
}
