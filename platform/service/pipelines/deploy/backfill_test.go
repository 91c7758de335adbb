package deploy

import (
	"strings"
	"testing"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
)

// The checks and the staging graph of a backfill handle the sources and sinks in the example of every connector.
func TestABackfillIsPlannedWithEveryConnector(t *testing.T) {
	for _, c := range connectors.Table() {
		t.Run(c.Name, func(t *testing.T) {
			if !strings.Contains(c.Example, "INSERT INTO") || c.Name == "view" {
				t.Skip("the example is not a self-contained pipeline")
			}
			text := "SET 'pipeline.name' = 'p';" + c.Example
			was := revise(t, nil, text).Graph
			now := revise(t, was, text)
			plan := &backfill.Plan{Sources: map[string]string{}}
			for _, o := range now.Graph.Operators() {
				plan.Sources[o.ID] = sourcebound.Counterpart(was, o)
				t.Log(o.ID, "replayable:", sourcebound.Replayable(o))
			}
			for _, o := range now.outcomes {
				if t.Log(o.name, "depends on", o.dependencies()); o.fate != continued {
					t.Errorf("an unchanged file is reported as: %s", o)
				}
				if o.maintained {
					d, err := differenceFor(o, o.previous, sourcebound.Replayable(o.upstream[len(o.upstream)-1]) == nil, true)
					if err == nil && d != nil {
						plan.Differences = append(plan.Differences, *d)
					}
				}
			}
			final, _, err := backfill.Stage(now.Graph, was, plan, &backfill.Progress{})
			if err != nil {
				t.Fatal(err)
			}
			if err := final.Validate(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestATemporalJoinWithACDCTablePreventsABackfill(t *testing.T) {
	const (
		cdc    = "'connector' = 'postgres-cdc', 'url' = 'postgres://db/shop', 'username' = 'weir', 'table' = 'rates'"
		tables = `SET 'pipeline.name' = 'p';
CREATE TABLE orders (k INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'orders');
CREATE TABLE rates (k INT, rate INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts, PRIMARY KEY (k) NOT ENFORCED) WITH (` + cdc + ");"
		counted = "CREATE MATERIALIZED VIEW n AS SELECT COUNT(*) AS n FROM rates;"
		joined  = "CREATE MATERIALIZED VIEW v AS SELECT r.rate FROM orders o JOIN rates FOR SYSTEM_TIME AS OF o.ts r ON o.k = r.k;"
	)
	for before, prevented := range map[string]bool{
		tables + joined:  true,
		tables + counted: false,
		tables + "CREATE MATERIALIZED VIEW h AS SELECT COUNT(*) AS n FROM TO_CHANGELOG(input => TABLE rates);":                                                    true,
		tables + "CREATE TABLE log (op STRING) WITH ('connector' = 'topic', 'topic' = 'log'); INSERT INTO log SELECT op FROM TO_CHANGELOG(input => TABLE rates);": false,
		strings.Replace(tables, cdc, "'connector' = 'topic', 'topic' = 'rates'", 1) + joined:                                                                      false,
	} {
		after := strings.NewReplacer(joined, "", counted, "").Replace(before) + joined + counted
		err := lostVersions(revise(t, revise(t, nil, before).Graph, after).outcomes)
		if (err != nil) != prevented {
			t.Errorf("got the obstacle %v, want one: %t, for\n%s", err, prevented, before)
		}
	}
}

func TestSharedDestinations(t *testing.T) {
	const text = `SET 'pipeline.name' = 'p';
CREATE TABLE a (id INT, v INT) WITH ('connector' = 'topic', 'topic' = 'a');
CREATE TABLE o (id INT, v INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'postgres', 'username' = 'weir', 'url' = 'postgres://localhost/shop', 'table' = 'rows');
CREATE TABLE p (id INT, v INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'postgres', 'username' = 'weir', $p);
INSERT INTO o SELECT id, v * 2 FROM a WHERE v < 3; INSERT INTO p SELECT * FROM a WHERE v >= 3;`
	for options, shared := range map[string]bool{
		"'url' = 'postgres://localhost/shop', 'table' = 'rows'":               true,
		"'url' = 'jdbc:postgresql://127.0.0.1/shop', 'table' = 'public.rows'": true,
		"'url' = 'postgres://replica/shop', 'table' = 'rows'":                 false,
		"'url' = 'postgres://localhost/shop', 'table' = 'other_rows'":         false,
	} {
		before := strings.Replace(text, "$p", options, 1)
		was := revise(t, nil, before).Graph
		for edit, deletes := range map[[2]string]bool{{"< 3", "< 2"}: true, {"SELECT id,", "SELECT -id,"}: true, {"v * 2", "v * 3"}: false} {
			err := sharedDestination(revise(t, was, strings.Replace(before, edit[0], edit[1], 1)).outcomes)
			if (err != nil) != (shared && deletes) {
				t.Errorf("with %s, the edit %q has the obstacle %v", options, edit, err)
			}
		}
	}
}
