package server

import (
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

func TestABatchPipelineReadsItsTablesFromOneSnapshot(t *testing.T) {
	t.Run("postgres", func(t *testing.T) {
		db, e := postgrestest.Shared(t), startEditing(t)
		e.sumDuringTransfers(db, e.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, ""))
	})
	t.Run("mysql", func(t *testing.T) {
		db, e := mysqltest.Shared(t), startEditing(t)
		e.sumDuringTransfers(db, e.databaseOptions("mysql", db.URL(), mysqltest.Admin, mysqltest.Password, ""))
	})
}

// sumDuringTransfers sums tables between which transactions move amounts. Each table changes by another amount, so that separate
// snapshots do not cancel out.
func (e *editing) sumDuringTransfers(db databasetest.Server, options string) {
	const columns = "id int PRIMARY KEY, n bigint"
	transfer, scans := "BEGIN;", []string(nil)
	for _, amount := range []string{"1", "1000", "1000000", "-1001001"} {
		table := db.Table(e.t, columns)
		db.Exec(e.t, "INSERT INTO "+table+" VALUES (1, 25)")
		transfer, scans = transfer+"UPDATE "+table+" SET n = n + "+amount+";", append(scans, "SELECT n FROM c."+table)
	}
	total := db.Table(e.t, columns)
	options, _, _ = strings.Cut(strings.Replace(options, "'connector'", "'type'", 1), ", 'table'")
	script := editingSettings + "SET 'execution.runtime-mode' = 'batch'; CREATE CATALOG c WITH (" + options + ");" +
		"INSERT INTO c." + total + " SELECT 1, SUM(n) FROM (" + strings.Join(scans, " UNION ALL ") + ")"
	applied := make(chan error, 1)
	go func() {
		_, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: script}))
		applied <- err
	}()
	var sum []string
	for ; len(sum) == 0 && e.ctx.Err() == nil; sum = db.Rows(e.t, "SELECT n FROM "+total) {
		db.Exec(e.t, strings.Repeat(transfer+"COMMIT;", 10))
		select {
		case err := <-applied:
			if err != nil {
				e.t.Fatal(err)
			}
		default:
		}
	}
	databasetest.Same(e.t, sum, []string{"100"})
}
