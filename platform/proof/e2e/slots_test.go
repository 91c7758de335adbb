package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

// A slot and its publication are dropped when a revision removes their source, and when the last savepoint
// of a deleted pipeline is deleted. Until then the slot of a quiet table follows the WAL.
func TestReplicationSlotsFollowTheirSources(t *testing.T) {
	db := postgrestest.Shared(t)
	kept, removed := db.Table(t, "id bigint PRIMARY KEY"), db.Table(t, "id int PRIMARY KEY")
	urls := map[string]string{kept: db.URL(), removed: strings.Replace(db.URL(), "127.0.0.1", "localhost", 1)} // so that they do not share a slot
	w := alone(t)
	weir := func(input string, args ...string) {
		t.Helper()
		if _, err := w.setup.Weir(t.Context(), strings.NewReader(input), args...); err != nil {
			t.Fatal(err)
		}
	}
	apply := func(tables ...string) {
		t.Helper()
		text := "SET 'execution.checkpointing.interval' = '200 ms';\n"
		for _, table := range tables {
			text += fmt.Sprintf("CREATE TABLE %[1]s (id INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'postgres-cdc', 'url' = '%[2]s', 'username' = '%[3]s', 'password' = '${secret:shop}', 'table' = '%[1]s', 'publication' = 'weir_%[1]s', 'slot.name' = 'flink_%[1]s');\n"+
				"CREATE MATERIALIZED VIEW all_%[1]s AS SELECT * FROM %[1]s;\n", table, urls[table], postgrestest.Admin)
		}
		file := filepath.Join(t.TempDir(), "slots.sql")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		weir("", "pipeline", "apply", file, "--allow-dropped-state")
	}
	await := func(query, want string) {
		t.Helper()
		for ctx := within(t, 3*time.Minute); db.Rows(t, query)[0] != want; {
			select {
			case <-ctx.Done():
				t.Fatalf("%s: got %s, want %s", query, db.Rows(t, query), want)
			case <-time.After(50 * time.Millisecond):
			}
		}
	}
	others := db.Rows(t, "SELECT COALESCE(string_agg(slot_name, ','), '') FROM pg_replication_slots")[0]
	slots := "pg_replication_slots WHERE slot_name::text <> ALL (string_to_array('" + others + "', ','))"
	counts := fmt.Sprintf("SELECT (SELECT count(*) FROM pg_publication WHERE pubname IN ('weir_%s', 'weir_%s')), count(*) FROM %s", kept, removed, slots)
	weir(postgrestest.Password, "secret", "set", "shop")
	apply(kept, removed)
	await("SELECT count(confirmed_flush_lsn) FROM "+slots, "2")

	written := db.Rows(t, "SELECT pg_logical_emit_message(true, 'test', repeat('x', 20000000))")[0]
	await("SELECT bool_and(confirmed_flush_lsn >= '"+written+"') FROM "+slots, "t")

	if report, _ := w.weir(t, "", "doctor"); !strings.Contains(report, "pipelines with replication slots: 1") {
		t.Errorf("doctor does not report the slots:\n%s", report)
	}

	weir("", "savepoint", "create", "slots") // the pipeline leaves it behind, so it keeps no slot
	apply(kept)
	db.Exec(t, "INSERT INTO "+kept+" VALUES (1), (3000000000)") // the second is out of range for INT
	await(counts, "1 1")
	for ctx := within(t, 3*time.Minute); ; time.Sleep(50 * time.Millisecond) { // until the dead letter is committed
		_, err := w.setup.Weir(ctx, nil, "deadletter", "replay", "slots", "--all")
		if err == nil {
			continue
		}
		if !strings.Contains(err.Error(), "the row in postgres") {
			t.Fatalf("replaying a dead letter of a CDC source: %v", err)
		}
		break
	}

	weir("", "savepoint", "create", "slots")
	if err := w.client.Stop(t.Context(), "slots"); err != nil {
		t.Fatal(err)
	}
	w.state(t, "slots", "stopped")
	weir("", "pipeline", "delete", "slots", "--yes")
	await(counts, "1 1")
	weir("", "savepoint", "delete", "s1")
	weir("", "savepoint", "delete", "s2")
	await(counts, "0 0")
}

// The WAL of other tables and other databases simulates a quiet hour. CHECKPOINT simulates the record that the server
// writes every 15 seconds, without which a slot cannot release WAL.
func TestQuietSourceRetainsLittleWAL(t *testing.T) {
	testseed.SkipUnlessFull(t)
	const limit, writeMiB = 64 << 20, 80
	db, w := postgrestest.Shared(t), alone(t)
	quiet := db.Table(t, "id int PRIMARY KEY")
	db.Exec(t, "INSERT INTO "+quiet+" VALUES (1)")
	others := db.Rows(t, "SELECT COALESCE(string_agg(slot_name, ','), '') FROM pg_replication_slots")[0]
	w.mustWeir(t, postgrestest.Password, "secret", "set", "shop")
	w.mustWeir(t, fmt.Sprintf("SET 'pipeline.name' = 'quiet'; SET 'pipeline.sleep' = '1 s'; CREATE CATALOG shop WITH ('type' = 'postgres', 'url' = '%s', 'username' = '%s', 'password' = '${secret:shop}');"+
		"CREATE MATERIALIZED VIEW ids AS SELECT SUM(id) AS total FROM shop.%s", db.URL(), postgrestest.Admin, quiet), "pipeline", "apply", "-")
	w.awaitCSV(t, "SELECT * FROM ids", "1")
	retained := fmt.Sprintf("SELECT pg_current_wal_lsn() - restart_lsn <= %d FROM pg_replication_slots WHERE slot_name::text <> ALL (string_to_array('%s', ','))", limit, others)
	for round := range cdcSize(1, 6) {
		for _, database := range []string{postgrestest.Database, "postgres"} {
			db.ExecIn(t, database, fmt.Sprintf("CREATE TABLE busy (s text); ALTER TABLE busy ALTER s SET STORAGE EXTERNAL; "+
				"INSERT INTO busy SELECT repeat('x', 1 << 20) FROM generate_series(1, %d); DROP TABLE busy", writeMiB))
		}
		for ctx := within(t, 3*time.Minute); db.Rows(t, retained)[0] != "t"; time.Sleep(200 * time.Millisecond) {
			if db.Exec(t, "CHECKPOINT"); ctx.Err() != nil {
				t.Fatalf("the slot retains more than %d bytes after round %d", limit, round)
			}
		}
	}
	db.Exec(t, "INSERT INTO "+quiet+" VALUES (2)")
	w.awaitCSV(t, "SELECT * FROM ids", "3")
	w.deletePipeline(t, "quiet")
}
