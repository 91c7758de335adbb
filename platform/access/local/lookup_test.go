package local

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/ncruces/go-sqlite3"
)

func TestATestRunsLookupJoins(t *testing.T) {
	path := filepath.Join(t.TempDir(), "shop.db")
	db, err := sqlite3.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Exec("CREATE TABLE customers (id INTEGER PRIMARY KEY, name TEXT); INSERT INTO customers VALUES (1, 'ann')"); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	script := fmt.Sprintf(`CREATE TABLE clicks (customer INT, at AS PROCTIME()) WITH ('connector' = 'topic', 'topic' = 'clicks', 'format' = 'json');
CREATE TABLE customers (id INT, name STRING) WITH ('connector' = 'sqlite', 'path' = '%s', 'table' = 'customers');
CREATE TABLE named (name STRING) WITH ('connector' = 'topic', 'topic' = 'named', 'format' = 'json');
INSERT INTO named SELECT COALESCE(c.name, '?') FROM clicks AS k LEFT JOIN customers FOR SYSTEM_TIME AS OF k.at AS c ON k.customer = c.id;
`, path)
	var rows []string
	err = Test(t.Context(), TestOptions{
		Pipeline: pipeline(t, script),
		Steps:    []Step{{Record: []byte(`{"customer":1}`)}, {Record: []byte(`{"customer":2}`)}},
		Emit:     func(r Row) { rows = append(rows, string(r.Line)) },
	})
	if want := []string{`{"name":"ann"}`, `{"name":"?"}`}; err != nil || !slices.Equal(rows, want) {
		t.Errorf("got %q, %v; want %q", rows, err, want)
	}
}
