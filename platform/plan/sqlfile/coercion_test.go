package sqlfile_test

import (
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// csvTable returns the definition of a table with the given lines, of which the first is the header.
func csvTable(t *testing.T, name, columns string, lines ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name+".csv")
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("CREATE TABLE %s (%s) WITH ('connector' = 'filesystem', 'path' = '%s', 'format' = 'csv');\n", name, columns, path)
}

func TestWideDecimalsCompareExactly(t *testing.T) {
	nines := strings.Repeat("9", 20)
	fine := []string{"1.0000004", "1", "-0.000000000000000001", nines + "." + nines[2:], "-" + nines + "." + nines[2:], "2.5"}
	coarse := []string{"1", "0", "2.5", "1" + strings.Repeat("0", 20), nines + nines[4:], "-" + nines + nines[4:]}
	numbered := func(values []string) []string {
		lines := []string{"id,v"}
		for i, v := range values {
			lines = append(lines, fmt.Sprintf("%d,%s", i, v))
		}
		return lines
	}
	ddl := "SET 'parallelism.default' = '2';" + csvTable(t, "a", "id INT, v DECIMAL(38, 18)", numbered(fine)...) + csvTable(t, "b", "id INT, v DECIMAL(38, 2)", numbered(coarse)...)
	pairs := map[int][]string{}
	for i := range fine {
		for j := range coarse {
			x, _ := new(big.Rat).SetString(fine[i])
			y, _ := new(big.Rat).SetString(coarse[j])
			pairs[x.Cmp(y)] = append(pairs[x.Cmp(y)], fmt.Sprintf("%d, %d", i, j))
		}
	}
	for _, mode := range []string{"streaming", "batch"} {
		ddl := ddl + "SET 'execution.runtime-mode' = '" + mode + "';"
		for condition, order := range map[string]int{
			"a.v = b.v": 0, "b.v IS NOT DISTINCT FROM a.v": 0, "NULLIF(a.v, b.v) IS NULL": 0, "a.v IN (b.v, 77)": 0, "a.v BETWEEN b.v AND b.v": 0,
			"CASE b.v WHEN a.v THEN TRUE END": 0, "a.v < b.v": -1, "NOT a.v <= b.v": 1,
		} {
			t.Run(mode+"/"+condition, func(t *testing.T) {
				requireRows(t, ddl+"SELECT a.id, b.id AS other FROM a JOIN b ON "+condition, pairs[order])
			})
		}
		requireRows(t, lenient+ddl+"SELECT a.id, b.id AS other FROM a JOIN b ON ARRAY_CONTAINS(ARRAY[a.v], b.v)", pairs[0])
		requireRows(t, ddl+"SELECT id FROM a WHERE v NOT IN (SELECT v FROM b)", []string{"0", "2", "3", "4"})
		requireRows(t, ddl+"SELECT id FROM b WHERE v > ALL (SELECT v FROM a)", []string{"3", "4"})
		requireRows(t, ddl+"SELECT id FROM a WHERE v = FLOOR(v)", []string{"1"})
	}
}

func TestImplicitCastsKeepValues(t *testing.T) {
	ddl := csvTable(t, "t", "s STRING, n BIGINT, d DECIMAL(5, 2), k INT NOT NULL", "s,n,d,k", "USA,4294967297,1.04,7")
	for expression, want := range map[string]string{
		"ARRAY_POSITION(ARRAY['US', 'DE'], s)":                             "0",
		"ARRAY_POSITION(ARRAY['DEU', 'USA'], s)":                           "2",
		"ARRAY_POSITION(ARRAY[1.0], d)":                                    "0",
		"CARDINALITY(ARRAY_REMOVE(ARRAY['US'], 'USA'))":                    "1",
		"CHAR_LENGTH(ARRAY_APPEND(ARRAY['a'], s)[2])":                      "3",
		"ARRAY_PREPEND(ARRAY[1.0], d)[1]":                                  `"1.04"`,
		"COALESCE(MAP['US', 1][s], MAP[1, 2][n], -1)":                      "-1",
		"COALESCE(MAP[1, 1][d], MAP[1, 2][d - 0.04], -1)":                  "2",
		"EXTRACT(MILLISECOND FROM TO_TIMESTAMP_LTZ(k + 0.75e0, 0)) % 1000": "750",
		"COUNT(LPAD('7', 3, LEFT('x', k - 7))) OVER (ORDER BY k)":          "0",
		"CAST(k AS FLOAT) + 16777216e0":                                    "1.6777223e+07",
		"IFNULL(1.5, 2.25)":                                                `"1.5"`,
		"IFNULL(1, 2e0) + IFNULL(k, 0.5)":                                  "8",
		"CHAR_LENGTH(LEFT(s, 4294967297))":                                 "3",
		"LAG(k, 1, d) OVER (ORDER BY k)":                                   `"1.04"`,
	} {
		t.Run(expression, func(t *testing.T) { requireRows(t, ddl+"SELECT "+expression+" AS v FROM t", []string{want}) })
	}
}

func TestInexactExpressionsAreRejected(t *testing.T) {
	const script = `CREATE TABLE t (a DECIMAL(38, 18), b DECIMAL(38, 2), s STRING) WITH ('connector' = 'topic', 'topic' = 't', 'format' = 'json'); SELECT %s FROM t`
	for query, want := range map[string]int{
		"a = b": 0, "ARRAY_CONTAINS(ARRAY['US'], s)": 0, "COALESCE(a, b)": 0,
		"REGEXP(s, '(')": 1, "REGEXP(s, '(?=a)')": 0, "JSON_EXISTS(s, '$[?(@.id == 9007199254740993)]')": 0,
		"COALESCE(a, 0)": 0, "ARRAY_CONTAINS(ARRAY[s], 'US')": 0,
	} {
		if _, problems := sqlfile.Parse("test", fmt.Sprintf(script, query), nil); len(problems) != want {
			t.Errorf("%s: got the problems %v, want %d", query, problems, want)
		}
	}
}

func TestTheCommonTypeOfWideDecimalsKeepsAllDecimalPlaces(t *testing.T) {
	const tiny = `"0.000000000000000001"`
	ddl := csvTable(t, "t", "a DECIMAL(38, 18), b DECIMAL(38, 2)", "a,b", "0.000000000000000001,0")
	for _, query := range []string{"COALESCE(a, b) FROM t", "ARRAY[a, b][1] FROM t", "IF(b = 0, ARRAY[a], ARRAY[b])[1] FROM t", "a FROM t EXCEPT SELECT b FROM t"} {
		t.Run(query, func(t *testing.T) { requireRows(t, ddl+"SELECT "+query, []string{tiny}) })
	}
}

func TestIntermediateSumsDoNotWrapAround(t *testing.T) {
	const large, nanos = "90000000000000000000", "1700000000000000001"
	lines := []string{"id,d,n,ts"}
	for i := range 8 {
		lines = append(lines, fmt.Sprintf("%d,%s,%s,2026-01-01 00:0%d:00", i, large, nanos, i))
	}
	const results = "SELECT IF(SUM(d) IS NULL, 1, 0), IF(AVG(d) = MAX(d), 1, 0), IF(AVG(-d) = -MAX(d), 1, 0), AVG(n) - " + nanos +
		", IF(SUM(IF(id < 4, d, -d)) = 0, 1, 0) FROM "
	for _, mode := range []string{"streaming", "batch"} {
		ddl := lenient + "SET 'parallelism.default' = '2'; SET 'execution.runtime-mode' = '" + mode + "';" +
			csvTable(t, "t", "id INT, d DECIMAL(38, 18), n BIGINT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '1' DAY", lines...)
		for _, from := range []string{
			"t", "t GROUP BY SESSION(ts, INTERVAL '1' DAY)", "t GROUP BY HOP(ts, INTERVAL '2' MINUTE, INTERVAL '8' MINUTE) HAVING COUNT(*) = 8",
			"(SELECT id, MAX(d) AS d, MAX(n) AS n FROM t GROUP BY id)",
		} {
			t.Run(mode+"/"+from, func(t *testing.T) { requireRows(t, ddl+results+from, []string{"1, 1, 1, 0, 1"}) })
		}
	}
}

func TestValuesThatDoNotFitAnImplicitTypeBecomeDeadLetters(t *testing.T) {
	ddl := csvTable(t, "t", "d DECIMAL(38, 0), i INT", "d,i", "1,1", strings.Repeat("9", 36)+",")
	for query, want := range map[string]string{
		"COALESCE(d, CAST(i AS DECIMAL(38, 18))) AS v FROM t":           "out of range for type",
		"COALESCE(d, 0.0001) AS v FROM t":                               "out of range for type",
		"d FROM t UNION ALL SELECT 0.0001 FROM t WHERE i = 2":           "out of range for type",
		"CAST(ARRAY[i] AS ARRAY<INT NOT NULL>) AS v FROM t":             "NOT NULL element",
		"CAST(ARRAY[ROW(i)] AS ARRAY<ROW<a INT NOT NULL>>) AS v FROM t": "NOT NULL element",
	} {
		got, err := run(t, ddl+"SELECT "+query)
		if err != nil {
			t.Fatal(err)
		}
		if len(got.rows) != 1 || len(got.dead) != 1 || !strings.Contains(got.dead[0], want) {
			t.Errorf("%s: rows %q, dead letters %q", query, got.rows, got.dead)
		}
	}
}

func TestATemporalJoinOfLocalTimesAndInstantsRequiresUTC(t *testing.T) {
	const script = `SET 'table.local-time-zone' = '%s';
		CREATE TABLE o (k INT, ts TIMESTAMP_LTZ(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'o');
		CREATE TABLE r (k INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'r');
		SELECT r.ts FROM o JOIN r FOR SYSTEM_TIME AS OF o.ts ON o.k = r.k`
	for zone, want := range map[string]int{"UTC": 0, "Etc/UTC": 0, "GMT": 0, "Asia/Tokyo": 1} {
		if _, problems := sqlfile.Parse("test", fmt.Sprintf(script, zone), nil); len(problems) != want {
			t.Errorf("%s: got the errors %v, want %d", zone, problems, want)
		}
	}
}
