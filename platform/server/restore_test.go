package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/service/views"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const restorable = `SET 'pipeline.name' = 'sums'; SET 'execution.checkpointing.savepoint-interval' = '1 h';
CREATE TABLE numbers (n BIGINT) WITH ('connector' = 'topic', 'topic' = 'numbers', 'format' = 'json');
CREATE TABLE copies (n BIGINT) WITH ('connector' = 'topic', 'topic' = 'copies');
CREATE MATERIALIZED VIEW total AS SELECT SUM(n) AS s FROM numbers;
INSERT INTO copies SELECT n FROM numbers;`

func TestAPipelineIsRestoredToAScheduledSavepoint(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	s, err := launch(ctx, Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", LogBytes: 1 << 30})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	await := func(done func() bool) {
		t.Helper()
		for !done() {
			check(nil, ctx.Err())
			time.Sleep(20 * time.Millisecond)
		}
	}
	topics := weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL())
	pipelines := weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL())
	savepoints := weirv1connect.NewSavepointServiceClient(http.DefaultClient, s.URL())
	var at *timestamppb.Timestamp
	restore := func(r *weirv1.RestorePipelineRequest) (*weirv1.RestorePipelineResponse, error) {
		r.Pipeline, r.At = "sums", cmp.Or(at, timestamppb.Now())
		out, err := savepoints.RestorePipeline(ctx, connect.NewRequest(r))
		if err != nil {
			return nil, err
		}
		return out.Msg, nil
	}
	publish := func(n int) {
		t.Helper()
		check(topics.Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: "numbers", Records: []*weirv1.Record{{Value: fmt.Appendf(nil, `{"n":%d}`, n)}}})))
	}
	for _, name := range []string{"numbers", "copies"} {
		check(topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: name, Partitions: 2})))
	}
	check(pipelines.ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: restorable})))
	await(func() bool {
		r, err := restore(&weirv1.RestorePipelineRequest{DryRun: true})
		return err == nil && r.GetSavepoint().GetScheduled()
	})
	publish(3)
	publish(4)
	until(ctx, t, s.URL(), "SELECT s FROM total", []string{"[7]"})

	plan, err := restore(&weirv1.RestorePipelineRequest{DryRun: true})
	check(nil, err)
	effects := map[weirv1.RestoredSink_Effect][]string{}
	for _, sink := range plan.GetSinks() {
		effects[sink.GetEffect()] = append(effects[sink.GetEffect()], sink.GetEndpoint())
	}
	copies := func(endpoint string) bool { return strings.HasSuffix(endpoint, "copies") }
	if !slices.ContainsFunc(effects[weirv1.RestoredSink_EFFECT_DUPLICATES], copies) || len(effects[weirv1.RestoredSink_EFFECT_OVERWRITTEN]) != 1 ||
		len(effects[weirv1.RestoredSink_EFFECT_DUPLICATES]) != 1 || plan.GetSources()[0].GetAvailability() != weirv1.RestoredSource_AVAILABILITY_AVAILABLE {
		t.Fatalf("effects: %v", plan)
	}
	if _, err := restore(&weirv1.RestorePipelineRequest{}); err == nil || !strings.Contains(err.Error(), "would receive duplicate output") {
		t.Fatalf("without accepting duplicates: %v", err)
	}
	check(pipelines.StopPipeline(ctx, connect.NewRequest(&weirv1.StopPipelineRequest{Name: "sums"})))
	at = plan.GetSavepoint().GetCreated()
	await(func() bool {
		plan, err = restore(&weirv1.RestorePipelineRequest{AllowDuplicates: true})
		return err == nil
	})
	if label := plan.GetPrevious().GetLabel(); label != "before restore" {
		t.Errorf("the previous state has the label %q", label)
	}
	publish(10)
	until(ctx, t, s.URL(), "SELECT s FROM total", []string{"[17]"})
	until(ctx, t, s.URL(), "SELECT n FROM copies", []string{"[3]", "[3]", "[4]", "[4]", "[10]"})

	check(topics.UpdateTopic(ctx, connect.NewRequest(&weirv1.UpdateTopicRequest{Name: "numbers", MaxAgeMs: new(uint64(1000))})))
	await(func() bool {
		_, err := restore(&weirv1.RestorePipelineRequest{AllowDuplicates: true})
		return err != nil && strings.Contains(err.Error(), "no longer retains all the records")
	})
}

func TestARestoredPipelineServesItsViewAndDoesNotRepeatBufferedRows(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	s, err := launch(ctx, Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", LogBytes: 1 << 30})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	topics := weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL())
	pipelines := weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL())
	savepoints := weirv1connect.NewSavepointServiceClient(http.DefaultClient, s.URL())
	publish := func(n int, sum string) {
		check(topics.Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: "numbers", Records: []*weirv1.Record{{Value: fmt.Appendf(nil, `{"n":%d}`, n)}}})))
		until(ctx, t, s.URL(), "SELECT s FROM total", []string{sum})
	}
	out := t.TempDir()
	script := `SET 'pipeline.name' = 'sums'; SET 'pipeline.sleep' = 'never';
CREATE TABLE numbers (n BIGINT) WITH ('connector' = 'topic', 'topic' = 'numbers', 'format' = 'json');
CREATE TABLE copies (n BIGINT) WITH ('connector' = 'filesystem', 'path' = '` + out + `/', 'format' = 'json', 'sink.rolling-policy.rollover-interval' = '1 h');
CREATE MATERIALIZED VIEW total AS SELECT SUM(n) AS s FROM numbers;
INSERT INTO copies SELECT n FROM numbers;`
	check(topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: "numbers", Partitions: 1})))
	check(pipelines.ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: script})))
	publish(3, "[3]")
	saved, err := savepoints.CreateSavepoint(ctx, connect.NewRequest(&weirv1.CreateSavepointRequest{Pipeline: "sums"}))
	check(nil, err)
	publish(4, "[7]")
	if files, _ := filepath.Glob(filepath.Join(out, "*.json*")); len(files) != 1 {
		t.Fatalf("got the files %v, want one with the row before the savepoint", files)
	}

	// The restored pipeline remains stopped, so it has no checkpoint.
	check(pipelines.StopPipeline(ctx, connect.NewRequest(&weirv1.StopPipelineRequest{Name: "sums"})))
	p, _ := s.controller().raft.View().PipelineNamed("default", "sums")
	from := catalog.StartFrom{Savepoint: saved.Msg.GetSavepoint().GetId(), AllowDuplicates: true}
	for {
		if _, err := s.controller().raft.Propose(ctx, &catalog.SetDesired{UID: p.UID, Desired: catalog.DesiredStopped, From: from}); err == nil {
			break
		}
		check(nil, ctx.Err())
		time.Sleep(20 * time.Millisecond)
	}
	until(ctx, t, s.URL(), "SELECT s FROM total", []string{"[3]"})
	check(nil, s.controller().services.views.Read(ctx, "default", "total", func(v *views.Version) error {
		if v.Empty {
			return errors.New("lookups and subscriptions see an empty view")
		}
		return nil
	}))
	check(pipelines.ResumePipeline(ctx, connect.NewRequest(&weirv1.ResumePipelineRequest{Name: "sums"})))
	publish(10, "[17]")
}

func TestARestoreThatCannotSaveTheCurrentStateRequiresConsent(t *testing.T) {
	t.Parallel()
	blobs := t.TempDir()
	o := Options{BlobURL: "file://" + blobs}
	a, uid := startProduction(t, o)
	a.run(0, "pipeline resume counts")
	a.publish(`{"k":"c"}`)
	a.await("SELECT n FROM totals", "[[3]]")
	a.run(0, "pipeline stop counts")
	manifest := controller.ManifestName(uid, *a.job("counts").Last)
	a.stop()
	a.check(os.Remove(filepath.Join(blobs, manifest)))

	a = startWithStore(t, a.dir, o)
	before := a.job("counts").Last.ID
	expectFailure(t, a.URL(), "would discard the current state", "pipeline", "restore", "counts", "--at", "now", "--yes")
	if last := a.job("counts").Last; last == nil || last.ID != before {
		t.Errorf("the rejected restore has replaced checkpoint %d with %v", before, last)
	}
	if out := a.run(0, "pipeline restore counts --at now --yes --allow-data-loss"); !strings.Contains(out, "discarded without a savepoint") {
		t.Errorf("the restore prints %q", out)
	}
	a.await("SELECT n FROM totals", "[[3]]")
}
