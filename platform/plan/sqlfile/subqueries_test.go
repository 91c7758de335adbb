package sqlfile_test

import (
	"strings"
	"testing"
)

// The expected rows follow from the SQL standard.
func TestSubqueriesAndGuards(t *testing.T) {
	const tables = `WITH a (id, k, v) AS (VALUES (1, 1, 0), (2, 2, 5), (3, CAST(NULL AS INT), 5)),
		b (id, k) AS (VALUES (1, 1), (2, 1), (5, CAST(NULL AS INT))) `
	for sql, want := range map[string]string{
		"SELECT a.id, n FROM a LEFT JOIN LATERAL (SELECT COUNT(*) AS n FROM b WHERE b.k = a.k) AS l ON TRUE": "1, 2|2, 0|3, 0",
		"SELECT a.id, n FROM a, LATERAL (SELECT MAX(b.id) AS n FROM b WHERE b.k = a.k) AS l":                 "1, 2|2, null|3, null",
		"SELECT id, (SELECT b.id FROM b WHERE b.k = a.k) AS n FROM a WHERE id > 1":                           "2, null|3, null",
		"SELECT id, (SELECT b.id FROM b WHERE b.k = a.k ORDER BY b.id DESC LIMIT 1) AS n FROM a":             "1, 2|2, null|3, null",
		"SELECT id FROM a WHERE EXISTS (SELECT 1 FROM b WHERE b.k = a.k LIMIT 1)":                            "1",
		"SELECT SUM(10 / v) FILTER (WHERE v <> 0) AS x, COUNT(*) AS n FROM a":                                "4, 3",
	} {
		for _, mode := range []string{"streaming", "batch"} {
			t.Run(mode+"/"+sql, func(t *testing.T) {
				requireRows(t, "SET 'execution.runtime-mode' = '"+mode+"';\n"+tables+sql, strings.Split(want, "|"))
			})
		}
	}
}
