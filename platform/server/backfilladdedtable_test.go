package server

import (
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

func TestABackfillJoinsAnAddedCDCTableIntoASink(t *testing.T) {
	t.Parallel()
	db := postgresForCDC(t)
	e := startEditing(t)
	script, tables := editingSettings+e.sinkTables(), map[string]string{}
	for name, rows := range map[string]string{"a": "(1, 10), (2, 20)", "b": "(1, 100)"} {
		tables[name] = db.Table(t, "id INT PRIMARY KEY, v INT")
		db.Exec(t, "INSERT INTO "+tables[name]+" VALUES "+rows)
		script += "CREATE TABLE " + name + " (id INT PRIMARY KEY NOT ENFORCED, v INT) WITH (" +
			e.databaseOptions("postgres-cdc", db.URL(), postgrestest.Admin, postgrestest.Password, tables[name]) + ");"
	}
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script + "INSERT INTO database_table SELECT id, v, 0 FROM a"}, nil)
	e.untilSink("database_table", []string{"[1,10,0]", "[2,20,0]"})
	// The writes keep the snapshot of the backfill ahead of the original pipeline.
	write := func() { db.Exec(t, "UPDATE "+tables["a"]+" SET v = v") }
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script + "INSERT INTO database_table SELECT a.id, a.v, b.v FROM a JOIN b ON a.id = b.id", Backfill: true}, write)
	e.untilSink("database_table", []string{"[1,10,100]"})
	db.Exec(t, "INSERT INTO "+tables["b"]+" VALUES (2, 200)")
	e.untilSink("database_table", []string{"[1,10,100]", "[2,20,200]"})
}
