package sqlfile_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
)

// aggregateResults are calculated by hand for the values 4, NULL, 1, 4 and 7, in that order. s is the same value as a string,
// and d as a DOUBLE.
var aggregateResults = map[string]string{
	"COUNT(*)": "5", "COUNT(x)": "4", "COUNT(DISTINCT x)": "3", "APPROX_COUNT_DISTINCT(x)": "3", "COUNT(DISTINCT ARRAY[id / 2])": "3",
	"SUM(x)": "16", "SUM(DISTINCT x)": "12", "SUM(x) FILTER (WHERE id > 1)": "12", "COUNT(DISTINCT x) FILTER (WHERE id > 3)": "2",
	"AVG(x)": "4", "AVG(DISTINCT d * d)": "22", "MIN(x)": "1", "MAX(s)": `"7"`, "MAX(DISTINCT x)": "7",
	"VAR_POP(d)": "4.5", "VAR_SAMP(d)": "6", "VARIANCE(DISTINCT d)": "9",
	"STDDEV_POP(d)": "2.12132034355964", "STDDEV_SAMP(d)": "2.44948974278318", "STDDEV(DISTINCT d)": "3",
	"FIRST_VALUE(x)": "4", "FIRST_VALUE(NULLIF(x, 4)) IGNORE NULLS": "1", "LAST_VALUE(x)": "7", "LAST_VALUE(NULLIF(x, 7))": "4",
	"LISTAGG(s)": `"4,1,4,7"`, "LISTAGG(s, ':')": `"4:1:4:7"`, "LISTAGG(DISTINCT s, ':')": `"4:1:7"`,
	"ARRAY_AGG(x)": "[4,null,1,4,7]", "ARRAY_AGG(x IGNORE NULLS)": "[4,1,4,7]", "ARRAY_AGG(DISTINCT id / 2)": "[0,1,2]",
	"COLLECT(s)": `{"1":1,"4":2,"7":1}`, "COLLECT(DISTINCT s)": `{"1":1,"4":1,"7":1}`,
	"PERCENTILE(x, 0.25)": "3.25", "PERCENTILE(x, ARRAY[0.0, 1.0])": "[1,7]", "PERCENTILE(DISTINCT x, 0.25)": "2.5",
	"SINGLE_VALUE(x) FILTER (WHERE id = 3)": "1",

	"MAX_BY(s, -x)": `"1"`, "MIN_BY(ARRAY[id], x)": "[3]", "BOOL_OR(x > 4)": "true", "STRING_AGG(s, ':')": `"4:1:4:7"`,
	"ARRAY_AGG(x ORDER BY x DESC)": "[7,4,4,1,null]", "LISTAGG(s) WITHIN GROUP (ORDER BY id DESC)": `"7,4,1,4"`,
	"LAST_VALUE(x ORDER BY d DESC)": "1", "PERCENTILE_CONT(0.75) WITHIN GROUP (ORDER BY x DESC)": "3.25",
}

// aggregateContexts each return one row: the aggregate @ of the rows with k = 1. Table c is a changelog that ends with the
// same rows as t.
var aggregateContexts = map[string]string{
	"global":           "SELECT @ AS v FROM $ WHERE k = 1",
	"group":            "SELECT v FROM (SELECT k, @ AS v FROM $ GROUP BY k) WHERE k < 2",
	"rollup":           "SELECT v FROM (SELECT k, @ AS v FROM $ WHERE k = 1 GROUP BY ROLLUP (k)) WHERE k IS NULL",
	"correlated":       "SELECT (SELECT @ FROM $ WHERE k = one) AS v FROM (VALUES (1)) AS o (one)",
	"tumble":           "SELECT @ AS v FROM TUMBLE(TABLE $, DESCRIPTOR(ts), INTERVAL '1' MINUTE) WHERE k = 1 GROUP BY window_start, window_end",
	"hop":              "SELECT @ AS v FROM HOP(TABLE $, DESCRIPTOR(ts), INTERVAL '2' SECOND, INTERVAL '6' SECOND) WHERE k = 1 GROUP BY window_start, window_end HAVING COUNT(*) = 5",
	"cumulate":         "SELECT @ AS v FROM CUMULATE(TABLE $, DESCRIPTOR(ts), INTERVAL '2' SECOND, INTERVAL '6' SECOND) WHERE k = 1 GROUP BY window_start, window_end HAVING COUNT(*) = 5",
	"session":          "SELECT @ AS v FROM $ WHERE k = 1 GROUP BY k, SESSION(ts, INTERVAL '1' MINUTE)",
	"over time":        "SELECT @ OVER (PARTITION BY k ORDER BY ts) AS v FROM $ QUALIFY id = 5",
	"over value":       "SELECT @ OVER (PARTITION BY k ORDER BY id) AS v FROM $ QUALIFY id = 5",
	"over rows frame":  "SELECT @ OVER (ORDER BY ts ROWS 4 PRECEDING) AS v FROM $ QUALIFY id = 5",
	"over range frame": "SELECT @ OVER (ORDER BY ts RANGE INTERVAL '4' SECOND PRECEDING) AS v FROM $ QUALIFY id = 5",
	"pattern":          "SELECT v FROM $ MATCH_RECOGNIZE (ORDER BY ts MEASURES @ AS v PATTERN (A{5}) DEFINE A AS A.k = 1)",
}

// unsupportedAggregate reports whether a combination is documented as unsupported.
func unsupportedAggregate(call, context, table, mode string) bool {
	has := func(words ...string) bool {
		return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(call, w) })
	}
	switch {
	case context == "pattern":
		return has("DISTINCT", "FILTER", "PERCENTILE", "IGNORE NULLS)", "BY", "BOOL_", "STRING_AGG") || table == "c" && mode == "streaming"
	case strings.HasPrefix(context, "over"):
		return has("FILTER", "IGNORE NULLS)")
	}
	return false
}

func TestEveryAggregateInEveryContext(t *testing.T) {
	for name := range aggfunc.Functions {
		if !strings.Contains(fmt.Sprint(aggregateResults), name+"(") {
			t.Errorf("no result is listed for %s", name)
		}
	}
	ddl := aggregateTables(t)
	for context, query := range aggregateContexts {
		for i, table := range []string{"t", "c"} {
			for j, mode := range []string{"streaming", "batch"} {
				t.Run(context+"/"+table+"/"+mode, func(t *testing.T) {
					for k, call := range slices.Sorted(maps.Keys(aggregateResults)) {
						if (i+j+k)%testseed.Size(2, 1) != 0 { // each call still runs on both tables and in both modes
							continue
						}
						want := aggregateResults[call]
						got, err := run(t, inexact+"SET 'execution.runtime-mode' = '"+mode+"';\n"+ddl+strings.NewReplacer("@", call, "$", table).Replace(query))
						switch unsupported := unsupportedAggregate(call, context, table, mode); {
						case unsupported != (err != nil):
							t.Errorf("%s: got error %v, want an error: %t", call, err, unsupported)
						case err == nil && (!slices.Equal(got.rows, []string{want}) || len(got.dead) > 0):
							t.Errorf("%s: got %q and dead letters %q, want %s", call, got.rows, got.dead, want)
						}
					}
				})
			}
		}
	}
}

// The rows with k = 1 are at seconds 1 to 5, and both windows span seconds 1 to 7.
func TestAggregatesCanReadTheBoundsOfTheirWindow(t *testing.T) {
	ddl := aggregateTables(t)
	for _, window := range []string{
		"TUMBLE(TABLE t, DESCRIPTOR(ts), INTERVAL '6' SECOND, INTERVAL '1' SECOND)",
		"SESSION(TABLE t PARTITION BY k, DESCRIPTOR(ts), INTERVAL '2' SECOND)",
	} {
		for call, want := range map[string]string{
			"COUNT(window_end)": "5", "COUNT(DISTINCT window_end)": "1", "APPROX_COUNT_DISTINCT(window_time)": "1",
			"SECOND(MAX(window_end))": "7", "SUM(TIMESTAMPDIFF(SECOND, window_start, ts))": "10", "COUNT(*) FILTER (WHERE ts > window_start)": "4",
		} {
			t.Run(call+" "+window, func(t *testing.T) {
				requireRows(t, ddl+"SELECT "+call+" AS v FROM "+window+" GROUP BY k, window_start, window_end HAVING k = 1", []string{want})
			})
		}
	}
}

func aggregateTables(t *testing.T) (ddl string) {
	t.Helper()
	row := func(id, k int, x string) string {
		return fmt.Sprintf(`{"id":%d,"k":%d,"x":%s,"ts":"2026-03-01 10:00:0%d"}`, id, k, x, id)
	}
	var rows, changes strings.Builder
	for id, x := range []string{"9", "4", "null", "1", "4", "7"} {
		k := 1
		if id == 0 {
			k = 2
		}
		fmt.Fprintln(&rows, row(id, k, x))
		fmt.Fprintf(&changes, `{"op":"c","after":%[1]s}`+"\n"+`{"op":"u","before":%[1]s,"after":%[2]s}`+"\n", row(id, k, "8"), row(id, k, x))
	}
	for name, file := range map[string]struct{ format, text string }{"t": {"json", rows.String()}, "c": {"debezium-json", changes.String()}} {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(file.text), 0o600); err != nil {
			t.Fatal(err)
		}
		ddl += fmt.Sprintf("CREATE TABLE %s (id INT, k INT, x INT, s AS CAST(x AS STRING), d AS CAST(x AS DOUBLE), ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '1' SECOND) "+
			"WITH ('connector' = 'file', 'path' = '%s', 'format' = '%s');\n", name, path, file.format)
	}
	return ddl
}
