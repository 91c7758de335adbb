package compat

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/failpoint"
)

// migratedFile has the operators whose state is converted: aggregations of inserts and of a changelog, and joins of both.
const migratedFile = `pipeline: file
parallelism: 2
checkpoint: {interval: 200ms}
sources:
  orders: {topic: orders, format: json, columns: "k:int32,v:int64?,f:float64,s:utf8?,d:decimal(9,2)"}
  names: {topic: names, format: json, columns: "k:int32,name:utf8?"}
operators:
  per:
    kind: aggregate
    input: orders
    key: [k]
    config:
      emit: changelog
      aggregates:
        - {fn: count, as: n}
        - {fn: count, column: s, as: texts}
        - {fn: sum, column: v, as: total}
        - {fn: avg, column: v, as: mean}
        - {fn: sum, column: f, as: f}
        - {fn: sum, column: d, as: d}
        - {fn: min, column: v, as: low}
        - {fn: max, column: s, as: top}
  rolled:
    kind: aggregate
    input: per
    key: [n]
    config:
      emit: changelog
      aggregates:
        - {fn: count, as: keys}
        - {fn: sum, column: total, as: total}
        - {fn: avg, column: f, as: f}
        - {fn: sum, column: d, as: d}
        - {fn: min, column: total, as: low}
        - {fn: max, column: total, as: high}
        - {fn: max, column: top, as: top}
  large: {kind: project, input: orders, config: {where: [{column: f, op: ">", value: 1}]}}
  pairs: {kind: join, inputs: [large, names], key: [k]}
  named: {kind: join, inputs: [per, names], key: [k]}
sinks:
  a: {topic: rolled, input: rolled, format: changelog-json}
  b: {topic: pairs, input: pairs, format: changelog-json}
  c: {topic: named, input: named, format: changelog-json}
`

const previousValues = "SELECT k, v, LAG(v, 1, -1) OVER (PARTITION BY k ORDER BY p) AS previous FROM history"

// migratedScripts take the four routes. The setting selects the first planner.
func migratedScripts(setting string) map[string]string {
	orders := topicTable("orders", "k INT, v BIGINT, f DOUBLE, s STRING, d DECIMAL(9, 2)")
	history := topicTable("history", "k INT, v BIGINT, p INT")
	scripts := map[string]string{
		"recompiled": orders + "CREATE MATERIALIZED VIEW sums AS SELECT k, AVG(v) AS mean, SUM(d) AS d, MAX(s) AS top FROM orders GROUP BY k;",
		"kept": orders + topicTable("names", "k INT, name STRING") +
			"CREATE MATERIALIZED VIEW joined AS SELECT name, COUNT(*) AS n, MAX(v) AS top FROM orders o, names n WHERE o.k = n.k AND f > 1 GROUP BY name;",
		"backfilled": history + "CREATE MATERIALIZED VIEW lags AS " + previousValues + ";",
		"rejected":   history + "CREATE MATERIALIZED VIEW counts AS SELECT a.p, COUNT(b.*) AS n FROM history a LEFT JOIN history b ON a.v = b.v GROUP BY a.p;",
		"marked":     history + "CREATE MATERIALIZED VIEW matches AS SELECT h.p, l.n FROM history h, LATERAL (SELECT COUNT(*) AS n FROM history i WHERE i.v = h.v) l;",
		"empty":      history + "CREATE MATERIALIZED VIEW negative AS SELECT COUNT(*) AS n FROM history WHERE p < 0;",
		"stopped": history + strings.Replace(topicTable("previous", "k INT, v BIGINT, previous BIGINT"), "'json'", "'changelog-json'", 1) +
			"INSERT INTO previous " + previousValues + ";\n" +
			"CREATE MATERIALIZED VIEW seen AS SELECT COUNT(*) AS n FROM history;",
	}
	for name, script := range scripts {
		scripts[name] = setting + sqlHeader(name, 2) + script
	}
	return scripts
}

var migratedTopics = []string{"orders", "names", "history", "rolled", "pairs", "named", "previous"}

func (s *site) applyMigrated(setting string) {
	for _, topic := range migratedTopics {
		s.weir("", "topic", "create", topic, "--partitions", "1")
	}
	s.weir(migratedFile, "pipeline", "apply", "-")
	for name, script := range migratedScripts(setting) {
		if _, err := s.try(script, "pipeline", "apply", "-"); (err != nil) != (name == "rejected" && s.Binary == today(s.t)) {
			s.t.Fatalf("pipeline %s: %v", name, err)
		}
	}
}

// feedMigrated publishes the records of a round. They are fixed, because a recording contains the first round.
func (s *site) feedMigrated(round uint64) {
	r := rand.New(rand.NewPCG(round, 82))
	orNull := func(value any) any { return []any{"null", value, value, value}[r.IntN(4)] }
	var orders, names, history []string
	for range 150 {
		text := fmt.Sprintf("%q", strings.Repeat("é", r.IntN(3))+fmt.Sprint(r.IntN(20)))
		orders = append(orders, fmt.Sprintf(`{"k":%d,"v":%v,"f":%v,"s":%v,"d":%.2f}`, r.IntN(40), orNull(r.Int64N(1<<40)-1<<39), float64(r.IntN(16))/4, orNull(text), r.Float64()*100))
	}
	for range 30 {
		names = append(names, fmt.Sprintf(`{"k":%d,"name":%v}`, r.IntN(40), orNull(fmt.Sprintf(`"n%d"`, r.IntN(3)))))
	}
	for i := range 10 {
		history = append(history, fmt.Sprintf(`{"k":%d,"v":%v,"p":%d}`, r.IntN(2), orNull(i), 10*int(round)+i))
	}
	for topic, records := range map[string][]string{"orders": orders, "names": names, "history": history} {
		s.weir(lines(records...), "topic", "publish", topic, "--file", "-")
	}
}

// leaveMigrated leaves a data directory with the state of the first round, in which orders and names have expired.
func leaveMigrated(t *testing.T, commit string) *site {
	s, setting := newSite(t), "SET 'pipeline.plan-version' = '1';\n"
	if commit == secondRelease {
		setting = ""
	}
	s.serve(released(t, commit).binary)
	s.applyMigrated(setting)
	s.weir("", "sql", "-e", "CREATE TABLE stored (s STRING) WITH ('connector' = 'file', 'path' = 'in/', 'format' = 'csv', 'watch' = '1 s', 'settle' = '5 s')")
	s.feedMigrated(0)
	for name, records := range map[string]uint64{"file": 180, "recompiled": 150, "kept": 180, "backfilled": 10, "rejected": 10, "marked": 10, "empty": 10, "stopped": 10} {
		s.await("pipeline "+name+" to read its input", func() (bool, string) {
			status, err := s.client.Status(t.Context(), name)
			return status.GetRecordsIn() >= records, fmt.Sprint(status, err)
		})
		s.weir("", "pipeline", "stop", name)
		s.weir("", "pipeline", "resume", name)
		s.state(name, "running")
	}
	for _, topic := range []string{"orders", "names"} {
		s.weir("", "topic", "set", topic, "--max-age", "1s")
		s.await("topic "+topic+" to expire", func() (bool, string) { return len(s.read(topic)) == 0, "" })
		s.weir("", "topic", "set", topic, "--max-age", "0")
	}
	s.weir("", "backup", "create", filepath.Join(s.Dir, "all.backup"))
	s.process.Kill()
	return s
}

// migratedResults returns the rows of the views and of the changelogs, with their counts.
func (s *site) migratedResults() map[string]int {
	rows := map[string]int{}
	for _, topic := range []string{"rolled", "pairs", "named"} {
		for _, record := range s.read(topic) {
			var change struct {
				Op   string
				Data json.RawMessage
			}
			must(s.t, json.Unmarshal([]byte(record), &change))
			rows[topic+string(change.Data)] += map[byte]int{'+': 1, '-': -1}[change.Op[0]]
		}
	}
	for _, view := range []string{"sums", "joined", "lags", "matches", "negative"} {
		out, _ := s.try("", "sql", "-o", "json", "-e", "SELECT * FROM "+view) // a failure leaves the rows out
		for _, row := range strings.Fields(out) {
			rows[view+row]++
		}
	}
	maps.DeleteFunc(rows, func(_ string, n int) bool { return n == 0 })
	return rows
}

// equals waits until two servers have the same results, and these include a round.
func (s *site) equals(reference *site, round int) {
	s.t.Helper()
	s.await(fmt.Sprint("the results of round ", round), func() (bool, string) {
		got, want, lags := s.migratedResults(), reference.migratedResults(), 0
		var different []string
		for _, row := range slices.Concat(slices.Collect(maps.Keys(got)), slices.Collect(maps.Keys(want))) {
			if got[row] != want[row] {
				different = append(different, fmt.Sprintf("%s: %d, want %d", row, got[row], want[row]))
			} else if strings.HasPrefix(row, "lags") {
				lags += got[row]
			}
		}
		return different == nil && lags == 2*10*(round+1) && len(got) > 100, fmt.Sprintf("%d rows of lags; %.3000s", lags/2, strings.Join(different, "\n"))
	})
}

// serveUntil runs today's server until it is killed at a failpoint.
func (s *site) serveUntil(place string) {
	s.serve(today(s.t), failpoint.EnvVar+"="+place+":1:kill")
	select {
	case <-s.process.Ended():
	case <-within(s.t, patience).Done():
		s.t.Fatalf("the server does not reach %s", place)
	}
}

// finishMigrated upgrades a data directory with a kill at a failpoint, and compares it with an uninterrupted run.
func finishMigrated(t *testing.T, s *site, place string) {
	s.Binary = today(t)
	routes := strings.Join(strings.Fields(s.weir("", "upgrade", "check", filepath.Join(s.Dir, "all.backup"))), " ")
	for _, want := range []string{"file recompile", "recompiled recompile", "kept keep", "backfilled backfill", "marked backfill", "rejected stop", "stopped stop"} {
		if !strings.Contains(routes, "default "+want) {
			t.Errorf("weir upgrade check does not list %q: %s", want, routes)
		}
	}
	reference := newSite(t)
	reference.serve(today(t))
	reference.applyMigrated("")
	reference.feedMigrated(0)
	s.serveUntil(place)
	s.serve(today(t))
	round := 0
	advance := func() {
		round++
		s.feedMigrated(uint64(round))
		reference.feedMigrated(uint64(round))
		s.equals(reference, round)
	}
	advance()
	for _, command := range [][]string{{"rescale", "--parallelism", "3"}, {"rollback", "1"}} {
		for _, name := range []string{"file", "recompiled", "kept"} {
			s.weir("", slices.Concat([]string{"pipeline", command[0], name}, command[1:])...)
		}
		advance()
	}
	s.unchanged(&part{name: "file", file: migratedFile})
	s.weir("-- A comment does not cost the state.\n"+migratedScripts("")["kept"], "pipeline", "apply", "-")
	advance()

	s.state("rejected", "failed")
	if out, err := s.try("", "pipeline", "rescale", "stopped", "--parallelism", "3"); !strings.Contains(fmt.Sprint(out, err), "an earlier release") {
		t.Errorf("a rescale does not name the cause: %s, %v", out, err)
	}
	s.state("stopped", "failed")
	s.answers("SELECT * FROM seen", `{"n":10}`)
	const cause = "LAG and LEAD also substitute their default"
	doctor, err := s.try("", "doctor")
	for _, report := range []string{s.weir("", "pipeline", "status", "stopped"), fmt.Sprint(doctor, err)} {
		if !strings.Contains(strings.Join(strings.Fields(report), " "), cause) {
			t.Errorf("the cause is missing from %s", report)
		}
	}
	s.weir(s.weir("", "pipeline", "status", "stopped", "--file"), "pipeline", "apply", "-", "--backfill")
	s.answers("SELECT * FROM seen", `{"n":50}`)
	if got := s.weir("", "sql", "-e", "SHOW CREATE TABLE stored"); !strings.Contains(got, "min_file_age") {
		t.Errorf("the stored table is %s", got)
	}
}

func TestPipelinesOfEachReleaseAreMigrated(t *testing.T) {
	eachCommit(t, releasedCommits(t)[1:], func(t *testing.T, commit string) {
		if !*allReleases {
			t.Skip("only with -all-releases: go tool task test:compat")
		}
		finishMigrated(t, leaveMigrated(t, commit), failpoint.StateConverted)
	})
}

func TestRecordMigration(t *testing.T) {
	commit := releaseToRecord(t)
	if commit != secondRelease {
		t.Skip("the first release with SQL has all former layouts of state")
	}
	leaveMigrated(t, commit).archive(recording(commit, "migration.tar.zst"), "data", "all.backup")
}

func TestRecordedPipelinesAreMigrated(t *testing.T) {
	t.Parallel()
	for _, place := range []string{failpoint.StateConverted, failpoint.MigrationPlanned, failpoint.CheckpointWritten} {
		t.Run(place, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			s.extract(recording(secondRelease, "migration.tar.zst"))
			finishMigrated(t, s, place)
		})
	}
}

func TestABackfillInProgressCompletesAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	script := func(aggregate string) string {
		return sqlHeader("totals", 2) + topicTable("amounts", "k INT, v INT") + "CREATE MATERIALIZED VIEW totals AS SELECT k, " + aggregate + "(v) AS n FROM amounts GROUP BY k;" +
			topicTable("latest", "k INT, n INT, PRIMARY KEY (k) NOT ENFORCED") + "INSERT INTO latest SELECT k, " + aggregate + "(v) FROM amounts GROUP BY k;"
	}
	s := newSite(t)
	s.serve(previousRelease(t).binary, failpoint.EnvVar+"="+failpoint.BackfillPaused+":1:kill")
	s.weir("", "topic", "create", "amounts", "--partitions", "2")
	s.weir("", "topic", "create", "latest", "--partitions", "1")
	s.weir(script("MAX"), "pipeline", "apply", "-")
	s.weir(lines(`{"k":1,"v":2}`, `{"k":1,"v":3}`), "topic", "publish", "amounts", "--file", "-")
	s.answers("SELECT * FROM totals", `{"k":1,"n":3}`)
	_, _ = s.try(script("SUM"), "pipeline", "apply", "-", "--backfill") // the server can be killed before it responds
	select {
	case <-s.process.Ended():
	case <-within(t, patience).Done():
		t.Fatal("the backfill does not reach its cutover")
	}
	s.serve(today(t))
	s.weir(lines(`{"k":1,"v":4}`), "topic", "publish", "amounts", "--file", "-")
	s.answers("SELECT * FROM totals", `{"k":1,"n":9}`)
	s.answers(topicTable("latest", "k INT, n INT, PRIMARY KEY (k) NOT ENFORCED")+"SELECT * FROM latest", `{"k":1,"n":9}`)
	s.await("the migration", func() (bool, string) {
		out, err := s.try("", "pipeline", "revisions", "totals")
		return strings.Contains(out, "upgrade"), fmt.Sprint(out, err)
	})
	s.unchanged(&part{name: "totals", file: script("SUM")})
}
