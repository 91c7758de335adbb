package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

func TestABackfillOfAnUnchangedFileRewritesSinksAfterASchemaChange(t *testing.T) {
	t.Parallel()
	db := postgresForCDC(t)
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
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script, Backfill: true}, e.acceptEmptiedTable)
	e.until(sink+"SELECT id FROM copied", []string{"[1]", "[2]"})
}

func TestRestartingACDCSourceFromASavepointRequiresConsent(t *testing.T) {
	t.Parallel()
	db := postgresForCDC(t)
	e, table := startEditing(t), db.Table(t, "id INT PRIMARY KEY")
	db.Exec(t, "INSERT INTO "+table+" VALUES (1)")
	script := editingSettings + "CREATE TABLE t WITH (" + e.databaseOptions("postgres-cdc", db.URL(), postgrestest.Admin, postgrestest.Password, table) +
		"); CREATE MATERIALIZED VIEW ids AS SELECT id FROM t"
	name := e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil).GetPipeline().GetName()
	e.until("SELECT id FROM ids", []string{"[1]"})
	saved, err := weirv1connect.NewSavepointServiceClient(http.DefaultClient, e.url).CreateSavepoint(e.ctx, connect.NewRequest(&weirv1.CreateSavepointRequest{Pipeline: name}))
	if err != nil {
		t.Fatal(err)
	}
	e.stop(name)
	request := &weirv1.ApplyPipelineRequest{File: script, FromSavepoint: saved.Msg.GetSavepoint().GetId(), Positions: "start", AllowDuplicates: true}
	if _, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(request)); err == nil || !strings.Contains(err.Error(), "would keep the rows that were deleted") {
		t.Fatalf("without consent: %v", err)
	}
	request.AllowDroppedState = true
	out, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(request))
	if err != nil {
		t.Fatal(err)
	}
	if warnings := fmt.Sprint(out.Msg.GetWarnings()); !strings.Contains(warnings, "keep the rows that were deleted") {
		t.Errorf("got the warnings %s", warnings)
	}
}

func TestABackfillChangesARequiredRowAndWritesNullsToAnIcebergTable(t *testing.T) {
	t.Parallel()
	e, dir := startEditing(t), t.TempDir()
	files := fileSource(e, true)
	files.write(account{1, 10})
	lake := func(fields string) string {
		return "CREATE TABLE lake (id INT, n INT, r ROW<" + fields + "> NOT NULL, PRIMARY KEY (id) NOT ENFORCED) " +
			"WITH ('connector' = 'iceberg', 'path' = '" + dir + "', 'commit_interval' = '0s', 'add_columns' = 'true');"
	}
	source := editingSettings + "CREATE TABLE accounts (id INT) WITH (" + files.options + ");"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: source + lake("a INT") + "INSERT INTO lake SELECT id, 0, ROW(id) FROM accounts"}, nil)
	e.untilReadable(lake("a INT") + "SELECT n FROM lake")
	e.until(lake("a INT")+"SELECT n, r.a FROM lake", []string{"[0,1]"})
	e.mustApply(&weirv1.ApplyPipelineRequest{File: source + lake("a INT, b INT") + "INSERT INTO lake SELECT id, NULLIF(id, 1), ROW(id, 2) FROM accounts", Backfill: true}, nil)
	e.untilReadable(lake("a INT, b INT") + "SELECT r.b FROM lake")
	e.until(lake("a INT, b INT")+"SELECT n, r.b FROM lake", []string{"[null,2]"})
}
