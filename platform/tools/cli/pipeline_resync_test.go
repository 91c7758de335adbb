package cli

import (
	"strings"
	"testing"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func TestAResyncWaitsForItsTablesAndTheirOutput(t *testing.T) {
	for name, c := range map[string]struct {
		table     *weirv1.TableStatus
		published uint64
		want      string
	}{
		"complete":    {&weirv1.TableStatus{Name: "t", Phase: "streaming", ResyncId: 7}, 2, "done"},
		"not started": {&weirv1.TableStatus{Name: "t", Phase: "stale", ResyncId: 6}, 2, "waiting"},
		"copying":     {&weirv1.TableStatus{Name: "t", Phase: "resyncing", ResyncId: 7}, 2, "waiting"},
		"unpublished": {&weirv1.TableStatus{Name: "t", Phase: "streaming", ResyncId: 7}, 1, "waiting"},
		"stale":       {&weirv1.TableStatus{Name: "t", Phase: "stale", ResyncId: 7}, 2, "still stale"},
		"unknown":     {&weirv1.TableStatus{Name: "other", Phase: "streaming"}, 2, "no such table"},
	} {
		c.table.Source = "s"
		w := &resyncWait{request: &weirv1.ResyncPipelineResponse{ResyncId: 7, Targets: []*weirv1.ResyncTarget{{Source: "s", Table: "t"}}}}
		status := &weirv1.PipelineStatus{
			Pipeline: &weirv1.Pipeline{State: "running"}, Operators: []*weirv1.OperatorStatus{{Operator: "s"}},
			Tables: []*weirv1.TableStatus{c.table}, LastCheckpoint: &weirv1.Checkpoint{Id: 2}, PublishedCheckpoint: c.published,
		}
		got := "waiting"
		for second := range int64(10) {
			if done, err := w.update(status, time.Unix(second, 0)); err != nil {
				got = err.Error()
			} else if done {
				got = "done"
			}
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
