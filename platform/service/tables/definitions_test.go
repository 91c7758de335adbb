package tables_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const sales = "CREATE TABLE sales (city STRING, cents INT) WITH ('connector' = 'topic', 'topic' = 'sold', 'format' = 'json');"

func (u *user) publish(records ...string) {
	u.t.Helper()
	for _, record := range records {
		r, err := http.Post(u.url+"/v1/topics/sold", "application/json", strings.NewReader(record))
		if err != nil || r.StatusCode != http.StatusOK {
			u.t.Fatal(r, err)
		}
		r.Body.Close()
	}
}

// await repeats a query until its output contains a text.
func (u *user) await(sql, text string) {
	u.t.Helper()
	for deadline := time.Now().Add(time.Minute); !strings.Contains(u.sql(sql), text); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			u.t.Fatalf("%s\nreturns %s\nwant %q\n%s", sql, u.sql(sql), text, u.sql("SHOW PIPELINES"))
		}
	}
}

func (u *user) contains(got string, texts ...string) {
	u.t.Helper()
	for _, want := range texts {
		if !strings.Contains(got, want) {
			u.t.Errorf("got %s\nwant %q", got, want)
		}
	}
}

func TestStatementsBuildAStackOfViews(t *testing.T) {
	t.Parallel()
	u, s := start(t, t.TempDir())
	defer s.Close()
	u.weir("topic", "create", "sold")
	u.publish(`{"city":"Oslo","cents":5}`, `{"city":"Oslo","cents":20}`, `{"cents":7}`)
	const (
		replace = "CREATE OR REPLACE MATERIALIZED VIEW revenue AS SELECT "
		lower   = replace + "city, SUM(cents) AS total, '' AS unused FROM sales GROUP BY city;"
		upper   = "CREATE OR REPLACE MATERIALIZED VIEW doubled AS WITH revenue AS (SELECT * FROM revenue) SELECT city, 2 * total AS twice FROM revenue;"
	)
	u.wants(sales+lower+upper, "created table sales\ncreated materialized view revenue\ncreated materialized view doubled")
	u.await("SELECT * FROM doubled ORDER BY twice", "NULL 14\nOslo 50")
	u.wants("DESCRIBE doubled", "city STRING key")
	u.wants("SHOW PIPELINES LIKE 'doubled'", "revenue(city, total)")
	u.wants("SHOW CREATE MATERIALIZED VIEW revenue", "'' AS unused")
	u.wants("\n"+upper+lower, "doubled is unchanged", "revenue is unchanged")
	u.wants("CREATE MATERIALIZED VIEW IF NOT EXISTS revenue AS SELECT 1", "revenue already exists")
	u.wants("CREATE MATERIALIZED VIEW revenue AS SELECT 1", "use CREATE OR REPLACE MATERIALIZED VIEW")
	u.wants(lower+"\nCREATE MATERIALIZED VIEW v AS SELECT nope FROM sales", "query:2:38", "completed before the error")

	for query, reason := range map[string]string{
		"city, SUM(cents) AS amount FROM sales GROUP BY city":       "would break pipeline doubled (column total of view revenue is removed, and its query cannot follow",
		"city, MAX(cents) AS total FROM sales GROUP BY city":        "changes its type to INT",
		"city, SUM(cents) AS total FROM sales GROUP BY city, cents": "the key of view revenue is no longer (city)",
	} {
		u.wants(replace+query, reason)
	}
	u.wants(replace+"city, SUM(cents) AS total FROM sales WHERE cents > 5 GROUP BY city", "changed materialized view revenue")
	u.wants("SELECT * FROM revenue ORDER BY total", "NULL 7\nOslo 20")
	u.await("SELECT * FROM doubled ORDER BY twice", "NULL 14\nOslo 40")
	u.wants(upper, "doubled is unchanged")

	u.contains(u.apply("report.sql", "CREATE MATERIALIZED VIEW best AS SELECT MAX(twice) AS most FROM doubled"), "applied pipeline report")
	u.wants("DROP MATERIALIZED VIEW best", "applied from a file")
	u.wants("CREATE OR REPLACE MATERIALIZED VIEW report AS SELECT 1", "applied from a file")
	u.wants("DROP PIPELINE revenue", "use DROP MATERIALIZED VIEW")
	u.wants("DROP MATERIALIZED VIEW revenue", "it is read by pipeline doubled")
	u.wants("DROP MATERIALIZED VIEW revenue CASCADE", "stopped pipeline report\ndropped materialized view doubled\ndropped materialized view revenue")
	u.wants("DROP MATERIALIZED VIEW IF EXISTS revenue", "revenue does not exist")
	u.wants("SHOW MATERIALIZED VIEWS", "best report stopped\n1 row")
}

func TestFilesCannotBreakTheReadersOfTheirViews(t *testing.T) {
	t.Parallel()
	u, s := start(t, t.TempDir())
	defer s.Close()
	u.weir("topic", "create", "sold")
	const first = sales + "CREATE MATERIALIZED VIEW a AS SELECT city FROM sales;"
	u.apply("lower.sql", first, "--stopped")
	u.apply("lower.sql", first+"CREATE MATERIALIZED VIEW b AS SELECT cents FROM sales", "--stopped")
	u.contains(u.apply("upper.sql", "CREATE MATERIALIZED VIEW c AS SELECT * FROM a, b", "--stopped"), "applied")
	u.contains(u.apply("lower.sql", first+"CREATE MATERIALIZED VIEW b AS SELECT cents FROM c", "--stopped", "--allow-dropped-state"), "would depend on itself")
	u.contains(u.apply("lower.sql", sales+"CREATE MATERIALIZED VIEW b AS SELECT city FROM a", "--stopped"), "unknown table a")
	u.contains(u.weir("pipeline", "rollback", "lower", "--allow-dropped-state"), "would break pipeline upper (view b is removed)")
	u.contains(u.weir("pipeline", "rollback", "lower", "--allow-dropped-state", "--cascade"), "pipeline upper keeps its previous definition until you replace it: view b is removed")
	u.contains(u.weir("pipeline", "delete", "lower", "--yes"), "pipeline upper reads view a")
}

func TestAnInsertRunsAsOnePipeline(t *testing.T) {
	t.Parallel()
	u, s := start(t, t.TempDir())
	defer s.Close()
	u.weir("topic", "create", "sold")
	u.weir("topic", "create", "copied")
	u.publish(`{"cents":5}`)
	const target = "CREATE TEMPORARY TABLE target (n INT) WITH ('connector' = 'topic', 'topic' = 'copied', 'format' = 'json');"
	u.wants(sales+target+"INSERT INTO target SELECT cents FROM sales", "created pipeline insert_target_")
	u.wants(target+"INSERT INTO target SELECT cents FROM sales", "is unchanged")
	u.wants(target+"CREATE PIPELINE negated AS INSERT INTO target SELECT -cents FROM sales", "created pipeline negated")
	u.await(target+"SELECT n FROM target ORDER BY n", "n\n-5\n5\n2 rows")
	u.wants("DROP PIPELINE negated", "dropped pipeline negated")
	u.wants("SHOW JOBS", "insert_target_", "1 row")
	u.wants("DESCRIBE target", "unknown table target")
}

func TestModelsAndCatalogsPersist(t *testing.T) {
	t.Parallel()
	u, s := start(t, t.TempDir())
	defer s.Close()
	u.weir("topic", "create", "sold")
	const model = " MODEL sales INPUT (t STRING) OUTPUT (label STRING) WITH ('provider' = 'openai', 'endpoint' = 'https://models.invalid/v1/chat/completions', 'model' = 'm', 'max-tokens' = '5');"
	u.wants(sales+"CREATE PERSISTENT"+model+"CREATE CATALOG shop WITH ('type' = 'postgres', 'url' = 'postgres://ann@db.invalid/shop')", "created model sales\ncreated catalog shop")
	u.wants("CREATE OR REPLACE"+model, "model sales is unchanged")
	u.wants("CREATE CATALOG c WITH ('type' = 'postgres', 'url' = 'postgres://ann:plain@db.invalid/shop')", "cannot be stored as plain text")
	u.wants("CREATE FUNCTION upper(s STRING) RETURNS STRING AS 'm#f'", "built-in function")
	u.wants("CREATE FUNCTION local_one(s STRING) RETURNS STRING AS 'm#f'; SHOW USER FUNCTIONS", "local_one")
	u.wants("CREATE AGGREGATE FUNCTION Middle(n INT) RETURNS DOUBLE AS 'm#f'", "created function middle")
	u.wants("CREATE VIEW labeled AS SELECT label, MIDDLE(cents) AS m FROM ML_PREDICT(TABLE sales, MODEL sales, DESCRIPTOR(city)) GROUP BY label", "created view")

	file := filepath.Join(t.TempDir(), "backup")
	t.Log(u.weir("backup", "create", file))
	u, restored := start(t, t.TempDir())
	defer restored.Close()
	t.Log(u.weir("backup", "restore", file))
	u.wants("DESCRIBE labeled", "label STRING", "m DOUBLE")
	u.wants("SHOW USER FUNCTIONS", "middle\n1 row")
	u.wants("SHOW CATALOGS", "default_catalog\nshop")
	u.wants("SHOW TABLES", "labeled\nsales\nsold\n3 rows")
	u.wants("CREATE TABLE shop.public.t (id INT); SHOW CREATE TABLE shop.public.t", "db.invalid")
	u.wants("DROP MODEL sales", "would break view labeled (it uses model sales)")
	u.wants("DROP VIEW labeled; DROP MODEL sales; DROP CATALOG shop; DROP FUNCTION MIDDLE", "dropped model sales\ndropped catalog shop\ndropped function middle")
	u.wants("DESCRIBE sales", "cents INT")
}
