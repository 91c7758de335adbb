package sqlfile_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/hashagg"
	"github.com/weirstream/weir/platform/plan/twophase"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

const skewedRows = 20_000

// skewedTable creates a table in which each row has its number and a key.
func skewedTable(t *testing.T, key func(row int) int) string {
	t.Helper()
	folder := t.TempDir()
	for file := range 4 {
		var rows strings.Builder
		for id := file; id < skewedRows; id += 4 {
			fmt.Fprintf(&rows, `{"k":%d,"v":%d}`+"\n", key(id), id)
		}
		if err := os.WriteFile(filepath.Join(folder, fmt.Sprint(file, ".jsonl")), []byte(rows.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return "CREATE TABLE t (k INT, v BIGINT) WITH ('connector' = 'file', 'path' = '" + folder + "/', 'format' = 'json');\n"
}

func localPhases(g *jobgraph.Graph) (n int) {
	for _, o := range g.Operators() {
		if o.Kind == hashagg.LocalKind {
			n++
		}
	}
	return n
}

// Restarts at other parallelisms add and remove the local phase.
func TestTwoPhaseAggregation(t *testing.T) {
	for name, key := range map[string]func(int) int{
		"hot keys":    func(row int) int { return row % 5 },
		"no hot keys": func(row int) int { return row % 997 },
		"both":        func(row int) int { return max(0, row%997-500) },
	} {
		t.Run(name, func(t *testing.T) {
			sql := skewedTable(t, key) + "SELECT k, COUNT(*) AS n, SUM(v) AS total, MIN(v) AS least, MAX(v) FILTER (WHERE v < 10000) AS most FROM t GROUP BY k"
			type group struct{ n, total, least, most int }
			groups := map[int]group{}
			for row := range skewedRows {
				g := cmp.Or(groups[key(row)], group{least: row})
				if g.n, g.total = g.n+1, g.total+row; row < 10_000 {
					g.most = row
				}
				groups[key(row)] = g
			}
			var want []string
			for k, g := range groups {
				want = append(want, fmt.Sprintf("%d, %d, %d, %d, %d", k, g.n, g.total, g.least, g.most))
			}
			requireRows(t, "SET 'parallelism.default' = '3';\n"+sql, want)
			onePhase, err := runInto(t, sql, &result{counts: map[string]int{}})
			if err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) { through(t, sql, onePhase.counts, rand.New(rand.NewPCG(1, 1))) })
		})
	}
}

func TestTwoPhasePlans(t *testing.T) {
	for sql, want := range map[string]int{
		"SELECT a1, AVG(a2) FROM a GROUP BY a1":                              1,
		"SELECT COUNT(*) FROM a UNION ALL SELECT SUM(a2) FROM a GROUP BY a1": 2,
		"SELECT MAX(n) FROM (SELECT COUNT(*) AS n FROM a GROUP BY a1)":       1,
		"SELECT COUNT(DISTINCT a2) FROM a GROUP BY a1":                       0,
		"SELECT LAST_VALUE(a2) FROM a GROUP BY a1":                           0,
	} {
		serial, parallel := graphOf(t, streamTables+sql, 1), graphOf(t, streamTables+sql, 4)
		if localPhases(serial) != 0 || localPhases(parallel) != want {
			t.Errorf("%s: %d local phases at parallelism 1 and %d at 4, want 0 and %d", sql, localPhases(serial), localPhases(parallel), want)
		}
		merged := twophase.Merge(parallel)
		for _, o := range merged.Operators() {
			if _, same, _ := serial.Operator(o.ID); !reflect.DeepEqual(o, same) {
				t.Errorf("%s: after merging the phases, operator %+v differs from %+v", sql, o, same)
			}
		}
		if !reflect.DeepEqual(twophase.Split(merged), parallel) {
			t.Errorf("%s: Split does not undo Merge", sql)
		}
	}
}
