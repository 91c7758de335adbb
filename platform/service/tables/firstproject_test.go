package tables_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestAFirstProject(t *testing.T) {
	u, s := start(t, t.TempDir())
	defer s.Close()
	wants := func(got string, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if !strings.Contains(got, text) {
				t.Errorf("got %s\nwant %q", got, text)
			}
		}
	}
	eventually := func(text string, args ...string) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); !strings.Contains(u.weir(args...), text) && time.Now().Before(deadline); {
			time.Sleep(20 * time.Millisecond)
		}
		wants(u.weir(args...), text)
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "sold.jsonl")
	if err := os.WriteFile(file, []byte(`{"id":-1,"city":"=1+1"}`+"\n"+`{"id":2,"city":null}`+"\n"+`{"id":3,"city":"Oslo"}`+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	wants(u.weir("topic", "create", "shop sold"), `error: invalid topic name "shop sold": use at most`, "shop_sold")
	u.weir("topic", "create", "sold")
	wants(u.weir("topic", "set", "sold", "--max-age", "7d"), "168h")
	wants(u.weir("topic", "set", "sold", "--partitions", "2"), "--partitions is fixed when a topic is created")
	wants(u.weir("topic", "publish", "sold", "--file", dir), "error: "+dir+" is a directory")
	wants(u.weir("topic", "publish", "sold", "--file", file, "--key", "ctiy"), `did you mean "city"?`)
	wants(u.weir("topic", "publish", "sold", "--file", file, "--key", "city"), `"city" is null in 1 record`, "3 records")
	const all = "SELECT id, city FROM sold ORDER BY id"
	wants(u.weir("sql", "-o", "csv", "-e", all), "id,city\n-1,=1+1\n2,\n3,Oslo")
	wants(u.weir("sql", "-o", "csv", "--escape-formulas", "-e", all), "id,city\n-1,'=1+1\n2,\n3,Oslo")

	u.weir("topic", "create", "logs")
	nested := filepath.Join(dir, "nested.jsonl")
	if err := os.WriteFile(nested, []byte(`{"id":1,"tags":["web"]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	u.weir("topic", "publish", "logs", "--file", nested)
	wants(u.weir("sql", "-o", "csv", "-e", "SELECT * FROM logs"), "id,tags\n1,"+`"[""web""]"`)

	wants(u.apply("a.yaml", "pipeline: a\nsources:\n  s: {topic: sold, format: json, columns: {id: int64, city: string}}\nsinks:\n  o: {input: s, topic: sold}\n"),
		`column city: unknown type "string"`, "use utf8")
	const views = `CREATE MATERIALIZED VIEW daily AS SELECT city, COUNT(*) AS n FROM sold GROUP BY city;
CREATE MATERIALIZED VIEW daily_ids AS SELECT id, COUNT(*) AS n FROM sold GROUP BY id`
	wants(u.apply("air.sql", views), "applied pipeline air", "inferred schema of sold: (id BIGINT, city STRING)")
	eventually("3 in, 6 view changes, lag 0", "pipeline", "status", "air")
	eventually(`"n":1`, "state", "get", "air", "daily", "Oslo")
	wants(u.weir("state", "dump", "air", "daily_i", "--live"), "operator daily_ids_")
	wants(u.weir("state", "get", "air", "dai", "Oslo"), `no operator "dai"`)

	const insert = "INSERT INTO sold VALUES (4, 'Rome')"
	_, declaration, _ := strings.Cut(u.apply("more.sql", insert), "add this statement to the script:\n")
	wants(u.apply("more.sql", declaration+insert, "--stopped"), "applied pipeline more")

	u.sql(orders + "; CREATE VIEW dear AS SELECT id FROM orders")
	u.wants("CREATE TEMPORARY VIEW mine AS SELECT * FROM dear; SHOW FULL TABLES",
		"daily materialized view\n", "dear view\n", "mine temporary view\n", "orders table\n", "sold topic\n")
}
