package local

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/pipelinefile/projectfile"
	projects "github.com/weirstream/weir/platform/plan/project"
)

var shopFiles = []projects.File{
	{Path: "best.sql", Text: "CREATE MATERIALIZED VIEW best AS SELECT MAX(total) AS total FROM revenue"},
	{Path: "revenue.sql", Text: "CREATE MATERIALIZED VIEW revenue AS SELECT city, SUM(amount) AS total FROM orders JOIN shops ON shop = shops.id GROUP BY city"},
	{Path: "count.sql", Text: "CREATE MATERIALIZED VIEW hours AS SELECT window_start, SUM(n) AS n FROM TUMBLE(TABLE minutes, DESCRIPTOR(t), INTERVAL '1' HOUR) GROUP BY window_start, window_end"},
	{Path: "minutes.sql", Text: "INSERT INTO minutes SELECT window_start, COUNT(*) FROM TUMBLE(TABLE orders, DESCRIPTOR(t), INTERVAL '1' MINUTE) GROUP BY window_start, window_end"},
	{Path: "named.sql", Text: "CREATE MATERIALIZED VIEW named AS SELECT name FROM orders JOIN names FOR SYSTEM_TIME AS OF orders.p ON shop = names.id"},
	{Path: "schema.sql", Text: `
		CREATE TABLE orders (shop INT, amount DECIMAL(10, 2), t TIMESTAMP(3), p AS PROCTIME(), WATERMARK FOR t AS t - INTERVAL '5' SECOND)
		WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'csv');
		CREATE TABLE shops (id INT, city STRING, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'shops', 'format' = 'json');
		CREATE TABLE minutes (t TIMESTAMP(3), n BIGINT, WATERMARK FOR t AS t) WITH ('connector' = 'topic', 'topic' = 'per_minute', 'format' = 'json');
		CREATE TABLE names (id INT, name STRING) WITH ('connector' = 'jdbc', 'url' = 'jdbc:postgresql://db.invalid/shop', 'username' = 'u', 'table-name' = 'names');
		CREATE VIEW small AS SELECT city FROM revenue WHERE total < 5`},
}

const shopInput = `
steps:
  - insert:
      shops: [{id: 1, city: Oslo}, {id: 2, city: Rome}]
      names: [{id: 1, name: one}]
      sales: [{shop: 1, amount: 1.50, t: 2026-01-05 10:00:00}]
      orders: [{shop: 2, amount: 7, t: 2026-01-05 10:00:30}, {shop: 1, amount: 2, t: 2026-01-05 10:01:10}]
`

func TestTheTestsOfAProjectRunAllOfItsPipelines(t *testing.T) {
	a, err := OpenApplication(t.Context(), t.TempDir(), shopFiles, nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	for steps, want := range map[string]string{
		`    expect: {revenue: [{city: Oslo, total: 3.5}, {city: Rome, total: 7}], best: [{total: 7}], small: [{city: Oslo}], per_minute: [{n: 2}], hours: []}
  - insert: {shops: [{id: 2, city: Oslo}]}
    expect: {best: [{total: 10.5}], small: [], named: [{name: one}, {name: one}]}
  - delete: {shops: [{id: 1}]}
    watermark: 2026-01-05T11:00:00Z
    expect: {revenue: [{city: Oslo, total: 7}], hours: [{n: 3}]}`: "",
		"    expect: {revenue: [{city: Oslo, total: 3}, {city: Rome, total: 7}]}": "rows:\n- {city: \"Oslo\", total: 3}\n+ {city: \"Oslo\", total: 3.5}",
		"    expect: {best: [{totl: null}]}":                                      "column totl does not exist",
		"    expect: {revenu: []}":                                                `did you mean "revenue"`,
		"  - {delete: {orders: [{shop: 1}]}, expect: {best: []}}":                 "append-only",
		"  - {insert: {orders: [{shop: x}]}, expect: {best: [{total: 7}]}}":       "unexpected dead letter",
		"  - {insert: {revenue: [{city: x}]}, expect: {best: [{total: 7}]}}":      "no pipeline reads a topic or table",
	} {
		test, err := projectfile.ParseTest([]byte(shopInput + steps))
		if err != nil {
			t.Fatal(err)
		}
		got, err := a.Run(t.Context(), test)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s\ngot %s\nwant %s", steps, got, want)
		}
	}
}
