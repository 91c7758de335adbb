package tables_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// apply applies a script from a file with the given name.
func (u *user) apply(name, script string, flags ...string) string {
	u.t.Helper()
	file := filepath.Join(u.t.TempDir(), name)
	if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
		u.t.Fatal(err)
	}
	return u.weir(append([]string{"pipeline", "apply", file}, flags...)...)
}

func TestAPipelineReadsAViewByNameOrByItsDeclaration(t *testing.T) {
	u, s := start(t, t.TempDir())
	defer s.Close()
	contains := func(got string, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if !strings.Contains(got, text) {
				t.Errorf("got %s\nwant %q", got, text)
			}
		}
	}
	u.weir("topic", "create", "sold")
	got := u.apply("01-sales.sql", orders+`;
CREATE MATERIALIZED VIEW revenue AS SELECT city, SUM(price) AS total FROM orders GROUP BY city;
CREATE MATERIALIZED VIEW overall AS SELECT COUNT(*) AS n FROM orders;
CREATE MATERIALIZED VIEW cities AS SELECT city FROM orders`)
	contains(got, "applied pipeline sql-01-sales", "view overall: state bounded by number of keys", "view cities: state is unbounded", "table.exec.state.ttl")
	if strings.Contains(got, "results depend on") {
		t.Errorf("deterministic views have dependencies: %s", got)
	}
	contains(u.apply("sample.sql", orders+"; CREATE MATERIALIZED VIEW sampled WITH ('state.ttl' = '1 h') AS SELECT city FROM orders WHERE RAND() < 0.5"),
		"results depend on a non-deterministic function", "view sampled: results depend on a state TTL")

	const top = "CREATE MATERIALIZED VIEW best AS SELECT MAX(total) AS total FROM revenue"
	contains(u.apply("named.sql", strings.Replace(top, "best", "named", 1)), "applied pipeline named")
	declaration := u.sql("SHOW CREATE TABLE revenue")
	declaration = declaration[strings.Index(declaration, "CREATE TABLE") : strings.Index(declaration, ";")+1]
	contains(u.apply("best.sql", declaration+top), "applied pipeline best")

	u.wants("DROP VIEW revenue", "revenue is a materialized view of pipeline sql-01-sales")
	u.wants("SHOW CREATE VIEW revenue", "cannot show the definition")
}

func TestAnInferredSchemaReadsAFieldWithMixedTypes(t *testing.T) {
	u, s := start(t, t.TempDir())
	defer s.Close()
	u.weir("topic", "create", "mixed")
	file := filepath.Join(t.TempDir(), "mixed.jsonl")
	if err := os.WriteFile(file, []byte(`{"amount":2}`+"\n"+`{"amount":"n/a"}`+"\n"+`{"amount":40}`+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	u.weir("topic", "publish", "mixed", "--file", file)
	u.wants("SELECT COUNT(amount) AS n, SUM(TRY_CAST(amount AS INT)) AS total FROM mixed", "3 42")
}

func TestAQueryFailsIfARecordDoesNotFitSampledColumns(t *testing.T) {
	u, s := start(t, t.TempDir())
	defer s.Close()
	u.weir("topic", "create", "prices", "--partitions", "1")
	file := filepath.Join(t.TempDir(), "prices.jsonl")
	if err := os.WriteFile(file, []byte(strings.Repeat(`{"id":1,"amount":2}`+"\n", 200)+`{"id":1,"amount":2.5}`+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	u.weir("topic", "publish", "prices", "--file", file)
	for _, name := range []string{"t", "`All Prices`"} {
		table := "CREATE TEMPORARY TABLE " + name + " WITH ('connector' = 'topic', 'topic' = 'prices', 'format' = 'json');"
		u.wants(table+"SELECT SUM(id) FROM "+name, "201")
		u.wants(table+"SELECT SUM(amount) FROM "+name, "does not fit the schema that was inferred")
	}
}
