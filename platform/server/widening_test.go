package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

// The columns of the tables in checkWidening. The pipeline rounds only the values of r.
const (
	narrowColumns = "id INT PRIMARY KEY, i INT, d DECIMAL(6, 1), f FLOAT(24), r DECIMAL(9, 3)"
	wideColumns   = "id INT PRIMARY KEY, i BIGINT, d DECIMAL(9, 3), f FLOAT(53), r DECIMAL(9, 1)"
)

// checkWidening widens columns of the tables of a script, and expects a failure that a backfill repairs. The format alter
// takes a table, a column and a type.
func (e *editing) checkWidening(db databasetest.Server, script, source, sink, alter string) {
	expect := func(condition string) {
		e.t.Helper()
		eventually(e.t, condition, func() bool {
			return slices.Equal(db.Rows(e.t, "SELECT id FROM "+sink+" WHERE "+condition), []string{"1"})
		})
	}
	db.Exec(e.t, "INSERT INTO "+source+" VALUES (1, 1, 1, 0.1, 1), (2, 9, 9, 9, 9)")
	e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + script}, nil)
	expect("i = 1")
	db.Exec(e.t, fmt.Sprintf(alter, source, "i", "BIGINT"))
	db.Exec(e.t, fmt.Sprintf(alter, sink, "d", "DECIMAL(12, 4)"))
	db.Exec(e.t, "UPDATE "+source+" SET i = 2 WHERE id = 1") // nothing is wrong yet
	expect("i = 2")
	for _, c := range []struct{ table, column, wider, value string }{
		{source, "i", "BIGINT", "5000000000"}, {source, "d", "DECIMAL(9, 3)", "1.234"}, {source, "f", "FLOAT(53)", "1234567.89"}, {sink, "r", "DECIMAL(9, 3)", "1.234"},
	} {
		db.Exec(e.t, fmt.Sprintf(alter, c.table, c.column, c.wider))
		db.Exec(e.t, "UPDATE "+source+" SET "+c.column+" = "+c.value+" WHERE id = 1")
		e.untilStatus("p", func(p *weirv1.Pipeline) bool {
			db.Exec(e.t, "UPDATE "+source+" SET i = i + 1 WHERE id = 2") // a busy pipeline usually has unpublished output
			return p.GetState() == "failed" && strings.Contains(p.GetError(), "column "+c.column) && strings.Contains(p.GetError(), "--backfill")
		})
		e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + script, Backfill: true}, nil)
		expect(c.column + " = " + c.value)
	}
}

func TestAWidenedPostgresColumnStopsThePipelineUntilABackfill(t *testing.T) {
	t.Parallel()
	db := postgresForCDC(t)
	e := startEditing(t)
	source, sink := db.Table(t, narrowColumns), db.Table(t, wideColumns)
	script := fmt.Sprintf("CREATE TABLE c.public.%s (twice AS id * 2); INSERT INTO c.public.%s SELECT id, i, d, f, r FROM c.public.%[1]s", source, sink)
	e.checkWidening(db, e.postgresCatalog(db, "")+script, source, sink, "ALTER TABLE %s ALTER %s TYPE %s")
}

func TestAWidenedMySQLColumnStopsThePipelineUntilABackfill(t *testing.T) {
	t.Parallel()
	e, db := startEditing(t), mysqltest.Shared(t)
	source, sink := db.Table(t, narrowColumns), db.Table(t, wideColumns)
	script := fmt.Sprintf("CREATE TABLE s WITH (%s); CREATE TABLE t WITH (%s); INSERT INTO t SELECT * FROM s",
		e.databaseOptions("mysql-cdc", db.URL(), mysqltest.Admin, mysqltest.Password, source), e.databaseOptions("mysql", db.URL(), mysqltest.Admin, mysqltest.Password, sink))
	e.checkWidening(db, script, source, sink, "ALTER TABLE %s MODIFY %s %s")
}
