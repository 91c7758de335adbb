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
	const file = "pipeline: p\nsources:\n  in: {topic: t, format: json, key: k, columns: \"k:int32\"}\nsinks:\n  out: {topic: o, input: in, format: changelog-json}\n"
	if got := legacy.KnownFaults(graphOf(t, file, planversion.V1)); got != "" {
		t.Errorf("a pipeline file: %q", got)
	}
}
