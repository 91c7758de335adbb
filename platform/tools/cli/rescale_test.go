package cli

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func TestTheStatusNamesTheParallelismThatRunsAndThatOfTheFileWhereTheyDiffer(t *testing.T) {
	for want, p := range map[string]*weirv1.Pipeline{
		"4":              {Parallelism: 4, RunningParallelism: 4, FileParallelism: 4},
		"5, currently 2": {Parallelism: 5, RunningParallelism: 2, FileParallelism: 5},
		"5, currently 2 (rescaled; the file specifies 1)": {Parallelism: 5, RunningParallelism: 2, FileParallelism: 1},
		"3 (rescaled; the file specifies 2)":              {Parallelism: 3, FileParallelism: 2},
		"1 (autoscaling from 1 to 32)":                    {Parallelism: 1, FileParallelism: 1, Autoscaling: &weirv1.FollowedLoad{Min: 1, Max: 32}},
		"3, currently 1, since 2026-12-23 12:04:00Z: orders lag 40,000 records and map is busy 97 %": {Parallelism: 3, RunningParallelism: 1, FileParallelism: 3,
			Autoscaling: &weirv1.FollowedLoad{Min: 1, Max: 32, Since: timestamppb.New(time.Date(2026, 12, 23, 12, 4, 0, 0, time.UTC)), Cause: "orders lag 40,000 records and map is busy 97 %"}},
	} {
		if got := parallelismLine(p); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTheStepsOfARescaleAreNamed(t *testing.T) {
	running := func(state string, published bool) *weirv1.PipelineStatus {
		return &weirv1.PipelineStatus{Pipeline: &weirv1.Pipeline{State: state, Revision: 2, RunningRevision: 1}, LastCheckpoint: &weirv1.Checkpoint{Id: 7, Published: published}}
	}
	waits := running("stopping", true)
	waits.Warnings = []string{"waiting to start: needs 5 slots"}
	after := running("starting", true)
	after.Pipeline.RunningRevision = 2
	for want, s := range map[string]*weirv1.PipelineStatus{
		"final checkpoint": running("stopping", true), "publishing": running("stopping", false), "restoring state": after, "needs 5 slots": waits, "restarting": running("restarting", true),
	} {
		if got := rescaleStep(s, 2); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
