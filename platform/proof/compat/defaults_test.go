package compat

import (
	"strings"
	"testing"
)

// The state of these pipelines depends on lenient arithmetic, except that of "copy".
func TestOverflowsAreDetectedInReleasedPipelines(t *testing.T) {
	plain, keyed := topicTable("numbers", "k INT, n INT"), topicTable("numbers", "k INT, n INT, PRIMARY KEY (k) NOT ENFORCED")
	scripts := map[string]string{
		"sums":    plain + "CREATE MATERIALIZED VIEW sums AS SELECT SUM(n) AS v FROM numbers;",
		"changes": keyed + "CREATE MATERIALIZED VIEW changes AS SELECT k, n + n AS v FROM numbers;",
		"appends": plain + "CREATE MATERIALIZED VIEW appends AS SELECT MIN(n + n) AS v FROM numbers;",
		"copy":    plain + topicTable("doubled", "v INT") + "INSERT INTO doubled SELECT n + n FROM numbers;",
	}
	s := newSite(t)
	s.serve(previousRelease(t).binary)
	s.weir("", "topic", "create", "numbers", "--partitions", "1")
	s.weir("", "topic", "create", "doubled")
	s.weir(`{"k":1,"n":1000000000}`, "topic", "publish", "numbers")
	for name, script := range scripts {
		scripts[name] = sqlHeader(name, 1) + script
		s.weir(scripts[name], "pipeline", "apply", "-")
	}
	s.answers("SELECT v FROM sums UNION ALL SELECT v FROM changes UNION ALL SELECT v FROM appends", `{"v":1000000000}`, `{"v":2000000000}`, `{"v":2000000000}`)
	s.holds("doubled", []string{`{"v":2000000000}`})
	s.stop()

	s.serve(today(t))
	for name, script := range scripts { // without the earlier default, the edit would require a backfill
		s.weir("SET 'pipeline.backfill' = 'false';"+script, "pipeline", "apply", "-")
		s.state(name, "running")
	}
	s.weir(lines(`{"k":2,"n":2000000000}`, `{"k":3,"n":4}`), "topic", "publish", "numbers", "--file", "-")
	s.answers("SELECT v FROM appends", `{"v":8}`)
	s.holds("doubled", []string{`{"v":2000000000}`, `{"v":8}`})
	for name, want := range map[string][]string{"sums": {`{"v":3000000004}`}, "changes": {`{"v":2000000000}`, `{"v":8}`}} {
		s.state(name, "failed")
		if status := s.weir("", "pipeline", "status", name); !strings.Contains(status, "numeric overflow") {
			t.Errorf("the status does not name the cause:\n%s", status)
		}
		s.weir(scripts[name], "pipeline", "apply", "-", "--backfill")
		s.answers("SELECT v FROM "+name, want...)
	}
}

// The released sink writes the key -0, so its topic has an entry that today's sink cannot address.
func TestAReleasedSinkStopsAtAKeyOfNegativeZero(t *testing.T) {
	script := func(name, key string) string {
		return sqlHeader(name, 1) + topicTable("readings", "k DOUBLE, n INT") + topicTable(name, "k DOUBLE, n INT, PRIMARY KEY (k) NOT ENFORCED") +
			"INSERT INTO " + name + " SELECT " + key + ", n FROM readings;"
	}
	names := []string{"recomputed", "edited"}
	s := newSite(t)
	s.serve(previousRelease(t).binary)
	s.weir("", "topic", "create", "readings", "--partitions", "1")
	s.weir(`{"k":-0.0,"n":1}`, "topic", "publish", "readings")
	for _, name := range names {
		s.weir("", "topic", "create", name, "--partitions", "1")
		s.weir(script(name, "k"), "pipeline", "apply", "-")
		s.holds(name, []string{`{"k":-0,"n":1}`})
	}
	s.stop()

	s.serve(today(t))
	s.weir(`{"k":1.5,"n":2}`, "topic", "publish", "readings")
	for _, name := range names {
		s.holds(name, []string{`{"k":-0,"n":1}`, `{"k":1.5,"n":2}`})
		s.weir("SET 'pipeline.backfill' = 'false';"+script(name, "k"), "pipeline", "apply", "-")
	}
	s.weir(`{"k":-0.0,"n":3}`, "topic", "publish", "readings")
	for _, name := range names {
		s.state(name, "failed")
		if status := s.weir("", "pipeline", "status", name); !strings.Contains(status, "key column k is -0") {
			t.Errorf("the status does not name the cause:\n%s", status)
		}
	}
	s.weir(script("recomputed", "k"), "pipeline", "apply", "-", "--backfill")
	s.weir(script("edited", "k + 0"), "pipeline", "apply", "-", "--allow-dropped-state")
	for _, name := range names {
		s.await("the last row in "+name, func() (bool, string) {
			rows := strings.Join(s.read(name), "\n")
			return strings.Contains(rows, `"n":3`), rows
		})
		s.state(name, "running")
	}
}
