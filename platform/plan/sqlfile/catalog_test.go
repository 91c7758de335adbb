package sqlfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/connector"
)

const shopCatalog = "CREATE CATALOG shop WITH ('type' = 'postgres', 'url' = 'postgres://weir@db/shop', 'password' = '${secret:shop}', 'on_data_lost' = 'skip');\n"

func describeShop(_ string, options json.RawMessage) (connector.Description, error) {
	var o struct{ Table string }
	if err := json.Unmarshal(options, &o); err != nil {
		return connector.Description{}, err
	}
	switch strings.TrimPrefix(o.Table, "public.") {
	case "orders":
		return connector.Description{Columns: schema.MustParse("id:int64,customer:int32?,total:decimal(10,2)?,at:timestamp?"), Key: []string{"id"}}, nil
	case "customers", `"odd.name"`:
		return connector.Description{Columns: schema.MustParse("id:int32,country:utf8?"), Key: []string{"id"}}, nil
	case "events":
		return connector.Description{Columns: schema.MustParse("id:int32?")}, nil
	}
	return connector.Description{}, errors.New("no such table")
}

func compileInferred(t *testing.T, sql string) (*Script, []pipelinespec.Problem) {
	t.Helper()
	inferred, problems := Infer(syntax.Parse(nil, sql), describeShop)
	if len(problems) > 0 {
		return nil, problems
	}
	again, problems := Infer(syntax.Parse(nil, inferred), func(string, json.RawMessage) (connector.Description, error) {
		return connector.Description{}, errors.New("the database is unavailable")
	})
	if len(problems) > 0 || again != inferred {
		t.Fatalf("the inferred script still depends on the database: %v\n%s", problems, inferred)
	}
	return Parse("test", inferred, nil)
}

func TestCatalogTablesUseTheConnectorForTheirRole(t *testing.T) {
	for sql, want := range map[string]string{
		"CREATE MATERIALIZED VIEW revenue AS SELECT c.country, SUM(o.total) FROM shop.public.orders o, shop.public.customers c WHERE o.customer = c.id GROUP BY c.country": "" +
			"shop-public-customers postgres-cdc id:int32,country:utf8?; shop-public-orders postgres-cdc id:int64,customer:int32?,total:decimal(10,2)?",
		"SET 'execution.runtime-mode' = 'batch'; SELECT events.id FROM shop.events":                                   "shop-events postgres id:int32?; result result",
		"INSERT INTO shop.events SELECT id FROM (VALUES (1)) AS v (id)":                                               "values_1 values id:int32; shop-events postgres",
		"INSERT INTO shop.customers SELECT id, UPPER(country) FROM shop.customers":                                    "shop-customers postgres-cdc id:int32,country:utf8?; shop-customers postgres",
		"CREATE TABLE shop.orders (WATERMARK FOR `at` AS `at`); SELECT id FROM shop.orders":                           "shop-orders postgres-cdc id:int64,at:timestamp?; result result",
		"CREATE TABLE shop.absent (n INT, PRIMARY KEY (n) NOT ENFORCED); SELECT * FROM shop.absent":                   "shop-absent postgres-cdc n:int32; result result",
		"CREATE TABLE c WITH ('connector' = 'postgres', 'url' = 'postgres://u@db/x', 'table' = 'customers'); TABLE c": "c postgres id:int32,country:utf8?; result result",
	} {
		script, problems := compileInferred(t, shopCatalog+sql)
		if len(problems) > 0 {
			t.Errorf("%s: %v", sql, problems)
			continue
		}
		var got []string
		for _, s := range script.File.Sources {
			got = append(got, s.Name.Value+" "+s.Connector.Value+" "+s.Columns.Value)
		}
		for _, s := range script.File.Sinks {
			got = append(got, s.Name.Value+" "+s.Connector.Value)
		}
		if text := strings.Join(got, "; "); text != want {
			t.Errorf("%s:\n got %s\nwant %s", sql, text, want)
		}
	}
}

func TestInsertWritesOnlyTheListedColumnsOfACatalogTable(t *testing.T) {
	for insert, want := range map[string]string{
		"(customer, id) VALUES (1, 2)":                                 "id customer, key id",
		"(customer) VALUES (1)":                                        "customer, key ",
		"/*+ OPTIONS('delivery' = 'at-least-once') */ (id) VALUES (1)": "id, key id",
	} {
		script, problems := compileInferred(t, shopCatalog+"INSERT INTO shop.orders "+insert)
		if len(problems) > 0 {
			t.Fatalf("%s: %v", insert, problems)
		}
		var columns []string
		for _, c := range script.Plans[0].Visible() {
			columns = append(columns, c.Name)
		}
		if got := strings.Join(columns, " ") + ", key " + script.File.Sinks[0].Key.Value; got != want {
			t.Errorf("%s: got %q, want %q", insert, got, want)
		}
	}
}

func TestCatalogTableWithUnusualName(t *testing.T) {
	script, problems := compileInferred(t, shopCatalog+"SELECT `odd.name`.id FROM shop.public.`odd.name`")
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	if s := script.File.Sources[0]; !pipelinespec.ValidName(s.Name.Value) || !strings.Contains(string(s.Options), `"table":"public.\"odd.name\""`) {
		t.Errorf("got source %s with options %s", s.Name.Value, s.Options)
	}
}

func TestCatalogErrors(t *testing.T) {
	for sql, want := range map[string]string{
		shopCatalog + "SELECT * FROM shop.public.absent":                                                                                    "line 2, column 15: cannot infer the columns of table shop.public.absent: no such table",
		shopCatalog + "SELECT * FROM shop.events":                                                                                           "line 2, column 15: table shop-events has no usable primary key",
		shopCatalog + "SELECT * FROM shop.a.b.c":                                                                                            "line 2, column 15: improper qualified table name (too many dotted names)",
		shopCatalog + "SELECT * FROM shop.orders, shop.public.orders":                                                                       "table orders is referenced both with and without its schema",
		shopCatalog + "INSERT INTO shop.orders (id) VALUES (1); INSERT INTO shop.orders (id, customer) VALUES (2, 3)":                       "must have the same columns and options",
		shopCatalog + "INSERT INTO shop.orders (absent) VALUES (1)":                                                                         "table shop-orders has no column absent",
		"CREATE TABLE c WITH ('connector' = 'postgres', 'url' = 'postgres://u@db/x', 'table' = 'customers'); INSERT INTO c (id) VALUES (1)": "which would be set to NULL",
		shopCatalog + shopCatalog:                                                                                                           "line 2, column 16: catalog shop already exists",
		"CREATE CATALOG c WITH ('type' = 'hive')":                                                                                           `catalog type "hive" is not supported`,
		"CREATE CATALOG c WITH ('url' = 'mysql://db/x')":                                                                                    "missing the 'type' option",
		"CREATE CATALOG c WITH ('type' = 'mysql')":                                                                                          "missing the 'url' option",
		"CREATE CATALOG c WITH ('type' = 'mysql', 'url' = 'mysql://db/x', 'pasword' = '')":                                                  "unknown option 'pasword'",
		"CREATE CATALOG c WITH ('type' = 'postgres', 'url' = 'postgres://db/x', 'slot' = 'my')":                                             "option 'slot' is not supported for a catalog",
	} {
		if _, problems := compileInferred(t, sql); len(problems) == 0 || !strings.Contains(problems[0].Error(), want) {
			t.Errorf("%s: got %v, want %q", sql, problems, want)
		}
	}
}

func TestTheRecordKeyIsThePrimaryKeyOfUpsertsAndChangelogs(t *testing.T) {
	describe := func(_ string, options json.RawMessage) (connector.Description, error) {
		if !strings.Contains(string(options), `"format"`) {
			return connector.Description{}, nil
		}
		d := connector.Description{Columns: schema.MustParse("id:int32"), Options: map[string]string{"schema": "it's"}}
		if strings.Contains(string(options), "key") {
			d.Key = []string{"id"}
		}
		return d, nil
	}
	const keyed, unkeyed = "NOT ENFORCED) WITH ('schema' = 'it''s', 'connector'", "NOT NULL) WITH ('schema' = 'it''s', 'connector'"
	for with, want := range map[string]string{
		"'kafka', 'format' = 'avro-confluent', 'key.format' = 'avro-confluent'":                unkeyed,
		"'upsert-kafka', 'format' = 'avro-confluent', 'key.format' = 'avro-confluent'":         keyed,
		"'kafka', 'value.format' = 'debezium-avro-confluent', 'key.format' = 'avro-confluent'": keyed,
		"'kafka', 'format' = 'avro', 'key.format' = 'avro', 'value_fields' = 'EXCEPT_KEY'":     "WITH ('key.fields' = 'id', 'schema'",
		"'upsert-kafka', 'format' = 'avro-confluent'":                                          "cannot infer the primary key",
	} {
		sql, problems := Infer(syntax.Parse(nil, "CREATE TABLE t WITH ('connector' = "+with+"); TABLE t"), describe)
		if got := fmt.Sprint(sql, problems); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", with, got, want)
		}
	}
}

func TestNoSchemaIsDerivedForAReadOnlyRegistry(t *testing.T) {
	for option, derived := range map[string]bool{"'auto_register' = 'true'": true, "'auto_register' = 'false'": false, "'avro-confluent.auto.register.schemas' = 'FALSE'": false} {
		script, problems := Parse("test", "CREATE TABLE t (id INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'kafka', 'brokers' = 'k:9092', 'topic' = 't', "+
			"'format' = 'avro-confluent', 'key.format' = 'avro-confluent', 'registry' = 'http://r', "+option+"); INSERT INTO t VALUES (1)", nil)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		if options := string(script.File.Sinks[0].Options); strings.Contains(options, `schema":`) != derived {
			t.Errorf("%s: the options are %s", option, options)
		}
	}
}
