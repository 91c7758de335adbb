package deploy

import (
	"slices"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// revised is a world in which every topic and secret exists and the pipeline has a previous revision.
type revised struct {
	types
	before *jobgraph.Graph
}

func (w revised) Before() *jobgraph.Graph { return w.before }

func (revised) HasSecret(string) bool { return true }

// edit is a planned revision, compared with the previous one.
type edit struct {
	*planner.Plan
	changes  []*weirv1.StateChange
	outcomes []outcome
}

func revise(t *testing.T, before *jobgraph.Graph, text string) edit {
	t.Helper()
	f, problems := frontend.Parse(nil, []byte(text)).Pipeline()
	if len(problems) > 0 {
		t.Fatalf("%v in\n%s", problems, text)
	}
	p, problems := planner.Make(f, revised{before: before})
	if len(problems) > 0 {
		t.Fatalf("%v in\n%s", problems, text)
	}
	return editOf(before, p)
}

func editOf(before *jobgraph.Graph, p *planner.Plan) edit {
	if before == nil {
		return edit{Plan: p}
	}
	changes := stateChanges(before, p.Graph, p.Reused)
	return edit{p, changes, outcomes(before, p.Graph, changes, failures{}, false)}
}

// compare runs the compare stage for an edit of a text that differs from the running one.
func (e edit) compare(t *testing.T, from baseline, o planOptions) *comparison {
	t.Helper()
	c, err := compareWith(&plan{definition: &definition{baseline: from, compiled: e.File, spec: catalog.Digest{1}}, planOptions: o, Plan: e.Plan}, failures{})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// lost returns the kinds of the operators whose state is dropped or unreadable.
func (e edit) lost(before *jobgraph.Graph) string {
	var kinds []string
	for _, c := range e.changes {
		if c.GetKind() == weirv1.StateChange_KIND_DROPPED || c.GetKind() == weirv1.StateChange_KIND_INCOMPATIBLE {
			_, o, _ := before.Operator(c.GetOperator())
			kinds = append(kinds, o.Kind)
		}
	}
	slices.Sort(kinds)
	return strings.Join(slices.Compact(kinds), " ")
}

const identityTables = `SET 'pipeline.name' = 'p';
CREATE TABLE sales (id INT, city STRING, amount INT, tax INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'sales');
CREATE TABLE shops (id INT, name STRING, size INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'shops');
CREATE TABLE log (city STRING, a INT, b BIGINT) WITH ('connector' = 'topic', 'topic' = 'log');
`

func TestStateIsIdentifiedByItsMeaning(t *testing.T) {
	const (
		grouped = "CREATE MATERIALIZED VIEW v AS SELECT city, SUM(amount) AS total, MAX(tax) AS top FROM sales WHERE amount > 0 AND id > 0 GROUP BY city;"
		joined  = "CREATE MATERIALIZED VIEW v AS SELECT s.city, s.tax, h.name FROM sales s JOIN shops h ON s.id = h.id;"
		keyed   = "CREATE MATERIALIZED VIEW v AS SELECT id, name FROM shops;"
		window  = "INSERT INTO log SELECT city, SUM(amount), COUNT(tax) FROM TABLE(TUMBLE(TABLE sales, DESCRIPTOR(ts), INTERVAL '1' HOUR)) GROUP BY city, window_start, window_end;"
		ranked  = "CREATE MATERIALIZED VIEW v AS SELECT city, amount, tax FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY city ORDER BY amount DESC) AS n FROM sales) WHERE n = 1;"
		ttl     = "SET 'table.exec.state.ttl' = '1 d'; CREATE MATERIALIZED"
	)
	for _, c := range []struct{ query, old, now, lost string }{
		{grouped, "CREATE MATERIALIZED", ttl, ""},
		{joined, "CREATE MATERIALIZED", ttl, ""},
		{ranked, "CREATE MATERIALIZED", ttl, ""},
		{grouped, "CREATE MATERIALIZED", "SET 'state.backend.type' = 'disk'; SET 'parallelism.default' = '3'; CREATE MATERIALIZED", ""},
		{grouped, "CREATE MATERIALIZED", "INSERT INTO log SELECT CAST(ts AS STRING), id, 1 FROM sales; CREATE MATERIALIZED", ""},
		{grouped, "tax INT,", "tax INT, note STRING,", ""},
		{keyed, "size INT,", "size INT, note STRING,", ""},
		{grouped, "amount INT, tax INT", "tax INT, amount INT", ""},
		{grouped, "AS total", "AS revenue", ""},
		{grouped, "VIEW v", "VIEW w", ""},
		{grouped, "amount > 0 AND id > 0", "id > 0 AND amount > 0", ""},
		{grouped, "SUM(amount) AS total, MAX(tax) AS top", "MAX(tax) AS top, SUM(amount) AS total", ""},
		{grouped, ", MAX(tax) AS top", "", ""},
		{grouped, "SUM(amount) AS total, ", "", ""},
		{window, "CREATE TABLE log", "SET 'state.backend.type' = 'disk'; CREATE TABLE log", ""},
		{window, "COUNT(tax)", "CAST(NULL AS BIGINT)", ""},
		{ranked, "amount, tax FROM", "amount FROM", ""},
		{keyed, "id, name FROM", "id FROM", ""},
		{joined, "h.name", "h.name AS shop", ""},
		{strings.Replace(joined, "= h.id", "= h.id AND s.tax = h.size", 1), "s.id = h.id AND s.tax = h.size", "s.tax = h.size AND s.id = h.id", ""},

		{grouped, "MAX(tax)", "MIN(tax)", "group view"},
		{grouped, "MAX(tax)", "MAX(tax + 1)", "group view"},
		{grouped, "AS top", "AS top, COUNT(*) AS n", "group view"},
		{grouped, "amount > 0", "amount > 1", "group view"},
		{grouped, "tax INT,", "tax BIGINT,", "group view"},
		{grouped, "'topic' = 'sales'", "'topic' = 'sales2'", "group source view"},
		{window, "'1' HOUR", "'2' HOUR", "window"},
		{keyed, "id, name FROM", "id, name, size FROM", "newest view"},
		{joined, "s.city, s.tax", "s.city, s.amount", "equijoin view"},
		{joined, "h.name", "1 AS name", "equijoin view"}, // retractions must match the stored rows
		{joined, "s JOIN", "s LEFT JOIN", "equijoin view"},
	} {
		text := identityTables + c.query
		if !strings.Contains(text, c.old) {
			t.Fatalf("the script does not contain %q", c.old)
		}
		was, edited := revise(t, nil, text).Graph, strings.Replace(text, c.old, c.now, 1)
		e := revise(t, was, edited)
		if got := e.lost(was); got != c.lost {
			t.Errorf("%q in place of %q in %s\nloses the state of %q, want %q", c.now, c.old, c.query, got, c.lost)
		}
		first, _ := e.Graph.Digest()
		if second, _ := revise(t, e.Graph, edited).Graph.Digest(); first != second {
			t.Errorf("%q in place of %q: applying the script again changes the job graph", c.now, c.old)
		}
	}
}

func TestADroppedAggregateCannotComeBack(t *testing.T) {
	const both = identityTables + "CREATE MATERIALIZED VIEW v AS SELECT city, SUM(amount) AS total, COUNT(tax) AS n FROM sales GROUP BY city;"
	one := revise(t, revise(t, nil, both).Graph, strings.Replace(both, ", COUNT(tax) AS n", "", 1)).Graph
	for _, text := range []string{both, strings.Replace(both, "COUNT(tax)", "CAST(NULL AS BIGINT)", 1)} {
		if lost := revise(t, one, text).lost(one); !strings.Contains(lost, "view") {
			t.Errorf("only the state of %q is lost by\n%s", lost, text)
		}
	}
}

func TestRenamingATableKeepsItsOffsetsAndState(t *testing.T) {
	const text = identityTables + "CREATE MATERIALIZED VIEW v AS SELECT name, COUNT(*) AS n FROM shops GROUP BY name;"
	was := revise(t, nil, text).Graph
	e := revise(t, was, strings.NewReplacer("TABLE shops", "TABLE stores", "FROM shops", "FROM stores").Replace(text))
	if lost := e.lost(was); lost != "" || e.outcomes[0].stale {
		t.Errorf("the state of %q is lost, and the view has the outcome %v", lost, e.outcomes[0])
	}
}

func TestQueriesThatShareAnOperatorCanDiverge(t *testing.T) {
	const query = " AS SELECT city, SUM(amount) AS total, MAX(tax) AS top FROM sales GROUP BY city;"
	const text = identityTables + "CREATE MATERIALIZED VIEW v" + query + "CREATE MATERIALIZED VIEW w" + query
	was := revise(t, nil, text).Graph
	for _, edited := range []string{strings.Replace(text, "AS total", "AS revenue", 1), strings.Replace(text, ", MAX(tax) AS top", "", 1)} {
		for _, c := range revise(t, was, edited).changes {
			if c.GetKind() != weirv1.StateChange_KIND_KEPT {
				t.Errorf("%v in\n%s", c, edited)
			}
		}
	}
}

func TestLostStateIsNamedByItsLabelAndLine(t *testing.T) {
	const text = identityTables + "CREATE MATERIALIZED VIEW v AS SELECT city, MAX(amount) AS most FROM sales GROUP BY city;"
	const want = `cannot apply pipeline p: the state of "aggregation by city: MAX(amount)" (line 5) and the state of "view v" (line 5) would be lost, and view v would omit the input`
	was := revise(t, nil, text).Graph
	c := revise(t, was, strings.Replace(text, "MAX", "MIN", 1)).compare(t, baseline{oldGraph: was, savepoint: &catalog.Savepoint{}, saved: &snapshot.Manifest{}}, planOptions{})
	if _, err := c.checkLosses(false, backfillChoice{}); err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("got  %v\nwant %s", err, want)
	}
}

// Without the rank or the key of its input, no columns tell the rows of a top-N apart, so the view counts equal rows.
func TestATopNViewWithoutItsRankHasNoKey(t *testing.T) {
	const query = "CREATE MATERIALIZED VIEW v AS SELECT size, name FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY name ORDER BY id) AS n FROM shops) WHERE n <= 2;"
	g := revise(t, nil, identityTables+query).Graph
	if !pipelines.AnyOperator(g, func(o *jobgraph.Operator) bool { return strings.Contains(string(o.Config), `"counted":true`) }) {
		t.Errorf("the view does not count its rows")
	}
}

// A result is marked only in the stored graph, and only if the user has accepted a loss of state that existed.
func TestAcceptedLossesMarkTheStoredGraphOnly(t *testing.T) {
	const text = identityTables + "CREATE MATERIALIZED VIEW v AS SELECT city, MAX(amount) AS most FROM sales GROUP BY city;"
	was := revise(t, nil, text).Graph
	e := revise(t, was, strings.Replace(text, "MAX", "MIN", 1))
	marked := func(g *jobgraph.Graph) bool {
		return pipelines.AnyOperator(g, func(o *jobgraph.Operator) bool { return o.Incomplete })
	}
	for _, state := range []catalog.JobState{catalog.JobRunning, catalog.JobStopped} {
		for _, accepted := range []bool{true, false} {
			old := &catalog.Pipeline{}
			old.Job.State = state
			c := e.compare(t, baseline{old: old, oldGraph: was}, planOptions{acceptsLoss: accepted})
			if want := accepted && state == catalog.JobRunning; marked(c.final.Graph) != want || marked(e.Graph) {
				t.Errorf("%s, accepted: %t: the stored graph is marked: %t, want %t; the plan is marked: %t", state, accepted, marked(c.final.Graph), want, marked(e.Graph))
			}
		}
	}
}
