package server

import (
	"fmt"
	"strings"
	"testing"
)

// Each combination of edits is applied between the rejection of a record and its replay.
func TestAReplayCountsOnceAfterAnyEdit(t *testing.T) {
	t.Parallel()
	edits := [][2]string{{"source_a", "source_b"}, {"sink_a", "sink_b"}, {"k + 1", "1 + k + 0"}}
	for chosen := range 1 << len(edits) {
		t.Run(fmt.Sprintf("%03b", chosen), func(t *testing.T) {
			t.Parallel()
			e := startEditing(t, "events", "appended", "healthy")
			script := "SET 'pipeline.name' = 'p';" + e.sinkTables() + `
CREATE TABLE source_a (k INT, v INT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
CREATE TABLE sink_a (k INT) WITH ('connector' = 'topic', 'topic' = 'healthy', 'format' = 'json');
CREATE MATERIALIZED VIEW total AS SELECT SUM(k) AS s FROM source_a;
INSERT INTO sink_a SELECT k + 1 FROM source_a;
INSERT INTO appended SELECT k / v FROM source_a;`
			e.applyInPlace(script)
			e.publish("events", 1, `{"k":100,"v":0}`)
			e.untilDeadLetters(1)
			for i, edit := range edits {
				if chosen>>i&1 != 0 {
					script = strings.ReplaceAll(script, edit[0], edit[1])
				}
			}
			e.applyInPlace(strings.Replace(script, "k / v", "k / (v + 1)", 1))
			e.mustReplay(1)
			e.publish("events", 1, `{"k":2,"v":0}`)
			e.untilSink("appended", []string{"[100]", "[2]"})
			e.untilValue("SELECT * FROM total", 102)
			e.until("SELECT k FROM healthy", []string{"[101]", "[3]"})
		})
	}
}

func TestARecordIsNotReplayedIntoFromChangelog(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events")
	e.applyInPlace(editingSettings + `CREATE TABLE events (k INT, op STRING) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
CREATE MATERIALIZED VIEW latest AS SELECT * FROM FROM_CHANGELOG(TABLE events PARTITION BY k, op_mapping => MAP['u', 'UPDATE_AFTER']);`)
	e.publish("events", 1, `{"k":1,"op":"c"}`)
	e.untilDeadLetters(1)
	if n, err := e.replay(e.firstDeadLetter()); !strings.Contains(fmt.Sprint(err), "FROM_CHANGELOG") {
		t.Errorf("replayed %d records with error %v", n, err)
	}
}
