package server

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestStateAboveAPipelinesMemoryLimitMovesToDiskAndSurvivesARestart(t *testing.T) {
	t.Parallel()
	controller := launchForTest(t, Options{Roles: []Role{RoleController, RoleGateway}})
	worker := launchForTest(t, Options{Roles: []Role{RoleWorker}, Join: []string{controller.URL()}, WorkerID: "w1"})
	run := func(args ...string) string {
		t.Helper()
		stdout, stderr, exit := weir(t, controller.URL(), args...)
		if exit != 0 && args[0] != "doctor" {
			t.Fatalf("%v: %s", args, stderr)
		}
		return stdout
	}
	run("namespace", "limit", "default", "--pipeline-memory", "32MiB")
	run("topic", "create", "ranges")
	// Each record counts 10 keys of 2,000 bytes, so 1,500 records make 30 MB of state.
	file, records := filepath.Join(t.TempDir(), "counts.sql"), filepath.Join(t.TempDir(), "records.jsonl")
	script := `SET 'pipeline.sleep' = 'never';
		CREATE TABLE ranges (n BIGINT) WITH ('connector' = 'topic', 'topic' = 'ranges', 'format' = 'json');
		CREATE MATERIALIZED VIEW totals AS SELECT COUNT(*) AS distinct_keys, SUM(c * c) AS squares FROM (SELECT COUNT(*) AS c
		FROM ranges, UNNEST(ARRAY[0, 1, 2, 3, 4, 5, 6, 7, 8, 9]) AS u(i) GROUP BY RPAD(CAST(n * 10 + i AS STRING), 2000, '-'));`
	if err := errors.Join(os.WriteFile(file, []byte(script), 0o600), os.WriteFile(records, []byte(numberedRecords(1500)), 0o600)); err != nil {
		t.Fatal(err)
	}
	run("pipeline", "apply", file)
	publish := func(want string) {
		t.Helper()
		run("topic", "publish", "ranges", "--file", records)
		eventually(t, "the view has "+want, func() bool {
			rows, _ := asked(t.Context(), t, controller.URL(), "SELECT * FROM totals")
			return slices.Equal(rows, []string{want})
		})
	}
	publish("[15000,15000]")
	eventually(t, "the status shows state on disk", func() bool {
		status := run("pipeline", "status", "counts")
		return strings.Contains(status, " of 32 MiB; ") && strings.Contains(status, "of state on disk")
	})
	response, err := http.Get(worker.URL() + "/metrics") //nolint:noctx // a local test server
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if text, _ := io.ReadAll(response.Body); !strings.Contains(string(text), `weir_pipeline_memory_limit_bytes{namespace="default",pipeline="counts"} 3.3554432e+07`) {
		t.Error("the metrics do not have the pipeline's limit")
	}
	if report := run("doctor"); !strings.Contains(report, "of its budget") {
		t.Errorf("doctor does not report the budget:\n%s", report)
	}
	run("pipeline", "stop", "counts")
	run("pipeline", "resume", "counts")
	publish("[15000,60000]")
}

func numberedRecords(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "{\"n\":%d}\n", i)
	}
	return b.String()
}
