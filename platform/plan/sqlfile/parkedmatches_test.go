package sqlfile_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/match"
)

func TestComparisonsWithTheStartTakeLinearSteps(t *testing.T) {
	const greedy, ends = "PATTERN (A B+ C) DEFINE B AS ", ", C AS v < 0"
	for _, clauses := range []string{
		greedy + "v > A.v" + ends,
		"AFTER MATCH SKIP PAST LAST ROW " + greedy + "v > A.v" + ends,
		greedy + "x > A.x * 0.9 AND v > 0.5 * A.v AND ts < A.ts + INTERVAL '1' DAY" + ends,
		greedy + "v > 0 AND ABS(v - FIRST(B.v)) < 9999" + ends,
		greedy + "v > 0 AND SUM(B.v) < 9999999 AND COUNT(B.v) < 9999" + ends,
		greedy + "v > 0 AND v >= MIN(B.v)" + ends,
		greedy + "v > 0, C AS v < AVG(B.v) % A.v",
		"PATTERN (A B*? C) DEFINE C AS v < A.v - 1",
		"PATTERN (B [^C]) WITHIN INTERVAL '1' DAY DEFINE C AS v > B.v + 9999",
	} {
		spec := patternSpec(t, clauses)
		steps := func(rows int) int {
			o := match.New()
			spec.New = func() operator.Operator { return o }
			if len(feedPattern(t, spec, rising(rows), 50, nil)) == 0 {
				t.Fatalf("%s has no result", clauses)
			}
			return o.Steps()
		}
		if few, many := steps(150), steps(1500); many > 16*few { // a heap adds a logarithm
			t.Errorf("%s: 150 rows take %d steps, but 1,500 rows take %d", clauses, few, many)
		}
	}
}

// The reference run parks and merges nothing, because its last condition reads all rows of each partial match.
func TestParkingPartialMatchesKeepsTheResult(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Next(t), 0))
	pick := func(items ...string) string { return items[r.IntN(len(items))] }
	likely := func() string {
		return pick("TRUE", "v > A.v - 9", "x > A.x * 0.8", "ABS(v - A.v) < 40", "v <> A.v + 30", "SUM(B.v) < 2500", "SUM(v) > 0", "COUNT(B.v) < 25", "MAX(B.v) - v < 30",
			"v < MIN(B.v) + 50", "ts < A.ts + INTERVAL '30' SECOND", "v >= FIRST(B.v) / 2", "A.v * 4 > v", "s >= A.s", "AVG(B.v) < 130", "v IS NULL", "99 / (v - 120) < 200",
			"COALESCE(LAST(B.v, 2), v) > A.v - 20", "A.v * 100000000000000000 < v", "-A.v < 20 - v")
	}
	unlikely := func() string {
		return pick("v < A.v - 9", "ABS(v - A.v) > 40", "v = A.v + 30", "SUM(v) > 2500", "COUNT(B.v) > 25", "x > 1.4 * A.x", "v < MAX(B.v) - 20", "v IS NULL", "SUM(C.v) < A.v - 9")
	}
	combine := func(of func() string) string { return of() + pick("", " AND "+of(), " OR "+of()) }
	for range testseed.Size(25, 600) {
		rows, within, pattern := "", "", pick("A B+ C", "A B{3,} C", "A B*? C", "A B+? C D", "A B+ D*? C", "(A B+? C){2}")
		if r.IntN(3) == 0 {
			rows, within, pattern = pick("", "ONE ROW PER MATCH SHOW TIMEOUT MATCHES"), " WITHIN INTERVAL '28' SECOND", pick(pattern, "A B [^C]")
		}
		clauses := fmt.Sprintf(", AVG(B.x) AS mean %s AFTER MATCH SKIP %s PATTERN (%s)%s DEFINE B AS %s, C AS (%s)",
			rows, pick("PAST LAST ROW", "TO NEXT ROW", "TO NEXT ROW", "TO LAST C"), pattern, within, combine(likely), pick("TRUE", combine(unlikely), combine(unlikely)))
		values, level := make([]int64, 80), int64(80)
		for i := range values {
			level += r.Int64N(9) - 3
			if values[i] = level; r.IntN(25) == 0 {
				values[i] = []int64{0, level - 30, -900, math.MaxInt64 - 1500}[r.IntN(4)]
			}
		}
		want := feedPattern(t, patternSpec(t, clauses+" AND CARDINALITY(ARRAY_AGG(v)) > 0"), values, len(values), nil)
		got := feedPattern(t, patternSpec(t, clauses), values, 1+r.IntN(40), func(int) bool { return r.IntN(8) == 0 })
		if !slices.Equal(got, want) {
			t.Fatalf("%s over %v:\ngot  %q\nwant %q", clauses, values, got, want)
		}
	}
}

// The least and the greatest value satisfy the condition, but some between them do not.
func TestAnOverflowResumesParkedMatches(t *testing.T) {
	for condition, values := range map[string][]int64{
		"v < 50 OR A.v * 576460752303423488 > 0": rising(50),
		"SUM(B.v) < 9223372036854775707":         append(rising(40), math.MaxInt64-700),
	} {
		clauses := "PATTERN (A B+ C) DEFINE B AS " + condition
		want := feedPattern(t, patternSpec(t, clauses+", C AS CARDINALITY(ARRAY_AGG(v)) > 0"), values, len(values), nil)
		if got := feedPattern(t, patternSpec(t, clauses), values, len(values), nil); len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("%s: got %d matches, want %d", condition, len(got), len(want))
		}
	}
}
