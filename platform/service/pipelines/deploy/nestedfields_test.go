package deploy

import "testing"

func TestEditsOfNestedFieldsThatLeaveStaleResults(t *testing.T) {
	const tables = `SET 'pipeline.name' = 'p';
CREATE TABLE orders (id INT, items ARRAY<ROW<sku STRING, quantity INT, note STRING>>, buyer ROW<town STRING, zip STRING>) WITH ('connector' = 'topic', 'topic' = 'o');
`
	checkEdits(t, tables+"CREATE MATERIALIZED VIEW v AS SELECT i.sku, SUM(i.quantity) AS n FROM orders CROSS JOIN UNNEST(items) AS i GROUP BY i.sku", []revision{
		{"quantity", "qty", "~view v"},
		{"sku", "code", "~view v"},
		{"note", "remark", ""},
		{"note STRING", "note STRING, color STRING", ""},
	})
	checkEdits(t, tables+"CREATE MATERIALIZED VIEW v AS SELECT buyer.town, COUNT(*) AS n FROM orders GROUP BY buyer.town", []revision{
		{"town", "city", "~view v"},
		{"zip STRING", "postcode STRING, country STRING", ""},
	})
	checkEdits(t, tables+"CREATE MATERIALIZED VIEW v AS SELECT id, MAX(CAST(buyer AS STRING)) AS b FROM orders GROUP BY id", []revision{
		{"zip", "postcode", "~view v"},
		{"note", "remark", ""},
	})
}
