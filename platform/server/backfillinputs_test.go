package server

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// The edit adds two sources to append-only sinks, and a view that starts a backfill.
func TestABackfillDeliversTheExistingRowsOfANewSource(t *testing.T) {
	t.Parallel()
	for _, explicit := range []bool{false, true} {
		e := startEditing(t, "accounts", "others", "appended")
		files := fileSource(e, false)
		files.write(account{200, 0})
		e.publish("accounts", 1, `{"id":1}`)
		e.publish("others", 100, `{"id":100,"ts":"2020-01-01 01:30:00"}`)
		e.publish("others", 100, `{"id":101,"ts":"2020-01-01 02:30:00"}`)
		added := fmt.Sprintf("CREATE TABLE added (id INT) WITH ('connector' = 'sqlite', 'path' = '%s', 'table' = 'added');", filepath.Join(e.dir, "added.db"))
		script := editingSettings + topicAccounts + e.sinkTables() + added + "CREATE TABLE files (id INT) WITH (" + files.options + `);
CREATE TABLE others (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'others', 'scan.watermark.idle-timeout' = '200 ms');
CREATE VIEW merged AS SELECT * FROM others; INSERT INTO appended SELECT id FROM accounts`
		e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
		e.untilSink("appended", []string{"[1]"})
		script += ` UNION ALL SELECT id FROM others; INSERT INTO added SELECT id FROM files UNION ALL SELECT SUM(id)` + hourlyWindows + `;
CREATE MATERIALIZED VIEW n AS SELECT COUNT(*) AS n FROM (SELECT id FROM accounts UNION ALL SELECT id FROM others);`
		e.mustApply(&weirv1.ApplyPipelineRequest{File: script, Backfill: explicit}, nil)
		e.publish("others", 100, `{"id":102,"ts":"2020-01-01 03:30:00"}`)
		e.until("SELECT * FROM n", []string{"[4]"})
		e.untilSink("appended", []string{"[1]", "[100]", "[101]", "[102]"})
		e.untilTable(added, "added", []string{"[100]", "[101]", "[200]"})
	}
}

// The original pipeline drops a row as late, because its input was idle. The backfill includes that row.
func TestABackfillWritesRecoveredLateRowsToAKeyedSink(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events", "quiet")
	script := editingSettings + e.sinkTables() + `SET 'table.exec.source.idle-timeout' = '200 ms';
CREATE TABLE events (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'events');
CREATE TABLE quiet (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'quiet');
CREATE VIEW merged AS SELECT * FROM events UNION ALL SELECT * FROM quiet;
CREATE MATERIALIZED VIEW seen AS SELECT id FROM quiet;
INSERT INTO database_table SELECT CAST(HOUR(window_start) AS INT), COUNT(*), SUM(id)` + hourlyWindows + ";"
	e.publish("events", 0, `{"id":1,"ts":"2020-01-01 01:30:00"}`)
	e.publish("events", 0, `{"id":2,"ts":"2020-01-01 02:30:00"}`)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.untilSink("database_table", []string{"[1,1,1]"})
	e.publish("quiet", 0, `{"id":10,"ts":"2020-01-01 01:40:00"}`)
	e.until("SELECT * FROM seen", []string{"[10]"})
	e.rejectedUntilBackfilled(script+"CREATE MATERIALIZED VIEW windows AS SELECT SUM(id) AS id"+hourlyWindows, "view windows is new")
	e.until("SELECT * FROM windows", []string{"[11]"})
	e.untilSink("database_table", []string{"[1,2,11]"})
}

// The original pipeline has written a window whose only row is late with the current watermark delay.
func TestABackfillDeletesAWindowWhoseRowsAreNowLate(t *testing.T) {
	t.Parallel()
	e := startEditing(t)
	if _, err := e.topics.CreateTopic(e.ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: "events", Partitions: 1})); err != nil {
		t.Fatal(err)
	}
	script := func(delay int) string {
		return editingSettings + e.sinkTables() + fmt.Sprintf(`CREATE TABLE merged (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '%d' HOUR) WITH ('connector' = 'topic', 'topic' = 'events');
INSERT INTO database_table SELECT CAST(HOUR(window_start) AS INT), COUNT(*), SUM(id)%s;`, delay, hourlyWindows)
	}
	for _, hour := range []int{3, 1, 9} {
		e.publish("events", 0, `{"id":%d,"ts":"2020-01-01 %02[1]d:30:00"}`, hour)
	}
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script(4)}, nil)
	e.untilSink("database_table", []string{"[1,1,1]", "[3,1,3]"})
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script(0)}, nil)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script(0), Backfill: true}, nil)
	e.untilSink("database_table", []string{"[3,1,3]"})
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script(4), Backfill: true}, nil)
	e.untilSink("database_table", []string{"[1,1,1]", "[3,1,3]"})
}

func TestASecondTableOverATopicStartsAtItsStartPosition(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "accounts", "appended")
	e.publish("accounts", 1, `{"id":1,"balance":10}`)
	script := editingSettings + topicAccounts + e.sinkTables() + "CREATE TABLE balances (balance INT) WITH ('connector' = 'topic', 'topic' = 'accounts'); INSERT INTO appended SELECT id FROM accounts"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.untilSink("appended", []string{"[1]"})
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script + " UNION ALL SELECT balance FROM balances; CREATE MATERIALIZED VIEW n AS SELECT COUNT(*) AS n FROM accounts"}, nil)
	e.publish("accounts", 1, `{"id":2,"balance":20}`)
	e.until("SELECT * FROM n", []string{"[2]"})
	e.untilSink("appended", []string{"[1]", "[10]", "[2]", "[20]"})
}

func TestPartialWindowsAndReplacedResultsRequireConsent(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events", "appended", "first", "second")
	script := editingSettings + e.sinkTables() + `CREATE TABLE merged (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'events');
CREATE MATERIALIZED VIEW v AS SELECT id, ts FROM merged;`
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	window := script + "INSERT INTO appended SELECT SUM(id)" + hourlyWindows
	if _, err := e.apply(&weirv1.ApplyPipelineRequest{File: window}, nil); !strings.Contains(fmt.Sprint(err), "its first windows") {
		t.Errorf("adding a window returned %v", err)
	}
	forward := func(to string) *weirv1.ApplyPipelineRequest {
		return &weirv1.ApplyPipelineRequest{File: "SET 'pipeline.name' = 'q';" + eventsTable + "CREATE TABLE " + to + " WITH ('connector' = 'topic', 'topic' = '" + to + "') AS SELECT * FROM events"}
	}
	for i, to := range []string{"first", "second"} {
		if _, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(forward(to))); (err == nil) != (i == 0) || i > 0 && !strings.Contains(err.Error(), "keeps none of its sinks") {
			t.Errorf("the %s file with one name: %v", to, err)
		}
		e.untilStatus("q", func(p *weirv1.Pipeline) bool { return p.GetState() == "running" })
	}
	answer := e.mustApply(&weirv1.ApplyPipelineRequest{File: window, AllowDroppedState: true}, nil)
	if warnings := fmt.Sprint(answer.GetWarnings()); !strings.Contains(warnings, "its first windows") {
		t.Errorf("the warnings are %s", warnings)
	}
}
