package sqlfile_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/plan/sqlfile"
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
		"SELECT id FROM a WHERE id = 1 OR NOT EXISTS (SELECT MAX(k) FROM b WHERE id > 100)":                  "1",
		"SELECT SUM(10 / v) FILTER (WHERE v <> 0) AS x, COUNT(*) AS n FROM a":                                "4, 3",
	} {
		for _, mode := range []string{"streaming", "batch"} {
			t.Run(mode+"/"+sql, func(t *testing.T) {
				requireRows(t, "SET 'execution.runtime-mode' = '"+mode+"';\n"+tables+sql, strings.Split(want, "|"))
			})
		}
	}
}

func TestPlanVersion1WarnsOfTheResultsThatItKeeps(t *testing.T) {
	ddl, _ := timedTables(t)
	for _, sql := range []string{
		"SELECT n FROM a, LATERAL (SELECT COUNT(*) AS n FROM b WHERE b.k = a.k) AS l",
		"SELECT id FROM a WHERE EXISTS (SELECT 1 FROM b WHERE b.k = a.k LIMIT 1)",
		"SELECT a.id FROM a JOIN b ON a.k IS NOT DISTINCT FROM b.k AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '5' SECOND",
	} {
		for _, version := range []planversion.Version{planversion.V1, planversion.V2} {
			script, problems := sqlfile.ParseVersion("test", ddl+sql, nil, version)
			if len(problems) > 0 {
				t.Fatal(sql, problems)
			}
			if warnings := fmt.Sprint(script.File.Warnings); strings.Contains(warnings, "in plan version 1") != (version == planversion.V1) {
				t.Errorf("%s, plan version %d: warnings %s", sql, version, warnings)
			}
		}
	}
}
