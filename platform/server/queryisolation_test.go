package server

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/testseed"
)

const (
	totalView   = "CREATE MATERIALIZED VIEW total AS SELECT SUM(k) AS s FROM events;"
	valuesView  = "CREATE MATERIALIZED VIEW vals AS SELECT COUNT(v) AS n FROM events;"
	keyedEvents = "CREATE TABLE events (k INT, v INT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'events');"
)

func (e *editing) replay(ids ...uint64) (uint64, error) {
	r, err := e.pipelines.ReplayDeadLetters(e.ctx, connect.NewRequest(&weirv1.ReplayDeadLettersRequest{Name: "p", Ids: ids}))
	if err != nil {
		return 0, err
	}
	return r.Msg.GetRecords(), nil
}

func (e *editing) mustReplay(want uint64, ids ...uint64) {
	e.t.Helper()
	if got, err := e.replay(ids...); err != nil || got != want {
		e.t.Fatalf("replayed %d records with error %v, want %d", got, err, want)
	}
}

func (e *editing) firstDeadLetter() uint64 {
	e.t.Helper()
	listed, err := e.pipelines.ListDeadLetters(e.ctx, connect.NewRequest(&weirv1.ListDeadLettersRequest{Name: "p"}))
	if err != nil {
		e.t.Fatal(err)
	}
	return listed.Msg.GetLetters()[0].GetId()
}

func (e *editing) untilValue(sql string, want int) {
	e.t.Helper()
	e.until(sql, []string{fmt.Sprintf("[%d]", want)})
}

func (e *editing) mustVerify(view string) {
	e.t.Helper()
	r, err := weirv1connect.NewVerifyServiceClient(http.DefaultClient, e.url).VerifyPipeline(e.ctx, connect.NewRequest(&weirv1.VerifyPipelineRequest{Name: "p", Results: []string{view}}))
	if err != nil || !strings.HasSuffix(r.Msg.GetVerification().GetResults()[0].GetVerdict().String(), "EQUAL") {
		e.t.Fatalf("verification of %s: %v, %v", view, r, err)
	}
}

func (e *editing) applyInPlace(script string) {
	e.t.Helper()
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script, AllowDroppedState: true}, nil)
}

func TestAReplayReachesOnlyTheQueryThatRejectedIt(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events", "appended")
	script := editingSettings + eventsTable + e.sinkTables() + totalView +
		"INSERT INTO appended SELECT k / v FROM events;"
	e.applyInPlace(script)
	other := "SET 'pipeline.name' = 'q';" + eventsTable + strings.Replace(totalView, "total", "other", 1)
	if _, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: other})); err != nil {
		t.Fatal(err)
	}
	e.publish("events", 1, `{"k":100,"v":0}`)
	e.untilDeadLetters(1)
	id := e.firstDeadLetter()
	e.mustReplay(1, id) // the copy fails too
	e.untilDeadLetters(2)
	script = strings.Replace(script, "k / v", "k / (v + 1)", 1)
	e.applyInPlace(script)
	e.mustReplay(1, id)
	e.mustReplay(0, id)
	e.mustReplay(0)
	e.publish("events", 1, `{"k":2,"v":0}`)
	e.untilSink("appended", []string{"[100]", "[2]"})
	for _, sql := range []string{"SELECT * FROM total", "SELECT * FROM other", eventsTable + "SELECT SUM(k) FROM events"} {
		e.untilValue(sql, 102)
	}
	e.mustVerify("total")
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script + valuesView, Backfill: true}, nil)
	e.untilValue("SELECT * FROM vals", 2)
}

func TestAReplayReachesOneBranchOfAUnion(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events", "appended")
	script := editingSettings + eventsTable + e.sinkTables() + "INSERT INTO appended SELECT k / v FROM events UNION ALL SELECT k + v + 1 FROM events;"
	e.applyInPlace(script)
	e.publish("events", 1, `{"k":2,"v":0}`)
	e.untilDeadLetters(1)
	e.applyInPlace(strings.Replace(script, "k / v", "k / (v + 1)", 1))
	e.mustReplay(1)
	e.publish("events", 1, `{"k":4,"v":0}`)
	e.untilSink("appended", []string{"[2]", "[3]", "[4]", "[5]"})
}

// The replay is interrupted after it has checked the keys, so only the source can find the change of key 3.
func TestAReplayDoesNotOverwriteLaterChanges(t *testing.T) {
	e := startEditing(t, "events")
	script := editingSettings + strings.Replace(keyedEvents, "v INT", "v INT NOT NULL", 1) + "CREATE MATERIALIZED VIEW latest AS SELECT k, v FROM events;"
	e.applyInPlace(script)
	for k := 1; k <= 4; k++ {
		e.publish("events", k, `{"k":%d}`, k)
	}
	e.publish("events", 1, `{"k":1,"v":7}`)
	e.publish("events", 2, "")
	e.untilDeadLetters(4)
	disarm := failpoint.Fail(failpoint.ReplayNoted, 1)
	_, err := e.replay()
	if disarm(); err == nil {
		t.Fatal("the replay was not interrupted")
	}
	e.publish("events", 3, `{"k":3,"v":8}`)
	e.mustReplay(0)
	for k := 1; k <= 4; k++ {
		e.publish("events", k, `{"k":%d,"v":9}`, k)
	}
	e.until("SELECT * FROM latest", []string{"[1,9]", "[2,9]", "[3,9]", "[4,9]"})
	e.untilDeadLetters(5) // only the record of key 4 was delivered, and has failed again
}

func TestAReplayDoesNotOverwriteLaterRowsOfAKeyedSink(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events", "keyed")
	script := editingSettings + eventsTable + e.sinkTables() + "INSERT INTO database_table SELECT k, 6 / v, 0 FROM events; INSERT INTO keyed_topic SELECT k, 6 / v, 1 FROM events;"
	e.applyInPlace(script)
	e.publish("events", 1, `{"k":1,"v":0}`)
	e.publish("events", 1, `{"k":2,"v":0}`)
	e.publish("events", 1, `{"k":1,"v":2}`)
	e.untilDeadLetters(4)
	script = strings.ReplaceAll(script, "6 / v", "6 / (v + 1)")
	e.applyInPlace(strings.Replace(script, "FROM events;", "FROM events WHERE v < 9;", 1))
	if _, err := e.replay(); err == nil || !strings.Contains(err.Error(), "could overwrite a later row") {
		t.Fatalf("got %v, although the filter may have dropped the later row", err)
	}
	e.applyInPlace(script)
	e.mustReplay(1)
	e.untilSink("database_table", []string{"[1,3,0]", "[2,6,0]"})
	e.untilSink("keyed_topic", []string{"[1,3,1]", "[2,6,1]"})
}

func TestAnInvalidKafkaValueKeepsTheOrderOfOtherQueries(t *testing.T) {
	t.Parallel()
	e := startEditing(t)
	from := kafkaSource(e)
	for id, balance := range []int{1, 1000, 2, 2000, 3} {
		from.write(account{id: 2 * id, balance: balance})
	}
	e.applyInPlace(editingSettings + "CREATE TABLE t (id INT, balance TINYINT, o BIGINT METADATA FROM 'offset' VIRTUAL) WITH (" + from.options + `);
CREATE MATERIALIZED VIEW ids AS SELECT LISTAGG(CAST(id + o AS STRING)) AS s FROM t; CREATE MATERIALIZED VIEW total AS SELECT SUM(balance) AS s FROM t;`)
	e.until("SELECT * FROM ids", []string{`["0,3,6,9,12"]`})
	e.untilValue("SELECT * FROM total", 6)
	e.untilDeadLetters(2)
}

func TestARetractableErrorIsNotReplayed(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events")
	e.applyInPlace(editingSettings + keyedEvents + "CREATE MATERIALIZED VIEW q AS SELECT k, 6 / v AS q FROM events;")
	e.publish("events", 1, `{"k":1,"v":0}`)
	e.untilDeadLetters(1)
	e.mustReplay(0)
	id := e.firstDeadLetter()
	if _, err := e.replay(id); err == nil || !strings.Contains(err.Error(), fmt.Sprint(id, " cannot be replayed")) {
		t.Fatalf("got %v, want an error that names the dead letter", err)
	}
}

func TestAnInvalidValueAffectsOnlyTheQueriesOfItsColumn(t *testing.T) {
	t.Parallel()
	for name, layout := range map[string]string{"json": `{"k":%v,"v":%v}`, "csv": "%v,%v"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e, random := startEditing(t, "events"), rand.New(rand.NewPCG(testseed.Next(t), 0))
			var sum, values, invalid int
			publish := func(n int) {
				for i := range n {
					fields, bad := []any{i + 1, 1}, random.IntN(4)*min(i, 1) // one bit per column
					if bad&1 == 0 {
						sum += i + 1
					} else {
						fields[0] = `"x"`
					}
					if bad&2 == 0 {
						values++
					} else {
						fields[1] = `"y"`
					}
					invalid += min(bad, 1)
					e.publish("events", 1, layout, fields...)
				}
			}
			script := editingSettings + strings.Replace(eventsTable, "'events'", "'events', 'format' = '"+name+"'", 1) + totalView
			publish(30)
			e.applyInPlace(script)
			e.untilValue("SELECT * FROM total", sum)
			e.mustApply(&weirv1.ApplyPipelineRequest{File: script + valuesView}, nil)
			publish(30)
			e.untilValue("SELECT * FROM total", sum)
			e.untilValue("SELECT * FROM vals", values)
			e.mustVerify("vals")

			// The changed view starts empty, so it has processed none of the replayed records.
			e.applyInPlace(strings.Replace(script, "v INT", "v STRING", 1) + valuesView)
			e.mustReplay(uint64(invalid))
			publish(1)
			e.untilValue("SELECT * FROM total", sum)
			e.untilValue("SELECT * FROM vals", invalid+1)
			e.mustVerify("total")
		})
	}
}

func TestAnAutomaticBackfillStopsBeforeItRemovesRows(t *testing.T) {
	t.Parallel()
	for name, table := range map[string]string{"upserts": strings.Replace(keyedEvents, "WITH (", "WITH ('scan.isolate-columns' = 'false', ", 1)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := startEditing(t, "events")
			e.publish("events", 5, `not JSON`)
			e.publish("events", 5, `{"k":5,"v":"x"}`)
			e.applyInPlace(editingSettings + table + totalView)
			e.untilValue("SELECT * FROM total", 5)
			if _, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: editingSettings + table + totalView + valuesView})); err != nil {
				t.Fatal(err)
			}
			e.untilStatus("p-next", func(p *weirv1.Pipeline) bool {
				return strings.Contains(p.String(), "sequence 2 row 0 from existing results")
			})
			e.publish("events", 1, `{"k":1}`)
			e.untilValue("SELECT * FROM total", 6)
		})
	}
}

func TestAViewCanStartFromNow(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events")
	const script = editingSettings + eventsTable + totalView
	e.applyInPlace(script)
	e.publish("events", 1, `{"k":5,"v":1}`)
	e.untilValue("SELECT * FROM total", 5)
	shared := "CREATE MATERIALIZED VIEW big WITH ('backfill' = 'false') AS SELECT s FROM total WHERE s > 1;"
	if _, err := e.apply(&weirv1.ApplyPipelineRequest{File: script + shared}, nil); err == nil || !strings.Contains(err.Error(), "cannot start from now") {
		t.Fatalf("got %v for a view that reads the updates of existing state", err)
	}
	added := &weirv1.ApplyPipelineRequest{File: script + strings.Replace(valuesView, " AS ", " WITH ('backfill' = 'false') AS ", 1)}
	if answer := e.mustApply(added, nil); !strings.Contains(answer.String(), "view vals is incomplete") {
		t.Errorf("no warning in %v", answer)
	}
	e.publish("events", 1, `{"k":2,"v":1}`)
	e.untilValue("SELECT * FROM total", 7)
	e.untilValue("SELECT * FROM vals", 1)
	added.Backfill = true
	e.mustApply(added, nil)
	e.untilValue("SELECT * FROM vals", 2)
}

func TestAnInvalidValueInAKeyedTableAffectsOnlyTheViewsOfItsColumn(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events")
	e.applyInPlace(editingSettings + strings.Replace(keyedEvents, "v INT", "v INT, balance INT", 1) + valuesView +
		"CREATE MATERIALIZED VIEW total AS SELECT SUM(balance) AS s FROM events;")
	e.publish("events", 1, `{"k":1,"v":1,"balance":500}`)
	e.publish("events", 2, `{"k":2,"v":1,"balance":1}`)
	e.untilValue("SELECT * FROM total", 501)
	e.publish("events", 1, `{"k":1,"v":"x","balance":20}`)
	e.untilDeadLetters(1)
	e.untilValue("SELECT * FROM total", 21)
	e.untilValue("SELECT * FROM vals", 1)
}
