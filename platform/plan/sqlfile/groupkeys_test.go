package sqlfile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNestedKeysThatPrintAlikeFormSeparateGroups(t *testing.T) {
	path := filepath.Join(t.TempDir(), "t.json")
	const rows = `{"ts":"2024-01-01 00:00:00.0001","a":"x, y","b":"z"}` + "\n" + `{"ts":"2024-01-01 00:00:00.0002","a":"x","b":"y, z"}` + "\n"
	if err := os.WriteFile(path, []byte(rows), 0o600); err != nil {
		t.Fatal(err)
	}
	ddl := fmt.Sprintf("CREATE TABLE t (ts TIMESTAMP(4), a STRING, b STRING) WITH ('connector' = 'filesystem', 'path' = '%s', 'format' = 'json');", path)
	requireRows(t, ddl+"SELECT COUNT(DISTINCT ARRAY[ts]), COUNT(DISTINCT MAP[ROW(a, b), 1]), COUNT(DISTINCT ts) FROM t", []string{"2, 2, 2"})
}

func TestHundredsOfComputedKeys(t *testing.T) {
	keys := func(n int) string {
		return "SELECT a + 400, COUNT(*) FROM (VALUES (1), (2), (1)) AS t (a) GROUP BY " + series(n, "a + #", ", ")
	}
	for _, mode := range []string{"streaming", "batch"} {
		requireRows(t, "SET 'execution.runtime-mode' = '"+mode+"';"+keys(400), []string{"401, 2", "402, 1"})
	}
	if problems := fmt.Sprint(measurePlanning(t, keys(1100)).problems); !strings.Contains(problems, "1024") {
		t.Errorf("more keys than columns: %.300s", problems)
	}
}
