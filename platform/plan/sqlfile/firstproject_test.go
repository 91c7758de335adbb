package sqlfile_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// emptyNamespace is the catalog of an ad hoc query in a namespace without topics and views.
type emptyNamespace struct{}

func (emptyNamespace) Columns(string) ([]query.Field, bool, error) { return nil, false, nil }
func (emptyNamespace) Names() []string                             { return nil }
func (emptyNamespace) View(string) ([]query.Field, []string, bool, error) {
	return nil, nil, false, nil
}
func (emptyNamespace) State(string, string, string) ([]query.Field, error) { return nil, nil }

const kafkaTable = "CREATE TABLE k (id INT, city STRING) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json', 'brokers' = 'broker:9092'%s);\n"

const visitsTable = "CREATE TABLE events (id INT, at TIMESTAMP(3), WATERMARK FOR at AS at) WITH ('connector' = 'topic', 'topic' = 'e', 'format' = 'json');\n"

func TestHintsForCommonMistakes(t *testing.T) {
	kafka := func(option string) string { return fmt.Sprintf(kafkaTable, option) }
	for sql, want := range map[string]string{
		orders + "SELECT id, FROM orders":                      "remove the comma before FROM",
		orders + "SELECT id, from FROM orders":                 "this is a reserved word",
		"CREATE TABLE t (a INT,) WITH ('connector' = 'topic')": "remove the trailing comma",
		"SELECT INTERVAL '1 hour 30 minutes'":                  "INTERVAL '90 minutes'",
		"SELECT DATE_TRUNC('fortnight', CURRENT_DATE)":         "invalid unit 'fortnight'",
		"SELECT DATE_TRUNC(CURRENT_DATE, 'day')":               "DATE_TRUNC('hour', ts)",

		orders + "CREATE MATERIALIZED VIEW v AS SELECT id FROM orders":     "materialized view v can be created only by a pipeline",
		kafka("") + "INSERT INTO k SELECT city, id FROM k":                 "city is written to id; select the columns in the order id, city",
		kafka(", 'bootstrap.servers' = 'b'") + "SELECT * FROM k":           `did you mean "properties.bootstrap.servers"`,
		kafka(", 'properties.bootstrap.server' = 'b'") + "SELECT * FROM k": `did you mean "properties.bootstrap.servers"`,
		kafka(", 'ssl.truststore.location' = 'a.jks'") + "SELECT * FROM k": `"properties.ssl.truststore.certificates". The CA certificates`,
	} {
		_, problems := sqlfile.ParseOnce("test", sql, nil)
		if len(problems) == 0 || !strings.Contains(problems[0].Error(), want) {
			t.Errorf("%s\ngot %v\nwant %q", sql, problems, want)
		}
	}
}

func TestTheHintForAnUnknownTableOmitsTheViewBeingCreated(t *testing.T) {
	const sales = "CREATE MATERIALIZED VIEW sales AS SELECT id FROM orders;\n"
	for sql, suggested := range map[string]bool{
		"CREATE MATERIALIZED VIEW sales AS SELECT id FROM sale":          false,
		"CREATE MATERIALIZED VIEW sales AS SELECT id FROM unrelated":     false,
		"CREATE VIEW sales AS SELECT id FROM sale; SELECT id FROM sales": false,
		sales + "CREATE MATERIALIZED VIEW v AS SELECT id FROM sale":      true,
		sales + "CREATE MATERIALIZED VIEW v AS SELECT id FROM unrelated": true,
	} {
		_, problems := sqlfile.Parse("test", orders+sql, nil)
		if len(problems) != 1 || strings.Contains(problems[0].Hint, "sales") != suggested {
			t.Errorf("%s\ngot %v\nwant one error that suggests sales: %t", sql, problems, suggested)
		}
	}
}

func TestDescribingAnInvalidViewReportsItsErrorOnce(t *testing.T) {
	_, problems := sqlfile.ParseOnce("test", "CREATE VIEW v AS SELECT * FROM missing; DESCRIBE v", emptyNamespace{})
	if len(problems) != 1 || problems[0].Message != "unknown table missing" {
		t.Errorf("got %v, want one error for the unknown table", problems)
	}
}

// 2024-03-31 is a Sunday on which Berlin's clocks change, and 2024-04-01 is a Monday.
func TestPostgresSpellingsOfTimes(t *testing.T) {
	const sunday = "TIMESTAMP '2024-03-31 23:40:50'"
	for expression, want := range map[string]string{
		"DATE_TRUNC('hour', " + sunday + ")":                                                        "2024-03-31 23:00:00",
		"date_trunc('QUARTER', " + sunday + ")":                                                     "2024-01-01 00:00:00",
		"DATE_TRUNC('week', " + sunday + ")":                                                        "2024-03-25 00:00:00",
		"DATE_TRUNC('week', CAST(" + sunday + " AS TIMESTAMP_LTZ(0)))":                              "2024-03-25 00:00:00",
		"DATE_TRUNC('week', CAST(TIMESTAMP '2024-04-01 00:10:00' AS TIMESTAMP_LTZ(0)))":             "2024-04-01 00:00:00",
		"DATE_TRUNC('week', DATE '2024-04-07')":                                                     "2024-04-01",
		sunday + " + INTERVAL '1 hour' - INTERVAL '2 Mins' + INTERVAL '-1 week'":                    "2024-03-25 00:38:50",
		"CAST(" + sunday + " + INTERVAL '2 months' + INTERVAL '1000 milliseconds' AS TIMESTAMP(0))": "2024-05-31 23:40:51",
	} {
		requireRows(t, "SET 'table.local-time-zone' = 'Europe/Berlin';\nSELECT CAST("+expression+" AS STRING) = '"+want+"'", []string{"true"})
	}
}

func TestPostgresSpellingsHaveThePlanOfTheFlinkOnes(t *testing.T) {
	operators := func(hour, interval string) (names []string) {
		script, problems := sqlfile.Parse("test", visitsTable+"SELECT "+hour+", COUNT(*) FROM (SELECT * FROM TUMBLE(TABLE events, DESCRIPTOR(at), "+interval+")) WHERE window_end > at GROUP BY "+hour, nil)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		for _, o := range script.File.Operators {
			names = append(names, o.Name.Value)
		}
		return names
	}
	got, want := operators("DATE_TRUNC('hour', at)", "INTERVAL '5 minutes'"), operators("FLOOR(at TO HOUR)", "INTERVAL '5' MINUTE")
	if len(want) == 0 || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAnAdHocBatchQueryReadsKafkaToItsCurrentEnd(t *testing.T) {
	const streaming = "SET 'execution.runtime-mode' = 'streaming';"
	table := fmt.Sprintf(kafkaTable, "")
	for _, c := range []struct {
		setup   string
		topics  sqlfile.Topics
		bounded bool
	}{
		{table, emptyNamespace{}, true},
		{table + streaming, emptyNamespace{}, false},
		{fmt.Sprintf(kafkaTable, ", 'scan.bounded.mode' = 'unbounded'"), emptyNamespace{}, false},
		{table, nil, false}, // weir run
	} {
		script, problems := sqlfile.ParseOnce("test", c.setup+"SELECT * FROM k", c.topics)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		options := string(script.File.Sources[0].Options)
		if (len(script.Endless) == 0) != c.bounded || strings.Contains(options, `"bounded":true`) != c.bounded {
			t.Errorf("%s: unbounded tables %v, options %s", c.setup, script.Endless, options)
		}
	}
}

func TestAnAdHocQueryCanSetTheModeAfterAMaterializedView(t *testing.T) {
	script, problems := sqlfile.ParseOnce("test", visitsTable+`CREATE MATERIALIZED VIEW v AS SELECT COUNT(*) AS n FROM events;
SET 'execution.runtime-mode' = 'streaming'; SELECT * FROM v`, emptyNamespace{})
	if len(problems) > 0 || script.Once || !script.Changes {
		t.Fatalf("got %+v, %v", script, problems)
	}
}

func TestATopNByOneWindowBoundIsReported(t *testing.T) {
	for partition, want := range map[string]bool{"window_start": true, "window_end": true, "window_start, window_end": false, "id": false} {
		script, problems := sqlfile.Parse("test", visitsTable+`SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY `+partition+` ORDER BY n DESC) AS place
FROM (SELECT window_start, window_end, id, COUNT(*) AS n FROM TUMBLE(TABLE events, DESCRIPTOR(at), INTERVAL '1' HOUR) GROUP BY window_start, window_end, id))
WHERE place <= 3`, nil)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		if got := fmt.Sprint(script.File.Warnings); strings.Contains(got, "every past window") != want {
			t.Errorf("PARTITION BY %s: warnings %s", partition, got)
		}
	}
}
