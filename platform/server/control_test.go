package server

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func (a *application) job(name string) catalog.Job {
	p, _ := a.controller().raft.View().PipelineNamed("default", name)
	return p.Job
}

// The sink's endpoint never answers, so no final checkpoint can complete before its timeout of ten minutes.
func TestForceDoesNotWaitForAFinalCheckpoint(t *testing.T) {
	t.Parallel()
	var hang atomic.Bool
	var hanging atomic.Int32
	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if hang.Load() {
			hanging.Add(1)
			for hang.Load() && r.Context().Err() == nil {
				time.Sleep(10 * time.Millisecond)
			}
		}
	}))
	defer endpoint.Close()
	defer hang.Store(false)
	a := startApplication(t)
	a.apply("counts", "SET 'execution.checkpointing.timeout' = '10 min';"+countView+
		"CREATE TABLE hook (k STRING) WITH ('connector' = 'http', 'url' = '"+endpoint.URL+"', 'wait_for_checkpoint' = 'false'); INSERT INTO hook SELECT k FROM events;", false)
	for i, command := range []string{"stop counts", "rescale counts --parallelism 3", "delete counts"} {
		before := hanging.Load()
		hang.Store(true)
		a.publish(`{"k":"a"}`)
		eventually(t, "the sink hangs", func() bool { return hanging.Load() > before })
		out := a.run(0, "pipeline "+command+" --force")
		if i == 0 && !strings.Contains(out, "the stop was forced") {
			t.Errorf("the stop does not report the missing checkpoint: %s", out)
		}
		if hang.Store(false); i < 2 {
			a.run(0, "pipeline resume counts")
			a.await("SELECT n FROM totals", []string{"[[1]]", "[[2]]"}[i])
		}
	}
}

func TestABackfillRebuildsAPipelineWhoseCheckpointIsLost(t *testing.T) {
	t.Parallel()
	const table = "SET 'pipeline.name' = 'counts'; CREATE TABLE events (k STRING) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');"
	const copies = "CREATE TABLE copies (k STRING) WITH ('connector' = 'topic', 'topic' = 'copies', 'format' = 'json');"
	for name, statements := range map[string]string{"view": countView, "view and topic": countView + copies + "INSERT INTO copies SELECT k FROM events;"} {
		t.Run(name, func(t *testing.T) {
			a := startWithStore(t, t.TempDir(), Options{})
			a.run(0, "topic create events")
			a.run(0, "topic create copies")
			apply := func(backfill, consent bool) error {
				_, err := weirv1connect.NewPipelineServiceClient(http.DefaultClient, a.URL()).ApplyPipeline(a.ctx,
					connect.NewRequest(&weirv1.ApplyPipelineRequest{File: table + statements, Backfill: backfill, AllowDroppedState: consent}))
				return err
			}
			a.check(apply(false, false))
			a.publish(`{"k":"a"}`, `{"k":"b"}`)
			a.await("SELECT n FROM totals", "[[2]]")
			a.run(0, "savepoint create counts")
			p, _ := a.controller().raft.View().PipelineNamed("default", "counts")
			lost := a.objectsOf(p.UID)
			a.stop()
			for _, name := range lost {
				os.Truncate(filepath.Join(a.dir, "blobs", name), 0)
			}
			a = startWithStore(t, a.dir, Options{})
			eventually(t, "the pipeline fails", func() bool { return a.job("counts").State == catalog.JobFailed })
			if out := a.run(1, "doctor"); !strings.Contains(out, "savepoint s1 of pipeline") || !strings.Contains(out, "--backfill") {
				t.Errorf("doctor does not report the savepoint, or does not name the repair:\n%s", out)
			}
			if err := apply(true, false); err == nil || !strings.Contains(err.Error(), "checkpoint is lost") {
				t.Errorf("without consent: %v", err)
			}
			a.check(apply(true, true))
			a.publish(`{"k":"c"}`)
			a.await("SELECT n FROM totals", "[[3]]")
			if statements != countView {
				a.await(copies+"SELECT COUNT(*) FROM copies", "[[3]]")
			}
		})
	}
}
