package sqlfile_test

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSessionsWithEqualLocalBoundsStaySeparate(t *testing.T) {
	path := filepath.Join(t.TempDir(), "events.csv")
	if err := os.WriteFile(path, []byte("id,ts\n1,2024-11-03T05:10:00Z\n2,2024-11-03T06:10:00Z\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	script := `SET 'table.local-time-zone' = 'America/New_York';
		CREATE TABLE events (id INT, ts TIMESTAMP_LTZ(3), WATERMARK FOR ts AS ts - INTERVAL '1' DAY)
			WITH ('connector' = 'filesystem', 'path' = '` + path + `', 'format' = 'csv');
		CREATE VIEW s AS SELECT id, window_start, window_end FROM TABLE(SESSION(TABLE events, DESCRIPTOR(ts), INTERVAL '15' MINUTE));`
	for name, query := range map[string]string{
		"group": "SELECT SUM(id) AS v FROM s GROUP BY window_start, window_end",
		"rank":  "SELECT id FROM s QUALIFY ROW_NUMBER() OVER (PARTITION BY window_start, window_end ORDER BY id) = 1",
		"over":  "SELECT SUM(id) OVER (PARTITION BY window_start, window_end) AS v FROM s",
		"join":  "SELECT a.id FROM s AS a JOIN s AS b ON a.window_start = b.window_start AND a.window_end = b.window_end",
	} {
		t.Run(name, func(t *testing.T) { requireRows(t, script+query, []string{"1", "2"}) })
	}
}
