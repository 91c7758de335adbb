package server

import (
	"fmt"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
)

func TestABackfillFromStoredRowsDoesNotReplaceAPipelineThatHasContinued(t *testing.T) {
	e, alter, script := groupedCDC(t)
	resume := func() {
		if _, err := e.pipelines.ResumePipeline(e.ctx, connect.NewRequest(&weirv1.ResumePipelineRequest{Name: "p"})); err != nil {
			t.Fatal(err)
		}
	}
	e.stop("p")
	alter("ALTER TABLE $t RENAME v TO w")
	resume()
	e.untilStatus("p", func(p *weirv1.Pipeline) bool { return p.GetState() == "failed" })
	await, release := e.holdAt(failpoint.BackfillPaused)
	if _, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: script("w", "INT"), Backfill: true})); err != nil {
		t.Fatal(err)
	}
	await()
	alter("ALTER TABLE $t ADD v INT DEFAULT 2; DELETE FROM $t WHERE id = 1")
	resume()
	e.untilSink("database_table", []string{"[2,2,1]"})
	release()
	eventually(t, "the backfill reports that it is outdated", func() bool {
		got, err := e.pipelines.GetPipeline(e.ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: "p-next"}))
		return err == nil && strings.Contains(fmt.Sprint(got.Msg.GetStatus().GetWarnings()), "cannot complete")
	})
}
