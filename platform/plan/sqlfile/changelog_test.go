package sqlfile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

const operationCodes = `CREATE VIEW log AS SELECT * FROM (VALUES (10, 'c', 1), (20, 'r', 2), (11, 'u', 1), (0, 'd', 2)) AS v (n, code, id);
CREATE VIEW t AS SELECT * FROM FROM_CHANGELOG(input => TABLE log PARTITION BY id, op => DESCRIPTOR(code),
  op_mapping => MAP['c, r', 'INSERT', 'u', 'UPDATE_AFTER', 'd', 'DELETE']);`

func TestChangelogConversions(t *testing.T) {
	const from = "SELECT * FROM FROM_CHANGELOG(TABLE log, DESCRIPTOR(code), "
	requireOutcomes(t, operationCodes, map[string]string{
		"SELECT * FROM t":                "1, 11",
		"SELECT COUNT(*), SUM(n) FROM t": "1, 11",
		"SELECT id FROM t WHERE n = 10":  "",
		"SELECT * FROM FROM_CHANGELOG(TABLE (SELECT * FROM TO_CHANGELOG(TABLE t)))": "1, 11",
		from + "MAP['c', 'INSERT'], 'SKIP')":                                        "10, 1",
		from + "MAP['c', 'INSERT'])":                                                "!unknown operation code",
		from + "MAP['u', 'UPDATE_AFTER'])":                                          "!requires a key",
		from + "MAP['u', 'UPSERT'])":                                                "!unknown change operation",
		from + "MAP['c', 'INSERT', 'd, c', 'DELETE'])":                              "!more than once",
		"SELECT * FROM TO_CHANGELOG(TABLE t, DESCRIPTOR(n))":                        "!already has a column",
	})
	requireOutcomes(t, operationCodes, map[string]string{
		"SELECT * FROM TO_CHANGELOG(TABLE t)":                                                                                               "DELETE, 2, 20; INSERT, 1, 10; INSERT, 2, 20; UPDATE_AFTER, 1, 11; UPDATE_BEFORE, 1, 10",
		"SELECT op FROM TO_CHANGELOG(TABLE (SELECT *, PROCTIME() AS p FROM t)) WHERE n = 11":                                                "UPDATE_AFTER",
		"SELECT * FROM TO_CHANGELOG(TABLE (SELECT * FROM t WHERE n = 10), op_mapping => MAP['INSERT, UPDATE_AFTER', 'put', 'DELETE', 'x'])": "put, 1, 10; x, 1, 10",
		"SELECT COUNT(*) FROM TO_CHANGELOG(TABLE t)":                                                                                        "5",
		"SELECT * FROM TO_CHANGELOG(TABLE t PARTITION BY id, op_mapping => MAP['INSERT, UPDATE_AFTER', 'put', 'DELETE', 'x'])":              "1, put, 10; 1, put, 11; 2, put, 20; 2, x, 20",
	}, "streaming")
	requireOutcomes(t, operationCodes, map[string]string{"SELECT * FROM TO_CHANGELOG(TABLE t)": "INSERT, 1, 11"}, "batch")
}

func TestFromChangelogAppliesChangesInTheOrderOfTheirTimes(t *testing.T) {
	path, lines := filepath.Join(t.TempDir(), "t.json"), ""
	for _, second := range []int{2, 3, 1} {
		lines += fmt.Sprintf(`{"id":1,"op":"u","n":%d,"ts":"2026-01-01 00:00:0%[1]d"}`+"\n", second)
	}
	if err := os.WriteFile(path, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	requireOutcomes(t, `CREATE TABLE t (id INT, op STRING, n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '5' SECOND)
WITH ('connector' = 'filesystem', 'format' = 'json', 'path' = '`+path+`');
SELECT n FROM FROM_CHANGELOG(op_mapping => MAP['u', 'UPDATE_AFTER'], input => TABLE t PARTITION BY id`,
		map[string]string{")": "1", " ORDER BY ts)": "3", " ORDER BY (ts, n))": "3"})
}
