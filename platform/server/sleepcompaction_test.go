package server

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// The test is not parallel, because it arms a failpoint.
func TestOnlyAWorkingCompactionKeepsAPipelineAwake(t *testing.T) {
	r := startShadowRig(t, Options{}, "events")
	var started atomic.Bool
	outage := make(chan struct{})
	var hangThenFail func() error
	hangThenFail = func() error {
		started.Store(true)
		select {
		case <-outage:
		case <-t.Context().Done():
			return failpoint.ErrInjected
		}
		failpoint.Arm(failpoint.MergeWritten, 1, hangThenFail)
		return failpoint.ErrInjected
	}
	disarm := failpoint.Arm(failpoint.MergeWritten, 1, hangThenFail)
	t.Cleanup(disarm)
	r.must(r.server.controller().services.pipelines.Deploy.Apply(r.ctx, &weirv1.ApplyPipelineRequest{File: `SET 'pipeline.name' = 'p'; SET 'pipeline.sleep' = '1 s';
		CREATE TABLE events (k INT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
		CREATE MATERIALIZED VIEW counts AS SELECT k, COUNT(*) AS n FROM events GROUP BY k`}))
	eventually(t, "a compaction starts", func() bool {
		r.send("events", 50, func(i int) string { return fmt.Sprintf(`{"k":%d}`, i) })
		return started.Load()
	})
	state := func() (state catalog.JobState) {
		for p := range r.server.controller().raft.View().Pipelines("") {
			state = p.Job.State
		}
		return state
	}
	for start := time.Now(); time.Since(start) < 5*time.Second; pause(start) { // an idle pipeline sleeps after about 3 s
		if now := state(); now != catalog.JobRunning {
			t.Fatalf("the job is %v after %s of a compaction", now, time.Since(start))
		}
	}
	close(outage)
	eventually(t, "the pipeline sleeps although its compaction fails", func() bool { return state() == catalog.JobDormant })
}
