package sqlfile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Flink writes these queries to an append-only sink.
func TestQueriesInTimeOrderAreAppendOnly(t *testing.T) {
	for query, want := range map[string]string{
		"SELECT n, k FROM t QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY pt) = 1":                       "[1,1 2,0]",
		"SELECT n, k FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts) AS r FROM t) WHERE r = 1": "[4,0 5,1]",
		"SELECT n, LAG(n, 1, 0) OVER (PARTITION BY k ORDER BY pt) FROM t":                                     "[1,0 2,0 3,1 4,2 5,3]",
		"SELECT n, SUM(n) OVER (ORDER BY pt ROWS BETWEEN 1 PRECEDING AND CURRENT ROW) FROM t":                 "[1,1 2,3 3,5 4,7 5,9]",
		"SELECT n, k FROM t ORDER BY pt": "[1,1 2,0 3,1 4,0 5,1]",
	} {
		path := filepath.Join(t.TempDir(), "out.csv")
		_, err := runInto(t, `CREATE TABLE t (n INT, k AS MOD(n, 2), pt AS PROCTIME(),
				ts AS TIMESTAMPADD(SECOND, -n, TIMESTAMP '2024-01-01 00:00:00'), WATERMARK FOR ts AS ts - INTERVAL '1' MINUTE)
			WITH ('connector' = 'datagen', 'rows-per-second' = '0', 'fields.n.kind' = 'sequence', 'fields.n.start' = '1', 'fields.n.end' = '5');
			CREATE TABLE log (a INT, b INT) WITH ('connector' = 'file', 'path' = '`+path+`', 'format' = 'csv', 'header' = 'no');
			INSERT INTO log `+query, &result{})
		if err != nil {
			t.Errorf("%s: %v", query, err)
			continue
		}
		written, err := os.ReadFile(path)
		if got := fmt.Sprint(slices.Sorted(strings.FieldsSeq(string(written)))); err != nil || got != want {
			t.Errorf("%s: %s (%v), want %s", query, got, err, want)
		}
	}
}
