package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

const partsTable = "CREATE TABLE parts (id INT, k INT, n INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'parts');"

func (e *editing) putPart(id, k, n int) { e.publish("parts", id, `{"id":%d,"k":%d,"n":%d}`, id, k, n) }

func TestCorrectingARowClosesItsDeadLetters(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "parts")
	e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + "SET 'parallelism.default' = '2';" + partsTable +
		"CREATE MATERIALIZED VIEW shares AS SELECT id, 60 / n AS share FROM parts;" +
		"CREATE MATERIALIZED VIEW pairs AS SELECT COUNT(*) AS n FROM parts a JOIN parts b ON a.k = b.k AND a.n / b.n > 0;"}, nil)
	e.putPart(1, 1, 2)
	e.putPart(2, 1, 2)
	e.putPart(3, 1, 0)
	e.until("SELECT * FROM pairs", []string{"[4]"})
	e.untilDeadLetters(1 + 3) // the share of part 3, and each part divided by it
	e.rescale("", 3)
	e.putPart(1, 2, 2)
	e.until("SELECT * FROM pairs", []string{"[2]"})
	e.untilDeadLetters(1 + 2)
	e.putPart(3, 1, 3)
	e.until("SELECT * FROM shares", []string{"[1,30]", "[2,30]", "[3,20]"})
	e.untilDeadLetters(0)
}

func TestIntermediateRowsNeitherFailNorReachASink(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "parts", "alerts")
	const alerts = "CREATE TABLE alerts (%s) WITH ('connector' = 'topic', 'topic' = 'alerts', 'format' = '%s');"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + "SET 'pipeline.errors' = 'fail';" + partsTable + fmt.Sprintf(alerts, "id INT", "changelog-json") +
		"CREATE VIEW sized AS SELECT id, n, (SELECT COUNT(*) FROM parts b WHERE b.k = a.k) AS peers FROM parts a;" +
		"CREATE MATERIALIZED VIEW total AS SELECT SUM(n / peers) AS n FROM sized;" +
		"INSERT INTO alerts SELECT id FROM sized WHERE peers = 0 OR n < 0;"}, nil)
	for k := 1; k <= 5; k++ {
		e.putPart(1, k, k)
		e.until("SELECT * FROM total", []string{fmt.Sprintf("[%d]", k)})
	}
	e.putPart(2, 9, -1)
	e.until(fmt.Sprintf(alerts, "op STRING, data ROW<id INT>", "json")+"SELECT op, a.data.id FROM alerts a", []string{`["+I",2]`})
}

func TestKeysAndAggregatesAcceptLargeValues(t *testing.T) {
	t.Parallel()
	for _, backend := range []string{"hashmap", "rocksdb"} {
		e := startEditing(t, "notes")
		e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + "SET 'pipeline.errors' = 'fail'; SET 'state.backend.type' = '" + backend + `';
CREATE TABLE notes (id INT, s STRING, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'notes');
CREATE MATERIALIZED VIEW bag AS SELECT s FROM notes;
CREATE MATERIALIZED VIEW grouped AS SELECT s, COUNT(*) AS n FROM notes GROUP BY s;
CREATE MATERIALIZED VIEW extremes AS SELECT MAX(s) AS s, COUNT(DISTINCT s) AS n FROM notes;
CREATE MATERIALIZED VIEW lowest AS SELECT s FROM notes ORDER BY s LIMIT 1;`}, nil)
		put := func(id int, last string) {
			e.publish("notes", id, `{"id":%d,"s":"%s"}`, id, strings.Repeat("x", 900_000)+last)
		}
		for id, last := range []string{"a", "b", "b", "d"} {
			put(id, last)
		}
		e.until("SELECT RIGHT(s, 1), n FROM extremes", []string{`["d",3]`})
		e.rescale("", 3)
		put(0, "c")
		put(3, "b")
		e.until("SELECT RIGHT(s, 1), n FROM extremes", []string{`["c",2]`})
		e.until("SELECT RIGHT(s, 1), n FROM grouped", []string{`["b",3]`, `["c",1]`})
		e.until("SELECT RIGHT(s, 1) FROM lowest", []string{`["b"]`})
		e.until("SELECT RIGHT(s, 1), COUNT(*) FROM bag GROUP BY s", []string{`["b",3]`, `["c",1]`})
	}
}

func TestAResumedPipelineReadsTheCorrectionBeforeItFailsAgain(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "parts")
	e.mustApply(&weirv1.ApplyPipelineRequest{File: "SET 'pipeline.name' = 'p'; SET 'pipeline.errors' = 'fail';" + partsTable +
		"CREATE MATERIALIZED VIEW shares AS SELECT id, 60 / n AS share FROM parts;"}, nil)
	e.putPart(1, 1, 0)
	e.untilStatus("p", func(p *weirv1.Pipeline) bool { return p.GetState() == "failed" })
	backlog := slices.Repeat([]*weirv1.Record{{Key: []byte("1"), Value: []byte(`{"id":1,"k":1,"n":0}`)}}, 5000)
	for range 20 {
		if _, err := e.topics.Publish(e.ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: "parts", Records: backlog})); err != nil {
			t.Fatal(err)
		}
	}
	e.putPart(1, 1, 4)
	if err := e.setDesired("p", "running"); err != nil {
		t.Fatal(err)
	}
	e.until("SELECT * FROM shares", []string{"[1,15]"})
}

func TestAScalarSubqueryWithSeveralRowsCostsOnlyItsOwnRows(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "parts")
	e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + "SET 'parallelism.default' = '3';" + partsTable +
		"CREATE MATERIALIZED VIEW v AS SELECT id, (SELECT b.n FROM parts b WHERE b.k = a.k) AS n FROM parts a;"}, nil)
	e.putPart(1, 1, 10)
	e.putPart(2, 1, 20)
	e.putPart(3, 3, 30)
	e.until("SELECT * FROM v", []string{"[3,30]"})
	e.untilDeadLetters(2)
	e.putPart(2, 2, 20)
	e.until("SELECT * FROM v", []string{"[1,10]", "[2,20]", "[3,30]"})
	e.untilDeadLetters(0)
}
