package sqlfile_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// One row in eleven is up to 50 seconds behind the watermark.
const shuffledReadings = `
CREATE TABLE readings (n INT, sensor AS MOD(n * n, 7),
  ts AS TIMESTAMPADD(SECOND, n - CASE WHEN MOD(n, 11) = 0 THEN MOD(n * 37, 50) ELSE 0 END, TIMESTAMP '1999-01-01 00:00:00'), WATERMARK FOR ts AS ts)
WITH ('connector' = 'datagen', 'rows-per-second' = '0', 'fields.n.kind' = 'sequence', 'fields.n.end' = '9000');
`

func windowQuery(window string) string {
	return "SELECT sensor, window_start, window_end, COUNT(*), MAX(n), COUNT(DISTINCT MOD(n, 3)) FROM TABLE(" + window + ") GROUP BY sensor, window_start, window_end"
}

func TestLateRowsConvergeToTheBatchResultThroughKills(t *testing.T) {
	const sessions = "SESSION(TABLE readings PARTITION BY sensor, DESCRIPTOR(ts), INTERVAL '4' SECOND)"
	for i, query := range []string{
		windowQuery("TUMBLE(TABLE readings, DESCRIPTOR(ts), INTERVAL '20' SECOND)"),
		windowQuery("HOP(TABLE readings, DESCRIPTOR(ts), INTERVAL '10' SECOND, INTERVAL '20' SECOND)"),
		windowQuery("CUMULATE(TABLE readings, DESCRIPTOR(ts), INTERVAL '10' SECOND, INTERVAL '30' SECOND)"),
		windowQuery(sessions),
		"SELECT sensor, window_end, MAX(n), COUNT(*) FROM " + sessions + " WHERE MOD(n, 5) > 0 GROUP BY sensor, window_start, window_end",
		"SELECT MOD(n, 2), window_end, SUM(n) FROM " + sessions + " GROUP BY MOD(n, 2), window_start, window_end",
		"SELECT sensor, window_end, SUM(TIMESTAMPDIFF(SECOND, window_start, ts)) FROM " + sessions + " GROUP BY sensor, window_start, window_end",
	} {
		batch, err := runInto(t, "SET 'execution.runtime-mode' = 'batch';"+shuffledReadings+query, &result{counts: map[string]int{}})
		if err != nil {
			t.Fatal(err)
		}
		for _, early := range []bool{i%2 == 0, i%2 == 1}[:testseed.Size(1, 2)] {
			t.Run(fmt.Sprint(query, " early ", early), func(t *testing.T) {
				settings := fmt.Sprintf("SET 'table.exec.emit.allow-lateness' = '1 min'; SET 'table.exec.emit.early-fire.enabled' = '%t';", early)
				synctest.Test(t, func(t *testing.T) {
					through(t, settings+shuffledReadings+query, batch.counts, rand.New(rand.NewPCG(uint64(i), 1)))
				})
			})
		}
	}
}

func TestAllowedLatenessRequiresASinkThatAcceptsUpdates(t *testing.T) {
	script, problems := sqlfile.Parse("test", "SET 'table.exec.emit.allow-lateness' = '1 min';"+shuffledReadings+`
		CREATE TABLE log (n BIGINT) WITH ('connector' = 'topic', 'topic' = 'log', 'format' = 'json');
		INSERT INTO log SELECT COUNT(*) FROM readings GROUP BY TUMBLE(ts, INTERVAL '1' MINUTE)`, nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	if _, problems = planner.Make(script.File, world{}); len(problems) != 1 || !strings.Contains(problems[0].Error(), "append") {
		t.Errorf("got %v, want an error about an append-only sink", problems)
	}
}

func TestASinkKeyWithOneWindowBoundNeedsNoDeduplication(t *testing.T) {
	for _, c := range []struct {
		window, bound string
		operators     int
	}{
		{"TUMBLE(TABLE readings, DESCRIPTOR(ts), INTERVAL '20' SECOND)", "window_start", 1},
		{"HOP(TABLE readings, DESCRIPTOR(ts), INTERVAL '10' SECOND, INTERVAL '20' SECOND)", "window_end", 1},
		{"CUMULATE(TABLE readings, DESCRIPTOR(ts), INTERVAL '10' SECOND, INTERVAL '30' SECOND)", "window_end", 1},
		{"CUMULATE(TABLE readings, DESCRIPTOR(ts), INTERVAL '10' SECOND, INTERVAL '30' SECOND)", "window_start", 2},
	} {
		graph, err := jobGraph("SET 'table.exec.emit.allow-lateness' = '1 min';"+shuffledReadings+`
			CREATE TABLE counts (sensor INT, bound TIMESTAMP(3), n BIGINT, PRIMARY KEY (sensor, bound) NOT ENFORCED)
			WITH ('connector' = 'topic', 'topic' = 'counts', 'format' = 'json');
			INSERT INTO counts SELECT sensor, `+c.bound+", COUNT(*) FROM TABLE("+c.window+") GROUP BY sensor, window_start, window_end", nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := statefulOperators(graph); len(got) != c.operators {
			t.Errorf("%s by %s: stateful operators %q, want %d", c.window, c.bound, got, c.operators)
		}
	}
}
