package sqlfile_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
)

// listValues returns the literal of each type for a number. Different numbers have different values.
var listValues = map[string]func(n int) string{
	"INT":            func(n int) string { return fmt.Sprint(n) },
	"BIGINT":         func(n int) string { return fmt.Sprint(n * 1_000_003) },
	"DOUBLE":         func(n int) string { return fmt.Sprintf("%de-1", n) },
	"DECIMAL(12, 2)": func(n int) string { return fmt.Sprint(float64(n) / 4) },
	"DECIMAL(30, 2)": func(n int) string { return fmt.Sprint(float64(n) / 4) },
	"STRING":         func(n int) string { return fmt.Sprintf("'%d:é''%s'", n, strings.Repeat("x", n&31)) },
	"DATE":           func(n int) string { return time.Unix(int64(n)*86400, 0).UTC().Format("DATE '2006-01-02'") },
}

// The sizes are on both sides of the one from which a list is stored as a constant.
func TestLongInLists(t *testing.T) {
	for kind, literal := range listValues {
		t.Run(kind, func(t *testing.T) {
			random := rand.New(rand.NewPCG(testseed.Next(t), 0))
			for _, size := range []int{1900, 10_000} {
				const null = 1 << 30
				var items, pairs, rows, want []string
				list, withNull, number := map[int]bool{}, random.IntN(2) == 0, func() int { return random.IntN(2*size) - size }
				for range size {
					n := number()
					list[n], items, pairs = true, append(items, literal(n)), append(pairs, fmt.Sprintf("(%s, %d)", literal(n), n&1))
				}
				if withNull {
					items = append(items, "NULL")
				}
				for id := range 40 {
					n, b, value, other := number(), random.IntN(3), "NULL", "NULL"
					if id%8 == 0 {
						n = null
					} else {
						value = literal(n)
					}
					if b < 2 {
						other = fmt.Sprint(b)
					}
					in, pair := "false", "false"
					if list[n] {
						in = "true"
					} else if withNull || n == null {
						in = "null"
					}
					if n == null || list[n] && b == 2 {
						pair = "null"
					} else if list[n] && b == n&1 {
						pair = "true"
					}
					rows = append(rows, fmt.Sprintf("(%d, CAST(%s AS %s), CAST(%s AS INT))", id, value, kind, other))
					want = append(want, fmt.Sprintf(`"%d %s %s"`, id, in, pair))
				}
				column := func(condition string) string { return "LOWER(COALESCE(CAST(" + condition + " AS STRING), 'null'))" }
				got, err := run(t, fmt.Sprintf("SELECT CONCAT_WS(' ', CAST(id AS STRING), %s, %s) AS v FROM (VALUES %s) AS t (id, a, b)",
					column("NOT a NOT IN ("+strings.Join(items, ", ")+")"), column("NOT (a, b) NOT IN ("+strings.Join(pairs, ", ")+")"), strings.Join(rows, ", ")))
				if err != nil {
					t.Fatalf("%d values: %.500v", size, err)
				}
				slices.Sort(got.rows)
				if slices.Sort(want); !slices.Equal(got.rows, want) {
					t.Errorf("%d values: got %q, want %q", size, got.rows, want)
				}
			}
		})
	}
}
