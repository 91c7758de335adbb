package kubernetes

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

const copyFile = "pipeline: copy\nsources:\n  in: {topic: events, format: json, columns: \"a:int64\"}\nsinks:\n  out: {topic: out, input: in, format: json}\n"

func TestAPipelineFollowsItsResource(t *testing.T) {
	f := newFixture(t)
	f.put("copy", copyFile)
	f.expect("pipelines/copy", stateRefused, false, "out")
	f.createTopic("out")
	f.expect("pipelines/copy", "running", true, "")
	f.put("other", copyFile)
	f.expect("pipelines/other", stateRefused, false, "use the same name for both")

	before := f.pipeline("copy")
	invalid := strings.Replace(copyFile, "a:int64", "a:nonsense", 1)
	f.put("copy", invalid)
	f.expect("pipelines/copy", stateRefused, false, "nonsense")
	f.retries = nil // as after a restart of the operator
	f.expect("pipelines/copy", stateRefused, false, "nonsense")
	f.unchanged(before)
	f.put("copy", invalid, "suspend: true")
	if f.expect("pipelines/copy", stateRefused, false, "nonsense"); f.pipeline("copy").GetDesired() != "stopped" {
		t.Error("an invalid file prevented suspend")
	}

	f.put("copy", strings.Replace(copyFile, "a:int64", "a:int64,b:utf8", 1), "deletionPolicy: Retain")
	f.expect("pipelines/copy", "running", true, "")
	after := f.pipeline("copy")
	if after.GetRevision() != before.GetRevision()+1 {
		t.Errorf("the revision changed from %d to %d", before.GetRevision(), after.GetRevision())
	}
	f.remove("pipelines/copy")
	f.unchanged(after)

	f.stopWeir()
	if f.expect("pipelines/other", stateUnknown, false, "cannot reach Weir"); f.status("pipelines/other").Conditions[0].Status != "Unknown" {
		t.Error("the Ready condition is not Unknown")
	}
}

func TestCommandsStayInEffectUntilTheResourceChanges(t *testing.T) {
	f := newFixture(t)
	f.put("counts", view("counts", "COUNT(*)"))
	f.expect("pipelines/counts", "running", true, "")
	f.stop("counts")
	f.expect("pipelines/counts", "stopped", false, "stopped outside Kubernetes")

	f.put("counts", view("counts", "COUNT(*)"), "suspend: true")
	f.expect("pipelines/counts", "stopped", true, "")
	_, err := f.Pipelines.ResumePipeline(t.Context(), connect.NewRequest(&weirv1.ResumePipelineRequest{Name: "counts"}))
	Must(t, err)
	f.expect("pipelines/counts", "running", false, "started outside Kubernetes")

	f.stop("counts")
	f.put("counts", view("counts", "COUNT(*)"))
	f.expect("pipelines/counts", "running", true, "")
}

func TestBackfillAndDroppedStateRequireTheirFields(t *testing.T) {
	f := newFixture(t)
	f.put("counts", view("counts", "COUNT(*)"))
	f.expect("pipelines/counts", "running", true, "")
	f.fill("counts")
	original := f.pipeline("counts")

	filtered := strings.Replace(view("counts", "MAX(id)"), "GROUP", "WHERE id > 0 GROUP", 1)
	f.put("counts", filtered)
	f.expect("pipelines/counts", stateRefused, false, "")
	f.put("counts", filtered, "backfill: true")
	f.expect("pipelines/counts", "running", true, "")
	rebuilt := f.pipeline("counts")
	if rebuilt.GetUid() == original.GetUid() {
		t.Fatal("the resource is ready before the cutover")
	}
	f.put("counts", filtered, "backfill: true", "allowDroppedState: true")
	f.expect("pipelines/counts", "running", true, "")
	f.unchanged(rebuilt)

	f.createTopic("out")
	stateless := strings.Replace(copyFile, "copy", "counts", 1)
	f.put("counts", stateless, "allowDroppedState: true")
	f.expect("pipelines/counts", "running", true, "")
	f.deploy("counts", filtered)
	f.fill("counts")
	f.put("counts", stateless+"# edited\n", "allowDroppedState: true")
	f.expect("pipelines/counts", stateRefused, false, "used by an earlier change")
	if f.remove("pipelines/counts"); f.pipeline("counts") != nil {
		t.Error("the resource lost its pipeline at the cutover")
	}
}

func TestAResourceKeepsAPipelineThatFollowsAChangedView(t *testing.T) {
	f := newFixture(t)
	f.put("counts", view("counts", "COUNT(*)"))
	f.expect("pipelines/counts", "running", true, "")
	f.put("most", "CREATE MATERIALIZED VIEW most AS SELECT MAX(n) AS n FROM counts")
	f.expect("pipelines/most", "running", true, "")
	f.fill("most")
	for _, sqlType := range []string{"DOUBLE", "INT"} { // the operator sees neither backfill
		reader := f.pipeline("most").GetUid()
		file := "SET 'pipeline.name' = 'counts';" + view("counts", "CAST(COUNT(*) AS "+sqlType+")")
		_, err := f.Pipelines.ApplyPipeline(t.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{File: file, Backfill: true}))
		Must(t, err)
		Until(t, "the reader is rebuilt", func() bool { return f.pipeline("most").GetUid() != reader })
	}
	f.expect("pipelines/most", "running", true, "")
	if f.remove("pipelines/most"); f.pipeline("most") != nil {
		t.Error("the resource has lost its pipeline")
	}
}

// failedRevisions reports every revision as rolled back.
type failedRevisions struct {
	weirv1connect.PipelineServiceClient
}

func (failedRevisions) ListRevisions(_ context.Context, r *connect.Request[weirv1.ListRevisionsRequest]) (*connect.Response[weirv1.ListRevisionsResponse], error) {
	return connect.NewResponse(&weirv1.ListRevisionsResponse{Revisions: []*weirv1.PipelineRevision{{Revision: r.Msg.GetRevision(), Failed: "division by zero"}}}), nil
}

func TestAResourceIsNotReadyWhileAnotherRevisionRuns(t *testing.T) {
	for state, c := range map[string]struct {
		own     ownership
		running uint64
	}{
		"running":     {ownership{Revision: 3}, 3},
		"updating":    {ownership{Revision: 3}, 2},
		"rolled-back": {ownership{Revision: 2}, 3},
		stateRefused:  {ownership{Revision: 3, Backfill: true}, 3},
	} {
		p := &weirv1.Pipeline{Desired: "running", State: "running", Revision: 3, RunningRevision: c.running}
		o, err := (&pipelineKind{api: failedRevisions{}}).describe(t.Context(), &task{resource: &resource{}, own: c.own, object: &object{pipeline: p}})
		if err != nil || o.state != state || o.ready != (state == "running") {
			t.Errorf("expected %s, got %+v, %v", state, o, err)
		}
	}
}

// unfinishedWork rejects the deletion of a pipeline unless the request accepts the loss.
type unfinishedWork struct {
	weirv1connect.PipelineServiceClient
}

func (u unfinishedWork) DeletePipeline(ctx context.Context, r *connect.Request[weirv1.DeletePipelineRequest]) (*connect.Response[weirv1.DeletePipelineResponse], error) {
	if !r.Msg.GetAcceptDataLoss() {
		return nil, connect.NewError(connect.CodeFailedPrecondition, errors.New("2 pending rows"))
	}
	return u.PipelineServiceClient.DeletePipeline(ctx, r)
}

func TestAPipelineWithUnfinishedWorkRunsUntilItIsDiscarded(t *testing.T) {
	f := newFixture(t)
	f.Pipelines = unfinishedWork{f.Pipelines}
	f.put("counts", view("counts", "COUNT(*)"))
	f.expect("pipelines/counts", "running", true, "")
	Must(t, f.cluster.api.do(t.Context(), http.MethodDelete, f.path("pipelines/counts"), "", nil, nil))
	f.expect("pipelines/counts", stateDeleting, false, "2 pending rows; wait, or set spec.deletionPolicy to Discard")
	if p := f.pipeline("counts"); p.GetDesired() != "running" {
		t.Errorf("the pipeline is %s", p.GetDesired())
	}
	f.cluster.patch(t, f.path("pipelines/counts"), `{"spec": {"deletionPolicy": "Discard"}}`)
	if f.remove("pipelines/counts"); f.pipeline("counts") != nil {
		t.Error("the pipeline was not deleted")
	}
}
