package server

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

// backfillSink is a destination for the columns k and v that can be read back.
type backfillSink struct {
	options    string
	keyed      bool
	maintained bool
}

func kafkaSinks(e *editing) []backfillSink {
	broker := kafkatest.Shared(e.t)
	topic := func(options string) string {
		return fmt.Sprintf("'brokers' = '%s', 'topic' = '%s', 'bounded' = 'true', %s", broker.Address, broker.Topic(e.t, 2), options)
	}
	return []backfillSink{
		{topic("'connector' = 'kafka', 'format' = 'json'"), false, false},
		{topic("'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json'"), true, true},
		{topic("'connector' = 'kafka', 'format' = 'debezium-json'"), true, true},
		{topic("'connector' = 'kafka', 'format' = 'changelog-json'"), false, true},
		{topic("'connector' = 'kafka', 'format' = 'debezium-json', 'delivery' = 'at-least-once'"), false, true},
	}
}

func databaseSinks(e *editing, kind, url, user, password string, table func(testing.TB, string) string) []backfillSink {
	return []backfillSink{
		{e.databaseOptions(kind, url, user, password, table(e.t, "k INT, v INT, n SERIAL PRIMARY KEY")), false, false},
		{e.databaseOptions(kind, url, user, password, table(e.t, "k INT PRIMARY KEY, v INT")), true, true},
	}
}

// A view is added, and then a filter changes. A maintained sink ends up with the rows of the new query, and any other
// sink with those of the query that was running when each record arrived.
func TestABackfillUpdatesEveryKindOfSink(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(*editing) []backfillSink{
		"local": func(e *editing) []backfillSink {
			path := func(name string) string { return filepath.Join(e.dir, name) }
			return []backfillSink{
				{"'connector' = 'file', 'format' = 'json', 'path' = '" + path("o0") + "/'", false, false},
				{"'connector' = 'file', 'format' = 'changelog-json', 'path' = '" + path("o1") + "/'", true, true},
				{"'connector' = 'sqlite', 'table' = 'appended', 'path' = '" + path("a.db") + "'", false, false},
				{"'connector' = 'sqlite', 'table' = 'keyed', 'path' = '" + path("a.db") + "'", true, true},
			}
		},
		"kafka": kafkaSinks,
		"postgres": func(e *editing) []backfillSink {
			s := postgrestest.Shared(e.t)
			return databaseSinks(e, "postgres", s.URL(), postgrestest.Admin, postgrestest.Password, s.Table)
		},
		"mysql": func(e *editing) []backfillSink {
			s := mysqltest.Shared(e.t)
			return databaseSinks(e, "mysql", s.URL(), mysqltest.Admin, mysqltest.Password, s.Table)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := startEditing(t, "events")
			backfillInto(e, open(e))
		})
	}
}

func backfillInto(e *editing, sinks []backfillSink) {
	tables, inserts := make([]string, len(sinks)), ""
	for i, s := range sinks {
		tables[i] = fmt.Sprintf("CREATE TABLE o%d (k INT, v INT%s) WITH (%s);\n", i, map[bool]string{true: ", PRIMARY KEY (k) NOT ENFORCED"}[s.keyed], s.options)
		inserts += fmt.Sprintf("INSERT INTO o%d SELECT k, v FROM events WHERE v > 30;\n", i)
	}
	check := func(maintained, appended []string) {
		e.t.Helper()
		for i, s := range sinks {
			if want := map[bool][]string{true: maintained, false: appended}[s.maintained]; strings.Contains(s.options, "'file'") {
				eventually(e.t, fmt.Sprint("the files of sink ", i, " contain ", want), func() bool { return slices.Equal(e.rowsInFiles(fmt.Sprint("o", i)), want) })
			} else {
				e.untilTable(tables[i], fmt.Sprint("o", i), want)
			}
		}
	}
	write := func(k, v int) { e.publish("events", k, `{"k":%d,"v":%d}`, k, v) }
	script := editingSettings + eventsTable + strings.Join(tables, "") + inserts
	write(1, 10)
	write(2, 90)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	check([]string{"[2,90]"}, []string{"[2,90]"})

	script += "CREATE MATERIALIZED VIEW v AS SELECT COUNT(*) AS n FROM events;"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	write(3, 50)
	e.until("SELECT * FROM v", []string{"[3]"})
	check([]string{"[2,90]", "[3,50]"}, []string{"[2,90]", "[3,50]"})

	e.rejectedUntilBackfilled(strings.ReplaceAll(script, "> 30", "< 70"), "changed query")
	write(4, 20)
	check([]string{"[1,10]", "[3,50]", "[4,20]"}, []string{"[2,90]", "[3,50]", "[4,20]"})
}

// rowsInFiles returns the sorted rows that remain in a directory of JSON or changelog-json files. Queries cannot read
// the server's files.
func (e *editing) rowsInFiles(dir string) (rows []string) {
	type row struct{ K, V int }
	names, err := filepath.Glob(filepath.Join(e.dir, dir, "*.jsonl"))
	counts := map[row]int{}
	for _, name := range names {
		data, readErr := os.ReadFile(name)
		err = cmp.Or(err, readErr)
		for line := range bytes.Lines(data) {
			var record struct {
				row
				Data row
				Op   string
			}
			err = cmp.Or(err, json.Unmarshal(line, &record))
			if r := cmp.Or(record.row, record.Data); strings.HasPrefix(record.Op, "-") {
				counts[r]--
			} else {
				counts[r]++
			}
		}
	}
	if err != nil {
		e.t.Fatal(err)
	}
	for r, n := range counts {
		rows = append(rows, slices.Repeat([]string{fmt.Sprintf("[%d,%d]", r.K, r.V)}, max(n, -n))...)
	}
	slices.Sort(rows)
	return rows
}

func TestSinksThatShareATableDoNotDeleteEachOthersRows(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events")
	table := func(name string) string {
		return fmt.Sprintf("CREATE TABLE %s (k INT, v INT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'sqlite', 'path' = '%s', 'table' = 'shared');", name, filepath.Join(e.dir, "a.db"))
	}
	script := func(threshold int, second string) string {
		text := editingSettings + allowInexact + eventsTable + table("o") + table("p") + fmt.Sprintf("INSERT INTO o SELECT * FROM events WHERE v < %d;", threshold)
		if second != "" {
			text += fmt.Sprintf("INSERT INTO %s SELECT * FROM events WHERE v >= %d;", second, threshold)
		}
		return text
	}
	for k := range 3 {
		e.publish("events", k, `{"k":%d,"v":%[1]d}`, k)
	}
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script(2, "")}, nil)
	e.untilTable(table("o"), "o", []string{"[0,0]", "[1,1]"})
	if _, err := e.apply(&weirv1.ApplyPipelineRequest{File: strings.Replace(script(2, "p"), allowInexact, "", 1)}, nil); !strings.Contains(fmt.Sprint(err), "a row can be lost") {
		t.Fatalf("adding the second sink returned %v", err)
	}
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script(2, "p")}, nil)
	e.untilTable(table("o"), "o", []string{"[0,0]", "[1,1]", "[2,2]"})
	for _, second := range []string{"p", "o /*+ OPTIONS('delivery' = 'exactly-once') */"} {
		for backfill, want := range map[bool]string{false: "changed query", true: "write to the same destination"} {
			if _, err := e.apply(&weirv1.ApplyPipelineRequest{File: script(1, second), Backfill: backfill}, nil); err == nil || !strings.Contains(err.Error(), want) {
				t.Fatalf("moving rows to %s returned %v, want an error that contains %q", second, err, want)
			}
		}
	}
	e.rejectedUntilBackfilled(script(1, "o"), "changed query")
	e.publish("events", 3, `{"k":3,"v":3}`)
	e.untilTable(table("o"), "o", []string{"[0,0]", "[1,1]", "[2,2]", "[3,3]"})
}
