package deploy

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
)

// revision replaces old with now in a pipeline. want lists the changed (~) and added (+) results.
type revision struct{ old, now, want string }

func checkEdits(t *testing.T, text string, edits []revision) {
	t.Helper()
	was := revise(t, nil, text).Graph
	for _, e := range edits {
		if !strings.Contains(text, e.old) {
			t.Fatalf("the pipeline does not contain %q", e.old)
		}
		var got []string
		for _, s := range revise(t, was, strings.ReplaceAll(text, e.old, e.now)).outcomes {
			if s.stale {
				got = append(got, map[bool]string{false: "~", true: "+"}[s.fate == added]+s.name)
			}
		}
		if strings.Join(got, ", ") != e.want {
			t.Errorf("replacing %q with %q: stale results are %q, want %q", e.old, e.now, got, e.want)
		}
	}
}

func TestEditsOfSQLThatLeaveStaleResults(t *testing.T) {
	checkEdits(t, `SET 'pipeline.name' = 'p';
CREATE TABLE accounts (id INT, balance INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'accounts');
CREATE TABLE sales (id INT, city STRING, amount INT, note STRING) WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json');
CREATE TABLE returns (id INT, amount INT) WITH ('connector' = 'topic', 'topic' = 'returns');
CREATE TABLE rich (id INT, balance INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'r');
CREATE TABLE latest (id INT, amount INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'l');
CREATE TABLE spare (id INT, amount INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 's');
CREATE TABLE pairs (id INT, amount INT) WITH ('connector' = 'topic', 'topic' = 'p', 'format' = 'changelog-json');
CREATE TABLE plain (city STRING) WITH ('connector' = 'topic', 'topic' = 'c');
INSERT INTO rich SELECT id, balance FROM accounts WHERE balance > 10 AND id > 0;
INSERT INTO latest SELECT id, amount * 2 FROM sales;
INSERT INTO pairs SELECT a.id, s.amount FROM accounts a JOIN sales s ON a.id = s.id;
INSERT INTO plain SELECT city FROM sales WHERE amount > 5;
-- end`, []revision{
		{"balance > 10", "balance > 100", "~sink rich"},
		{" AND id > 0", "", "~sink rich"},
		{"SELECT id, balance FROM", "SELECT id, -balance FROM", "~sink rich"},
		{"amount * 2", "amount * 3", "~sink latest"},
		{"amount * 2 FROM sales", "amount * 2 FROM returns", "~sink latest"},
		{"a JOIN", "a LEFT JOIN", "~sink pairs"},
		{"a.id = s.id", "a.id = s.amount", "~sink pairs"},
		{"a.id, s.amount", "a.id, a.balance", "~sink pairs"},
		{"'topic' = 'r'", "'topic' = 'r2'", "+sink rich"},
		{"'topic' = 'sales'", "'topic' = 'sales', 'json.ignore-parse-errors' = 'true'", "~sink latest, ~sink pairs"},
		{"'topic' = 'sales'", "'topic' = 'sales', 'start' = 'latest'", "~sink latest, ~sink pairs"},
		{"-- end", "INSERT INTO spare SELECT id, amount FROM sales;", "+sink spare"},
		{"-- end", "SET 'table.exec.state.ttl' = '1 d';", "~sink pairs"},
		{"-- end", "INSERT INTO latest SELECT id, balance FROM accounts;", "~sink latest"},
		{"-- end", "CREATE MATERIALIZED VIEW most AS SELECT city, MAX(amount) AS a FROM sales GROUP BY city;", "+view most"},
		{"-- end", "CREATE TABLE twin (id INT, amount INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'l'); INSERT INTO twin SELECT id, amount * 2 FROM sales;", "+sink twin"},

		{"-- end", "", ""},
		{"-- end", "SET 'parallelism.default' = '4';", ""},
		{"-- end", "INSERT INTO plain SELECT note FROM sales;", ""},
		{"-- end", "INSERT INTO spare SELECT id, amount FROM returns;", ""},
		{"-- end", "CREATE MATERIALIZED VIEW total AS SELECT SUM(amount) AS a FROM returns;", ""},
		{"amount > 5", "amount > 6", ""},
		{"balance > 10 AND id > 0", "id > 0 AND balance > 10", ""},
		{"FROM accounts WHERE balance > 10 AND", "FROM (SELECT * FROM accounts WHERE balance > 10) AS x WHERE", ""},
		{"rich", "wealthy", ""},
		{"latest (id INT, amount INT", "latest (id INT, amount INT NOT NULL", ""},
		{"'topic' = 'sales'", "'topic' = 'sales', 'start' = 'earliest'", ""},
		{"INSERT INTO latest SELECT id, amount * 2 FROM sales;", "", ""},
	})
}

func TestEditsOfEncodingOptionsThatLeaveStaleResults(t *testing.T) {
	checkEdits(t, `SET 'pipeline.name' = 'p';
CREATE TABLE events (k STRING, ts TIMESTAMP_LTZ(3)) WITH ('connector' = 'topic', 'topic' = 'e', 'format' = 'json', 'time_unit' = 'ms');
CREATE TABLE years (k STRING, y BIGINT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'y');
INSERT INTO years SELECT k, MAX(YEAR(ts)) FROM events GROUP BY k;`, []revision{
		{"'ms'", "'s'", "~sink years"},
		{"'ms'", "'ms', 'null' = 'n/a'", "~sink years"},
		{"'json'", "'csv'", "~sink years"},
		{"'topic' = 'y'", "'topic' = 'y', 'key_format' = 'json'", "~sink years"},
		{"'topic' = 'y'", "'topic' = 'y', 'format' = 'csv'", "~sink years"},
		{"'topic' = 'y'", "'topic' = 'y', 'format' = 'json'", ""},
		{"'topic' = 'y'", "'topic' = 'y', 'key_format' = 'raw'", ""},
	})
}

func TestEditsOfTheColumnsOfASink(t *testing.T) {
	const text = `SET 'pipeline.name' = 'p';
CREATE TABLE a (id INT, v INT, x INT) WITH ('connector' = 'topic', 'topic' = 'a', 'format' = 'json');
CREATE TABLE o (id INT, v INT, x INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'o', 'format' = '$format');
INSERT INTO o SELECT id, v, x FROM a WHERE id > 0;`
	tail := text[strings.Index(text, "CREATE TABLE o"):]
	reordered := strings.NewReplacer("v INT, x INT", "x INT, v INT", "v, x", "x, v").Replace(tail)
	removed := strings.NewReplacer("v INT, ", "", "v, ", "").Replace(tail)
	const stale = "~sink o"
	for format, want := range map[string][2]string{"json": {}, "csv": {stale, stale}, "avro": {stale, stale}, "changelog-json": {"", stale}} {
		with := strings.NewReplacer("$format", format).Replace
		edits := []revision{{with(tail), with(reordered), want[0]}, {with(tail), with(removed), want[1]}, {"id > 0", "id > 1", stale}}
		if format == "csv" {
			edits = append(edits, revision{"'csv'", "'csv', 'null' = 'NA'", stale}, revision{"'csv'", "'csv', 'delimiter' = ';'", stale})
		}
		checkEdits(t, with(text), edits)
	}
	unkeyed := strings.NewReplacer("$format", "debezium-json", ", PRIMARY KEY (id) NOT ENFORCED", "").Replace(text)
	checkEdits(t, unkeyed, []revision{{"id > 0", "id > 1", stale}})

	const typed = `SET 'pipeline.name' = 'p';
CREATE TABLE a (id INT, r ROW<p INT, q INT>) WITH ('connector' = 'topic', 'topic' = 'a', 'format' = 'json');
CREATE TABLE o (id INT, s ROW<p INT, q INT>, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'o');
INSERT INTO o SELECT id, r FROM a;`
	checkEdits(t, typed, []revision{{"s ROW<p INT, q INT>", "s ROW<q INT, p INT>", stale}})
	was := encoding{columns: schema.MustParse("v:float64,n:int32").Fields, retracts: true}
	for columns, want := range map[string]bool{"v:float64?,n:int64": true, "v:int32,n:int32": false, "v:float64,n:int16": false} {
		if got := (encoding{columns: schema.MustParse(columns).Fields}).continues(was); got != want {
			t.Errorf("a changelog continues with the columns %s: got %t, want %t", columns, got, want)
		}
	}
}

func TestEditsOfAPipelineFileThatLeaveStaleResults(t *testing.T) {
	checkEdits(t, `pipeline: p
sources:
  sales: {topic: sales, format: json, columns: "city:utf8,amount:int64,tax:int64"}
operators:
  large:
    kind: project
    input: sales
    config: {columns: [city, amount], where: [{column: amount, op: ">", value: 10}]}
  sums:
    kind: aggregate
    input: large
    key: [city]
    config: {aggregates: [{fn: sum, column: amount, as: total}], emit: changelog}
sinks:
  totals: {input: sums, topic: totals, format: json, key: city}
  copies: {input: large, topic: copies, format: json}
`, []revision{
		{"value: 10", "value: 20", "~sink totals"},
		{"[city, amount]", "[city, {column: tax, as: amount}]", "~sink totals"},
		{"sinks:", "sinks:\n  log: {input: sums, topic: log, format: changelog-json}", "+sink log"},

		{"[city, amount]", "[city, amount, tax]", ""},
		{"tax:int64", "tax:int64,note:utf8?", ""},
		{"large", "big", ""},
		{"sinks:", "sinks:\n  more: {input: sales, topic: more, format: json}", ""},
	})
}

func TestEditsOfTheTTL(t *testing.T) {
	const ttl = "SET 'table.exec.state.ttl' = '1 d';"
	const text = ttl + `SET 'pipeline.name' = 'p';
CREATE TABLE events (k STRING) WITH ('connector' = 'topic', 'topic' = 'e', 'format' = 'json');
CREATE MATERIALIZED VIEW counts AS SELECT k, COUNT(*) AS n FROM events GROUP BY k;`
	checkEdits(t, text, []revision{{ttl, "", "~view counts"}, {"1 d", "2 d", "~view counts"}, {"1 d", "24 h", ""}})

	was := revise(t, nil, text).Graph
	for duration, want := range map[string]int{"24 h": 0, "2 d": 1} {
		c := revise(t, was, strings.Replace(text, "1 d", duration, 1)).compare(t, baseline{oldGraph: was}, planOptions{})
		if got := c.ttlWarnings(); len(got) != want {
			t.Errorf("changing the TTL to %s gives the warnings %v, want %d", duration, got, want)
		}
	}
}

// The script also checks that a file:// URI without a trailing slash is planned as a directory.
func TestEditsOfThePrecisionOfAFormattedTime(t *testing.T) {
	checkEdits(t, `SET 'pipeline.name' = 'p';
CREATE TABLE events (ts TIMESTAMP(3)) WITH ('connector' = 'topic', 'topic' = 'e', 'format' = 'json');
CREATE TABLE archive (ts TIMESTAMP(6)) WITH ('connector' = 'filesystem', 'path' = 'file:///archive', 'format' = 'csv');
INSERT INTO archive SELECT ts FROM events;
CREATE MATERIALIZED VIEW counts AS SELECT CAST(ts AS STRING) AS s, COUNT(*) AS n FROM events GROUP BY CAST(ts AS STRING);`, []revision{
		{"TIMESTAMP(3)", "TIMESTAMP(0)", "~view counts"},
		{"CAST(ts AS", "CAST(CAST(ts AS TIMESTAMP(6)) AS", "~view counts"},
	})
}

func TestEditsOfSourceColumns(t *testing.T) {
	checkEdits(t, `SET 'pipeline.name' = 'p';
CREATE TABLE events (k INT, v INT, price FLOAT) WITH ('connector' = 'topic', 'topic' = 'e', 'format' = 'csv');
CREATE TABLE prices (k BIGINT, v BIGINT, price DOUBLE, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'p');
INSERT INTO prices SELECT k, v, price FROM events;`, []revision{
		{"k INT, v INT", "v INT, k INT", "~sink prices"},
		{"FLOAT", "DECIMAL(5, 0)", "~sink prices"},

		{"v INT", "v BIGINT", ""},
		{"FLOAT", "FLOAT, note STRING", ""},
	})
}

func TestEditsAfterDeadLetters(t *testing.T) {
	const text = `SET 'pipeline.name' = 'p';
CREATE TABLE events (k INT, v INT, w INT) WITH ('connector' = 'topic', 'topic' = 'e', 'format' = 'json');
CREATE MATERIALIZED VIEW totals AS SELECT k, COUNT(*) AS n, SUM(10 / v) AS q, MAX(w) AS m FROM events GROUP BY k;`
	was := revise(t, nil, text).Graph
	for _, c := range []struct {
		old, now, failedKind string
		stale                bool
	}{
		{", SUM(10 / v) AS q", "", "calc", true},
		{", MAX(w) AS m", "", "source", true},
		{"w INT", "w INT, unused STRING", "source", false},
		{", MAX(w) AS m", "", "calc", false},
		{", SUM(10 / v) AS q", "", "none", false},
	} {
		var failed failures
		for _, o := range was.Operators() {
			if o.Kind == c.failedKind {
				failed.Operators = append(failed.Operators, o.ID)
			}
		}
		now := revise(t, was, strings.Replace(text, c.old, c.now, 1))
		if o := outcomes(was, now.Graph, now.changes, failed, false)[0]; (o.fate == changed) != c.stale {
			t.Errorf("replacing %q with %q after a dead letter of a %s: %s, want stale: %t", c.old, c.now, c.failedKind, o, c.stale)
		}
	}
}
