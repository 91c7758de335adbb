package server

import (
	"fmt"
	"math"
	"slices"
	"testing"
)

// The expected rows follow from Go's ==, which is that of IEEE 754, as in Flink.
func TestAdHocJoinsDoNotMatchNaN(t *testing.T) {
	e := startEditing(t)
	const table = "(SELECT i, CAST(s AS %s) AS x FROM (VALUES (0, 'NaN'), (1, 'Infinity'), (2, '-Infinity'), (3, '0'), (4, '1.5')) t (i, s))"
	values := []float64{math.NaN(), math.Inf(1), math.Inf(-1), 0, 1.5}
	for _, types := range [][2]string{{"DOUBLE", "DOUBLE"}, {"FLOAT", "DOUBLE"}, {"FLOAT", "FLOAT"}} {
		for clause, matched := range map[string]bool{
			"JOIN b ON a.x = b.x":                                true,
			"JOIN b USING (x)":                                   true,
			", b WHERE a.i = b.i AND a.x = b.x":                  true,
			"WHERE x IN (SELECT x FROM b)":                       true,
			"WHERE EXISTS (SELECT 1 FROM b WHERE a.x = b.x)":     true,
			"LEFT JOIN b ON a.x = b.x WHERE b.i IS NULL":         false,
			"WHERE x NOT IN (SELECT x FROM b)":                   false,
			"WHERE NOT EXISTS (SELECT 1 FROM b WHERE a.x = b.x)": false,
		} {
			var want []string
			for i, x := range values {
				if slices.Contains(values, x) == matched {
					want = append(want, fmt.Sprintf("[%d]", i))
				}
			}
			sql := fmt.Sprintf("WITH a AS "+table+", b AS "+table+" SELECT a.i FROM a %s", types[0], types[1], clause)
			if got, _ := asked(e.ctx, t, e.url, sql); !slices.Equal(got, want) {
				t.Errorf("%s\ngot  %v\nwant %v", sql, got, want)
			}
		}
	}
}
