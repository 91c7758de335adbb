package deploy

import (
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"strings"
	"testing"
)

// What a change lets begin empty, and what it does not touch.
func TestAChangeNamesWhatBeginsEmpty(t *testing.T) {
	const text = `SET 'pipeline.name' = 'p';
CREATE TABLE sales (city STRING, amount INT) WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json');
CREATE TABLE sums (city STRING, n BIGINT, PRIMARY KEY (city) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'sums');
CREATE TABLE large (city STRING, amount INT) WITH ('connector' = 'topic', 'topic' = 'large', 'format' = 'json');
CREATE MATERIALIZED VIEW best AS SELECT city, MAX(amount) AS most FROM sales GROUP BY city;
INSERT INTO sums SELECT city, COUNT(*) FROM sales GROUP BY city;
INSERT INTO large SELECT city, amount FROM sales WHERE amount > 100;`
	graph := func(old, now string) *jobgraph.Graph {
		t.Helper()
		f, problems := frontend.Parse([]byte(strings.Replace(text, old, now, 1)), nil)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		p, problems := planner.Make(f, types{})
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		return p.Graph
	}
	was := graph("", "")
	for _, c := range []struct{ old, now, want string }{
		{"", "", ""},
		{"SELECT city, MAX(amount) AS most FROM sales GROUP BY city", "SELECT  s.city, MAX(s.amount) AS most\nFROM sales AS s GROUP BY s.city /* the same */", ""},
		{"MAX(amount)", "MIN(amount)", "view best"},
		{"MAX(amount)", "MAX(amount + 1)", "view best"},
		{"COUNT(*)", "COUNT(amount)", "sink sums"},
		{"amount > 100", "amount > 200", ""}, // no state: nothing begins anew
		{"VIEW best", "VIEW other", ""},      // it was not there before
	} {
		now := graph(c.old, c.now)
		if got := strings.Join(beginsEmpty(was, now, stateChanges(was, now)), ", "); got != c.want {
			t.Errorf("%s in place of %s: %q begins empty, want %q", c.now, c.old, got, c.want)
		}
	}
}
