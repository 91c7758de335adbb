package server

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
)

// holdAt blocks the first goroutine that passes a failpoint. await returns when it has arrived.
func (e *editing) holdAt(name string) (await, release func()) {
	arrived, released := make(chan struct{}), make(chan struct{})
	release = sync.OnceFunc(func() { close(released) })
	e.t.Cleanup(release)
	e.t.Cleanup(failpoint.Arm(name, 1, func() error {
		close(arrived)
		<-released
		return nil
	}))
	return func() {
		select {
		case <-arrived:
		case <-e.ctx.Done():
			e.t.Fatalf("%s was not reached", name)
		}
	}, release
}

func (e *editing) setDesired(name, desired string) (err error) {
	if desired == "stopped" {
		_, err = e.pipelines.StopPipeline(e.ctx, connect.NewRequest(&weirv1.StopPipelineRequest{Name: name}))
	} else {
		_, err = e.pipelines.ResumePipeline(e.ctx, connect.NewRequest(&weirv1.ResumePipelineRequest{Name: name}))
	}
	return err
}

func (e *editing) describe(name string) *weirv1.Pipeline {
	e.t.Helper()
	r, err := e.pipelines.GetPipeline(e.ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: name}))
	if err != nil {
		e.t.Fatal(err)
	}
	return r.Msg.GetStatus().GetPipeline()
}

// startCutover backfills a stopped pipeline, and holds the cutover when it has stopped the backfill too.
func startCutover(t *testing.T) (e *editing, release func()) {
	e = startEditing(t, "events", "keyed")
	script := func(factor int) string {
		return editingSettings + e.sinkTables() + "CREATE TABLE events (k INT, n BIGINT) WITH ('connector' = 'topic', 'topic' = 'events');" +
			fmt.Sprintf("INSERT INTO keyed_topic SELECT k, COUNT(*), SUM(n * %d) FROM events GROUP BY k", factor)
	}
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script(2)}, nil)
	e.publish("events", 1, `{"k": 1, "n": 1}`)
	e.untilSink("keyed_topic", []string{"[1,1,2]"})
	if err := e.setDesired("p", "stopped"); err != nil {
		t.Fatal(err)
	}
	await, release := e.holdAt(failpoint.BackfillPaused)
	if _, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: script(3), Backfill: true})); err != nil {
		t.Fatal(err)
	}
	await()
	return e, release
}

func TestAStopOrResumeThatACutoverOvertakesAppliesToTheNewPipeline(t *testing.T) {
	for _, desired := range []string{"stopped", "running"} {
		t.Run(desired, func(t *testing.T) {
			e, cutOver := startCutover(t)
			successor, done := e.describe("p-next").GetUid(), make(chan error, 1)
			await, release := e.holdAt(failpoint.NameResolved)
			go func() { done <- e.setDesired("p", desired) }()
			await()
			for cutOver(); e.describe("p").GetUid() != successor; {
				time.Sleep(20 * time.Millisecond)
			}
			release()
			if err := <-done; err != nil || e.describe("p").GetDesired() != desired {
				t.Errorf("%v: %v", err, e.describe("p"))
			}
		})
	}
}

func TestAResumeDuringACutoverDoesNotDependOnTheLeader(t *testing.T) {
	e, release := startCutover(t)
	// The cutover is blocked, so the catalog is what a new leader would find.
	if err := e.setDesired("p", "running"); err != nil || e.describe("p-next").GetDesired() != "running" {
		t.Fatalf("%v: %v", err, e.describe("p-next"))
	}
	release()
	e.publish("events", 1, `{"k": 1, "n": 1}`)
	e.untilSink("keyed_topic", []string{"[1,2,6]"})
}
