package sqlfile_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func TestIdlenessAndAlignmentOptions(t *testing.T) {
	const text = `%s CREATE TABLE a (at TIMESTAMP(3), WATERMARK FOR at AS at) WITH ('connector' = 'topic', 'topic' = 'a', 'format' = 'json'%s);
CREATE TABLE b (at TIMESTAMP(3)) WITH ('connector' = 'topic', 'topic' = 'b', 'format' = 'json');
INSERT INTO b SELECT at FROM a %s;`
	const global = "SET 'table.exec.source.idle-timeout' = '30 s';"
	for _, c := range []struct {
		set, with, hint string
		idle, drift     time.Duration
	}{
		{},
		{set: global, idle: 30 * time.Second},
		{set: "SET 'table.exec.source.idle-timeout' = '0 ms';", idle: -time.Millisecond},
		{set: global, with: ", 'scan.watermark.idle-timeout' = '1min'", idle: time.Minute},
		{set: global, hint: "/*+ OPTIONS('scan.watermark.idle-timeout' = '5s') */", idle: 5 * time.Second},
		{with: ", 'scan.watermark.emit.strategy' = 'on-event'"},
		{with: ", 'scan.watermark.alignment.group' = 'g', 'scan.watermark.alignment.max-drift' = '20s', 'scan.watermark.alignment.update-interval' = '1s'", drift: 20 * time.Second},
	} {
		script, problems := sqlfile.Parse("p", fmt.Sprintf(text, c.set, c.with, c.hint), nil)
		if len(problems) > 0 {
			t.Errorf("%+v: %v", c, problems)
			continue
		}
		if got := script.File.Sources[0].EventTime; got.Idle != c.idle || got.MaxDrift != c.drift {
			t.Errorf("%+v: idle timeout %s, maximum drift %s", c, got.Idle, got.MaxDrift)
		}
	}
	for with, want := range map[string]string{
		", 'scan.watermark.idle-timeout' = 'soon'":   "invalid value 'soon'",
		", 'scan.watermark.emit.strategy' = 'never'": "invalid value 'never'",
		", 'scan.watermark.idle' = '1s'":             "unknown watermark option",
	} {
		if _, problems := sqlfile.Parse("p", fmt.Sprintf(text, "", with, ""), nil); len(problems) != 1 || !strings.Contains(problems[0].Message, want) {
			t.Errorf("%s: %v, want %q", with, problems, want)
		}
	}
}

func TestRowsWithEqualTimesAreNotLateWithoutADelay(t *testing.T) {
	const table = `CREATE TABLE t (id INT, ts AS TO_TIMESTAMP_LTZ(59999 + id / 4, 3), WATERMARK FOR ts AS %s)
		WITH ('connector' = 'datagen', 'fields.id.kind' = 'sequence', 'fields.id.start' = '1', 'fields.id.end' = '4');`
	for _, watermark := range []string{"ts", "ts - INTERVAL '0' SECOND"} {
		ddl := fmt.Sprintf(table, watermark)
		requireRows(t, ddl+"SELECT COUNT(*) OVER (ORDER BY ts) FROM t", []string{"3", "3", "3", "4"})
		requireRows(t, ddl+"SELECT COUNT(*) FROM t GROUP BY TUMBLE(ts, INTERVAL '1' MINUTE)", []string{"3", "1"})
		requireRows(t, ddl+"SELECT COUNT(*) FROM t AS a JOIN t AS b ON a.ts = b.ts", []string{"10"})
	}
}
