package compat

import (
	"fmt"
	"slices"
	"strings"
)

// sqlParts returns SQL pipelines that have open windows, unmatched join rows and aggregates in their state after the
// first stage. All expected rows are calculated by hand.
func sqlParts() []*part { return []*part{windowsSQL(), joinsSQL(), viewsSQL()} }

// sqlHeader starts the script of a pipeline.
func sqlHeader(name string, parallelism int) string {
	return fmt.Sprintf("SET 'pipeline.name' = '%s';\nSET 'parallelism.default' = '%d';\nSET 'execution.checkpointing.interval' = '200 ms';\n", name, parallelism)
}

// topicTable declares a table over the JSON topic of the same name.
func topicTable(name, columns string) string {
	return fmt.Sprintf("CREATE TABLE %[1]s (%[2]s) WITH ('connector' = 'topic', 'topic' = '%[1]s', 'format' = 'json');\n", name, columns)
}

func lines(records ...string) string { return strings.Join(records, "\n") + "\n" }

// event returns a record whose time is the given minute and second of one fixed hour.
func event(fields, minuteAndSecond string) string {
	return fmt.Sprintf(`{%s,"ts":"2026-01-05T10:%sZ"}`, fields, minuteAndSecond)
}

const eventTime = "ts TIMESTAMP_LTZ(3), WATERMARK FOR ts AS ts - INTERVAL '1' SECOND"

func windowsSQL() *part {
	view := func(page, at string) string { return event(`"page":"`+page+`"`, at) }
	return &part{
		name: "windows", topics: []string{"hits", "per_minute", "visits"},
		file: sqlHeader("windows", 2) + topicTable("hits", "page STRING, "+eventTime) +
			topicTable("per_minute", "page STRING, n BIGINT") + topicTable("visits", "page STRING, n BIGINT") + `
INSERT INTO per_minute SELECT page, COUNT(*) FROM TABLE(TUMBLE(TABLE hits, DESCRIPTOR(ts), INTERVAL '1' MINUTE))
GROUP BY page, window_start, window_end;
INSERT INTO visits SELECT page, COUNT(*) FROM TABLE(SESSION(TABLE hits PARTITION BY page, DESCRIPTOR(ts), INTERVAL '2' MINUTE))
GROUP BY page, window_start, window_end;
`,
		stages: [3]stage{
			opened: {
				[]feed{{"hits", "", lines(view("a", "00:10"), view("a", "00:20"), view("a", "01:10"), view("b", "01:20"))}},
				map[string][]string{"per_minute": {`{"page":"a","n":2}`}},
			},
			later: {
				[]feed{{"hits", "", lines(view("a", "01:30"), view("a", "01:40"), view("b", "02:30"), view("z", "30:00"))}},
				map[string][]string{
					"per_minute": {`{"page":"a","n":3}`, `{"page":"b","n":1}`, `{"page":"b","n":1}`},
					"visits":     {`{"page":"a","n":5}`, `{"page":"b","n":2}`},
				},
			},
		},
	}
}

func joinsSQL() *part {
	order := func(id int, at string) string { return event(fmt.Sprintf(`"id":%d`, id), at) }
	payment := func(id, cents int, at string) string { return event(fmt.Sprintf(`"id":%d,"cents":%d`, id, cents), at) }
	return &part{
		name: "joins", topics: []string{"placed", "payments", "paid", "paid_in_time"},
		file: "SET 'state.backend.type' = 'rocksdb';\n" + sqlHeader("joins", 2) +
			topicTable("placed", "id INT, "+eventTime) + topicTable("payments", "id INT, cents INT, "+eventTime) +
			topicTable("paid", "id INT, cents INT") + topicTable("paid_in_time", "id INT, cents INT") + `
INSERT INTO paid SELECT o.id, p.cents FROM (SELECT id FROM placed) o JOIN (SELECT id, cents FROM payments) p ON o.id = p.id;
INSERT INTO paid_in_time SELECT o.id, p.cents FROM placed o JOIN payments p
ON o.id = p.id AND p.ts BETWEEN o.ts AND o.ts + INTERVAL '5' MINUTE;
`,
		stages: [3]stage{
			opened: {
				[]feed{
					{"placed", "", lines(order(1, "00:00"), order(2, "00:10"), order(3, "00:20"))},
					{"payments", "", lines(payment(1, 100, "00:30"), payment(4, 400, "00:50"))},
				},
				map[string][]string{"paid": {`{"id":1,"cents":100}`}, "paid_in_time": {`{"id":1,"cents":100}`}},
			},
			later: {
				[]feed{
					{"placed", "", lines(order(4, "00:50"))},
					{"payments", "", lines(payment(2, 200, "04:00"), payment(3, 300, "09:00"))},
				},
				map[string][]string{
					"paid":         {`{"id":2,"cents":200}`, `{"id":3,"cents":300}`, `{"id":4,"cents":400}`},
					"paid_in_time": {`{"id":2,"cents":200}`, `{"id":4,"cents":400}`},
				},
			},
		},
	}
}

// viewsSQL has no output topic; viewsHold checks its results.
func viewsSQL() *part {
	return &part{
		name: "views", topics: []string{"sales"},
		file: sqlHeader("views", 2) + topicTable("sales", "city STRING, buyer STRING, amount INT") + `
CREATE MATERIALIZED VIEW revenue AS
SELECT city, SUM(amount) AS total, COUNT(DISTINCT buyer) AS buyers FROM sales GROUP BY city;
CREATE MATERIALIZED VIEW best AS SELECT city, total FROM (
  SELECT city, total, ROW_NUMBER() OVER (ORDER BY total DESC) AS place FROM (SELECT city, SUM(amount) AS total FROM sales GROUP BY city)
) WHERE place <= 1;
`,
		stages: [3]stage{
			opened: {feeds: []feed{{"sales", "", lines(`{"city":"Oslo","buyer":"ann","amount":5}`, `{"city":"Oslo","buyer":"bob","amount":7}`, `{"city":"Rome","buyer":"ann","amount":10}`)}}},
			later:  {feeds: []feed{{"sales", "", lines(`{"city":"Oslo","buyer":"ann","amount":1}`, `{"city":"Rome","buyer":"cem","amount":4}`)}}},
		},
	}
}

// viewsHold waits until the views of viewsSQL contain the results up to a stage.
func (s *site) viewsHold(stage int) {
	s.t.Helper()
	if stage == opened {
		s.answers("SELECT * FROM revenue", `{"city":"Oslo","total":12,"buyers":2}`, `{"city":"Rome","total":10,"buyers":1}`)
		s.answers("SELECT * FROM best", `{"city":"Oslo","total":12}`)
		return
	}
	s.answers("SELECT * FROM revenue", `{"city":"Oslo","total":13,"buyers":2}`, `{"city":"Rome","total":14,"buyers":2}`)
	s.answers("SELECT * FROM best", `{"city":"Rome","total":14}`)
}

// answers waits until a query returns the given JSON rows, which must be sorted.
func (s *site) answers(query string, want ...string) {
	s.t.Helper()
	s.await(query+" to return "+strings.Join(want, " "), func() (bool, string) {
		out, err := s.try("", "sql", "-o", "json", "-e", query)
		return slices.Equal(slices.Sorted(slices.Values(strings.Fields(out))), want), fmt.Sprint(out, err)
	})
}
