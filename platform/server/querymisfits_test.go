package server

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

const misfitMessage = "does not fit the schema that was inferred"

// fieldState describes a field of a record that follows the sample of its topic.
type fieldState int

const (
	fieldSmall fieldState = iota
	fieldLarge
	fieldMissing
	fieldMisfit
)

// misfitColumn has a JSON value for each state, and a condition that only the large value satisfies.
type misfitColumn struct {
	name, condition string
	values          [4]string
}

var misfitColumns = []misfitColumn{
	{"n", "n > 5", [4]string{"1", "7", "null", "7.5"}},
	{"price", "price * 2 > 9", [4]string{"0.5", "8.25", "null", "9007199254740993"}},
	{"flag", "flag", [4]string{"false", "true", "null", `"unknown"`}},
}

type misfitRecord struct {
	id     int
	fields [3]fieldState
}

func (r misfitRecord) json() string {
	text := fmt.Sprintf(`{"id":%d`, r.id)
	for i, c := range misfitColumns {
		text += fmt.Sprintf(`,%q:%s`, c.name, c.values[r.fields[i]])
	}
	return text + "}"
}

// misfitScan selects a range of IDs, tests some columns, and counts the values of one.
type misfitScan struct {
	first, last int
	tested      []int
	counted     int
}

func (s misfitScan) sql() string {
	where := fmt.Sprintf("id BETWEEN %d AND %d", s.first, s.last)
	for _, i := range s.tested {
		where += " AND " + misfitColumns[i].condition
	}
	// The conversion to a string depends on the exact value.
	return fmt.Sprintf("SELECT CAST(%s AS STRING) AS v FROM events WHERE %s", misfitColumns[s.counted].name, where)
}

// excludes reports whether a field that fits its column keeps a record out of the scan.
func (s misfitScan) excludes(r misfitRecord) bool {
	excluded := r.id < s.first || r.id > s.last
	for _, i := range s.tested {
		excluded = excluded || r.fields[i] == fieldSmall || r.fields[i] == fieldMissing
	}
	return excluded
}

// misfitOutcome is the model: a query fails if a scan can select a record that has a misfit in any column that is read.
func misfitOutcome(scans []misfitScan, records []misfitRecord) (count int, fails bool) {
	for _, r := range records {
		fits := true
		for _, s := range scans {
			for _, i := range append([]int{s.counted}, s.tested...) {
				fits = fits && r.fields[i] != fieldMisfit
			}
		}
		for _, s := range scans {
			if !s.excludes(r) {
				fails = fails || !fits
				if r.fields[s.counted] != fieldMissing {
					count++
				}
			}
		}
	}
	return count, fails
}

func TestARecordThatAFilterExcludesNeedNotFitTheInferredColumns(t *testing.T) {
	t.Parallel()
	const sampled, later = 2000, 40
	random := rand.New(rand.NewPCG(1, 2))
	records := make([]misfitRecord, sampled+later)
	for i := range records {
		records[i].id = i + 1
		for j := range misfitColumns {
			if i >= sampled {
				records[i].fields[j] = fieldState(random.IntN(4))
			}
		}
	}
	r := startShadowRig(t, Options{}, "events")
	r.send("events", len(records), func(i int) string { return records[i-1].json() })
	outcomes := map[bool]int{}
	for range 120 {
		scans := make([]misfitScan, 1+random.IntN(2))
		var parts []string
		for i := range scans {
			first := sampled - 5 + random.IntN(later)
			scans[i] = misfitScan{first: first, last: first + random.IntN(4), tested: random.Perm(3)[:random.IntN(3)], counted: random.IntN(3)}
			parts = append(parts, scans[i].sql())
		}
		sql := "SELECT COUNT(NULLIF(v, '')) FROM (" + strings.Join(parts, " UNION ALL ") + ")"
		count, fails := misfitOutcome(scans, records)
		want := fmt.Sprintf("[[%d]] <nil>", count)
		if outcomes[fails]++; fails {
			want = misfitMessage
		}
		if got := queryOutcome(r, sql); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", sql, got, want)
		}
	}
	requireBothOutcomes(t, outcomes)
}

// The records have unique IDs and scores, of which one is NULL. The model sorts all of them, including the ill-typed ones.
func TestARecordBeyondALimitNeedNotFitTheInferredColumns(t *testing.T) {
	t.Parallel()
	const sampled, later, nullScore = 2000, 12, -1
	type record struct {
		id, score int
		misfit    bool
	}
	random := rand.New(rand.NewPCG(3, 4))
	var records []record
	for i := range sampled {
		records = append(records, record{id: i + 1, score: 100 + i})
	}
	for i, rank := range random.Perm(later) { // half of these scores are below those of the sample, and half above
		records = append(records, record{id: sampled + i + 1, score: rank + nullScore + rank/(later/2)*10000, misfit: i%4 == 0})
	}
	r := startShadowRig(t, Options{}, "events")
	r.send("events", len(records), func(i int) string {
		e := records[i-1]
		score := strings.Replace(fmt.Sprint(e.score), fmt.Sprint(nullScore), "null", 1)
		return fmt.Sprintf(`{"id":%d,"score":%s,"n":%s}`, e.id, score, map[bool]string{false: "1", true: "7.5"}[e.misfit])
	})
	orders := []struct {
		sql string
		key func(record) int
	}{
		{"", func(e record) int { return map[bool]int{true: 1}[e.misfit] }}, // any rows are correct
		{"ORDER BY id", func(e record) int { return e.id }},
		{"ORDER BY id DESC", func(e record) int { return -e.id }},
		{"ORDER BY score NULLS FIRST", func(e record) int { return e.score }},
		{"ORDER BY score DESC NULLS LAST, id", func(e record) int { return -e.score }},
		{"ORDER BY score NULLS LAST", func(e record) int { return e.score + map[int]int{nullScore: 1 << 20}[e.score] }},
	}
	outcomes := map[bool]int{}
	for range 120 {
		order, limit, offset := orders[random.IntN(len(orders))], 1+random.IntN(4), random.IntN(2)
		selected, where := slices.Clone(records), ""
		if random.IntN(2) == 0 {
			after := sampled - 2 + random.IntN(later)
			selected, where = selected[after:], fmt.Sprint("WHERE id > ", after)
		}
		slices.SortStableFunc(selected, func(a, b record) int { return order.key(a) - order.key(b) })
		selected = selected[:min(len(selected), offset+limit)]
		fails := slices.ContainsFunc(selected, func(e record) bool { return e.misfit })
		outcomes[fails]++
		selected = selected[min(len(selected), offset):]
		sql := fmt.Sprintf("SELECT id AS renamed, n + 1, score FROM events %s %s LIMIT %d OFFSET %d", where, order.sql, limit, offset)
		got := queryOutcome(r, sql)
		correct := strings.HasSuffix(got, "<nil>") && strings.Count(got, ",2,") == len(selected)
		for _, e := range selected {
			correct = correct && (order.sql == "" || strings.Contains(got, fmt.Sprintf("[%d,2,", e.id)))
		}
		if fails && !strings.Contains(got, misfitMessage) || !fails && !correct {
			t.Errorf("%s: got %s, want the records %v (failure: %t)", sql, got, selected, fails)
		}
	}
	requireBothOutcomes(t, outcomes)
	for _, sql := range []string{"SELECT n FROM events ORDER BY n DESC LIMIT 1", "SELECT SUM(n) FROM events LIMIT 1", "SELECT DISTINCT n FROM events LIMIT 2"} {
		if got := queryOutcome(r, sql); !strings.Contains(got, misfitMessage) {
			t.Errorf("%s: got %s, want an error because the ill-typed records change the result", sql, got)
		}
	}
}

func requireBothOutcomes(t *testing.T, failures map[bool]int) {
	t.Helper()
	if failures[true] < 20 || failures[false] < 20 {
		t.Errorf("%d queries failed and %d succeeded in the model, want at least 20 of each", failures[true], failures[false])
	}
}
