package e2e

import (
	"fmt"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// The process is killed while the state contains values in three layouts, and again after some have been extended.
func TestAddedColumnsStartFromNowThroughKills(t *testing.T) {
	const script = `SET 'pipeline.name' = 'p'; SET 'pipeline.backfill' = 'false'; SET 'parallelism.default' = '2';
CREATE TABLE sales (city STRING, n INT, tax INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'sales');
CREATE MATERIALIZED VIEW plain AS SELECT city, n %[1]s FROM sales;
CREATE MATERIALIZED VIEW total AS SELECT SUM(n) AS n %[2]s FROM sales;
CREATE MATERIALIZED VIEW cities AS SELECT city, SUM(n) AS n %[2]s %[3]s FROM sales GROUP BY city;
CREATE MATERIALIZED VIEW hours AS SELECT city, SUM(n) AS n %[2]s FROM TABLE(TUMBLE(TABLE sales, DESCRIPTOR(ts), INTERVAL '1' HOUR)) GROUP BY city, window_start, window_end;
CREATE MATERIALIZED VIEW kinds AS SELECT city, SUM(DISTINCT n) AS n %[2]s FROM sales GROUP BY city, TUMBLE(ts, INTERVAL '2' HOUR);
CREATE MATERIALIZED VIEW visits AS SELECT city, SUM(n) AS n %[2]s FROM sales GROUP BY city, SESSION(ts, INTERVAL '1' HOUR);
CREATE TABLE sink (PRIMARY KEY (city) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'sink') AS SELECT city, SUM(n) AS n %[2]s FROM sales WHERE n < 99 GROUP BY city;`
	w := alone(t)
	w.topic(t, "sales", 1)
	w.topic(t, "sink", 1)
	apply := func(columns ...any) {
		w.mustWeir(t, fmt.Sprintf(script, columns...), "pipeline", "apply", "-")
		w.waitFor(t, "p", "to run the revision", func(s *weirv1.PipelineStatus) bool { return s.Pipeline.RunningRevision == s.Pipeline.Revision })
	}
	sell := func(city string, n, tax int, at string) {
		w.mustWeir(t, fmt.Sprintf(`{"city":%q,"n":%d,"tax":%d,"ts":"2026-03-01 %s:00"}`, city, n, tax, at), "topic", "publish", "sales", "--format", "json")
	}
	compact := strings.NewReplacer("[", "", "]", "", `"`, "", "null", "")
	expect := func(view, rows string) {
		t.Helper()
		eventually(t, "<"+rows+">", func() string { return "<" + compact.Replace(strings.Join(w.ask(t, "SELECT * FROM "+view), " ")) + ">" })
	}
	kill := func() {
		w.process.Kill()
		var err error
		if w.process, err = w.setup.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	apply("", "", "")
	sell("a", 1, 1, "10:01")
	sell("b", 2, 1, "10:02")
	sell("c", 4, 1, "10:03")
	expect("total", "7")

	const column, aggregates, distinct = ", COALESCE(tax, 0) AS tax", ", MIN(tax) AS low, COUNT(tax) AS taxed", ", COUNT(DISTINCT tax) AS rates"
	apply(column, aggregates, "")
	sell("a", 8, 5, "10:04")
	expect("total", "15,5,1")
	apply(column, aggregates, distinct)
	sell("b", 16, 7, "10:05")
	kill()
	expect("cities", "a,9,5,1, b,18,7,1,1 c,4,,,")
	sell("a", 100, 6, "15:00")
	kill()
	expect("total", "131,5,3")
	expect("cities", "a,109,5,2,1 b,18,7,1,1 c,4,,,")
	expect("plain", "a,1, a,100,6 a,8,5 b,16,7 b,2, c,4,")
	for _, windows := range []string{"hours", "kinds", "visits"} {
		expect(windows, "a,9,5,1 b,18,7,1 c,4,,0")
	}
	eventually(t, `{"city":"b","n":18,"low":7,"taxed":1}`, func() string { return w.mustWeir(t, "", "topic", "read", "sink", "--from", "start", "--until-end") })
	w.waitFor(t, "p", "to mark all results", func(s *weirv1.PipelineStatus) bool { return len(s.Pipeline.Incomplete) == 7 })

	w.mustWeir(t, fmt.Sprintf(script, column, aggregates, distinct), "pipeline", "apply", "-", "--backfill")
	expect("cities", "a,109,1,3,3 b,18,1,2,2 c,4,1,1,1")
}
