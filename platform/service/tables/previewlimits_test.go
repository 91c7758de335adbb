package tables_test

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/platform/server"
)

// The rows exceed each limit of a report's sample, and the size of a page from the dedicated worker.
func TestAPreviewListsAllRowsInFull(t *testing.T) {
	t.Parallel()
	launch := func(o server.Options) server.Server {
		o.DataDir, o.Listen, o.LogBytes = t.TempDir(), "127.0.0.1:0", 1<<30
		s, err := server.Start(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { s.Close() })
		return s
	}
	u, dir := &user{t, launch(server.Options{Roles: []server.Role{server.RoleController, server.RoleGateway}}).URL()}, t.TempDir()
	launch(server.Options{Roles: []server.Role{server.RoleWorker}, Join: []string{u.url}, WorkerID: "w1", Slots: 16})
	write := func(columns string) {
		writeProject(t, dir, "weir-project.yaml", shopManifest+"topics: {sold: {}}", "a.sql", soldTable+`;
			CREATE MATERIALIZED VIEW wide AS SELECT net AS k, REPEAT('x', 600) AS padding, `+columns+` FROM sales GROUP BY net;
			CREATE MATERIALIZED VIEW few AS SELECT 0 AS k, MOD(net, 10) AS digit, `+columns+` FROM sales GROUP BY net`)
	}
	write("COUNT(*) AS n")
	u.contains(u.weir("apply", dir), "applied")
	const keys = 1500
	var records strings.Builder
	for k := range keys {
		fmt.Fprintf(&records, "{\"net\":%d}\n", k)
	}
	input := t.TempDir()
	writeProject(t, input, "sold.jsonl", records.String())
	u.weir("topic", "publish", "sold", "--file", input+"/sold.jsonl")
	u.await("SELECT (SELECT SUM(n) FROM wide) + (SELECT SUM(n) FROM few) AS n", fmt.Sprint("n\n", 2*keys))

	for columns, after := range map[string]string{"2 * COUNT(*) AS n": `"n":2`, "COUNT(*) AS n, 7 AS added": `"n":1,"added":7`} {
		write(columns)
		got, want := map[string][2]int{}, map[string][2]int{}
		for k := range keys {
			wide, few := fmt.Sprintf(`view wide {"k":%d,"padding":"%s",`, k, strings.Repeat("x", 600)), fmt.Sprintf(`view few {"k":0,"digit":%d,`, k%10)
			want[wide+`"n":1}`], want[wide+after+"}"] = [2]int{1, 0}, [2]int{0, 1}
			want[few+`"n":1}`], want[few+after+"}"] = [2]int{keys / 10, 0}, [2]int{0, keys / 10}
		}
		p := u.preview(dir)
		for _, r := range p.Rows {
			got[r.Output+" "+r.Row] = [2]int{r.Deployed, r.New}
		}
		if len(p.Rows) != len(want) || !maps.Equal(got, want) {
			t.Errorf("%s: got %d rows, want %d: %.2000v\n%+v", columns, len(p.Rows), len(want), fmt.Sprint(p.Rows), p.Objects)
		}
	}
	u.contains(u.weir("diff", dir, "--preview"), "differences in 1,500 of 1,500 keys", "and 1,480 more", "add -o json")
}

func TestAPreviewReadsLookupTablesAndNamesWhatItCannotCompute(t *testing.T) {
	u, _ := withSales(t)
	var calls atomic.Int64
	model := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		calls.Add(1)
		fmt.Fprint(w, `{"choices":[{"message":{"content":"good"}}]}`)
	}))
	defer model.Close()
	u.wants(fmt.Sprintf(`CREATE TABLE rates (city STRING, rate INT, PRIMARY KEY (city) NOT ENFORCED) WITH ('connector' = 'sqlite', 'path' = '%s/rates.db', 'table' = 'rates')`, t.TempDir()), "created")
	u.sql("CREATE PIPELINE fill AS INSERT INTO rates VALUES ('Oslo', 2), ('Rome', 3)")
	u.await("SELECT SUM(rate) AS n FROM rates", "n\n5")
	dir := t.TempDir()
	write := func(least int) {
		writeProject(t, dir, "weir-project.yaml", shopManifest, "schema.sql", fmt.Sprintf(`
			CREATE TABLE sales (city STRING, net INT, pt AS PROCTIME()) WITH ('connector' = 'topic', 'topic' = 'sold', 'format' = 'json');
			CREATE MODEL m INPUT (city STRING) OUTPUT (label STRING) WITH ('provider' = 'openai', 'endpoint' = '%s/chat/completions', 'model' = 'm');
			CREATE VIEW counted AS SELECT * FROM sales WHERE net >= %d`, model.URL, least),
			"rated.sql", `CREATE MATERIALIZED VIEW rated AS SELECT rate AS k, SUM(net * rate) AS n
				FROM counted AS c JOIN rates FOR SYSTEM_TIME AS OF c.pt ON c.city = rates.city GROUP BY rate`,
			"labels.sql", "CREATE MATERIALIZED VIEW labels AS SELECT label, COUNT(*) AS n FROM ML_PREDICT(TABLE counted, MODEL m, DESCRIPTOR(city)) GROUP BY label",
			"ticks.sql", `CREATE TABLE ticks (k INT) WITH ('connector' = 'datagen', 'rows-per-second' = '1');
				CREATE MATERIALIZED VIEW ticked AS SELECT r.k, COUNT(*) AS n FROM rated AS r JOIN ticks AS t ON r.k = t.k GROUP BY r.k`,
			"top.sql", "CREATE MATERIALIZED VIEW most AS SELECT MAX(n) AS n FROM labels")
	}
	write(1)
	u.contains(u.weir("apply", dir), "applied")
	u.await("SELECT SUM(n) AS n FROM rated", "n\n230")
	u.await("SELECT * FROM most", "n\n2")
	write(50)
	before, p := calls.Load(), u.preview(dir)
	if !slices.Equal(p.changes(t), []string{"view rated -3 30"}) || !slices.Equal(p.withoutResult(), []string{"labels not_previewed", "ticks not_previewed", "top not_previewed"}) || calls.Load() != before {
		t.Errorf("%+v after %d calls", p, calls.Load()-before)
	}
	u.contains(u.weir("diff", dir, "--preview"), "makes external calls", "uses the connector datagen", "not previewed: it reads view labels, which is not previewed")
}

func TestThePreviewOfANewPipelineObeysTheAllowlistsOfItsNamespace(t *testing.T) {
	u, _ := withSales(t)
	dir, input := t.TempDir(), t.TempDir()
	const view = "; CREATE MATERIALIZED VIEW total AS SELECT SUM(net) AS n FROM sales"
	u.weir("namespace", "create", "team")
	u.weir("namespace", "limit", "team", "--directories", "none")
	writeProject(t, dir, "weir-project.yaml", shopManifest+"topics: {sold: {}}", "a.sql", soldTable+view)
	u.contains(u.weir("apply", dir, "--namespace", "team"), "applied")
	writeProject(t, input, "sold.json", `{"net":5}`)
	writeProject(t, dir, "weir-project.yaml", shopManifest+"topics: {sold: {}}",
		"b.sql", fmt.Sprintf("CREATE TABLE sales (net INT) WITH ('connector' = 'file', 'path' = '%s/sold.json', 'format' = 'json')", input)+view)
	u.contains(u.weir("diff", dir, "--namespace", "team", "--preview"), "preview: failed", "namespace team")
}
