package local

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"
)

// lookUpNames left-joins clicks with a SQLite table whose only customer is ann, and returns the names.
func lookUpNames(t *testing.T, keyType, on string, keys ...string) (names []string, err error) {
	path := filepath.Join(t.TempDir(), "shop.db")
	db, err := sqlite3.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Exec("CREATE TABLE customers (id INTEGER PRIMARY KEY, name TEXT, code TEXT, big INTEGER); INSERT INTO customers VALUES (1, 'ann', 'abc', 1)"); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	script := fmt.Sprintf(`CREATE TABLE clicks (customer %s, at AS PROCTIME()) WITH ('connector' = 'topic', 'topic' = 'clicks', 'format' = 'json');
CREATE TABLE customers (id INT, name STRING, code VARCHAR(3), big BIGINT) WITH ('connector' = 'sqlite', 'path' = '%s', 'table' = 'customers');
CREATE TABLE named (name STRING) WITH ('connector' = 'topic', 'topic' = 'named', 'format' = 'json');
INSERT INTO named SELECT COALESCE(c.name, '?') FROM clicks AS k LEFT JOIN customers FOR SYSTEM_TIME AS OF k.at AS c ON %s;
`, keyType, path, on)
	o := TestOptions{Pipeline: pipeline(t, script), Emit: func(r Row) { names = append(names, string(r.Line)) }}
	for _, key := range keys {
		o.Steps = append(o.Steps, Step{Record: []byte(`{"customer":` + key + `}`)})
	}
	err = Test(t.Context(), o)
	return names, err
}

func TestATestRunsLookupJoins(t *testing.T) {
	for _, c := range []struct{ keyType, on, matching, other string }{
		{"INT", "k.customer = c.id", "1", "2"},
		{"SMALLINT", "k.customer = c.id", "1", "2"},
		{"BIGINT", "k.customer = c.id", "1", "4294967297"},
		{"DECIMAL(5, 1)", "c.id = k.customer", "1.0", "1.2"},
		{"DOUBLE", "k.customer = c.id", "1", "1.2"},
		{"STRING", "k.customer = c.code", `"abc"`, `"abcd"`},
		{"STRING", "k.customer = CAST(c.id AS STRING)", `"1"`, `"01"`},
		{"INT", "k.customer / 2 = c.id AND k.customer = CHAR_LENGTH(c.name)", "3", "2"},
		{"INT", "k.customer / 2 = c.id AND k.customer - 2 = c.id", "3", "2"},
	} {
		names, err := lookUpNames(t, c.keyType, c.on, c.matching, c.other)
		if want := []string{`{"name":"ann"}`, `{"name":"?"}`}; err != nil || !slices.Equal(names, want) {
			t.Errorf("%s key, ON %s: got %q, %v; want %q", c.keyType, c.on, names, err, want)
		}
	}
}

func TestLookupKeyThatMatchesSeveralValuesIsRejected(t *testing.T) {
	_, err := lookUpNames(t, "DOUBLE", "k.customer = c.big", "1")
	if err == nil || !strings.Contains(err.Error(), "requires an equality condition on a column") {
		t.Errorf("got %v, want an error about the key", err)
	}
}

func TestALookupTruncatesTimesToTheirPrecision(t *testing.T) {
	path := filepath.Join(t.TempDir(), "shop.db")
	db, err := sqlite3.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(db.Exec("CREATE TABLE c (id INTEGER PRIMARY KEY, ts TEXT); INSERT INTO c VALUES (1, '2026-01-01 00:00:00.123999')"), db.Close()); err != nil {
		t.Fatal(err)
	}
	script := fmt.Sprintf(`CREATE TABLE k (id INT, at AS PROCTIME()) WITH ('connector' = 'topic', 'topic' = 'k', 'format' = 'json');
CREATE TABLE c (id INT, ts TIMESTAMP(3)) WITH ('connector' = 'sqlite', 'path' = '%s', 'table' = 'c');
CREATE TABLE o (same BOOLEAN) WITH ('connector' = 'topic', 'topic' = 'o', 'format' = 'json');
INSERT INTO o SELECT c.ts = TIMESTAMP '2026-01-01 00:00:00.123' FROM k JOIN c FOR SYSTEM_TIME AS OF k.at ON k.id = c.id;`, path)
	var rows []string
	err = Test(t.Context(), TestOptions{Pipeline: pipeline(t, script), Steps: []Step{step(`{"id":1}`)}, Emit: func(r Row) { rows = append(rows, string(r.Line)) }})
	if err != nil || !slices.Equal(rows, []string{`{"same":true}`}) {
		t.Errorf("got %q, %v", rows, err)
	}
}
