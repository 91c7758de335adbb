package deploy

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/service/pipelines/backfill"
)

const timedTables = `SET 'pipeline.name' = 'p';
CREATE TABLE a (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'a');
CREATE TABLE b (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'b');
CREATE TABLE a2 (id INT, other INT) WITH ('connector' = 'topic', 'topic' = 'a');
CREATE TABLE o (id INT) WITH ('connector' = 'topic', 'topic' = 'o');
`

func TestBackfillsThatAnAppendOnlySinkPrevents(t *testing.T) {
	const (
		united   = "SELECT * FROM a UNION ALL SELECT * FROM b"
		single   = "SELECT * FROM a"
		plain    = "INSERT INTO o SELECT id FROM (" + single + ");"
		tumble   = "INSERT INTO o WITH e AS (" + single + ") SELECT SUM(id) FROM TABLE(TUMBLE(TABLE e, DESCRIPTOR(ts), INTERVAL '10' SECOND)) GROUP BY window_start, window_end;"
		interval = "INSERT INTO o SELECT a.id FROM a LEFT JOIN b ON a.id = b.id AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '10' SECOND;"
		retimed  = "could miss or repeat rows"
		missed   = "existing rows of the new source b"
	)
	both := strings.Replace(tumble, single, united, 1)
	for _, c := range []struct {
		query, old, now, obstacle, deferred string
	}{
		{query: tumble, old: single, now: united, obstacle: retimed},
		{query: both, old: united, now: single, obstacle: retimed},
		{query: tumble, old: "'10'", now: "'5'", obstacle: retimed},
		{query: interval, old: "'10'", now: "'5'", obstacle: retimed},
		{query: interval, old: "'10'", now: "'20'", obstacle: retimed},
		{query: interval, old: "a.id = b.id", now: "a.id = b.id AND b.id > 1", obstacle: retimed},
		{query: strings.Replace(tumble, "TUMBLE", "SESSION", 1), old: single, now: single + " WHERE id > 1", obstacle: retimed},
		{query: plain, old: single, now: "SELECT a.id FROM a JOIN b ON a.id = b.id", obstacle: missed},

		{query: plain, old: single, now: united, deferred: "b"},
		{query: plain, old: single, now: "SELECT id FROM a UNION ALL SELECT other FROM a2", deferred: "a2"},
		{query: plain, old: single, now: "SELECT other AS id FROM a2"},
		{query: both, old: single, now: single + " WHERE id > 1"},
		{query: tumble, old: "SUM(id)", now: "SUM(DISTINCT id)"},
		{query: interval, old: "SELECT a.id", now: "SELECT -a.id"},
		{query: strings.Replace(interval, "LEFT ", "", 1), old: "a.id = b.id", now: "a.id = b.id AND b.id > 1"},
	} {
		was := revise(t, nil, timedTables+c.query).Graph
		edited := strings.Replace(c.query, c.old, c.now, 1)
		now := revise(t, was, timedTables+edited)
		for _, accepted := range []bool{false, true} {
			b := &rebuild{Plan: backfill.Plan{Sources: map[string]string{}}, comparison: now.compare(t, baseline{oldGraph: was}, planOptions{acceptsLoss: accepted})}
			err := b.prepareAppendOnly()
			if (err != nil) != (c.obstacle != "" && !accepted) || !strings.Contains(fmt.Sprint(err, b.warnings), c.obstacle) || strings.Join(slices.Collect(maps.Keys(b.Sources)), ",") != c.deferred {
				t.Errorf("from %s\nto %s\ngot the error %v, warnings %v and sources %v; want %q, deferred: %q", c.query, edited, err, b.warnings, b.Sources, c.obstacle, c.deferred)
			}
		}
	}
}
