package tables_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

const shopManifest = "project: shop\nfiles: ['*.sql']\n"

// writeProject replaces the files of a directory.
func writeProject(t *testing.T, dir string, namesAndTexts ...string) {
	old, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, file := range old {
		os.Remove(file)
	}
	for i := 0; i < len(namesAndTexts); i += 2 {
		if err := os.WriteFile(filepath.Join(dir, namesAndTexts[i]), []byte(namesAndTexts[i+1]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAProjectChangesOnlyWhatItOwns(t *testing.T) {
	u, _ := withSales(t)
	dir := t.TempDir()
	u.wants(soldTable+"; CREATE VIEW other AS SELECT 1 AS n", "created")
	writeProject(t, dir, "weir-project.yaml", shopManifest+"topics: {sold: {}, own: {}}", "a.sql", soldTable+"; CREATE VIEW mine AS SELECT city FROM sales; CREATE VIEW other AS SELECT 2 AS n")
	u.contains(u.weir("apply", dir), "! view other: refused", "was not created by this project", "--adopt")
	u.wants("SELECT * FROM mine", "unknown table")

	writeProject(t, dir, "weir-project.yaml", shopManifest+"topics: {sold: {}, own: {}}", "a.sql", soldTable+"; CREATE VIEW mine AS SELECT city FROM sales")
	u.contains(u.weir("apply", dir), "+ topic own: created\n+ view mine: created\napplied change set 1")
	u.wants("CREATE VIEW outside AS SELECT * FROM mine", "created")

	writeProject(t, dir, "weir-project.yaml", shopManifest, "a.sql", "CREATE VIEW other AS SELECT 2 AS n")
	u.contains(u.weir("apply", dir, "--adopt"), "! view outside: refused")
	u.wants("DROP VIEW outside", "dropped")
	u.contains(u.weir("apply", dir, "--adopt"), "- view mine: dropped", "loss: all of its records are deleted", "add --accept-loss own")
	u.wants("SELECT * FROM other", "n\n1")
	u.contains(u.weir("apply", dir, "--adopt", "--accept-loss", "own"), "applied change set 2")
	u.wants("SHOW TABLES", "table\nother\nsales\nsold\n3 rows") // the project has used sales and sold, but has not created them
	u.wants("SELECT * FROM other", "n\n2")

	backup := filepath.Join(t.TempDir(), "backup")
	u.weir("backup", "create", backup)
	restored, s := start(t, t.TempDir())
	defer s.Close()
	restored.weir("backup", "restore", backup)
	writeProject(t, dir, "weir-project.yaml", "project: shop\nfiles: []")
	restored.contains(restored.weir("apply", dir), "- view other: dropped\napplied")
}

func TestAStalePlanIsRefused(t *testing.T) {
	u, _ := withSales(t)
	client := weirv1connect.NewChangeSetServiceClient(http.DefaultClient, u.url)
	d := &weirv1.Deployment{Adopt: true, Project: &weirv1.Project{Name: "shop", Files: []*weirv1.ProjectFile{{Path: "a.sql", Text: "CREATE VIEW v AS SELECT 1 AS n"}}}}
	plan, err := client.PlanChangeSet(t.Context(), connect.NewRequest(&weirv1.PlanChangeSetRequest{Deployment: d}))
	if err != nil {
		t.Fatal(err)
	}
	u.wants("CREATE VIEW v AS SELECT 2 AS n", "created")
	_, err = client.ApplyChangeSet(t.Context(), connect.NewRequest(&weirv1.ApplyChangeSetRequest{Deployment: d, Digest: plan.Msg.GetDigest()}))
	if connect.CodeOf(err) != connect.CodeAborted && connect.CodeOf(err) != connect.CodeFailedPrecondition || !strings.Contains(err.Error(), "the plan has changed") {
		t.Fatal(err)
	}
	u.wants("SELECT * FROM v", "n\n2")
}

func TestACanceledChangeSetChangesNothing(t *testing.T) {
	u, _ := withSales(t, fewSlots)
	dir := t.TempDir()
	const total = "CREATE MATERIALIZED VIEW total AS SELECT SUM(amount) AS n FROM amounts"
	writeProject(t, dir, "weir-project.yaml", shopManifest, "a.sql", soldTable+"; CREATE VIEW amounts AS SELECT net AS amount FROM sales", "total.sql", total)
	u.contains(u.weir("apply", dir), "applied")
	u.await("SELECT * FROM total", "n\n110")

	writeProject(t, dir, "weir-project.yaml", shopManifest, "a.sql", soldTable+"; CREATE VIEW amounts AS SELECT net + 1 AS amount FROM sales", "total.sql", tooWide+total+" GROUP BY amount")
	u.contains(u.weir("apply", dir, "--no-wait"), "* pipeline total: rebuilt", "started change set 2")
	u.wants("DROP VIEW amounts CASCADE", "change set 2")
	u.contains(u.weir("changeset", "cancel", "2"), "canceled")
	u.publish(`{"city":"Bern","net":1}`)
	u.wants("SELECT SUM(amount) AS n FROM amounts", "n\n111")
	u.await("SELECT * FROM total", "n\n111")

	writeProject(t, dir, "weir-project.yaml", shopManifest, "a.sql", soldTable+"; CREATE VIEW amounts AS SELECT gross AS amount FROM sales", "total.sql", total)
	u.contains(u.weir("apply", dir), "applied change set 3")
	u.wants("SELECT * FROM total", "n\n137")
	u.contains(u.weir("rollback", dir), "change set 1", "applied change set 4")
	u.wants("SELECT * FROM total", "n\n111")
}

func TestStateThatCannotBeRecomputedRequiresConsent(t *testing.T) {
	u, _ := withSales(t)
	dir := t.TempDir()
	const (
		sum   = "CREATE MATERIALIZED VIEW total AS SELECT SUM(net) AS n FROM sales;"
		other = "CREATE MATERIALIZED VIEW other AS SELECT %s(n) AS n FROM numbers;"
	)
	write := func(file, text string) {
		schema := soldTable + "; CREATE TABLE numbers (n INT) WITH ('connector' = 'topic', 'topic' = 'numbers', 'format' = 'json')"
		writeProject(t, dir, "weir-project.yaml", shopManifest+"topics: {numbers: {}}", "schema.sql", schema, file, text)
	}
	write("a.sql", sum+fmt.Sprintf(other, "SUM"))
	u.contains(u.weir("apply", dir), "applied")
	u.await("SELECT * FROM total", "n\n110")
	u.weir("topic", "update", "sold", "--max-age", "100ms")
	u.await("SELECT COUNT(*) AS n FROM sales", "n\n0")

	write("renamed.sql", sum+fmt.Sprintf(other, "SUM"))
	u.contains(u.weir("apply", dir), "loss: its state is discarded", "history of source sales is incomplete", "add --accept-loss a")
	write("a.sql", fmt.Sprintf(other, "MAX"))
	u.contains(u.weir("apply", dir), "loss: the rows of view total are deleted", "add --accept-loss a")
	u.wants("SELECT * FROM total", "n\n110")
	u.contains(u.weir("apply", dir, "--accept-loss", "a"), "applied")
	u.contains(u.weir("savepoint", "list"), "\ns1 ")
}

func TestAnAppendOnlyTopicKeepsItsRecords(t *testing.T) {
	u, _ := withSales(t)
	dir := t.TempDir()
	const (
		view   = "CREATE MATERIALIZED VIEW total AS SELECT %s(net) AS n FROM sales;"
		insert = "INSERT INTO copy SELECT net FROM sales;"
	)
	write := func(files ...string) {
		schema := soldTable + "; CREATE TABLE copy (net INT) WITH ('connector' = 'topic', 'topic' = 'copy', 'format' = 'json')"
		writeProject(t, dir, append(files, "weir-project.yaml", shopManifest+"topics: {copy: {}}", "schema.sql", schema)...)
	}
	write("a.sql", fmt.Sprintf(view, "SUM"))
	u.contains(u.weir("apply", dir), "applied")
	u.await("SELECT * FROM total", "n\n110")
	write("a.sql", fmt.Sprintf(view, "SUM")+insert)
	u.contains(u.weir("apply", dir), "loss: sink copy receives no rows for the input", "add --accept-loss a")
	u.contains(u.weir("apply", dir, "--accept-loss", "a"), "applied")
	u.publish(`{"net":1}`)
	u.await("SELECT * FROM copy", "net\n1\n1 row")

	write("a.sql", fmt.Sprintf(view, "MAX")+insert)
	u.contains(u.weir("apply", dir), "keeps the rows that it has received", "applied")
	u.publish(`{"net":2}`)
	u.await("SELECT * FROM copy ORDER BY net", "net\n1\n2\n2 rows")

	files := "CREATE TABLE files (net INT) WITH ('connector' = 'file', 'path' = '" + t.TempDir() + "/', 'format' = 'json'); INSERT INTO files SELECT net FROM sales;"
	write("a.sql", fmt.Sprintf(view, "MIN")+insert+files)
	u.contains(u.weir("diff", dir), "* pipeline a: rebuilt", "loss: sink files receives no rows for the input")

	write("a.sql", fmt.Sprintf(view, "MAX"), "b.sql", insert)
	u.contains(u.weir("apply", dir), "takes over a destination from pipeline a", "--accept-loss b")
}

func TestAProjectDefinesWhatItsStatementsWould(t *testing.T) {
	u, _ := withSales(t)
	dir := t.TempDir()
	writeProject(t, dir, "weir-project.yaml", shopManifest, "a.sql", `SET 'table.local-time-zone' = 'Asia/Tokyo';
		CREATE VIEW public.since AS POSTGRESQL $$select timestamptz '2026-01-01 09:00' as t$$;`+soldTable+"; CREATE MATERIALIZED VIEW total AS SELECT SUM(net) AS n FROM sales")
	u.contains(u.weir("apply", dir), "+ view since: created", "applied")
	u.wants("SELECT EXTRACT(HOUR FROM t) AS h FROM since", "h\n0\n")
}

func TestARollbackOfAPipelineBackfillsItsResults(t *testing.T) {
	u, _ := withSales(t)
	dir := t.TempDir()
	apply := func(column, more string) {
		writeProject(t, dir, "p.sql", soldTable+"; CREATE TABLE copy (net INT) WITH ('connector' = 'topic', 'topic' = 'copy', 'format' = 'json');"+
			"CREATE MATERIALIZED VIEW total AS SELECT SUM("+column+") AS n FROM sales;"+more)
		u.contains(u.weir("pipeline", "apply", filepath.Join(dir, "p.sql"), "--backfill"), "pipeline p")
		u.await("SELECT * FROM total", map[string]string{"net": "110", "gross": "137"}[column])
		u.await("SHOW PIPELINES", "1 row")
	}
	u.weir("topic", "create", "copy")
	apply("net", "")
	apply("gross", "")
	u.contains(u.weir("pipeline", "rollback", "p"), "is backfilling view total with revision 1")
	u.await("SELECT * FROM total", "n\n110")

	u.await("SHOW PIPELINES", "1 row")
	apply("net", "INSERT INTO copy SELECT net FROM sales")
	u.await("SELECT SUM(net) AS n FROM copy", "n\n110")
	apply("gross", "INSERT INTO copy SELECT gross FROM sales")
	u.await("SELECT SUM(net) AS n FROM copy", "n\n137")
	u.contains(u.weir("pipeline", "rollback", "p"), "the records of topic copy would be replaced", "add --backfill")
	u.contains(u.weir("pipeline", "rollback", "p", "--backfill"), "is backfilling")
	u.await("SELECT n, (SELECT SUM(net) FROM copy) AS copied FROM total", "n copied\n110 110")
}

func TestTestsUseRecordedSchemas(t *testing.T) {
	u, _ := withSales(t)
	dir := t.TempDir()
	writeProject(t, dir, "weir-project.yaml", shopManifest, "a.sql",
		"CREATE TABLE sales WITH ('connector' = 'topic', 'topic' = 'sold', 'format' = 'json'); CREATE MATERIALIZED VIEW total AS SELECT SUM(net) AS n FROM sales")
	os.Mkdir(filepath.Join(dir, "tests"), 0o700)
	writeProject(t, filepath.Join(dir, "tests"), "sum.yaml", "steps: [{insert: {sales: [{net: 1}, {net: 2}]}, expect: {total: [{n: 3}]}}]")
	u.contains(u.weir("test", dir), `no schema for "topic topic=sold"`, "--record-schemas")
	u.contains(u.weir("test", dir, "--record-schemas"), "contains 1 schema", "ok sum")
	u.url = "http://weir.invalid"
	u.contains(u.weir("test", dir), "ok sum")
}

func TestAPlanListsEachLossOfAPipeline(t *testing.T) {
	u, _ := withSales(t)
	dir := t.TempDir()
	write := func(topics, aggregate string) {
		writeProject(t, dir, "weir-project.yaml", shopManifest+"topics: {"+topics+"}",
			"copy.sql", soldTable+"; CREATE TABLE copies (net INT) WITH ('connector' = 'topic', 'topic' = 'copies', 'format' = 'json'); INSERT INTO copies SELECT net FROM sales",
			"a.sql", "CREATE MATERIALIZED VIEW total AS SELECT "+aggregate+"(net) AS n FROM (SELECT net FROM sales UNION ALL SELECT net FROM copies)")
	}
	write("copies: {}", "SUM")
	u.contains(u.weir("apply", dir), "applied")
	u.await("SELECT * FROM total", "n\n220")
	u.weir("topic", "update", "sold", "--max-age", "100ms")
	u.weir("topic", "update", "copies", "--max-age", "100ms")
	u.await("SELECT (SELECT COUNT(*) FROM sales) + (SELECT COUNT(*) FROM copies) AS n", "n\n0")
	write("copies: {}", "MAX")
	plan := u.weir("diff", dir)
	if u.contains(plan, "loss: the history of source sales", "loss: the history of source copies"); strings.Count(plan, "loss: ") != 2 {
		t.Error(plan)
	}
}
