package server

import (
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

func TestASinkAtAnEmptyServerRequiresABackfill(t *testing.T) {
	t.Parallel()
	old, empty, e := postgrestest.Shared(t), postgrestest.New(t, ""), startEditing(t, "events")
	const columns = "id int PRIMARY KEY, n bigint"
	table := old.Table(t, columns)
	empty.Exec(t, "CREATE TABLE "+table+" ("+columns+")")
	script := func(db *postgrestest.Server, options string) *weirv1.ApplyPipelineRequest {
		return &weirv1.ApplyPipelineRequest{File: editingSettings + e.postgresCatalog(db, options) +
			"CREATE TABLE events (id INT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');" +
			"INSERT INTO c.public." + table + " SELECT id, COUNT(*) FROM events WHERE id IS NOT NULL GROUP BY id"}
	}
	e.mustApply(script(old, ""), nil)
	for i, want := range [][]string{{"1 1"}, {"1 1", "2 1"}} {
		e.publish("events", 0, `{"id":%d}`, i+1)
		e.untilPostgresRows(old, table, want...)
	}

	if _, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(script(empty, ""))); err != nil {
		t.Fatal(err)
	}
	e.untilStatus("p", func(p *weirv1.Pipeline) bool {
		return strings.Contains(p.GetError(), "if it is a new database") || p.GetRevision() > 2
	}) // or it was rolled back

	backfill := script(empty, "")
	backfill.Backfill = true
	e.mustApply(backfill, nil)
	e.untilPostgresRows(empty, table, "1 1", "2 1")

	old.Exec(t, "TRUNCATE "+table)
	e.mustApply(script(old, ", 'delivery' = 'at-least-once'"), nil) // without marks, the backfill is automatic
	e.untilPostgresRows(old, table, "1 1", "2 1")
}

func TestAnEmptiedTableRequiresABackfill(t *testing.T) {
	t.Parallel()
	db, e := postgrestest.Shared(t), startEditing(t, "events")
	counts, log := db.Table(t, "id int PRIMARY KEY, n bigint"), db.Table(t, "id int PRIMARY KEY")
	script := &weirv1.ApplyPipelineRequest{File: editingSettings + e.postgresCatalog(db, "") +
		"CREATE TABLE events (id INT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');" +
		"INSERT INTO c.public." + counts + " SELECT id, COUNT(*) FROM events WHERE id IS NOT NULL GROUP BY id;" +
		"INSERT INTO c.public." + log + " SELECT id FROM events WHERE id IS NOT NULL"}
	e.mustApply(script, nil)
	e.publish("events", 0, `{"id":%d}`, 1)
	e.untilPostgresRows(db, log, "1")
	db.Exec(t, "TRUNCATE "+log) // its input is append-only
	e.publish("events", 0, `{"id":%d}`, 2)
	e.untilPostgresRows(db, counts, "1 1", "2 1")

	failsAfterTruncate := func(id int) {
		db.Exec(t, "TRUNCATE "+counts)
		e.publish("events", 0, `{"id":%d}`, id)
		e.untilStatus("p", func(p *weirv1.Pipeline) bool {
			return p.GetState() == "failed" && strings.Contains(p.GetError(), counts+": the table was emptied")
		})
	}
	failsAfterTruncate(3)
	script.Backfill = true
	e.mustApply(script, e.acceptEmptiedTable)
	e.untilPostgresRows(db, counts, "1 1", "2 1", "3 1")

	db.Exec(t, "TRUNCATE "+log)
	e.publish("events", 0, `{"id":%d}`, 4)
	e.untilPostgresRows(db, log, "4")
	failsAfterTruncate(5)
}

func TestTheEmptiedTableOfARemovedSinkCanBeBackfilled(t *testing.T) {
	t.Parallel()
	db, e := postgrestest.Shared(t), startEditing(t, "events")
	counts := db.Table(t, "id int PRIMARY KEY, n bigint")
	without := editingSettings + e.postgresCatalog(db, "") + "CREATE TABLE events (id INT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');" +
		"CREATE MATERIALIZED VIEW v AS SELECT COUNT(*) AS n FROM events;"
	with := without + "INSERT INTO c.public." + counts + " SELECT id, COUNT(*) FROM events WHERE id IS NOT NULL GROUP BY id"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: with}, nil)
	e.publish("events", 0, `{"id":%d}`, 1)
	e.untilPostgresRows(db, counts, "1 1")
	e.mustApply(&weirv1.ApplyPipelineRequest{File: without, AllowDroppedState: true}, nil)
	e.publish("events", 0, `{"id":%d}`, 2)
	e.until("SELECT * FROM v", []string{"[2]"})
	db.Exec(t, "TRUNCATE "+counts)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: with, Backfill: true, AllowDroppedState: true}, nil)
	e.untilPostgresRows(db, counts, "1 1", "2 1")
}

// acceptEmptiedTable resumes pipeline p if it or its backfill asks for --accept-data-loss.
func (e *editing) acceptEmptiedTable() {
	for _, name := range []string{"p", "p-next"} {
		got, err := e.pipelines.GetPipeline(e.ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: name}))
		if err != nil {
			continue
		}
		if status := got.Msg.GetStatus(); strings.Contains(status.GetPipeline().GetError()+strings.Join(status.GetWarnings(), ""), "--accept-data-loss") {
			_, _ = e.pipelines.ResumePipeline(e.ctx, connect.NewRequest(&weirv1.ResumePipelineRequest{Name: "p", AcceptDataLoss: true})) // it can be running already
		}
	}
}
