package tables_test

import (
	"os"
	"path/filepath"
	"testing"
)

func TestUndeclaredTopicsAreReadExactlyOrRejected(t *testing.T) {
	u, s := start(t, t.TempDir())
	defer s.Close()
	apply := func(name, script, want string) {
		t.Helper()
		u.expect(u.apply(name+".sql", script), want)
	}
	publish := func(records string) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "sales.jsonl")
		if err := os.WriteFile(file, []byte(records), 0o600); err != nil {
			t.Fatal(err)
		}
		u.weir("topic", "publish", "sales", "--file", file)
	}
	u.weir("topic", "create", "sales", "--partitions", "1")
	u.weir("topic", "create", "counts")
	publish(`{"city":"Oslo","amount":0.5,"sold":"2024-01-01T10:00:00Z"}`)
	const counts = "PRIMARY KEY (city) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'counts', 'format' = 'json');"
	apply("writer", "CREATE TABLE counts (city STRING, n BIGINT, "+counts+`
INSERT INTO counts SELECT city, COUNT(*) FROM sales GROUP BY city HAVING COUNT(*) < 2;
CREATE MATERIALIZED VIEW totals AS SELECT SUM(amount) AS amount, CAST(MAX(sold) AS STRING) AS sold FROM sales`, "applied pipeline")
	u.awaitCSV("SELECT * FROM counts", "Oslo")
	publish(`{"city":"Oslo","amount":9007199254740993}
{"city":"Oslo","amount":12345678901234567.89}
{"city":"Oslo","amount":1}
{"city":"Rome","amount":2,"sold":"2024-01-01T10:00:00.000001Z"}`)
	u.awaitCSV("SELECT * FROM totals", "3.5,2024-01-01 10:00:00.000001")
	u.awaitCSV("SELECT COUNT(*), SUM(n), MIN(city) FROM counts", "\n1,1,Rome")

	u.awaitCSV("SELECT amount FROM sales WHERE amount > 1e16", "12345678901234567.89")

	const reader = "CREATE MATERIALIZED VIEW cities AS SELECT COUNT(*) AS n, MAX(city) AS city FROM counts"
	apply("reader", reader, "pipeline writer writes upserts")
	apply("reader", "CREATE TABLE counts ("+counts+reader, "applied pipeline")
	u.awaitCSV("SELECT * FROM cities", "1,Rome")
	u.expect(u.weir("pipeline", "delete", "writer", "--yes"), "deleted pipeline")
	apply("other", "CREATE MATERIALIZED VIEW other AS SELECT * FROM counts", "contains tombstones")
	u.expect(u.weir("topic", "create", "latest", "--compact"), "created topic")
	apply("other", "CREATE MATERIALIZED VIEW other AS SELECT * FROM latest", "compacted by key")
}
