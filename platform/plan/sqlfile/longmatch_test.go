package sqlfile_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/match"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// patternSpec returns the operator for the clauses after MEASURES.
func patternSpec(t *testing.T, clauses string) operatortest.Spec {
	t.Helper()
	graph, err := jobGraph(`CREATE TABLE t (k BIGINT, v BIGINT, x DOUBLE, s STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 't');
SELECT * FROM t MATCH_RECOGNIZE (PARTITION BY k ORDER BY ts MEASURES FIRST(v) AS a, LAST(B.v, 1) AS b, COUNT(B.v) AS n, SUM(v) AS total,
  MAX(B.s) AS top, LAST_VALUE(B.x) AS x, MATCH_ROWTIME() AS ended `+clauses+")", nil)
	if err != nil {
		t.Fatal(clauses, err)
	}
	spec := operatortest.Spec{Plan: match.Plan, New: func() operator.Operator { return match.New() }, DeadLetters: true}
	for o := range physical.Nodes[match.Config](graph) {
		spec.Config, spec.Key, spec.Inputs = string(o.Config), o.Key[0], []native.Input{{Schema: schema.MustParse(o.Inputs[0])}}
	}
	return spec
}

// feedPattern sends one row per second, in portions that each end with a watermark. It restores the operator from a checkpoint
// where restart returns true. A value of 0 is NULL.
func feedPattern(t *testing.T, spec operatortest.Spec, values []int64, portion int, restart func(sent int) bool) (output []string) {
	t.Helper()
	r, sent := operatortest.Open(t, spec, operatortest.KeepRows), 0
	var segments [][]state.Entry
	var refused []string
	collect := func() {
		for _, row := range r.Rows {
			output = append(output, row.Text())
		}
		refused = append(refused, r.Refused...)
		r.Close()
	}
	for part := range slices.Chunk(values, portion) {
		var rows []operatortest.Row
		for _, v := range part {
			sent++
			row := operatortest.Of(0, int64(1), v, float64(v)/10, strconv.FormatInt(v, 10), int64(sent)*1e6)
			if rows = append(rows, row); v == 0 {
				clear(row.Values[1:4])
			}
		}
		r.Process(0, rows...)
		if r.Watermark(0, element.Watermark{Time: int64(sent)*1e6 + 999}); restart != nil && restart(sent) {
			segments = append(segments, r.Barrier())
			spec.Restored = r.Items
			collect()
			r = operatortest.Open(t, spec, operatortest.KeepRows, segments...)
		}
	}
	r.Watermark(0, element.Watermark{Time: 1e15})
	collect()
	return append(output, refused...)
}

// rising returns 1 to n, and then -1.
func rising(n int) (values []int64) {
	for v := range int64(n) {
		values = append(values, v+1)
	}
	return append(values, -1)
}

func TestLongMatchesAllocateLinearly(t *testing.T) {
	const past, ends = "AFTER MATCH SKIP PAST LAST ROW ", ", C AS v < 0"
	for _, clauses := range []string{
		past + "PATTERN (A B+ C) DEFINE A AS v = 1, B AS v > 0" + ends,
		past + "PATTERN (A B+ C) DEFINE A AS v = 1, B AS v > A.v AND AVG(B.x) > 0 AND MIN(B.s) > '' AND v >= FIRST(B.v)" + ends,
		past + "PATTERN (A B+ C) WITHIN INTERVAL '1' DAY DEFINE B AS v > COALESCE(LAST(B.v, 1), A.v), C AS v < B.v",
		"AFTER MATCH SKIP TO LAST C PATTERN (A B+ C) DEFINE B AS LAST(B.v, 1) IS NULL AND v > A.v OR v > LAST(B.v, 1)" + ends,
		"PATTERN (B+ C) DEFINE B AS v > 0" + ends,
		"PATTERN ((A B)+ C) DEFINE B AS v > A.v" + ends,
		"PATTERN ((A | B)+? B*? C) DEFINE A AS v % 3 = 0" + ends,
		"PATTERN (B [^C]) WITHIN INTERVAL '1' DAY DEFINE C AS v < -1",
		"ONE ROW PER MATCH SHOW TIMEOUT MATCHES PATTERN (B+? C) WITHIN INTERVAL '20' MINUTE DEFINE C AS v < -1",
	} {
		spec := patternSpec(t, clauses)
		for _, portion := range []int{2, 1 << 20} {
			allocated := func(rows int) uint64 {
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				if len(feedPattern(t, spec, rising(rows), portion, nil)) == 0 {
					t.Fatalf("%s has no result", clauses)
				}
				runtime.ReadMemStats(&after)
				return after.TotalAlloc - before.TotalAlloc
			}
			few, many := allocated(300), allocated(3000)
			if many > 25*few {
				t.Errorf("%s: 300 rows allocate %d bytes, but 3,000 rows allocate %d", clauses, few, many)
			}
		}
	}
}

func randomClauses(r *rand.Rand) string {
	pick := func(items ...string) string { return items[r.IntN(len(items))] }
	condition := func() string {
		return pick("TRUE", "v > 1", "v < 9", "v = 9", "v <> A.v", "v >= COALESCE(LAST(B.v, 1), A.v) - 5", "COALESCE(LAST(B.v, 1), A.v) < 9", "SUM(B.x) < 20",
			"LAST(B.v, 1) IS NULL AND v > A.v OR v <> LAST(B.v, 1)", "CASE WHEN B.v IS NULL THEN A.v ELSE B.v END > 2", "MAX(s) <> s", "COUNT(B.v) > 35",
			"v <> FIRST(B.v, 1)", "CHAR_LENGTH(LISTAGG(B.s)) < 9", "9 / (v - 3) < 9")
	}
	rows, pattern := "", pick("A B+ C", "A B*? C", "A? B{2,4} C", "(A B)+ C", "A+? B+? C", "A (B | C B){1,2} C", "PERMUTE(A, B) C")
	within := pick("", "", " WITHIN INTERVAL '6' SECOND", " WITHIN INTERVAL '45' SECOND")
	if within != "" {
		rows, pattern = pick("", "ONE ROW PER MATCH SHOW TIMEOUT MATCHES"), pick(pattern, pattern, "A B+? [^C]")
	}
	return fmt.Sprintf(", AVG(B.x) AS mean, LISTAGG(B.s) AS list %s AFTER MATCH SKIP %s PATTERN (%s)%s DEFINE A AS %s, B AS %s, C AS (%s)",
		rows, pick("PAST LAST ROW", "TO NEXT ROW", "TO NEXT ROW", "TO FIRST C", "TO LAST C"), pattern, within, pick("TRUE", "v > 4"), condition(), condition())
}

// The reference run cannot merge any partial matches, because its last condition reads all of their rows.
func TestMergingAndRestoringPartialMatchesKeepsTheResult(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Next(t), 0))
	for range testseed.Size(60, 600) {
		clauses, values := randomClauses(r), make([]int64, 70)
		for i := range values {
			values[i] = r.Int64N(10)
		}
		want := feedPattern(t, patternSpec(t, clauses+" AND CARDINALITY(ARRAY_AGG(v)) > 0"), values, len(values), nil)
		got := feedPattern(t, patternSpec(t, clauses), values, 1+r.IntN(12), func(int) bool { return r.IntN(6) == 0 })
		if !slices.Equal(got, want) {
			t.Fatalf("%s over %v:\ngot  %q\nwant %q", clauses, values, got, want)
		}
	}
}

func TestPartialMatchesBeyondAStateValueAreRestored(t *testing.T) {
	const rows = 2000
	spec := patternSpec(t, "PATTERN (B+ C) DEFINE B AS v > 0, C AS v < 0")
	got := feedPattern(t, spec, rising(rows), 100, func(sent int) bool { return sent == 1000 || sent == rows })
	if len(got) != rows || !slices.Equal(got, feedPattern(t, spec, rising(rows), rows, nil)) {
		t.Errorf("got %d matches, want the %d of a run without restarts", len(got), rows)
	}
}

func TestAnAbandonedMatchIsAnError(t *testing.T) {
	got := feedPattern(t, patternSpec(t, "PATTERN (A B+? C) DEFINE A AS v = 1, C AS v < 0"), rising(match.MaxRows), 4096, nil)
	if len(got) != 1 || !strings.Contains(got[0], "exceeds the limit of 100000 rows") {
		t.Errorf("got %q, want one row error", got)
	}
}
