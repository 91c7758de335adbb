package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

const catalogSQL = `SET 'pipeline.name' = '%s'; SET 'parallelism.default' = '%d'; SET 'execution.checkpointing.interval' = '100 ms';
CREATE CATALOG shop WITH ('type' = '%s', 'url' = '%s', 'username' = '%s', 'password' = '${secret:shop}');
`

// awaitCSV runs a query until it returns the given rows.
func (w *world) awaitCSV(t *testing.T, query, want string) {
	t.Helper()
	for ctx := within(t, 3*time.Minute); ; time.Sleep(50 * time.Millisecond) {
		got, err := w.weir(t, "", "sql", "-o", "csv", "-e", query)
		if _, rows, _ := strings.Cut(strings.TrimSpace(got), "\n"); err == nil && rows == want {
			return
		}
		if ctx.Err() != nil {
			t.Fatalf("%s: got %q and error %v, want %q", query, got, err, want)
		}
	}
}

// awaitSnapshot waits until the status of a pipeline no longer reports a snapshot.
func (w *world) awaitSnapshot(t *testing.T, pipeline string) {
	t.Helper()
	for ctx := within(t, 3*time.Minute); ; time.Sleep(50 * time.Millisecond) {
		s, err := w.client.Status(ctx, pipeline)
		if err != nil {
			t.Fatal(err)
		}
		if s.GetRecordsIn() > 0 && !slices.ContainsFunc(s.GetWarnings(), func(text string) bool { return strings.Contains(text, "snapshotting") }) {
			return
		}
	}
}

// deletePipeline stops and deletes a pipeline, which drops its replication slots.
func (w *world) deletePipeline(t *testing.T, name string) {
	t.Helper()
	if err := w.client.Stop(t.Context(), name); err != nil {
		t.Fatal(err)
	}
	w.state(t, name, "stopped")
	w.mustWeir(t, "", "pipeline", "delete", name, "--yes")
}

func TestFiftyTablesShareOneSlot(t *testing.T) {
	testseed.SkipUnlessFull(t)
	db := postgrestest.Shared(t)
	var tables, selects []string
	for range 51 {
		table := db.Table(t, "id int PRIMARY KEY")
		db.Exec(t, "INSERT INTO "+table+" VALUES (1)")
		tables, selects = append(tables, table), append(selects, "SELECT id FROM shop.public."+table)
	}
	slots := func() []string {
		return db.Rows(t, "SELECT slot_name FROM pg_replication_slots WHERE slot_name LIKE 'weir%log%' ORDER BY 1")
	}
	others := slots()
	w := alone(t)
	w.mustWeir(t, postgrestest.Password, "secret", "set", "shop")
	text := fmt.Sprintf(catalogSQL, "wide", 1, "postgres", db.URL(), postgrestest.Admin) +
		"CREATE MATERIALIZED VIEW all_ids AS SELECT SUM(id) AS total FROM (" + strings.Join(selects[:50], " UNION ALL ") + ");\n"
	w.mustWeir(t, text, "pipeline", "apply", "-")
	w.awaitCSV(t, "SELECT * FROM all_ids", "50")
	before := slots()
	if len(before) != len(others)+1 {
		t.Fatalf("the slots are %q, and were %q", before, others)
	}

	w.mustWeir(t, text+"CREATE MATERIALIZED VIEW later AS "+selects[50], "pipeline", "apply", "-")
	w.awaitCSV(t, "SELECT * FROM later", "1")
	db.Exec(t, "UPDATE "+strings.Join(tables, " SET id = 2; UPDATE ")+" SET id = 2")
	w.awaitCSV(t, "SELECT * FROM all_ids", "100")
	w.awaitCSV(t, "SELECT * FROM later", "2")
	if after := slots(); !slices.Equal(after, before) {
		t.Errorf("the slots are %q after a table was added, and were %q", after, before)
	}
	w.awaitCSV(t, "CREATE CATALOG shop WITH ('type' = 'postgres', 'url' = '"+db.URL()+"', 'username' = '"+postgrestest.Admin+"', 'password' = '${secret:shop}'); "+selects[0], "2")
	w.deletePipeline(t, "wide")

	w.mustWeir(t, "", "namespace", "create", "limited")
	w.mustWeir(t, "", "namespace", "limit", "limited", "--hosts", "none")
	w.mustWeir(t, postgrestest.Password, "secret", "set", "shop", "--namespace", "limited")
	w.refusedWeir(t, "is not allowed to access", text, "pipeline", "diff", "-", "--namespace", "limited")
}

func TestPersistentTemplateRequiresNoInferredColumns(t *testing.T) {
	w := together(t)
	template := "CREATE TABLE parquet_template WITH ('connector' = 'file', 'format' = 'parquet', 'path' = '" + t.TempDir() + "/absent/')"
	w.mustWeir(t, "", "sql", "-e", template)
	w.refusedWeir(t, "cannot infer the columns of table parquet_template", "", "sql", "-e", "SELECT * FROM parquet_template")
	w.mustWeir(t, "", "sql", "-e", "DROP TABLE parquet_template")
}
