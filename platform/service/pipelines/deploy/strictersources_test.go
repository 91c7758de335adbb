package deploy

import (
	"strings"
	"testing"
)

func TestEditsThatMakeASourceStricter(t *testing.T) {
	const text = `SET 'pipeline.name' = 'p';
CREATE TABLE sales (id INT, city STRING, amount INT, ts TIMESTAMP(3)) WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json');
CREATE MATERIALIZED VIEW counts AS SELECT id, COUNT(*) AS n FROM sales GROUP BY id; -- end`
	was := revise(t, nil, text).Graph
	for _, e := range []revision{
		{"-- end", "CREATE MATERIALIZED VIEW v AS SELECT SUM(amount) AS a FROM sales;", ""},
		{"-- end", "CREATE MATERIALIZED VIEW v AS SELECT MAX(city) AS a FROM sales;", ""},
		{"id INT", "id INT NOT NULL", "column id"},
		{"(3)", "(3), WATERMARK FOR ts AS ts", "column ts, the event time"},
	} {
		now := revise(t, was, strings.Replace(text, e.old, e.now, 1)).Graph
		if got := strings.Join(newlyValidated(was, now, "sales"), ", "); got != e.want {
			t.Errorf("%s: got %q, want %q", e.now, got, e.want)
		}
	}
}
