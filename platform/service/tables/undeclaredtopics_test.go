package tables_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestUndeclaredTopicsAreReadExactlyOrRejected(t *testing.T) {
	u, s := start(t, t.TempDir())
	defer s.Close()
	apply := func(name, script, want string) {
		t.Helper()
		if got := u.apply(name+".sql", script); !strings.Contains(got, want) {
			t.Fatalf("got %s\nwant %q", got, want)
		}
	}
	await := func(want string, args ...string) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); !strings.Contains(u.weir(args...), want); time.Sleep(20 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("got %s\nwant %q", u.weir(args...), want)
			}
		}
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
	await("Oslo", "sql", "-e", "SELECT * FROM counts")
	publish(`{"city":"Bern","amount":9007199254740993}
{"city":"Oslo","amount":1}
{"city":"Rome","amount":2,"sold":"2024-01-01T10:00:00.000001Z"}`)
	await("3.5,2024-01-01 10:00:00.000001", "sql", "-o", "csv", "-e", "SELECT * FROM totals")
	await("Rome", "sql", "-e", "SELECT * FROM counts")

	const reader = "CREATE MATERIALIZED VIEW cities AS SELECT COUNT(*) AS n, MAX(city) AS city FROM counts"
	apply("reader", reader, "pipeline writer writes upserts")
	apply("reader", "CREATE TABLE counts ("+counts+reader, "applied pipeline")
	await("1,Rome", "sql", "-o", "csv", "-e", "SELECT * FROM cities")
	t.Log(u.weir("pipeline", "delete", "writer", "--yes"))
	apply("other", "CREATE MATERIALIZED VIEW other AS SELECT * FROM counts", "contains tombstones")
	t.Log(u.weir("topic", "create", "latest", "--compact"))
	apply("other", "CREATE MATERIALIZED VIEW other AS SELECT * FROM latest", "compacted by key")
}
