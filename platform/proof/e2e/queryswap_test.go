package e2e

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
)

// leavesOut writes each number once, except for those whose last digit is its version.
func leavesOut(version, parallelism int) string {
	return fmt.Sprintf(`
CREATE TABLE numbers (id BIGINT) WITH ('connector' = 'topic', 'topic' = 'numbers', 'format' = 'json');
CREATE TABLE kept (id BIGINT, version INT, size DOUBLE) WITH ('connector' = 'topic', 'topic' = 'kept', 'format' = 'json');
CREATE FUNCTION far LANGUAGE WASM AS 'values#hypot';
INSERT INTO kept SELECT id, %[1]d, far(CAST(id AS DOUBLE), 0) FROM numbers WHERE MOD(id, 10) <> %[1]d;
SET 'pipeline.name' = 'leaves';
SET 'execution.checkpointing.interval' = '200 ms';
SET 'parallelism.default' = '%[2]d';`, version, parallelism)
}

// A query's conditions, its function's module and its parallelism change while rows arrive. The server is then killed
// during a hot swap to another script. Each row is processed once, by the script before or after the barrier.
func TestAQueryConditionIsHotSwapped(t *testing.T) {
	w := alone(t)
	root, err := Root()
	if err != nil {
		t.Fatal(err)
	}
	w.topic(t, "numbers", 1)
	w.topic(t, "kept", 1)
	push := func(version string) {
		t.Helper()
		w.pushVersion(t, "values", filepath.Join(root, "sdk", "c", "bench", "values.wasm"), "version", version)
	}
	push("0")
	w.mustWeir(t, leavesOut(1, 1), "pipeline", "apply", "-")
	attempt := w.state(t, "leaves", "running").Pipeline.Attempt

	numbers := 0
	publish := func() error {
		var rows strings.Builder
		for range 500 {
			fmt.Fprintf(&rows, `{"id":%d}`+"\n", numbers)
			numbers++
		}
		_, err := w.setup.Weir(within(t, patience), strings.NewReader(rows.String()), "topic", "publish", "numbers", "--file", "-")
		return err
	}
	stop, fed := make(chan struct{}), make(chan error)
	go func() {
		for {
			select {
			case <-stop:
				fed <- nil
				return
			default:
			}
			if err := publish(); err != nil {
				fed <- err
				return
			}
		}
	}()
	takes := func(revision uint64) {
		t.Helper()
		s := w.waitFor(t, "leaves", "to run the new text", runsCode(revision))
		if s.Pipeline.Attempt != attempt {
			t.Errorf("revision %d: attempt %d became %d: the tasks were stopped", revision, attempt, s.Pipeline.Attempt)
		}
		read := s.RecordsIn
		w.waitFor(t, "leaves", "to read on", func(s *weirv1.PipelineStatus) bool { return s.RecordsIn > read })
	}
	const runsOn, stops = "hot swap: tasks keep running", "parallelism changed from 1 to 2"
	if out := w.mustWeir(t, leavesOut(2, 1), "pipeline", "apply", "-"); !strings.Contains(out, runsOn) {
		t.Errorf("it does not say that %s:\n%s", runsOn, out)
	}
	takes(2)
	push("1")
	w.mustWeir(t, leavesOut(2, 1), "pipeline", "apply", "-")
	takes(3)
	if out := w.mustWeir(t, leavesOut(2, 2), "pipeline", "apply", "-"); !strings.Contains(out, stops) {
		t.Errorf("it does not say why tasks stop:\n%s", out)
	}
	attempt = w.waitFor(t, "leaves", "to have another width", runsCode(4)).Pipeline.Attempt
	w.mustWeir(t, leavesOut(3, 2), "pipeline", "apply", "-")
	takes(5)
	close(stop)
	if err := <-fed; err != nil {
		t.Fatal(err)
	}
	for i, place := range []string{failpoint.CheckpointCommit, failpoint.CommitNoticed} {
		last := w.state(t, "leaves", "running").LastCheckpoint.GetId()
		w.restartAt(t, Death{Place: place, Nth: 2})
		if err := publish(); err != nil {
			t.Fatal(err)
		}
		w.waitForOrDeath(t, "leaves", "to take a checkpoint", func(s *weirv1.PipelineStatus) bool { return s.LastCheckpoint.GetId() > last && s.LagRecords == 0 })
		_, _ = w.setup.Weir(within(t, patience), strings.NewReader(leavesOut(4+i, 2)), "pipeline", "apply", "-") // the server may be killed before it responds
		w.awaitDeath(t)
		w.restartAt(t, Death{})
		w.mustWeir(t, leavesOut(4+i, 2), "pipeline", "apply", "-")
		w.waitFor(t, "leaves", "to run the text after the death", runsCode(uint64(6+i)))
		if err := publish(); err != nil {
			t.Fatal(err)
		}
	}

	w.waitFor(t, "leaves", "to have read and shown all", func(s *weirv1.PipelineStatus) bool { return s.LagRecords == 0 && s.Pipeline.State == "running" })
	last := fmt.Sprintf(`{"id":%d,`, numbers-1) // it ends in 9
	eventually(t, last, func() string { return w.mustWeir(t, "", "topic", "read", "kept", "--from", "start", "--until-end") })
	next, version := 0, 1
	for line := range strings.Lines(w.mustWeir(t, "", "topic", "read", "kept", "--from", "start", "--until-end")) {
		var row struct {
			ID, Version int
			Size        float64
		}
		if err := json.Unmarshal([]byte(line), &row); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if row.ID < next || row.Version < version || row.ID%10 == row.Version || row.Size != float64(row.ID) {
			t.Fatalf("number %d came by version %d, after %d by %d, with %v", row.ID, row.Version, next-1, version, row.Size)
		}
		for ; next < row.ID; next++ {
			if next%10 != version && next%10 != row.Version {
				t.Fatalf("number %d is missing between versions %d and %d", next, version, row.Version)
			}
		}
		next, version = row.ID+1, row.Version
	}
	if next != numbers || version != 5 {
		t.Errorf("%d of %d numbers came, the last by version %d", next, numbers, version)
	}
}
