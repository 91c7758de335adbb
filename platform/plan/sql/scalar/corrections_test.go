package scalar_test

import (
	"testing"

	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// The expected values are Flink's, except where a comment gives another source.
func TestEdgeCasesOfCastsAndComparisons(t *testing.T) {
	const nan, unfolded = "CAST('NaN' AS DOUBLE)", "CASE WHEN RAND() < 2 THEN "
	for sql, want := range map[string]string{
		"CAST(" + unfolded + "'-0.0' END AS DOUBLE)":                             "-0.0",
		"CAST(" + unfolded + "'-1e-999' END AS FLOAT)":                           "-0.0",
		"CAST('-0.0' AS DOUBLE)":                                                 "0.0",
		"CAST(CAST(" + unfolded + "1152921573326323713 END AS FLOAT) AS BIGINT)": "1152921642045800448",
		"ARRAY_SLICE(ARRAY[1, 2, 3], 1, -4)":                                     "[1]",
		"ARRAY_SLICE(ARRAY[1, 2, 3], 1, -5)":                                     "[]",
		"GREATEST(" + nan + ", 1e0)":                                             "NaN",
		"LEAST(" + nan + ", 1e0)":                                                "1.0",
		// As in ORDER BY and GROUP BY.
		"ARRAY_SORT(ARRAY[2e0, " + nan + ", 1e0])":                   "[1.0, 2.0, NaN]",
		"ARRAY[" + nan + "] IS NOT DISTINCT FROM ARRAY[" + nan + "]": "TRUE",
		"MAP[MAP['a', 1, 'b', 2], 3][MAP['b', 2, 'a', 1]]":           "3",
		// By hand.
		"TRY_CAST('-+5' AS DECIMAL(2, 0))":                                         "NULL",
		"TRY_CAST('1e-2000' AS DECIMAL(2, 0))":                                     "0",
		"TRY_CAST('0.555555555555555555555555555555555555555' AS DECIMAL(38, 38))": "0.55555555555555555555555555555555555556",
		"ROUND(1.26e-45, 46)":                                                      "1.3E-45",
	} {
		parsed, problem := syntax.ParseExpr(sql)
		if problem != nil {
			t.Fatal(problem)
		}
		n, problem := (&scalar.Binder{Zone: "UTC"}).Bind(parsed)
		if problem != nil {
			t.Fatalf("%s: %v", sql, problem)
		}
		if got, err := expr.Answer(n); err != nil || got != want {
			t.Errorf("%s is %s (%v), want %s", sql, got, err, want)
		}
	}
}
