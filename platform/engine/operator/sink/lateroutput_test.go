package sink

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// expectLaterOutput checks that the job has failed, and that the destination still ends with checkpoint 2.
func (j *markedJob) expectLaterOutput() {
	j.t.Helper()
	time.Sleep(time.Minute)
	synctest.Wait()
	j.mu.Lock()
	defer j.mu.Unlock()
	if later, ok := errors.AsType[*LaterOutputError](j.failed); !ok || later.Found != 2 {
		j.t.Fatalf("the job failed with %v, want the later output of checkpoint 2", j.failed)
	}
	j.table.edit(func() {
		if found := j.table.marks[j.tasks[0].writerID()]; found != 2 {
			j.t.Fatalf("checkpoint %d was published", found)
		}
	})
}

// In each case, the destination contains checkpoint 2, but the job's last checkpoint is 1. A new leader skips IDs.
var laterOutputCases = map[string]func(j *markedJob){
	"at the start": func(j *markedJob) {
		j.restart(1, true)
		j.expectLaterOutput()
	},
	"from before the first checkpoint": func(j *markedJob) {
		j.checkpoint, j.items = 0, nil
		j.restart(1, true)
		j.checkpoint = 100
		j.publish(0)
		j.expectLaterOutput()
	},
	"after checkpoints and restarts during an outage": func(j *markedJob) {
		j.table.edit(func() { j.table.down = true })
		j.restart(1, true)
		j.checkpoint = 100
		j.publish(0)
		j.restart(1, false)
		j.expectRunning()
		j.table.edit(func() { j.table.down = false })
		j.expectLaterOutput()
	},
	"unless the user has accepted it": func(j *markedJob) {
		j.mayRepeat = true
		j.restart(1, true)
		j.checkpoint, j.mayRepeat = 100, false
		j.publish()
		j.restart(1, true)
		j.publish(0)
		j.expectRunning()
	},
}

func TestOutputOfALostCheckpointStopsTheJob(t *testing.T) {
	for name, run := range laterOutputCases {
		for variant, config := range map[string]string{"alone": "{}", "in a commit group": `{"commit_group":"g"}`} {
			t.Run(name+"/"+variant, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					j := &markedJob{t: t, table: newMarkedTable(), config: config}
					defer j.stop()
					j.restart(1, true)
					j.publish(0)
					copied := j.items
					j.publish(0)
					j.stop()
					j.checkpoint, j.items = 1, copied
					run(j)
				})
			})
		}
	}
}
