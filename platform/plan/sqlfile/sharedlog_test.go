package sqlfile_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// sharingWorld plans a revision that follows before.
type sharingWorld struct {
	world
	before   *jobgraph.Graph
	separate bool // plans without a LogSharing
	// warnings, if set, receives the hints of the warnings about separate connections.
	warnings *[]string
	rejects  bool // the plan must fail because of separate connections
}

func (w sharingWorld) Before() *jobgraph.Graph     { return w.before }
func (w sharingWorld) Positioned() *jobgraph.Graph { return w.before }

// planLogs plans a view for each table, which is a name and further options. It returns the sources of each stage, and
// the shared log of each source.
func planLogs(t *testing.T, w sharingWorld, tables ...string) (g *jobgraph.Graph, stages string, logs map[string]string) {
	t.Helper()
	var sql strings.Builder
	for _, table := range tables {
		name, options, _ := strings.Cut(table, " ")
		fmt.Fprintf(&sql, "CREATE TABLE %[1]s (id INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'postgres-cdc', 'username' = 'weir', 'table' = '%[1]s', %[2]s);"+
			"CREATE MATERIALIZED VIEW all_%[1]s AS SELECT * FROM %[1]s;", name, options)
	}
	script, problems := sqlfile.Parse("test", sql.String(), nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	var in planner.World = w
	if w.separate {
		in = w.world
	}
	plan, problems := planner.Make(script.File, in)
	if w.rejects != (len(problems) > 0) || w.rejects && !strings.Contains(problems[0].Message, "separate connections") {
		t.Fatalf("%q: got the problems %v", tables, problems)
	}
	if w.rejects {
		return nil, "", nil
	}
	for _, warning := range plan.Warnings {
		if w.warnings != nil && strings.Contains(warning.Message, "separate connections") {
			*w.warnings = append(*w.warnings, warning.Hint)
		}
	}
	logs, byStage := map[string]string{}, map[jobgraph.StageID]string{}
	for stage, o := range plan.Graph.Operators() {
		if o.Kind == source.Kind {
			logs[o.ID] = source.SharedLogOf(o.Config)
			byStage[stage.ID] += o.ID
		}
	}
	return plan.Graph, strings.Join(slices.Sorted(maps.Values(byStage)), " "), logs
}

func TestSourcesOfOneDatabaseShareALog(t *testing.T) {
	const shop, moved = " 'url' = 'postgres://db/shop'", " 'url' = 'postgres://new/shop'"
	first, stages, logs := planLogs(t, sharingWorld{},
		"b"+shop, "c 'hostname' = 'DB', 'database-name' = 'shop'", "d 'url' = 'postgres://alias/shop'", "e"+shop+", 'slot' = 'mine'", "f"+shop+", 'publication' = 'mine'")
	if stages != "bcef d" || logs["b"] == logs["d"] {
		t.Errorf("got the stages %q and the logs %v", stages, logs)
	}

	// The slot survives a new first table, the removal of a table, and a new address.
	_, stages, next := planLogs(t, sharingWorld{before: first}, "a"+moved, "b"+moved)
	if stages != "ab" || next["a"] != logs["b"] {
		t.Errorf("got the stages %q and the logs %v, after %v", stages, next, logs)
	}

	// Positions of different slots cannot be merged.
	if _, stages, _ = planLogs(t, sharingWorld{before: first}, "b"+shop, "d"+shop); stages != "b d" {
		t.Errorf("got the stages %q", stages)
	}
}

func TestExistingSourcesKeepTheirOwnLog(t *testing.T) {
	const shop = " 'url' = 'postgres://db/shop'"
	released, _, _ := planLogs(t, sharingWorld{separate: true}, "a"+shop, "b"+shop)
	again, _, _ := planLogs(t, sharingWorld{before: released}, "a"+shop, "b"+shop)
	was, err := jobgraph.Encode(released)
	if err != nil {
		t.Fatal(err)
	}
	if is, err := jobgraph.Encode(again); err != nil || !slices.Equal(was, is) {
		t.Errorf("the graph has changed from %s to %s (%v)", was, is, err)
	}
	if _, stages, _ := planLogs(t, sharingWorld{before: released}, "a"+shop, "b"+shop, "c"+shop, "d"+shop); stages != "a b cd" {
		t.Errorf("got the stages %q", stages)
	}
}

func TestSeparateConnectionsToOneDatabaseAreRejected(t *testing.T) {
	const shop = " 'url' = 'postgres://db/shop'"
	first, _, _ := planLogs(t, sharingWorld{}, "a"+shop, "b"+shop)
	for _, options := range []string{", 'sslmode' = 'disable'", ", 'start' = 'slot', 'slot' = 'old'"} {
		planLogs(t, sharingWorld{rejects: true}, "a"+shop, "b"+shop+options)
		planLogs(t, sharingWorld{rejects: true, before: first}, "a"+shop, "b"+shop+options)
	}

	var hints []string
	released, _, _ := planLogs(t, sharingWorld{separate: true}, "a"+shop, "b"+shop+", 'sslmode' = 'disable'")
	planLogs(t, sharingWorld{before: released, warnings: &hints}, "a"+shop, "b"+shop+", 'sslmode' = 'disable'")
	if len(hints) != 1 || !strings.Contains(hints[0], "an earlier revision") {
		t.Errorf("got the hints %q", hints)
	}
}

func TestSourcesShareTheFirstNamedSlot(t *testing.T) {
	named := func(table string) string {
		return table + " 'url' = 'postgres://db/shop', 'slot.name' = 'flink_" + table + "'"
	}
	var w sharingWorld
	for _, revision := range []struct {
		tables []string
		want   string
	}{
		{[]string{"e 'url' = 'postgres://db/shop'", named("b"), named("c")}, "flink_b"},
		{[]string{named("a"), named("b"), named("c")}, "flink_b"},
		{[]string{named("a"), named("c")}, "flink_a"},
	} {
		g, stages, _ := planLogs(t, w, revision.tables...)
		for _, c := range physical.Nodes[source.Config](g) {
			if got := c.TextOption("slot"); got != revision.want || strings.Contains(stages, " ") {
				t.Errorf("%q: got the slot %q and the stages %q, want %s", revision.tables, got, stages, revision.want)
			}
		}
		w.before = g
	}
}
