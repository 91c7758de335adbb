package sqlfile_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func sizedTables(t *testing.T, r *rand.Rand) string {
	contents := map[string]string{}
	value := func() string { return strings.Replace(fmt.Sprint(r.IntN(10)), "9", "null", 1) }
	for i, name := range []string{"small", "medium", "large"} {
		for range []int{15, 30, 150}[i] {
			contents[name] += fmt.Sprintf(`{"id":%s,"n":%s,"s":"%d"}`+"\n", value(), value(), r.IntN(3))
		}
	}
	return fileTables(t, contents)
}

func TestSemiJoinsFilterLargeInputsEarly(t *testing.T) {
	ddl := sizedTables(t, rand.New(rand.NewPCG(1, 2)))
	for sql, want := range map[string]string{
		"SELECT l.s FROM large l, medium m WHERE l.n = m.id AND m.n IN (SELECT id FROM small)":    "Join inner, Scan large, Join semi, Scan medium, Scan small",
		"SELECT id FROM small o WHERE s = '1' AND n < (SELECT MAX(n) FROM large WHERE id = o.id)": "Join semi, Scan large",
	} {
		script, problems := sqlfile.ParseOnce("test", ddl+sql, nil)
		var steps []string
		for step := range strings.SplitSeq(oneLine(t, script, problems), " / ") {
			steps = append(steps, regexp.MustCompile(`^\w+( \w+)?`).FindString(step))
		}
		if got := strings.Join(steps, ", "); !strings.Contains(got, want) {
			t.Errorf("%s is planned as %s, want %s", sql, got, want)
		}
	}
}

// Streaming mode does not apply the rules that depend on sizes.
func TestPlansBySizeAgreeWithStreamingMode(t *testing.T) {
	reduced := 0
	for seed := range uint64(testseed.Size(120, 300)) {
		r := rand.New(rand.NewPCG(seed, 0))
		one := func(of ...string) string { return of[r.IntN(len(of))] }
		join := func() string { return one(" JOIN ", " JOIN ", " LEFT JOIN ", " RIGHT JOIN ", " FULL JOIN ") }
		const filtered = "(SELECT * FROM small WHERE s = '1')"
		keys := one(filtered, filtered,
			"(SELECT "+one("m", "f")+".id, m.n FROM medium m"+join()+filtered+" f ON m.id = f."+one("id", "n")+")",
			"(SELECT * FROM medium m WHERE "+one("", "NOT ")+"EXISTS (SELECT 1 FROM "+filtered+" f WHERE f.id = m.id))") + " k"
		call := one("COUNT(*)", "SUM(n)", "MIN(n)", "COUNT(DISTINCT n)")
		groups := "(SELECT id, " + call + " AS total FROM large GROUP BY " + one("id", "id, s", "ROLLUP(id)") + ") g"
		on := "k.id " + one("=", "=", "=", "IS NOT DISTINCT FROM") + " g.id"
		sql := sizedTables(t, r) + one(
			"SELECT k.n, total FROM "+keys+join()+groups+" ON "+on,
			"SELECT total FROM "+groups+" WHERE "+one("", "NOT ")+one("id IN (SELECT id FROM "+keys+")", "EXISTS (SELECT 1 FROM "+keys+" WHERE "+on+")"),
			"SELECT n FROM "+keys+" WHERE id "+one("", "NOT ")+"IN (SELECT id FROM "+groups+" WHERE total > 0)",
			"SELECT n, (SELECT "+call+" FROM large g WHERE "+on+") AS total FROM "+keys,
			"SELECT l.s, k.n FROM large l JOIN medium m ON l.n = m.id"+join()+keys+" ON k.id = m.n WHERE "+one("m.n", "k.n", "l.id")+" IN (SELECT id FROM "+filtered+")",
		)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Log(sql)
			script, problems := sqlfile.ParseOnce("test", sql, nil)
			if strings.Contains(oneLine(t, script, problems), "= key") {
				reduced++
			}
			got, err := runCompiled(t, script, &result{})
			if err != nil {
				t.Fatal(err)
			}
			requireRows(t, "SET 'execution.runtime-mode' = 'streaming';\n"+sql, got.rows)
		})
	}
	if reduced < testseed.Size(5, 15) {
		t.Errorf("only %d aggregations were reduced", reduced)
	}
}
