package sqlfile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestAConditionThatFailsIsADeadLetterAndDoesNotMatch(t *testing.T) {
	path := filepath.Join(t.TempDir(), "rows.csv")
	if err := os.WriteFile(path, []byte("id,v,ts\n1,5,2026-01-01 00:00:01\n2,0,2026-01-01 00:00:02\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	columns := fmt.Sprintf("v INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'filesystem', 'path' = '%s');", path)
	tables := "CREATE TABLE a (id INT, " + columns + "CREATE TABLE b (id INT PRIMARY KEY NOT ENFORCED, " + columns
	for _, sql := range []string{
		"SELECT a.id FROM a JOIN b ON a.id = b.id AND a.v / b.v < 2",
		"SELECT a.id FROM a JOIN b FOR SYSTEM_TIME AS OF a.ts ON a.id = b.id AND a.v / b.v < 2",
		"SELECT id FROM a LEFT JOIN UNNEST(ARRAY[v]) AS x (u) ON v / u < 2 WHERE COALESCE(u, -1) >= 0",
		"SELECT * FROM a MATCH_RECOGNIZE (ORDER BY ts MEASURES X.id AS id PATTERN (X) DEFINE X AS 5 / X.v < 2)",
	} {
		got, err := run(t, tables+sql)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(got.rows, []string{"1"}) || len(got.dead) != 1 || !strings.Contains(got.dead[0], "division by zero") {
			t.Errorf("%s: got rows %q and dead letters %q", sql, got.rows, got.dead)
		}
	}
}
