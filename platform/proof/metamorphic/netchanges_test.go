package metamorphic

import (
	"testing"

	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestOnlyPlansWithIntermediateRowsAreConsolidated(t *testing.T) {
	const tables = `CREATE TABLE events (k INT, n INT) WITH ('connector' = 'topic', 'topic' = 'events');
CREATE TABLE parts (k INT, n INT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'parts');
CREATE TABLE audit (k INT, n INT) WITH ('connector' = 'topic', 'topic' = 'audit', 'format' = 'changelog-json');`
	const join = "SELECT e.k, p.n FROM events e LEFT JOIN parts p ON e.k = p.k"
	for _, c := range []struct {
		settings, query string
		want            bool
	}{
		{"", "SELECT k, n + 1 FROM parts WHERE n > 0", false},
		{"", "SELECT * FROM parts UNION ALL SELECT * FROM events", false},
		{"", "SELECT k, SUM(n) FROM events GROUP BY k", false},
		{"", "SELECT n, SUM(k) FROM parts GROUP BY n", true},
		{"", "SELECT k, SUM(n) FROM (SELECT k, n FROM events UNION ALL SELECT k, -n FROM events) GROUP BY k", true},
		{"", "SELECT k, SUM(x) FROM events, UNNEST(ARRAY[n, -n]) AS u (x) GROUP BY k", true},
		{"", join, true},
		{"SET 'pipeline.sink-changes' = 'all';", join, false},
	} {
		p, f := plan(c.settings+tables+"INSERT INTO audit "+c.query, scenario.Streaming, 2, nil)
		if f != nil {
			t.Fatal(f.details)
		}
		if got := outputNode(p.Physical, "audit").Stored.NetChanges != nil; got != c.want {
			t.Errorf("%s %s: consolidated is %t, want %t", c.settings, c.query, got, c.want)
		}
	}
}

func TestConvertedChangesAreNotRebalanced(t *testing.T) {
	p, f := plan(`CREATE TABLE events (n INT) WITH ('connector' = 'topic', 'topic' = 'events');
CREATE TABLE audit (op STRING, n INT) WITH ('connector' = 'topic', 'topic' = 'audit');
CREATE VIEW total AS SELECT SUM(n) AS n FROM events;
INSERT INTO audit SELECT * FROM TO_CHANGELOG(TABLE total)`, scenario.Streaming, 2, nil)
	if f != nil {
		t.Fatal(f.details)
	}
	for _, e := range p.Graph.Edges {
		if to := p.Graph.Stages[e.To]; e.Partitioning == jobgraph.Rebalance && to.Parallelism > 1 {
			t.Errorf("the input of %s loses its order", to.Name)
		}
	}
}
