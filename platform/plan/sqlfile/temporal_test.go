package sqlfile_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/changelog/temporalfilter"
	"github.com/weirstream/weir/platform/engine/worker/workertest"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/store/blob/memblob"
)

// Row n arrives n seconds after the start of virtual time, which is midnight. Its time is given by eventSecond.
const agingEvents = `
CREATE TABLE events (n INT, ts AS TIMESTAMPADD(SECOND, MOD(n * 7, 90) - 20, TIMESTAMP '2000-01-01 00:00:00'))
WITH ('connector' = 'datagen', 'rows-per-second' = '1', 'fields.n.kind' = 'sequence');
`

func eventSecond(n int) int { return n*7%90 - 20 }

// After every checkpoint, the committed result equals the query over the rows that have arrived, at the current time. That
// holds while the source is quiet, and through kills and rescaling.
func TestTemporalFiltersFollowTheClock(t *testing.T) {
	each := func(keep func(n, age int) bool) func(arrived, now int) []int {
		return func(arrived, now int) (rows []int) {
			for n := range arrived {
				if keep(n, now-eventSecond(n)) {
					rows = append(rows, n)
				}
			}
			return rows
		}
	}
	recent := each(func(_, age int) bool { return age < 10 })
	const from = "SELECT n FROM events WHERE "
	for query, model := range map[string]func(arrived, now int) []int{
		from + "ts > NOW() - INTERVAL '10' SECOND":                                                                          recent,
		from + "LOCALTIMESTAMP < ts + INTERVAL '10' SECOND":                                                                 recent,
		from + "NOT TIMESTAMPADD(SECOND, -10, CURRENT_TIMESTAMP) >= ts":                                                     recent,
		from + "UNIX_TIMESTAMP(CAST(ts AS STRING)) * 1000 > (UNIX_TIMESTAMP() - 10) * 1000":                                 recent,
		from + "TIMESTAMPDIFF(SECOND, ts, CAST(NOW() AS TIMESTAMP(3))) < 10":                                                recent,
		"SELECT n FROM events WHERE n IN (SELECT n FROM events WHERE ts > NOW() - INTERVAL '10' SECOND)":                    recent,
		"SELECT n FROM events AS e WHERE EXISTS (SELECT * FROM events WHERE n = e.n AND ts > NOW() - INTERVAL '10' SECOND)": recent,
		from + "TIMESTAMPDIFF(MILLISECOND, ts, LOCALTIMESTAMP) < 10000":                                                     recent,
		from + "ts <= CURRENT_TIMESTAMP":                                                                                    each(func(_, age int) bool { return age >= 0 }),
		from + "ts BETWEEN NOW() - INTERVAL '20' SECOND AND NOW() + INTERVAL '5' SECOND":                                    each(func(_, age int) bool { return age >= -5 && age <= 20 }),
		from + "NOW() NOT BETWEEN ts AND ts + INTERVAL '15' SECOND AND n > 3":                                               each(func(n, age int) bool { return n > 3 && (age < 0 || age > 15) }),
		from + "n = 0 OR TIMESTAMPADD(SECOND, n / n, ts) > NOW()":                                                           each(func(n, age int) bool { return n == 0 || age < 1 }),
		from + "FLOOR(ts TO MINUTE) = FLOOR(LOCALTIMESTAMP TO MINUTE)": func(arrived, now int) []int {
			return each(func(n, _ int) bool { return (eventSecond(n)+60)/60 == (now+60)/60 })(arrived, now)
		},
		from + "NOW() < TIMESTAMP '2000-01-01 00:01:10'": func(arrived, now int) []int {
			return each(func(int, int) bool { return now < 70 })(arrived, now)
		},
		"SELECT a.n FROM events AS a JOIN events AS b ON a.n = b.n AND b.ts > NOW() - INTERVAL '10' SECOND":                        recent,
		"SELECT a.n FROM events AS a LEFT JOIN events AS b ON a.n = b.n AND b.ts > NOW() - INTERVAL '10' SECOND WHERE b.n IS NULL": each(func(_, age int) bool { return age >= 10 }),
		// The current time is read indirectly.
		"SELECT n FROM (SELECT n, ts, NOW() AS t FROM events) AS x WHERE ts > t - INTERVAL '10' SECOND":                                      recent,
		"SELECT n FROM (SELECT n, f AS g FROM (SELECT n, ts > NOW() - INTERVAL '10' SECOND AS f FROM events) AS x) AS y WHERE g":             recent,
		from + "ts > (SELECT NOW() - INTERVAL '10' SECOND)":                                                                                  recent,
		"WITH p AS (SELECT n AS m, NOW() - INTERVAL '10' SECOND AS cutoff FROM events) SELECT n FROM events JOIN p ON n = m AND ts > cutoff": recent,
		"SELECT n FROM (SELECT n, ts > NOW() - INTERVAL '10' SECOND AS f FROM events ORDER BY n LIMIT 100) AS x WHERE f":                     recent,
		`SELECT a.n FROM (SELECT n, ts > NOW() - INTERVAL '10' SECOND AS f FROM events) AS a
			LEFT JOIN (SELECT n, COUNT(*) AS c FROM events GROUP BY n) AS b ON a.n = b.n AND a.f WHERE COALESCE(c, 0) > 0`: recent,
		// The condition is in an aggregation.
		"SELECT n FROM events GROUP BY n HAVING COUNT(*) FILTER (WHERE ts > NOW() - INTERVAL '10' SECOND) = 1":         recent,
		"SELECT n FROM (SELECT n, ts > NOW() - INTERVAL '10' SECOND AS f FROM events) AS x GROUP BY n, f HAVING NOT f": each(func(_, age int) bool { return age >= 10 }),
		`SELECT COUNT(*) * 10000 + SUM(CASE WHEN n = 0 THEN 0 WHEN TIMESTAMPADD(SECOND, n / n, ts) > NOW() THEN 100 ELSE 0 END) +
			COUNT(*) FILTER (WHERE ts > NOW() - INTERVAL '10' SECOND) FROM events`: func(arrived, now int) []int {
			future := each(func(n, age int) bool { return n > 0 && age < 1 })
			return []int{arrived*10000 + len(future(arrived, now))*100 + len(recent(arrived, now))}
		},
		"SELECT COUNT(*) FILTER (WHERE t < NOW()) FROM (SELECT LAST_VALUE(ts) AS t FROM events GROUP BY MOD(n, 5)) AS x": func(arrived, now int) []int {
			return []int{len(each(func(n, age int) bool { return n+5 >= arrived && age > 0 })(arrived, now))}
		},
		// A global aggregate has a row before any row passes the filter, and after all rows have expired.
		"SELECT COUNT(*) + COALESCE(MAX(n), 100) FROM events WHERE ts > NOW() - INTERVAL '10' SECOND AND n > 20": func(arrived, now int) []int {
			rows := each(func(n, age int) bool { return age < 10 && n > 20 })(arrived, now)
			if len(rows) == 0 {
				return []int{100}
			}
			return []int{len(rows) + rows[len(rows)-1]}
		},
		// The input of the filter is a changelog.
		"SELECT MAX(n) FROM events GROUP BY MOD(n, 5) HAVING LAST_VALUE(ts) < NOW() AND MAX(n) >= 0": func(arrived, now int) []int {
			return each(func(n, age int) bool { return n+5 >= arrived && age > 0 })(arrived, now)
		},
	} {
		t.Run(query, func(t *testing.T) {
			seed := testseed.Next(t)
			synctest.Test(t, func(t *testing.T) { followClock(t, agingEvents+query, model, rand.New(rand.NewPCG(seed, 1))) })
		})
	}
}

func followClock(t *testing.T, script string, model func(arrived, now int) []int, r *rand.Rand) {
	const quietAfter, end = 50, 110 // seconds
	output, permits := &epochs{sealed: map[uint64][]map[string]int{}}, make(chan struct{})
	run := workertest.New(t, graphOf(t, script, 2), memblob.New(memblob.Options{}), func(kind string) (operator.Operator, error) {
		return killable(kind, output, permits)
	})
	run.Start()
	defer run.Worker.Close()
	synctest.Wait()
	got, arrived := map[string]int{}, 0
	for now := 0; now < end; {
		step := 1 + r.IntN(6)
		time.Sleep(time.Duration(step)*time.Second - time.Second/2)
		if now += step; arrived > 0 && r.IntN(3) == 0 { // timers have fired since the last checkpoint
			run.Kill()
			run.SetGraph(graphOf(t, script, 1+r.IntN(3)))
			run.Start()
		}
		time.Sleep(time.Second / 2)
		if synctest.Wait(); now < quietAfter {
			permits <- struct{}{}
			arrived = now + 1
		}
		synctest.Wait()
		id := run.Trigger()
		if synctest.Wait(); !run.Commit(id) {
			t.Fatalf("checkpoint %d is not acknowledged: %v", id, run.Heard().Failures)
		}
		run.Notice()
		for _, rows := range output.sealed[id] {
			for row, n := range rows {
				got[row] += n
			}
		}
		maps.DeleteFunc(got, func(_ string, n int) bool { return n == 0 })
		want := map[string]int{}
		for _, n := range model(arrived, now) {
			want[strconv.Itoa(n)]++
		}
		if !maps.Equal(got, want) {
			t.Fatalf("after %d s and %d rows, the result is %v, want %v", now, arrived, got, want)
		}
	}
}

func TestWhichConditionsBecomeTemporalFilters(t *testing.T) {
	const (
		recent = " FROM sales WHERE sold_at > NOW() - INTERVAL '1' HOUR"
		sinks  = `CREATE TABLE log (city STRING) WITH ('connector' = 'topic', 'topic' = 'log', 'format' = 'json');
			CREATE TABLE keyed (city STRING, PRIMARY KEY (city) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'keyed', 'format' = 'json');
			CREATE TABLE changes (city STRING) WITH ('connector' = 'topic', 'topic' = 'changes', 'format' = 'debezium-json');`
		view = "CREATE MATERIALIZED VIEW v AS "
	)
	for _, c := range []struct {
		statement string
		temporal  bool
		warning   string
	}{
		{view + "SELECT city" + recent, true, ""},
		{view + "SELECT city FROM sales WHERE CAST(sold_at AS DATE) = CURRENT_DATE", true, ""},
		{"INSERT INTO keyed SELECT city" + recent, true, ""},
		{"INSERT INTO changes SELECT city" + recent, true, ""},
		{"INSERT INTO log SELECT city" + recent, false, ""},
		{"SET 'execution.runtime-mode' = 'batch'; SELECT city" + recent, false, ""},
		{view + "SELECT city FROM (SELECT city, sold_at, NOW() AS n FROM sales) AS x WHERE sold_at > n", true, ""},
		{view + "SELECT city FROM (SELECT city, sold_at > NOW() AS f FROM sales) AS x WHERE f", true, ""},
		{view + "SELECT city FROM sales WHERE sold_at > (SELECT NOW())", true, ""},
		{view + "WITH p AS (SELECT NOW() AS cutoff) SELECT city FROM sales, p WHERE sold_at > cutoff", true, ""},
		{view + "SELECT city, COUNT(*) FILTER (WHERE sold_at > NOW()) AS n FROM sales GROUP BY city", true, ""},
		{view + "SELECT SUM(CASE WHEN sold_at > NOW() THEN 1 ELSE 0 END) AS n FROM sales", true, ""},
		{view + "SELECT city FROM sales WHERE NOW() < ANY (SELECT sold_at FROM sales AS s WHERE s.city = sales.city)", true, ""},
		{view + "SELECT city FROM sales WHERE NOW() > ALL (SELECT sold_at FROM sales AS s WHERE s.city = sales.city)", true, ""},
		{view + "SELECT city FROM sales WHERE TIMESTAMPDIFF(HOUR, sold_at, NOW()) * 3600 < 7200", true, ""},
		{view + "SELECT city FROM sales WHERE TIMESTAMPDIFF(SECOND, sold_at, NOW()) * 1000 < 9000", true, ""},
		{view + "SELECT city FROM sales WHERE CAST(TIMESTAMPDIFF(SECOND, sold_at, NOW()) AS BIGINT) * 1000 < 9000", true, ""},
		{view + "SELECT DISTINCT city, sold_at > NOW() AS f FROM sales", true, ""},
		{view + "SELECT city, CASE WHEN sold_at > NOW() THEN 'future' END AS f FROM sales", true, ""},
		{"INSERT INTO keyed SELECT city FROM sales WHERE HOUR(sold_at) = HOUR(NOW())", false, "this form of condition is not supported"},
		{`INSERT INTO changes SELECT CAST(CAST(TIMESTAMPDIFF(SECOND, window_end, NOW()) AS SMALLINT) < 9 AS STRING)
			FROM TABLE(SESSION(TABLE sales, DESCRIPTOR(sold_at), INTERVAL '1' MINUTE))`, false, "this form of condition is not supported"},
		{view + "SELECT city, MAX(PROCTIME()) AS updated FROM sales GROUP BY city", false, ""},
	} {
		script, problems := sqlfile.Parse("test", inexact+sales+sinks+c.statement, nil)
		if len(problems) > 0 {
			t.Errorf("%s: %v", c.statement, problems)
			continue
		}
		temporal := false
		for _, o := range script.File.Operators {
			temporal = temporal || o.Kind.Value == temporalfilter.Kind
		}
		if warnings := fmt.Sprint(script.File.Warnings); temporal != c.temporal || (c.warning == "") != (warnings == "[]") || !strings.Contains(warnings, c.warning) {
			t.Errorf("%s: temporal filter %t with warnings %s, want %t and %q", c.statement, temporal, warnings, c.temporal, c.warning)
		}
	}
}

func TestAViewRejectsACurrentTimeThatItCannotMaintain(t *testing.T) {
	const recent = " FROM sales WHERE sold_at > NOW() - INTERVAL '1' HOUR"
	for query, want := range map[string]string{
		"SELECT city FROM sales WHERE HOUR(sold_at) = HOUR(NOW())":                                         "this form of condition is not supported",
		"SELECT city FROM sales WHERE sold_at > (SELECT MAX(NOW()) FROM sales)":                            "this form of condition is not supported",
		"SELECT COUNT(*) FILTER (WHERE HOUR(NOW()) < 12) AS n FROM sales":                                  "this form of condition is not supported",
		"SELECT LAST_VALUE(city) AS c, COUNT(*) FILTER (WHERE sold_at > NOW()) AS n FROM sales":            "this form of condition is not supported",
		"SELECT city FROM sales WHERE CAST(UNIX_TIMESTAMP() * 1000 AS INT) < CHAR_LENGTH(city)":            "this form of condition is not supported",
		"SELECT city FROM sales WHERE CAST(UNIX_TIMESTAMP() * 1000 AS INT) < 9000":                         "this form of condition is not supported",
		"SELECT city FROM sales WHERE sold_at > ALL (SELECT NOW())":                                        "this form of condition is not supported",
		"SELECT COUNT(*) AS n" + recent + " GROUP BY TUMBLE(sold_at, INTERVAL '1' MINUTE)":                 "not a time attribute",
		"SELECT city, TIMESTAMPDIFF(MINUTE, sold_at, NOW()) AS age FROM sales":                             "outside a supported condition",
		"SELECT city, COUNT(CASE WHEN sold_at > NOW() THEN 1 END) OVER (ORDER BY sold_at) AS n FROM sales": "this form of condition is not supported",
		"SELECT city FROM sales GROUP BY city, CURRENT_DATE":                                               "outside a supported condition",
	} {
		if _, problems := sqlfile.Parse("test", sales+"CREATE MATERIALIZED VIEW v AS "+query, nil); !strings.Contains(fmt.Sprint(problems), want) {
			t.Errorf("%s: got %v, want an error with %q", query, problems, want)
		}
	}
}
