package sqlfile_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

const sales = `CREATE TABLE sales (city STRING, amount DECIMAL(10, 2), sold_at TIMESTAMP_LTZ(3), WATERMARK FOR sold_at AS sold_at)
WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json');
`

// A view is stored by its unique key, if the query has one.
func TestAViewIsStoredByItsKey(t *testing.T) {
	for _, c := range []struct{ query, key string }{
		{"SELECT city, SUM(amount) AS total FROM sales GROUP BY city", "city"},
		{"SELECT SUM(amount) AS total, UPPER(city) AS c, city AS town FROM sales GROUP BY city HAVING COUNT(*) > 1", "town"},
		{"SELECT COUNT(*) AS n FROM sales", "n counted"},
		{"SELECT city, amount FROM (SELECT city, amount, ROW_NUMBER() OVER (PARTITION BY city ORDER BY amount) AS r FROM sales) WHERE r <= 2", "city,amount counted"},
		{"SELECT city, amount FROM sales WHERE amount > 5", "city,amount counted"},
		{"SELECT SUM(amount) AS total FROM sales GROUP BY city", "total counted"},
		{"SELECT city, window_end, COUNT(*) AS n FROM TABLE(TUMBLE(TABLE sales, DESCRIPTOR(sold_at), INTERVAL '1' MINUTE)) GROUP BY city, window_start, window_end", "city,window_end,n counted"},
	} {
		script, problems := sqlfile.Parse("test", sales+"CREATE MATERIALIZED VIEW v AS "+c.query, nil)
		if len(problems) > 0 {
			t.Errorf("%s: %v", c.query, problems)
			continue
		}
		p, problems := planner.Make(script.File, world{})
		if len(problems) > 0 {
			t.Errorf("%s: %v", c.query, problems)
			continue
		}
		got := ""
		for i := range p.Graph.Stages {
			for _, op := range p.Graph.Stages[i].Operators {
				if op.Kind == view.Kind {
					got += strings.Join(op.Key[0], ",")
					if strings.Contains(string(op.Config), `"counted":true`) {
						got += " counted"
					}
				}
			}
		}
		if got != c.key {
			t.Errorf("%s: it is kept by %q, want %q", c.query, got, c.key)
		}
	}
}

func TestViewsOfAScriptHaveTheirNames(t *testing.T) {
	const revenue = "CREATE MATERIALIZED VIEW revenue (town, total) AS SELECT city, SUM(amount) FROM sales GROUP BY city;"
	for sql, want := range map[string]string{
		revenue + "CREATE MATERIALIZED VIEW best AS SELECT town FROM revenue WHERE total > 100": "[revenue best]",
		revenue + revenue: "a table or view named revenue already exists",
		"CREATE MATERIALIZED VIEW sales AS SELECT city FROM sales":              "a table or view named sales already exists",
		"CREATE MATERIALIZED VIEW `a b` AS SELECT city FROM sales":              "invalid materialized view name",
		"CREATE MATERIALIZED VIEW v (a, b) AS SELECT city FROM sales":           "2 column names were specified, but the query returns 1",
		"CREATE MATERIALIZED VIEW v AS SELECT town FROM sales":                  "unknown column town",
		"CREATE MATERIALIZED VIEW v AS SELECT city, city AS c, city FROM sales": "[v]",
	} {
		script, problems := sqlfile.Parse("test", sales+sql, nil)
		got := fmt.Sprint(problems)
		if len(problems) == 0 {
			var names []string
			for _, v := range script.Views {
				names = append(names, v.Value)
			}
			got = fmt.Sprint(names)
			if _, problems := planner.Make(script.File, world{}); len(problems) > 0 {
				t.Errorf("%s: %v", sql, problems)
			}
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", sql, got, want)
		}
	}
	// An ad hoc query stores nothing, and reads a materialized view as an ordinary one.
	script, problems := sqlfile.ParseOnce("test", sales+revenue+"SELECT * FROM revenue", nil)
	if len(problems) > 0 || len(script.Views) > 0 || len(script.Result) != 2 || script.Result[0].Name != "town" {
		t.Errorf("%v, %+v", problems, script)
	}
}

// revised is a world in which the pipeline is already running.
type revised struct {
	world
	before *jobgraph.Graph
}

func (r revised) Before() *jobgraph.Graph { return r.before }

// An earlier version may have derived less from the query. Its state is reused anyway.
func TestARunningViewKeepsItsKey(t *testing.T) {
	script, problems := sqlfile.Parse("test", sales+"CREATE MATERIALIZED VIEW v AS SELECT city, COUNT(*) AS n FROM sales GROUP BY city", nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	plan := func(w planner.World) (*jobgraph.Graph, *jobgraph.Operator) {
		t.Helper()
		p, problems := planner.Make(script.File, w)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		for i := range p.Graph.Stages {
			if o := &p.Graph.Stages[i].Operators[0]; o.Kind == view.Kind {
				return p.Graph, o
			}
		}
		t.Fatal("there is no view")
		return nil, nil
	}
	before, was := plan(world{})
	if _, now := plan(revised{before: before}); fmt.Sprint(now.Key) != "[[city]]" {
		t.Errorf("it was kept by city, and is by %v", now.Key)
	}
	was.Key, was.Config = [][]string{{"city", "n"}}, []byte(`{"name":"v","columns":[],"counted":true}`)
	if _, now := plan(revised{before: before}); fmt.Sprint(now.Key) != "[[city n]]" || !strings.Contains(string(now.Config), `"counted":true`) {
		t.Errorf("its rows were counted, and it is kept by %v: %s", now.Key, now.Config)
	}
}
