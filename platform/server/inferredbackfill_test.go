package server

import (
	"fmt"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/connector/postgres/postgrestest"
)

func TestABackfillOfAnUnchangedFileRewritesSinksAfterASchemaChange(t *testing.T) {
	db := postgrestest.Shared(t)
	db.DropSlotsAfter(t)
	e := startEditing(t)
	source, destination := db.Table(t, "id INT PRIMARY KEY"), db.Table(t, "id INT PRIMARY KEY")
	declare := func(name, kind, table string) string {
		return fmt.Sprintf("CREATE TABLE %s WITH (%s);", name, e.databaseOptions(kind, db.URL(), postgrestest.Admin, postgrestest.Password, table))
	}
	sink := declare("copied", "postgres", destination)
	script := editingSettings + declare("t", "postgres-cdc", source) + sink + "INSERT INTO copied SELECT id FROM t"
	db.Exec(t, "INSERT INTO "+source+" VALUES (1)")
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.until(sink+"SELECT id FROM copied", []string{"[1]"})
	db.Exec(t, "ALTER TABLE "+source+" ADD unused INT; INSERT INTO "+source+" VALUES (2)")
	e.until(sink+"SELECT id FROM copied", []string{"[1]", "[2]"})
	db.Exec(t, "TRUNCATE "+destination)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script, Backfill: true}, nil)
	e.until(sink+"SELECT id FROM copied", []string{"[1]", "[2]"})
}
