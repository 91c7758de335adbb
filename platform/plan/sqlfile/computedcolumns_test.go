package sqlfile_test

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAComputedColumnReadsANestedField(t *testing.T) {
	path := filepath.Join(t.TempDir(), "rows.json")
	const rows = `{"payload":{"ts":"2026-01-01 00:00:01","item":{"n":1}}}
{"payload":{"ts":"2026-01-01 00:00:02","item":{"n":2}}}
{"payload":{"ts":"2026-01-01 00:00:03"}}
{"payload":{"ts":"2026-01-01 00:01:00","item":{"n":4}}}`
	if err := os.WriteFile(path, []byte(rows), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, mode := range []string{"streaming", "batch"} {
		requireRows(t, "SET 'execution.runtime-mode' = '"+mode+`';
CREATE TABLE t (payload ROW<ts TIMESTAMP(3), item ROW<n INT>>, ts AS payload.ts, n AS payload.item.n * 10, WATERMARK FOR ts AS ts)
WITH ('connector' = 'filesystem', 'path' = '`+path+`');
SELECT COUNT(*), SUM(n) FROM t GROUP BY TUMBLE(ts, INTERVAL '1' MINUTE)`, []string{"3, 30", "1, 40"})
	}
}
