package server

import (
	"strings"
	"testing"

	"connectrpc.com/connect"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

func TestARestoredSinkIsMarkedUntilItIsRepaired(t *testing.T) {
	t.Parallel()
	r, db := startIncompleteRig(t), postgrestest.Shared(t)
	table, source := db.Table(t, "k INT PRIMARY KEY, v INT"), "CREATE TABLE events (k INT, vs ARRAY<INT>) WITH ('connector' = 'topic', 'topic' = 'events');"
	script := editingSettings + source + "CREATE TABLE o (k INT, v INT, PRIMARY KEY (k) NOT ENFORCED) WITH (" +
		r.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, table) +
		"); INSERT INTO o SELECT k, SUM(v) FROM (SELECT k, v FROM events CROSS JOIN UNNEST(vs) AS u (v) UNION ALL SELECT k, -5 FROM events WHERE k = 8) GROUP BY k HAVING SUM(v) <> 0;"
	keys := "SELECT string_agg(k::text, ' ' ORDER BY k) FROM " + table
	add := func(k int) { r.publish("events", 0, `{"k":%d,"vs":[5]}`, k) }
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	add(1)
	db.Await(t, keys, "1")
	r.cli("savepoint", "create", "p")
	add(2)
	db.Await(t, keys, "1 2")
	r.expect("")
	restore := func() {
		r.cli("pipeline", "restore", "p", "--at", "0s ago", "--allow-duplicates")
		r.expect("o=0/0/0?")
	}
	db.Exec(t, "INSERT INTO "+table+" VALUES (8, 5), (9, NULL)") // as if the discarded run had written them
	restore()
	add(3)
	db.Await(t, keys, "1 2 3 8 9")

	// Key 8 comes and goes within one record, in an attempt that has not restored the savepoint.
	r.restart()
	add(8)
	db.Await(t, keys, "1 2 3 9")

	// Neither a backfill nor a plain repair removes key 9.
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script, Backfill: true}, nil)
	eventually(t, "the extra key is found", func() bool {
		out, _, _ := weir(t, r.url, "pipeline", "verify", "p", "--repair")
		return strings.Contains(out, "without --delete-extra")
	})
	r.expect("o=0/0/0?")
	r.cli("pipeline", "verify", "p", "--repair", "--delete-extra")
	db.Await(t, keys, "1 2 3")
	r.restart()
	r.expect("")

	r.cli("savepoint", "create", "p")
	add(4)
	db.Await(t, keys, "1 2 3 4")
	restore()
	r.cli("pipeline", "acknowledge", "p")
	r.expect("")
}

func TestEditsThatCanLeaveStaleRowsMarkTheSink(t *testing.T) {
	t.Parallel()
	r := startIncompleteRig(t)
	script := editingSettings + eventsTable + r.sinkTables() + "INSERT INTO database_table SELECT k, COUNT(*), SUM(v) FROM events WHERE RAND() < 2 GROUP BY k;"
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	r.publish("events", 0, `{"k":1,"v":5}`)
	r.untilSink("database_table", []string{"[1,1,5]"})
	r.stop("p")
	r.cli("savepoint", "create", "p")
	r.cli("savepoint", "edit", "s1", "--delete", "SELECT 1 AS k")
	r.expect("")
	r.check(r.pipelines.ApplyPipeline(r.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: script, FromSavepoint: "s2", AllowDuplicates: true})))
	r.expect("database_table=0/0/0?")
	r.cli("pipeline", "acknowledge", "p")
	r.check(nil, r.setDesired("p", "running"))
	r.publish("events", 0, `{"k":1,"v":7}`)
	r.untilSink("database_table", []string{"[1,1,7]"})
	r.expect("")
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script, Backfill: true, AllowDroppedState: true}, nil)
	r.expect("database_table=0/0/0?")
}

func TestABackfillToARenamedTableRequiresConsent(t *testing.T) {
	t.Parallel()
	db := postgresForCDC(t)
	r := startIncompleteRig(t)
	table, empty := db.Table(t, "k INT PRIMARY KEY, n BIGINT"), db.Table(t, "k INT PRIMARY KEY, n BIGINT")
	backfill := func(table string) *weirv1.ApplyPipelineRequest {
		options := r.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, table)
		return &weirv1.ApplyPipelineRequest{Backfill: true, File: editingSettings + eventsTable +
			"CREATE TABLE counts (k INT, n BIGINT, PRIMARY KEY (k) NOT ENFORCED) WITH (" + options + "); INSERT INTO counts SELECT k, COUNT(*) FROM events GROUP BY k;"}
	}
	r.mustApply(&weirv1.ApplyPipelineRequest{File: backfill(table).GetFile()}, nil)
	r.publish("events", 0, `{"k":1,"v":5}`)
	r.untilPostgresRows(db, table, "1 1")
	r.mustApply(backfill(empty), nil)
	r.untilPostgresRows(db, empty, "1 1")
	r.expect("")

	db.Exec(t, "ALTER TABLE "+table+" RENAME TO "+table+"_renamed")
	renamed := backfill(table + "_renamed")
	if _, err := r.apply(renamed, nil); err == nil || !strings.Contains(err.Error(), "already contains rows") {
		t.Fatalf("without consent: %v", err)
	}
	renamed.AllowDroppedState = true
	r.mustApply(renamed, nil)
	r.await("counts=0/0/0?")
}

func TestRebuildingADivergedTopicRequiresConsentForItsReaders(t *testing.T) {
	t.Parallel()
	r := startIncompleteRig(t)
	r.cli("topic", "create", "keyed")
	tables := eventsTable + r.sinkTables()
	script := editingSettings + tables + "INSERT INTO keyed_topic SELECT k, COUNT(*), SUM(v) FROM events GROUP BY k;"
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	r.check(r.pipelines.ApplyPipeline(r.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{
		File: "SET 'pipeline.name' = 'reader';" + tables + "CREATE MATERIALIZED VIEW keys AS SELECT COUNT(*) AS n FROM keyed_topic;",
	})))
	r.publish("events", 0, `{"k":1,"v":5}`)
	r.until("SELECT n FROM keys", []string{"[1]"})
	r.cli("savepoint", "create", "p")
	r.publish("events", 0, `{"k":2,"v":5}`)
	r.until("SELECT n FROM keys", []string{"[2]"})
	r.cli("pipeline", "restore", "p", "--at", "0s ago", "--allow-duplicates")
	r.expect("keyed_topic=0/0/0?")
	r.publish("events", 0, `{"k":3,"v":5}`) // a backfill requires a checkpoint after the restore
	r.until("SELECT n FROM keys", []string{"[3]"})

	if _, err := r.apply(&weirv1.ApplyPipelineRequest{File: script, Backfill: true}, nil); err == nil || !strings.Contains(err.Error(), "(pipeline reader) could keep stale rows") {
		t.Fatal(err)
	}
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script, Backfill: true, AllowDroppedState: true}, nil)
}
