package server

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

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
			want = "does not fit the schema that was inferred"
		}
		if got := queryOutcome(r, sql); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", sql, got, want)
		}
	}
	if outcomes[true] < 20 || outcomes[false] < 20 {
		t.Errorf("%d queries failed and %d succeeded in the model, want at least 20 of each", outcomes[true], outcomes[false])
	}
}

func TestALimitWithoutAnOrderRequiresOnlyEnoughRecordsThatFit(t *testing.T) {
	t.Parallel()
	const fitting = 2000
	r := startShadowRig(t, Options{}, "events")
	r.send("events", fitting, func(i int) string { return fmt.Sprintf(`{"id":%d,"n":1}`, i) })
	r.publish("events", 1, `{"id":%d,"n":7.5}`, fitting+1)
	for _, columns := range []string{"n", "n, id", "*", "n + 1"} {
		for _, matching := range []int{0, 2, 4, fitting} {
			where := fmt.Sprint("WHERE id > ", fitting-matching)
			if matching == fitting {
				where = ""
			}
			for _, limit := range []struct{ rows, offset int }{{1, 0}, {2, 0}, {3, 0}, {1, 1}, {1, 2}, {3, 1}} {
				sql := fmt.Sprintf("SELECT %s FROM events %s LIMIT %d OFFSET %d", columns, where, limit.rows, limit.offset)
				got := queryOutcome(r, sql)
				if limit.rows+limit.offset > matching {
					if !strings.Contains(got, "does not fit the schema that was inferred") {
						t.Errorf("%s: got %s, want an error because the result lacks a row", sql, got)
					}
				} else if !strings.HasSuffix(got, "<nil>") || strings.Count(got, "[") != limit.rows+1 {
					t.Errorf("%s: got %s, want %d rows", sql, got, limit.rows)
				}
			}
		}
	}
	for _, sql := range []string{"SELECT n FROM events ORDER BY id DESC LIMIT 1", "SELECT SUM(n) FROM events LIMIT 1"} {
		if got := queryOutcome(r, sql); !strings.Contains(got, "does not fit the schema that was inferred") {
			t.Errorf("%s: got %s, want an error because the last record changes the result", sql, got)
		}
	}
}
