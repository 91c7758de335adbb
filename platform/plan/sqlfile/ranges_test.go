package sqlfile_test

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func TestFiltersRestrictSources(t *testing.T) {
	ddl := fileTables(t, map[string]string{"a": ""})
	short := strings.NewReplacer(" []", "", fmt.Sprintf(" %d %d", math.MinInt64, math.MaxInt64), "", strconv.Itoa(math.MaxInt64), "max")
	for sql, want := range map[string]string{
		"SELECT s FROM a WHERE id BETWEEN 3 AND 9 AND 7 >= id AND s = 'x'":           "[{id 3 7} {s [x]}]",
		"SELECT s FROM a WHERE s IN ('x', 'yy ') AND s <> 'z'":                       "[{s [x yy ]}]",
		"SELECT s FROM a WHERE s = 'x' OR s > 'y'":                                   "[]",
		"SELECT s FROM a WHERE CAST(s AS VARCHAR(1)) = 'x'":                          "[]",
		"SELECT x.s FROM a AS x, a AS y WHERE x.s = 'p' AND y.s = 'q'":               "[{s [q p]}]",
		"SELECT s FROM a WHERE id IN (8, 2, 5) AND n > 3000000000":                   "[{id 2 8} {n 3000000000 max}]",
		"SELECT s FROM a WHERE id = 1 OR n = 2":                                      "[]",
		"SELECT s FROM a WHERE id = 1 OR id IS NULL":                                 "[]",
		"SELECT s FROM a WHERE CAST(id AS TINYINT) = CAST(1 AS TINYINT) AND n < 1.5": "[]",
		"SELECT x.s FROM a AS x, a AS y WHERE x.id = 1 AND y.id = 4 AND x.n = 2":     "[{id 1 4}]",
		"SELECT s FROM a WHERE id = 1 UNION ALL SELECT s FROM a":                     "[]",
		"SET 'execution.runtime-mode' = 'streaming'; SELECT s FROM a WHERE id = 1":   "[]",
	} {
		script, problems := sqlfile.ParseOnce("test", ddl+sql, nil)
		if len(problems) > 0 {
			t.Fatal(sql, problems)
		}
		if got := short.Replace(fmt.Sprint(script.File.Sources[0].Ranges)); got != want {
			t.Errorf("%s: ranges %s, want %s", sql, got, want)
		}
	}
}
