package server

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/registry/registrytest"
	"github.com/weirstream/weir/platform/record/format"
)

// textSource returns the options of a table without its format, and a function that appends records in order.
type textSource func(*editing) (options string, write func(records ...string))

func watchedFiles(header string) textSource {
	return func(e *editing) (string, func(...string)) {
		files := 0
		return strings.Replace(fileSource(e, true).options, ", 'format' = 'json'", "", 1), func(records ...string) {
			files++
			draft := filepath.Join(e.dir, "draft")
			err := os.WriteFile(draft, []byte(header+strings.Join(records, "\n")+"\n"), 0o644)
			if err = cmp.Or(err, os.Rename(draft, filepath.Join(e.dir, "in", fmt.Sprint(files, ".txt")))); err != nil {
				e.t.Fatal(err)
			}
		}
	}
}

func kafkaRecords(e *editing) (string, func(...string)) {
	broker := kafkatest.Shared(e.t)
	topic, client := broker.Topic(e.t, 1), broker.Client(e.t)
	return fmt.Sprintf("'connector' = 'kafka', 'brokers' = '%s', 'topic' = '%s'", broker.Address, topic), func(records ...string) {
		for _, r := range records {
			if err := client.ProduceSync(e.ctx, &kgo.Record{Topic: topic, Value: []byte(r)}).FirstErr(); err != nil {
				e.t.Fatal(err)
			}
		}
	}
}

func natsMessages(e *editing) (string, func(...string)) {
	check := func(err error) {
		if err != nil {
			e.t.Fatal(err)
		}
	}
	s, err := natsserver.NewServer(&natsserver.Options{Host: "127.0.0.1", Port: -1, JetStream: true, StoreDir: e.t.TempDir(), NoSigs: true})
	check(err)
	s.Start()
	if e.t.Cleanup(s.Shutdown); !s.ReadyForConnections(time.Minute) {
		check(errors.New("NATS did not start"))
	}
	conn, err := nats.Connect(s.ClientURL(), nats.Timeout(time.Minute))
	check(err)
	e.t.Cleanup(conn.Close)
	js, err := conn.JetStream(nats.MaxWait(time.Minute))
	check(err)
	_, err = js.AddStream(&nats.StreamConfig{Name: "input"})
	check(err)
	return fmt.Sprintf("'connector' = 'nats', 'url' = '%s', 'stream' = 'input'", s.ClientURL()), func(records ...string) {
		for _, r := range records {
			_, err := js.Publish("input", []byte(r))
			check(err)
		}
	}
}

func topicRecords(e *editing) (string, func(...string)) {
	return "'connector' = 'topic', 'topic' = 'events'", func(records ...string) {
		for _, r := range records {
			e.publish("events", 1, "%s", r)
		}
	}
}

func (e *editing) mustNotReplay(cause string) {
	e.t.Helper()
	if _, err := e.replay(); err == nil || !strings.Contains(err.Error(), cause) {
		e.t.Fatalf("got %v, want %q", err, cause)
	}
}

func (e *editing) untilComplete() {
	e.t.Helper()
	e.untilStatus("p", func(p *weirv1.Pipeline) bool { return len(p.GetIncomplete()) == 0 })
}

func TestRecordsOfOtherSourcesAreIsolatedAndReplayed(t *testing.T) {
	t.Parallel()
	const object = `{"k":%d,"v":%d}`
	for name, c := range map[string]struct {
		open           textSource
		format, layout string
	}{
		"kafka": {kafkaRecords, "json", object}, "nats": {natsMessages, "json", object},
		"CSV": {watchedFiles(""), "csv", "%d,%d"}, "CSV with a header": {watchedFiles("v;k\n"), "csv", "%[2]d;%[1]d"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := startEditing(t, "appended")
			options, write := c.open(e)
			write(fmt.Sprintf(c.layout, 1, 1), fmt.Sprintf(c.layout, 2000, 1000), fmt.Sprintf(c.layout, 30, 0))
			script := editingSettings + fmt.Sprintf("CREATE TABLE events (k INT, v TINYINT) WITH (%s, 'format' = '%s');", options, c.format) +
				e.sinkTables() + totalView + "INSERT INTO appended SELECT k / v FROM events;"
			e.applyInPlace(script)
			e.untilValue("SELECT * FROM total", 2031)
			e.untilDeadLetters(2)
			script = strings.Replace(script, "k / v", "k / GREATEST(v, 1)", 1)
			e.applyInPlace(script)
			e.mustNotReplay("still cannot be decoded")
			e.untilSink("appended", []string{"[1]", "[30]"})
			e.applyInPlace(strings.Replace(script, "TINYINT", "INT", 1))
			e.mustReplay(1)
			e.mustReplay(0, e.firstDeadLetter())
			e.untilSink("appended", []string{"[1]", "[2]", "[30]"})
			e.untilValue("SELECT * FROM total", 2031)
			e.untilComplete()
		})
	}
}

func TestAnInvalidValueInATypedFileAffectsOnlyItsQueries(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"parquet", "avro"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := startEditing(t)
			table := fmt.Sprintf("CREATE TABLE events (k INT, v INT, d INT) PARTITIONED BY (d) WITH ('connector' = 'file', 'path' = '%s/out/', 'format' = '%s');", e.dir, name)
			writer := "SET 'pipeline.name' = 'w';" + table + "INSERT INTO events VALUES (1, 1000, 7), (1000, 2, 7), (4, 4, 7), (1000, 1000, 7), (8, 1000, 7);"
			if _, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: writer})); err != nil {
				t.Fatal(err)
			}
			e.untilStatus("w", func(p *weirv1.Pipeline) bool { return p.GetState() == "finished" })
			e.applyInPlace(editingSettings + strings.Replace(table, "k INT, v INT", "k TINYINT, v TINYINT", 1) + totalView + "CREATE MATERIALIZED VIEW vals AS SELECT SUM(v * d) AS s FROM events;")
			e.untilValue("SELECT * FROM total", 13)
			e.untilValue("SELECT * FROM vals", 42)
		})
	}
}

func TestAnInvalidChangeAffectsOnlyItsQueries(t *testing.T) {
	t.Parallel()
	for name, key := range map[string]string{"changelog": "", "upserts": ", PRIMARY KEY (id) NOT ENFORCED"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := startEditing(t, "events")
			options, write := topicRecords(e)
			const valid, invalid, other = `{"id":1,"k":1,"v":1}`, `{"id":1,"k":20,"v":"x"}`, `{"id":2,"k":300,"v":"x"}`
			write(`{"op":"c","after":`+valid+`}`, `{"op":"u","before":`+valid+`,"after":`+invalid+`}`, `{"op":"c","after":`+other+`}`)
			script := editingSettings + fmt.Sprintf("SET 'parallelism.default' = '2'; SET 'pipeline.check-retractions' = 'false';"+
				"CREATE TABLE events (id INT, k INT, v INT%s) WITH (%s, 'format' = 'debezium-json');", key, options) + totalView
			e.applyInPlace(script)
			e.untilValue("SELECT * FROM total", 320)
			e.mustApply(&weirv1.ApplyPipelineRequest{File: script + valuesView}, nil)
			e.untilValue("SELECT * FROM total", 320)
			write(`{"op":"d","before":` + other + `}`)
			e.untilValue("SELECT * FROM total", 20)
			e.untilValue("SELECT * FROM vals", map[string]int{"changelog": 1}[name]) // a key does not keep its outdated row
			e.mustVerify("total")
			if answer := e.mustApply(&weirv1.ApplyPipelineRequest{File: script, AllowDroppedState: true}, nil); answer.GetPipeline().GetReplaces() != "" {
				t.Error("removing a view has started a backfill")
			}
			write(`{"op":"c","after":` + other + `}`)
			e.untilValue("SELECT * FROM total", 320)
		})
	}
}

func TestASourceDoesNotReplaySupersededChanges(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]textSource{"kafka": kafkaRecords, "files": watchedFiles("")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := startEditing(t)
			options, write := open(e)
			put := func(k int, v string) string { return fmt.Sprintf(`{"op":"c","after":{"k":%d,"v":"%s"}}`, k, v) }
			write(put(1, "2020-01-01"), put(1, "02/03/2020"), put(2, "02/03/2020"), put(2, "2020-05-05"), put(3, "02/03/2020"), put(4, "02/03/2020"), put(4, "04/03/2020"))
			script := editingSettings + "CREATE TABLE events (k INT, v DATE, PRIMARY KEY (k) NOT ENFORCED) WITH (" + options + `, 'format' = 'debezium-json');
CREATE MATERIALIZED VIEW days AS SELECT k, DAYOFMONTH(v) AS d FROM events;`
			e.applyInPlace(script)
			e.untilDeadLetters(5)
			e.applyInPlace(strings.Replace(script, "'format'", "'date_order' = 'dmy', 'format'", 1))
			write(`{"op":"d","before":{"k":3}}`, put(5, "2020-01-09"))
			e.until("SELECT * FROM days", []string{"[2,5]", "[5,9]"})
			e.mustReplay(2)
			e.until("SELECT * FROM days", []string{"[1,2]", "[2,5]", "[4,4]", "[5,9]"})
			e.untilComplete()
		})
	}
}

// checkedTable creates a PostgreSQL table that rejects negative values until allow is called, and declares it as sink.
func (e *editing) checkedTable(key, declaredKey string) (declaration string, allow func()) {
	db := postgrestest.Shared(e.t)
	table := db.Table(e.t, "k INT "+key+", v INT CONSTRAINT positive CHECK (v >= 0)")
	return "CREATE TABLE checked (k INT, v INT" + declaredKey + ") WITH (" + e.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, table) + ");",
		func() { db.Exec(e.t, "ALTER TABLE "+table+" DROP CONSTRAINT positive") }
}

func TestASinkDoesNotReplaySupersededRows(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events")
	table, allow := e.checkedTable("PRIMARY KEY", ", PRIMARY KEY (k) NOT ENFORCED")
	for k := 1; k <= 4; k++ {
		e.publish("events", k, `{"k":%d,"v":-1}`, k)
	}
	e.applyInPlace(editingSettings + "SET 'pipeline.sleep' = '1 s'; SET 'parallelism.default' = '2';" + keyedEvents + table + "INSERT INTO checked SELECT k, v FROM events;")
	e.untilDeadLetters(4)
	e.publish("events", 1, "")
	e.publish("events", 2, `{"k":2,"v":7}`)
	e.publish("events", 3, `{"k":3,"v":-3}`)
	e.untilDeadLetters(5)
	e.untilStatus("p", func(p *weirv1.Pipeline) bool { return p.GetAsleepSince() != nil })
	allow()
	e.mustReplay(2)
	e.untilTable(table, "checked", []string{"[2,7]", "[3,-3]", "[4,-1]"})
	e.untilComplete()
}

// The task fails between a delivery and its checkpoint. Then the command is interrupted between the delivery and the journal.
func TestARejectedRowIsAppendedOnceThroughFailures(t *testing.T) {
	e := startEditing(t, "events")
	table, allow := e.checkedTable("", "")
	e.applyInPlace(editingSettings + eventsTable + table + "INSERT INTO checked SELECT k, v FROM events;")
	for n := range uint64(2) {
		e.publish("events", 1, `{"k":1,"v":-1}`)
		e.untilDeadLetters(n + 1)
	}
	e.publish("events", 1, `{"k":2,"v":2}`)
	e.untilTable(table, "checked", []string{"[2,2]"})
	allow()
	attempt := e.describe("p").GetAttempt()
	disarm := failpoint.Fail(failpoint.ReplayDelivered, 1)
	defer disarm()
	e.mustReplay(1, e.firstDeadLetter())
	if e.describe("p").GetAttempt() == attempt {
		t.Error("the task has not failed")
	}
	defer failpoint.Fail(failpoint.ReplayNoted, 1)()
	e.mustNotReplay(failpoint.ErrInjected.Error())
	for range 2 { // before and after a restart
		if _, err := e.replay(); err != nil {
			t.Fatal(err)
		}
		e.stop("p")
		if err := e.setDesired("p", "running"); err != nil {
			t.Fatal(err)
		}
	}
	e.publish("events", 1, `{"k":3,"v":3}`)
	e.untilTable(table, "checked", []string{"[1,-1]", "[1,-1]", "[2,2]", "[3,3]"})
	e.untilComplete()
}

// The savepoint lacks the first record, and precedes the second one, which is therefore read again.
func TestARestoreReopensOnlyTheDeadLettersOfItsSavepoint(t *testing.T) {
	t.Parallel()
	e := startEditing(t)
	options, write := watchedFiles("")(e)
	script := editingSettings + "CREATE TABLE events (v DATE) WITH (" + options + ", 'format' = 'json');" + valuesView
	write(`{"v":"02/03/2020"}`)
	e.applyInPlace(script)
	e.untilDeadLetters(1)
	saved, err := weirv1connect.NewSavepointServiceClient(http.DefaultClient, e.url).CreateSavepoint(e.ctx, connect.NewRequest(&weirv1.CreateSavepointRequest{Pipeline: "p"}))
	if err != nil {
		t.Fatal(err)
	}
	write(`{"v":"04/03/2020"}`)
	e.untilDeadLetters(2)
	script = strings.Replace(script, "'format'", "'date_order' = 'dmy', 'format'", 1)
	e.applyInPlace(script)
	e.mustReplay(2)
	e.stop("p")
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script, FromSavepoint: saved.Msg.GetSavepoint().GetId(), AllowDuplicates: true, AllowDroppedState: true}, nil)
	if err := e.setDesired("p", "running"); err != nil {
		t.Fatal(err)
	}
	e.untilValue("SELECT * FROM vals", 1)
	e.untilStatus("p", func(p *weirv1.Pipeline) bool {
		return len(p.GetIncomplete()) == 1 && p.GetIncomplete()[0].GetDeadLetters() == 1
	})
	e.mustReplay(1)
	e.untilValue("SELECT * FROM vals", 2)
}

func TestARecordWhoseSchemaIsInAHeaderIsReplayed(t *testing.T) {
	t.Parallel()
	e, broker, registry := startEditing(t), kafkatest.Shared(t), registrytest.Start(t)
	topic := broker.Topic(t, 1)
	id := registry.Add(topic+"-value", registrytest.Schema{Kind: "JSON", Text: `{"type":"object","properties":{"v":{"type":"integer"}}}`})
	header := kgo.RecordHeader{Key: format.ValueSchemaHeader, Value: binary.BigEndian.AppendUint32([]byte{0}, uint32(id))}
	if err := broker.Client(t).ProduceSync(e.ctx, &kgo.Record{Topic: topic, Value: []byte(`{"v":1000}`), Headers: []kgo.RecordHeader{header}}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	script := editingSettings + fmt.Sprintf("CREATE TABLE events (v TINYINT) WITH ('connector' = 'kafka', 'brokers' = '%s', 'topic' = '%s', 'format' = 'json-confluent', 'registry' = '%s');", broker.Address, topic, registry.URL) +
		"CREATE TABLE appended (id INT) WITH ('connector' = 'sqlite', 'path' = '" + filepath.Join(e.dir, "out.db") + "', 'table' = 'out');"
	const insert = "INSERT INTO appended SELECT v FROM events;"
	e.applyInPlace(script + insert)
	e.untilDeadLetters(1)
	e.applyInPlace(strings.Replace(script, "TINYINT", "INT", 1) + insert)
	e.mustReplay(1)
	e.untilTable(script, "appended", []string{"[1000]"})
}
