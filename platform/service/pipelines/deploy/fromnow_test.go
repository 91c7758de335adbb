package deploy

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestColumnsAreAddedFromNowOrRejectedWithTheCause(t *testing.T) {
	const (
		tables = identityTables + "SET 'pipeline.backfill' = 'false';"
		view   = "CREATE MATERIALIZED VIEW v AS "
		window = view + "SELECT city, window_end, SUM(amount) AS s @ FROM TABLE(TUMBLE(TABLE sales, DESCRIPTOR(ts), INTERVAL '1' HOUR)) GROUP BY city, window_start, window_end"
		totals = "SELECT city, SUM(amount) AS s @ FROM sales GROUP BY city"
		sink   = "CREATE TABLE o WITH ('connector' = 'topic', 'topic' = 'o', 'format' = 'changelog-json') AS "
	)
	running := func(g *jobgraph.Graph) baseline {
		old := &catalog.Pipeline{}
		old.Job.State = catalog.JobRunning
		return baseline{old: old, oldGraph: g}
	}
	for _, c := range []struct{ query, column, rejection string }{
		{view + totals, "COUNT(DISTINCT tax)", ""},
		{view + totals, "UPPER(city)", ""},
		{view + totals + " HAVING SUM(amount) > 1", "MIN(COALESCE(tax, 0))", ""},
		{view + "SELECT id @ FROM sales", "COALESCE(tax, 0)", ""},
		{view + "SELECT id, size @ FROM shops", "size + 1", ""},
		{view + "SELECT name, SUM(size) AS s @ FROM shops GROUP BY name", "COUNT(*)", ""},
		{window, "MIN(tax)", ""},
		{sink + "SELECT id @ FROM sales", "tax", ""},
		{window, "MIN(COALESCE(tax, 0))", "NOT NULL"},
		{window, "COUNT(DISTINCT tax)", "would be lost"},
		{view + "SELECT name, SUM(size) AS s @ FROM shops GROUP BY name", "MAX(size)", "has never received"},
		{view + "SELECT id, size @ FROM shops", "name", "without the required columns"},
		{view + "SELECT size @ FROM shops", "size + 1", "by all of its values"},
		{view + "SELECT COUNT(*) AS n @ FROM sales", "COUNT(*) / COUNT(tax)", "keep its previous row"},
		{view + "SELECT city, SUM(amount) @ FROM sales GROUP BY city", "", "changed query"},
		{sink + totals, "MAX(tax)", "retractions would not match"},
	} {
		was, is := "", ", "+c.column+" AS x"
		if c.column == "" { // an existing column changes too
			was, is = "AS s", "+ 1 AS s, MAX(tax) AS x"
		}
		before := revise(t, nil, tables+strings.Replace(c.query, "@", was, 1)).Graph
		text := strings.Replace(c.query, "@", is, 1)
		extended := revise(t, before, tables+text).compare(t, running(before), planOptions{})
		_, err := extended.checkLosses(false, backfillChoice{})
		if (err == nil) != (c.rejection == "") || err != nil && !strings.Contains(err.Error(), c.rejection) {
			t.Errorf("%s: got %v, want %q", text, err, c.rejection)
		}
		if err != nil {
			continue
		}
		// The layout and the mark outlast the setting.
		again := revise(t, extended.final.Graph, identityTables+text).compare(t, running(extended.final.Graph), planOptions{})
		if !again.outcomes[0].incomplete || again.final.digest != extended.final.digest {
			t.Errorf("%s: applying it again loses the mark or changes the graph: %q", text, again.diff().GetGraph())
		}
	}
}
