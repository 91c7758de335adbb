package server

import (
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/connector/postgres/postgrestest"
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
