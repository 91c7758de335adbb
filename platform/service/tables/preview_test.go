package tables_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

// priceModel is a project in which a change of the lowest pipeline reaches two others through views, and three through topics.
type priceModel struct {
	least, limit, factor int
	file                 string // of the lowest view
}

type sale struct{ city, net, minute int }

func (m priceModel) write(t *testing.T, dir string) {
	writeProject(t, dir, "weir-project.yaml", shopManifest+"topics: {sold: {}, out: {}, log: {}}",
		"schema.sql", fmt.Sprintf(`CREATE TABLE sales (city INT, net INT, at_time TIMESTAMP(3), WATERMARK FOR at_time AS at_time) WITH ('connector' = 'topic', 'topic' = 'sold', 'format' = 'json');
			CREATE TABLE sums (k INT, n INT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'out', 'format' = 'json');
			CREATE TABLE log (k INT, n INT) WITH ('connector' = 'topic', 'topic' = 'log', 'format' = 'changelog-json');
			CREATE VIEW counted AS SELECT * FROM sales WHERE net >= %d`, m.least),
		m.file, "CREATE MATERIALIZED VIEW totals AS SELECT city AS k, SUM(net) AS n FROM counted GROUP BY city",
		"sink.sql", "INSERT INTO sums SELECT city, SUM(net) FROM counted GROUP BY city",
		"copy.sql", "CREATE MATERIALIZED VIEW copied AS SELECT * FROM sums",
		"count.sql", "INSERT INTO log SELECT k, n FROM copied WHERE n > 20",
		"0.sql", "SET 'pipeline.name' = 'logged'; CREATE MATERIALIZED VIEW logged AS SELECT MOD(k, 3) AS k, SUM(n) AS n FROM log GROUP BY MOD(k, 3)",
		"minutes.sql", `CREATE MATERIALIZED VIEW minutes AS SELECT CAST(MINUTE(window_start) AS INT) AS k, SUM(net) AS n
			FROM TUMBLE(TABLE counted, DESCRIPTOR(at_time), INTERVAL '1' MINUTE) GROUP BY window_start, window_end`,
		"large.sql", fmt.Sprintf("CREATE MATERIALIZED VIEW large AS SELECT k, n * %d AS n FROM totals WHERE n > %d", m.factor, m.limit),
		"top.sql", "CREATE MATERIALIZED VIEW parity AS SELECT MOD(k, 2) AS k, MAX(n) AS n FROM large GROUP BY MOD(k, 2)")
}

// results returns the value of each key, by result. The window of the last sale stays open.
func (m priceModel) results(sales []sale) map[string]map[int]int {
	totals, minutes, large, parity := map[int]int{}, map[int]int{}, map[int]int{}, map[int]int{}
	for _, s := range sales {
		if s.net >= m.least {
			totals[s.city] += s.net
			minutes[s.minute] += s.net
		}
	}
	delete(minutes, sales[len(sales)-1].minute)
	log, logged := map[int]int{}, map[int]int{}
	for k, n := range totals {
		if n > 20 {
			log[k], logged[k%3] = n, logged[k%3]+n
		}
		if n > m.limit {
			large[k], parity[k%2] = n*m.factor, max(parity[k%2], n*m.factor)
		}
	}
	return map[string]map[int]int{
		"view totals": totals, "sink sums": totals, "view minutes": minutes, "view large": large, "view parity": parity,
		"view copied": totals, "sink log": log, "view logged": logged,
	}
}

func (u *user) awaitResults(results map[string]map[int]int) {
	for name, rows := range results {
		if view, ok := strings.CutPrefix(name, "view "); ok {
			sum := 0
			for k, n := range rows {
				sum += (k + 1) * n
			}
			u.await("SELECT COALESCE(SUM((k + 1) * n), 0) AS n FROM "+view, fmt.Sprintf("n\n%d\n", sum))
		}
	}
}

// preview is the output of weir diff --preview -o json.
type preview struct {
	Rows []struct {
		Output, Row string
		Deployed    int `json:"deployed_count"`
		New         int `json:"new_count"`
	}
	Objects []struct {
		Name    string
		Preview struct{ State, Summary string }
	}
}

func (u *user) preview(dir string) (p preview) {
	u.t.Helper()
	output := u.weir("diff", dir, "--preview", "-o", "json")
	if err := json.NewDecoder(strings.NewReader(output)).Decode(&p); err != nil {
		u.t.Fatal(err, output)
	}
	return p
}

// changes returns the rows as "result sign k n", once for each copy that is added or removed.
func (p preview) changes(t *testing.T) (rows []string) {
	for _, r := range p.Rows {
		var row struct{ K, N int }
		if err := json.Unmarshal([]byte(r.Row), &row); err != nil {
			t.Fatal(err, r.Row)
		}
		for sign, copies := range map[string]int{"-": r.Deployed - r.New, "+": r.New - r.Deployed} {
			for range copies {
				rows = append(rows, fmt.Sprint(r.Output, " ", sign, row.K, " ", row.N))
			}
		}
	}
	slices.Sort(rows)
	return rows
}

// withoutResult returns the pipelines that have a report, but are neither identical nor different, as "name state".
func (p preview) withoutResult() (pipelines []string) {
	for _, o := range p.Objects {
		if state := o.Preview.State; state != "" && state != "identical" && state != "different" {
			pipelines = append(pipelines, o.Name+" "+state)
		}
	}
	slices.Sort(pipelines)
	return pipelines
}

func TestAPreviewListsExactlyTheRowsThatChange(t *testing.T) {
	t.Parallel()
	u, s := start(t, t.TempDir())
	defer s.Close()
	rng, dir := rand.New(rand.NewPCG(testseed.Next(t), 0)), t.TempDir()
	u.weir("topic", "create", "sold", "--partitions", "1")
	var sales []sale
	var records []string
	for i := range 30 {
		sales = append(sales, sale{rng.IntN(8), 1 + rng.IntN(20), i / 4})
		records = append(records, fmt.Sprintf(`{"city":%d,"net":%d,"at_time":"2026-01-01 00:%02d:30"}`, sales[i].city, sales[i].net, sales[i].minute))
	}
	u.publish(records...)
	model := priceModel{least: 1, limit: 10, factor: 1, file: "a.sql"}
	model.write(t, dir)
	u.contains(u.weir("apply", dir), "applied")
	for round := range testseed.Size(4, 40) {
		before := model.results(sales)
		u.awaitResults(before)
		if round%2 == 0 || rng.IntN(2) == 0 {
			model.least = 1 + (model.least+rng.IntN(10))%12
		}
		if round%2 == 1 {
			model.limit, model.factor = rng.IntN(40), model.factor%3+1
		}
		if round%4 == 2 {
			model.file = fmt.Sprint("a", round, ".sql")
		}
		model.write(t, dir)
		var want []string
		for name, after := range model.results(sales) {
			for sign, pair := range map[string][2]map[int]int{"-": {before[name], after}, "+": {after, before[name]}} {
				for k, n := range maps.All(pair[0]) {
					if other, ok := pair[1][k]; !ok || other != n {
						want = append(want, fmt.Sprint(name, " ", sign, k, " ", n))
					}
				}
			}
		}
		slices.Sort(want)
		if p := u.preview(dir); !slices.Equal(p.changes(t), want) || len(p.withoutResult()) > 0 {
			t.Fatalf("round %d, %+v:\ngot  %q\nwant %q\n%+v", round, model, p.changes(t), want, p.Objects)
		}
		u.awaitResults(before)
		u.contains(u.weir("apply", dir), "applied")
	}
	u.contains(u.weir("savepoint", "list"), "no savepoints")
}

func TestAPreviewReadsNewSources(t *testing.T) {
	u, _ := withSales(t)
	dir := t.TempDir()
	write := func(topics, from string) {
		writeProject(t, dir, "weir-project.yaml", shopManifest+"topics: {"+topics+"}", "a.sql", soldTable+`;
			CREATE TABLE more (net INT) WITH ('connector' = 'topic', 'topic' = 'more', 'format' = 'json');
			CREATE TABLE fresh (net INT) WITH ('connector' = 'topic', 'topic' = 'fresh', 'format' = 'json');
			CREATE TABLE numbers (net INT) WITH ('connector' = 'datagen', 'fields.net.kind' = 'sequence', 'fields.net.start' = '1', 'fields.net.end' = '4');
			CREATE MATERIALIZED VIEW total AS SELECT SUM(net) AS n FROM (SELECT net FROM sales`+from+")",
			"b.sql", "CREATE MATERIALIZED VIEW twice AS SELECT n * 2 AS n FROM total")
	}
	u.weir("topic", "create", "more")
	write("", "")
	u.contains(u.weir("apply", dir), "applied")
	u.wants("CREATE PIPELINE seed AS INSERT INTO more SELECT net FROM sales WHERE net = 10", "created")
	u.await("SELECT * FROM more", "net\n10\n")
	u.await("SELECT * FROM twice", "n\n220")
	write("fresh: {}", " UNION ALL SELECT net FROM more UNION ALL SELECT net FROM fresh")
	u.contains(u.weir("diff", dir, "--preview"), `deployed {"n":110}`, `new {"n":120}`, "= pipeline b: unchanged", `new {"n":240}`, "preview: different")
	write("", " UNION ALL SELECT net FROM numbers")
	u.contains(u.weir("diff", dir, "--preview"), `new {"n":120}`, `new {"n":240}`, "reads the current rows", "add -o json")
}

func TestAPreviewNamesTheReadersThatItCannotFeed(t *testing.T) {
	u, _ := withSales(t)
	dir := t.TempDir()
	write := func(column string) {
		const options = ", PRIMARY KEY (city) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'out', 'format' = 'json');"
		writeProject(t, dir, "weir-project.yaml", shopManifest+"topics: {out: {}}",
			"schema.sql", soldTable+"; CREATE TABLE sums (city STRING, n BIGINT"+options+"CREATE TABLE doubles (city STRING, n DOUBLE"+options,
			"sink.sql", "INSERT INTO sums SELECT city, SUM("+column+") FROM sales WHERE city IS NOT NULL GROUP BY city",
			"exact.sql", "CREATE MATERIALIZED VIEW exact AS SELECT SUM(n) AS n FROM sums",
			"retyped.sql", "CREATE MATERIALIZED VIEW retyped AS SELECT MAX(n) AS n FROM doubles",
			"history.sql", "CREATE MATERIALIZED VIEW history AS SELECT op, n FROM TO_CHANGELOG(input => TABLE sums)")
	}
	write("net")
	u.contains(u.weir("apply", dir), "applied")
	u.await("SELECT * FROM exact", "n\n110\n")
	write("gross")
	p := u.preview(dir)
	if got := p.withoutResult(); !slices.Equal(got, []string{"history not_previewed", "retyped not_previewed"}) || !slices.Contains(p.changes(t), "view exact +0 137") {
		t.Fatalf("%+v", p)
	}
}
