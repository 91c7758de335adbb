package sqlfile_test

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAggregatesOfAppendOnlyInputAcceptLongStrings(t *testing.T) {
	path := filepath.Join(t.TempDir(), "rows.csv")
	if err := os.WriteFile(path, []byte("n,ts\n900000,2026-01-01 00:00:01\n800000,2026-01-01 00:00:02\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	table := `SET 'execution.runtime-mode' = 'streaming';
CREATE TABLE t (n INT, s AS REPEAT('x', n), ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'filesystem', 'path' = '` + path + "');"
	for _, group := range []string{"n > 0", "TUMBLE(ts, INTERVAL '1' DAY)", "SESSION(ts, INTERVAL '1' DAY)"} {
		requireRows(t, table+"SELECT CHAR_LENGTH(FIRST_VALUE(s)), CHAR_LENGTH(LAST_VALUE(s)), CHAR_LENGTH(LISTAGG(s)) FROM t GROUP BY "+group,
			[]string{"900000, 800000, 1700001"})
	}
	requireRows(t, table+"SELECT CHAR_LENGTH(MAX(s)), CHAR_LENGTH(MIN(s)) FROM t", []string{"900000, 800000"})
	requireRows(t, table+"SELECT CHAR_LENGTH(FIRST_VALUE(s) OVER (ORDER BY ts)) FROM t", []string{"900000", "900000"})
}
