package legacy_test

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/legacy"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// world is a catalog in which every topic exists.
type world struct{}

func (world) Module(string) (planner.Module, bool) { return planner.Module{}, false }
func (world) ModuleNames() []string                { return nil }
func (world) TopicNames() []string                 { return nil }
func (world) HasSecret(string) bool                { return true }
func (world) Topic(name string) (jetstream.Topic, bool) {
	return jetstream.Topic{Name: name}.Normalize(), true
}

func graphOf(t *testing.T, text string, version planversion.Version) *jobgraph.Graph {
	t.Helper()
	file, problems := frontend.ParseVersion([]byte(text), nil, version)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	p, problems := planner.Make(file, world{})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	return p.Graph
}

func TestKnownFaultsAreThoseThatAffectThePipeline(t *testing.T) {
	const tables = `SET 'pipeline.name' = 'p';
CREATE TABLE t (n INT, x DOUBLE, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 't');
CREATE TABLE u (n INT, PRIMARY KEY (n) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'u');
CREATE VIEW w AS SELECT * FROM TUMBLE(TABLE t, DESCRIPTOR(ts), INTERVAL '1' HOUR);
CREATE TABLE counts (n BIGINT) WITH ('connector' = 'topic', 'topic' = 'c', 'format' = 'changelog-json');
`
	const pattern = "INSERT INTO counts SELECT * FROM t MATCH_RECOGNIZE (ORDER BY ts MEASURES C.n AS n PATTERN (A B+ C) DEFINE B AS n > 1)"
	for query, want := range map[string]string{
		pattern:                               "",
		strings.Replace(pattern, "+", "*", 1): "in plan version 2, the pattern quantifier * is reluctant",
		"INSERT INTO counts SELECT COUNT(x) FROM t GROUP BY n":                  "",
		"INSERT INTO counts SELECT COUNT(n) FROM t GROUP BY CEIL(x)":            "in plan version 2, a floating-point group key",
		"INSERT INTO counts SELECT n FROM t WHERE LEAST(x, 1) > 0":              "in plan version 2, some functions and nested group keys",
		"INSERT INTO counts SELECT COUNT(n) FROM t GROUP BY ARRAY[ts]":          "in plan version 2, some functions and nested group keys",
		"INSERT INTO counts SELECT COUNT(n) FROM t GROUP BY ARRAY[LEAST(n, 1)]": "",
		"CREATE MATERIALIZED VIEW v AS SELECT n FROM t":                         "in plan version 2, dead letters can be duplicated",
		"CREATE MATERIALIZED VIEW v AS SELECT n FROM t;" + pattern:              "",

		"SET 'table.exec.state.ttl' = '1 h'; INSERT INTO counts SELECT COUNT(*) FROM u":                                                       "in plan version 2, the state TTL",
		"SET 'table.exec.state.ttl' = '1 h'; INSERT INTO counts SELECT COUNT(*) FROM t":                                                       "",
		"INSERT INTO counts SELECT a.n FROM w a RIGHT JOIN w b ON a.n = b.n AND a.ts BETWEEN b.ts AND b.ts + INTERVAL '1' HOUR WHERE a.x > 0": "in plan version 2, a filter on an outer",
	} {
		if got := legacy.KnownFaults(graphOf(t, tables+query, planversion.V2)); !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
		if got := legacy.KnownFaults(graphOf(t, tables+query, planversion.V1)); !strings.HasPrefix(got, "in plan version 1, some conversions") {
			t.Errorf("%s in version 1: %q", query, got)
		}
		if got := legacy.KnownFaults(graphOf(t, tables+query, planversion.Latest)); got != "" {
			t.Errorf("%s in the latest version: %q", query, got)
		}
	}
	const versioned = `CREATE TABLE r (n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts, PRIMARY KEY (n) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'r', 'format' = 'changelog-json');
INSERT INTO counts SELECT r.n FROM t JOIN r FOR SYSTEM_TIME AS OF t.ts ON t.n = r.n`
	const insert = "INSERT INTO counts SELECT "
	for _, c := range []struct {
		last         planversion.Version
		fault, query string
	}{
		{planversion.V1, "wrap around", insert + "AVG(CAST(n AS BIGINT)) FROM t"},
		{planversion.V1, "equal event times", insert + "COUNT(*) OVER (ORDER BY ts) FROM t"},
		{planversion.V1, "LAG and LEAD", insert + "LAG(n, 1, 7) OVER (ORDER BY ts) FROM t"},
		{planversion.V1, "FULL window join", insert + "a.n FROM w a FULL JOIN w b ON a.n = b.n AND a.window_start = b.window_start AND a.window_end = b.window_end"},
		{planversion.V1, "outdated versions", versioned},
		{planversion.V2, "held back", insert + "a.c FROM (SELECT ts, COUNT(*) OVER (PARTITION BY window_start, window_end ORDER BY window_time) AS c FROM w) a JOIN t ON a.ts = t.ts"},
		{planversion.V2, "merge sessions", "SET 'table.exec.emit.allow-lateness' = '1 h';" + insert +
			"COUNT(*) FROM SESSION(TABLE t, DESCRIPTOR(ts), INTERVAL '1' HOUR) WHERE n > 0 GROUP BY window_start, window_end"},
		{planversion.V2, "far apart", versioned},
		{planversion.V2, "intermediate rows", insert + "COUNT(*) FROM u"},
		{planversion.V2, "scalar subquery", insert + "(SELECT n FROM u) FROM t"},
		{planversion.V2, "at-least-once sink", "SET 'execution.checkpointing.interval' = '1 s'; CREATE TABLE o (n INT, PRIMARY KEY (n) NOT ENFORCED) " +
			"WITH ('connector' = 'sqlite', 'path' = 'o.db', 'table' = 'o', 'delivery' = 'at-least-once'); INSERT INTO o SELECT MAX(n) FROM t"},
	} {
		reports := func(query string, v planversion.Version) bool {
			return strings.Contains(legacy.KnownFaults(graphOf(t, tables+query, v)), c.fault)
		}
		if !reports(c.query, c.last) || reports(c.query, c.last+1) || reports(insert+"COUNT(*) FROM t", c.last) {
			t.Errorf("%q must be reported up to version %d, and only for %s", c.fault, c.last, c.query)
		}
	}
	const file = "pipeline: p\nsources:\n  in: {topic: t, format: json, key: k, columns: \"k:int32\"}\nsinks:\n  out: {topic: o, input: in, format: changelog-json}\n"
	if got := legacy.KnownFaults(graphOf(t, file, planversion.V1)); got != "" {
		t.Errorf("a pipeline file: %q", got)
	}
}
