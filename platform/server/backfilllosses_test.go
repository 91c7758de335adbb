package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

func TestABackfillWritesTheRowsThatAKeyedSinkRejected(t *testing.T) {
	t.Parallel()
	e, db := startEditing(t, "accounts"), postgrestest.Shared(t)
	table := db.Table(t, "id INT PRIMARY KEY, balance BIGINT CONSTRAINT small CHECK (balance < 10)")
	declaration := "CREATE TABLE copied (id INT, balance BIGINT, PRIMARY KEY (id) NOT ENFORCED) WITH (" +
		e.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, table) + ");"
	script := editingSettings + topicAccounts + declaration + "INSERT INTO copied SELECT id, balance FROM accounts;"
	e.publish("accounts", 1, `{"id":1,"balance":50}`)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.untilDeadLetters(1)
	e.publish("accounts", 1, `{"id":2,"balance":5}`)
	e.untilTable(declaration, "copied", []string{"[2,5]"})
	db.Exec(t, "ALTER TABLE "+table+" DROP CONSTRAINT small")
	script += countedAccounts
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.untilTable(declaration, "copied", []string{"[1,50]", "[2,5]"})
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script + "\n"}, nil) // waits until the backfill is complete
	listed, err := e.pipelines.ListDeadLetters(e.ctx, connect.NewRequest(&weirv1.ListDeadLettersRequest{Name: "p"}))
	if err != nil || len(listed.Msg.GetLetters()) == 0 || listed.Msg.GetLetters()[0].GetReplayed() {
		t.Errorf("got %v, %v; want an open dead letter", listed, err)
	}
}

func TestABackfillNamesTheAppendOnlySinkThatLacksDeadLetters(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events", "appended")
	e.publish("events", 1, `{"k":1,"v":0}`)
	e.publish("events", 1, `{"k":1,"v":5}`)
	script := editingSettings + eventsTable + e.sinkTables() + "INSERT INTO appended SELECT 10 / v FROM events;"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.untilDeadLetters(1)
	e.untilSink("appended", []string{"[2]"})
	edited := strings.Replace(script, "10 / v", "v", 1) + "CREATE MATERIALIZED VIEW n AS SELECT COUNT(*) AS n FROM events;"
	if _, err := e.apply(&weirv1.ApplyPipelineRequest{File: edited}, nil); err == nil || !strings.Contains(err.Error(), "view n is new") {
		t.Fatalf("got %v, want no automatic backfill", err)
	}
	answer := e.mustApply(&weirv1.ApplyPipelineRequest{File: edited, Backfill: true}, nil)
	if warnings := fmt.Sprint(answer.GetWarnings()); !strings.Contains(warnings, "sink appended would not receive the rows that became dead letters") {
		t.Errorf("the warnings are %s", warnings)
	}
}

func TestABackfillAfterACDCSourceReportedLeftoverRowsRequiresConsent(t *testing.T) {
	t.Parallel()
	e, alter, script := groupedCDC(t, "'on_data_lost' = 'skip'")
	alter("TRUNCATE $t; INSERT INTO $t VALUES (3, 3, 3)")
	e.untilSink("database_table", []string{"[1,1,1]", "[2,2,1]", "[3,3,1]"})
	e.requiresConsent(script("v", "INT")+"CREATE MATERIALIZED VIEW n AS SELECT COUNT(*) AS n FROM t", "could keep stale rows: source t may have missed changes")
}

func TestABackfillFailsIfTheOriginalReportsALossAfterApply(t *testing.T) {
	t.Parallel()
	e, alter, script := groupedCDC(t, "'on_data_lost' = 'skip'")
	e.stop("p")
	alter("TRUNCATE $t; INSERT INTO $t VALUES (3, 3, 3)")
	if _, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: script("v", "INT"), Backfill: true})); err != nil {
		t.Fatal(err)
	}
	if _, err := e.pipelines.ResumePipeline(e.ctx, connect.NewRequest(&weirv1.ResumePipelineRequest{Name: "p"})); err != nil {
		t.Fatal(err)
	}
	e.untilStatus("p-next", func(p *weirv1.Pipeline) bool {
		return p.GetState() == "failed" && strings.Contains(p.GetError(), "could leave stale rows")
	})
	original, err := e.pipelines.GetPipeline(e.ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: "p"}))
	if err != nil {
		t.Fatal(err)
	}
	if warnings := fmt.Sprint(original.Msg.GetStatus().GetWarnings()); !strings.Contains(warnings, "the backfill p-next has failed") {
		t.Errorf("the warnings are %s", warnings)
	}
}

// The WAL does not contain the migration, and the backfill starts before the original pipeline has noticed it.
func TestABackfillWaitsUntilTheOriginalHasCorrectedAMigration(t *testing.T) {
	t.Parallel()
	e, alter, script := groupedCDC(t)
	alter("ALTER TABLE $t ALTER id TYPE INT USING id + 100, ALTER k TYPE INT USING k + 1")
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script("v", "INT") + "CREATE MATERIALIZED VIEW ids AS SELECT id FROM t"}, nil)
	e.untilSink("database_table", []string{"[2,1,1]", "[3,2,1]"})
	e.until("SELECT * FROM ids", []string{"[101]", "[102]"})
}

func TestAllTasksDeleteTheRowsOfRewrittenKeys(t *testing.T) {
	t.Parallel()
	db := postgresForCDC(t)
	e, table := startEditing(t), db.Table(t, "id INT PRIMARY KEY")
	db.Exec(t, "INSERT INTO "+table+" SELECT generate_series(1, 100)")
	options := e.databaseOptions("postgres-cdc", db.URL(), postgrestest.Admin, postgrestest.Password, table)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + "SET 'parallelism.default' = '3'; CREATE TABLE t WITH (" + options + ");" +
		"CREATE MATERIALIZED VIEW ids AS SELECT COUNT(*) AS n, MIN(id) AS lowest FROM t"}, nil)
	e.until("SELECT * FROM ids", []string{"[100,1]"})
	db.Exec(t, "ALTER TABLE "+table+" ALTER id TYPE BIGINT USING id + 50; INSERT INTO "+table+" VALUES (500)")
	e.until("SELECT * FROM ids", []string{"[101,51]"})
}

func TestABackfillFromARecreatedTopicRequiresConsent(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "accounts")
	e.publish("accounts", 1, `{"id":1}`)
	script := editingSettings + topicAccounts + countedAccounts
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.until("SELECT * FROM n", []string{"[1]"})
	e.stop("p")
	if _, err := e.topics.DeleteTopic(e.ctx, connect.NewRequest(&weirv1.DeleteTopicRequest{Name: "accounts"})); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the topic is created again", func() bool {
		_, err := e.topics.CreateTopic(e.ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: "accounts", Partitions: 2}))
		return err == nil
	})
	e.requiresConsent(script+"CREATE MATERIALIZED VIEW ids AS SELECT id FROM accounts;", "was deleted and recreated")
}

func TestABackfillStopsIfAPathOverlaps(t *testing.T) {
	t.Parallel()
	e := startEditing(t)
	files := fileSource(e, true)
	files.write(account{1, 10})
	script := editingSettings + fmt.Sprintf(`CREATE TABLE accounts (id INT) WITH (%s); CREATE TABLE added (id INT) WITH ('connector' = 'sqlite', 'path' = '%s', 'table' = 'added');
INSERT INTO added SELECT id FROM accounts; %s`, files.options, filepath.Join(e.dir, "added.db"), countedAccounts)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.until("SELECT * FROM n", []string{"[1]"})
	e.requiresConsent(strings.Replace(script, "/in/'", "/in/*.json'", 1), "could repeat the existing rows")
}

// The correction keeps the size of the file. The sink contains a row that no query can reproduce.
func TestABackfillFromACorrectedFileRequiresConsent(t *testing.T) {
	t.Parallel()
	for _, watch := range []bool{false, true} {
		e := startEditing(t)
		files := fileSource(e, watch)
		files.write(account{1, 10})
		script := editingSettings + e.sinkTables() + "CREATE TABLE accounts (id INT, balance BIGINT) WITH (" + files.options + "); INSERT INTO database_table SELECT id, balance, 0 FROM accounts;"
		e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
		e.untilSink("database_table", []string{"[1,10,0]"})
		if err := os.WriteFile(filepath.Join(e.dir, "in", "1.json"), []byte(`{"id":1,"balance":20}`+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		e.requiresConsent(script+countedAccounts, "changed")
		e.mustApply(&weirv1.ApplyPipelineRequest{File: script, Backfill: true, AllowDroppedState: true}, nil)
		e.untilSink("database_table", []string{"[1,20,0]"})
	}
}

// The previous query must not read the added file, or its changes would be missing from the difference.
func TestABackfillDeliversAFileThatWasAddedToAKeyedDirectory(t *testing.T) {
	t.Parallel()
	e, dir := startEditing(t), t.TempDir()
	add := func(id int) {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(id)), fmt.Appendf(nil, `{"op":"c","after":{"id":%d}}`, id), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	add(1)
	script := editingSettings + e.sinkTables() + "CREATE TABLE accounts (id INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'file', 'format' = 'debezium-json', 'path' = '" + dir +
		"'); INSERT INTO database_table SELECT id, 0, 0 FROM accounts"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.untilFinished()
	add(2)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script + " WHERE id > 1", Backfill: true}, nil)
	e.untilSink("database_table", []string{"[2,0,0]"})
}

func TestAFileSourceWithOrderedNamesIsNotBackfilledAutomatically(t *testing.T) {
	t.Parallel()
	e := startEditing(t)
	files := fileSource(e, true)
	files.write(account{1, 10})
	script := editingSettings + "CREATE TABLE accounts (id INT) WITH (" + files.options + ", 'ordered_names' = 'true');" + countedAccounts
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.until("SELECT * FROM n", []string{"[1]"})
	e.rejectedUntilBackfilled(script+"CREATE MATERIALIZED VIEW ids AS SELECT id FROM accounts;", "view ids is new")
	e.until("SELECT * FROM ids", []string{"[1]"})
}
