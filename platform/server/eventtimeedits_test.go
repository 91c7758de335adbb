package server

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
)

// timedScript is a pipeline whose results depend on an input being idle. Event k has the time k hours and 30 minutes.
// Each query emits one row for it, with the ID k, once event k + delay + 1 has arrived.
type timedScript struct {
	database                  string
	delay, parallelism, views int
	factor                    int // changes the query of the view windows, but not its rows
}

const hourlyWindows = " FROM TABLE(TUMBLE(TABLE merged, DESCRIPTOR(ts), INTERVAL '1' HOUR)) GROUP BY window_start, window_end"

var timedQueries = map[string]string{
	"windowed": "SELECT SUM(id)" + hourlyWindows,
	"temporal": "SELECT e.id * r.rate FROM events e JOIN rates FOR SYSTEM_TIME AS OF e.ts r ON e.k = r.k",
	"interval": "SELECT e.id FROM events e LEFT JOIN quiet q ON e.k = q.k AND q.ts BETWEEN e.ts AND e.ts + INTERVAL '1' MINUTE WHERE q.id IS NULL",
	"stacked": `WITH joined AS (SELECT e.id, e.ts FROM events e JOIN events f ON e.id = f.id AND f.ts BETWEEN e.ts AND e.ts + INTERVAL '1' MINUTE),
merged AS (SELECT * FROM joined UNION ALL SELECT id, ts FROM quiet) SELECT SUM(id)` + hourlyWindows,
}

func (s *timedScript) sinkTable(name string) string {
	return fmt.Sprintf("CREATE TABLE %s_rows (id INT) WITH ('connector' = 'sqlite', 'path' = '%s', 'table' = '%[1]s_rows');\n", name, s.database)
}

func (s *timedScript) sql() string {
	text := editingSettings + fmt.Sprintf(`SET 'table.exec.source.idle-timeout' = '200 ms'; SET 'parallelism.default' = '%d';
CREATE TABLE events (id INT, k INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '%d:10' HOUR TO MINUTE) WITH ('connector' = 'topic', 'topic' = 'events');
CREATE TABLE quiet (id INT, k INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'quiet');
CREATE TABLE rates (k INT, rate INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'rates');
CREATE VIEW merged AS SELECT id, ts FROM events UNION ALL SELECT id, ts FROM quiet;
CREATE MATERIALIZED VIEW windows AS SELECT SUM(id * %[3]d) / %[3]d AS id%s;
`, s.parallelism, s.delay, s.factor, hourlyWindows)
	for _, name := range []string{"windowed", "temporal", "interval", "stacked"} {
		text += s.sinkTable(name) + "INSERT INTO " + name + "_rows " + timedQueries[name] + ";\n"
	}
	for i := range s.views {
		text += fmt.Sprintf("CREATE MATERIALIZED VIEW v%d AS SELECT COUNT(*) AS n FROM events WHERE id > %[1]d;\n", i)
	}
	return text
}

// Append-only sinks receive each result exactly once through backfills, although inputs are idle or have been idle, and
// although the watermark delay changes. A view never loses a window.
func TestRandomEditsEmitEachEventTimeResultOnce(t *testing.T) {
	t.Parallel()
	for seed := range *editSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			editEventTimeAtRandom(t, seed)
		})
	}
}

func editEventTimeAtRandom(t *testing.T, seed int) {
	const longDelay = 2
	edits := testseed.Size(2, 4)
	e, r := startEditing(t, "events", "quiet", "rates"), rand.New(rand.NewPCG(uint64(seed), 3))
	s := &timedScript{database: filepath.Join(e.dir, "timed.db"), delay: longDelay * (seed % 2), parallelism: 1 + seed%2, factor: 2}
	start, events := time.Date(2020, 1, 1, 0, 30, 0, 0, time.UTC), 0
	write := func() {
		e.publish("events", 0, `{"id":%d,"k":1,"ts":"%s"}`, events, start.Add(time.Duration(events)*time.Hour).Format(time.DateTime))
		events++
	}
	writeOld := func() { e.publish("quiet", 0, `{"id":0,"k":2,"ts":"2020-01-01 00:00:00"}`) } // it changes no result
	e.publish("rates", 1, `{"k":1,"rate":1,"ts":"2020-01-01 00:00:00"}`)
	var want []string
	for step := range edits + 1 {
		var meanwhile func()
		if step > 0 {
			s.views++
			s.factor += r.IntN(2)
			if step%2 == 1 {
				s.delay = longDelay - s.delay
			}
			if r.IntN(2) == 0 {
				writeOld() // the input is no longer idle, but the watermark stays ahead of it
			}
			if r.IntN(2) == 0 {
				meanwhile = write
			}
		}
		request := &weirv1.ApplyPipelineRequest{File: s.sql()}
		_, err := e.apply(request, meanwhile)
		if request.Backfill = connect.CodeOf(err) == connect.CodeFailedPrecondition; request.GetBackfill() {
			_, err = e.apply(request, meanwhile)
		}
		if err != nil {
			t.Fatalf("step %d: %v\n%s", step, err, request.GetFile())
		}
		t.Logf("step %d: %+v", step, *s)
		if step > 0 {
			got, _ := asked(e.ctx, t, e.url, "SELECT * FROM windows")
			if slices.ContainsFunc(want, func(row string) bool { return !slices.Contains(got, row) }) {
				t.Fatalf("step %d: after the cutover, the view contains %v, but it contained %v before", step, got, want)
			}
		}
		for range longDelay + 2 {
			write()
		}
		want = nil
		for id := range events - 1 - s.delay {
			want = append(want, fmt.Sprintf("[%d]", id))
		}
		e.until("SELECT * FROM windows", want)
		for name := range timedQueries {
			e.untilTable(s.sinkTable(name), name+"_rows", want)
		}
	}
}

// The watermark of the original pipeline is years ahead of the new time attribute.
func TestABackfillDoesNotAdoptTheWatermarkOfAnotherColumn(t *testing.T) {
	t.Parallel()
	script := func(watermark string) string {
		return editingSettings + "SET 'table.exec.source.idle-timeout' = '200 ms'; CREATE TABLE events (id INT, ts TIMESTAMP(3), due TIMESTAMP(3)" + watermark +
			") WITH ('connector' = 'topic', 'topic' = 'events'); CREATE VIEW merged AS SELECT * FROM events; CREATE MATERIALIZED VIEW n AS SELECT COUNT(*) AS n FROM events;"
	}
	for _, before := range []string{"", ", WATERMARK FOR due AS due"} {
		e := startEditing(t, "events")
		write := func(id int) {
			e.publish("events", 0, `{"id":%d,"ts":"2020-01-01 %02[1]d:30:00","due":"2024-01-01 00:00:00"}`, id)
		}
		write(1)
		e.mustApply(&weirv1.ApplyPipelineRequest{File: script(before)}, nil)
		e.until("SELECT * FROM n", []string{"[1]"})
		e.mustApply(&weirv1.ApplyPipelineRequest{File: script(", WATERMARK FOR ts AS ts") + "CREATE MATERIALIZED VIEW windows AS SELECT SUM(id) AS id" + hourlyWindows, Backfill: true}, nil)
		write(2)
		write(3)
		e.until("SELECT * FROM windows", []string{"[1]", "[2]"})
	}
}
