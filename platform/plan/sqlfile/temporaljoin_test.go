package sqlfile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Trades 2, 3 and 8 are equal except for their times. Only trade 2 falls within the version whose rate is 1.100.
func TestTemporalJoinComparesOtherColumnsWithTheCurrentVersion(t *testing.T) {
	tables, join := filepath.Join(casesDir, "tables"), ""
	for _, name := range []string{"trades.sql", "rates.sql"} {
		b, err := os.ReadFile(filepath.Join(tables, name))
		if err != nil {
			t.Fatal(err)
		}
		join += strings.ReplaceAll(string(b), "${tables}", tables)
	}
	join += "SELECT t.trade_id FROM trades AS t JOIN rates FOR SYSTEM_TIME AS OF t.traded_at AS r ON t.currency = r.currency "
	const equality = " r.rate * 1000 = t.amount * 11"
	for _, keyword := range []string{"AND", "WHERE"} {
		out, err := runInto(t, join+keyword+equality, &result{})
		if err != nil {
			t.Fatal(err)
		}
		if want := []string{"2"}; !slices.Equal(out.rows, want) {
			t.Errorf("with %s: got %v, want %v", keyword, out.rows, want)
		}
	}
	narrowKey := strings.Replace(join, "currency STRING,\n  rate", "currency VARCHAR(3),\n  rate", 1)
	if out, err := runInto(t, narrowKey+"AND"+equality, &result{}); err != nil || !slices.Equal(out.rows, []string{"2"}) {
		t.Errorf("with a primary key of a shorter type: got %v, %v; want trade 2", out, err)
	}
}

func TestATemporalJoinDoesNotMatchAKeyThatAnUpdateHasChanged(t *testing.T) {
	row := func(id, second int) string {
		return fmt.Sprintf(`{"id":%d,"v":%d,"ts":"2026-01-01 00:00:%02[2]d"}`, id, second)
	}
	// Key 1 becomes 2, and key 5 becomes 6 and later 5 again. Key 7 receives an older row after it was deleted, and key 8 is
	// deleted after its time has gone back.
	records := map[string]string{}
	for _, id := range []int{1, 3, 4, 5, 7, 8, 9} {
		records["changelog-json"] += `{"op":"+I","data":` + row(id, 10) + "}\n"
		records["debezium-json"] += `{"op":"c","after":` + row(id, 10) + "}\n"
	}
	for _, u := range [][2]string{{row(1, 10), row(2, 20)}, {row(3, 10), row(3, 40)}, {row(4, 10), row(4, 30)}, {row(5, 10), row(6, 20)}, {row(6, 20), row(5, 50)},
		{row(7, 10), row(17, 20)}, {row(9, 10), row(7, 5)}, {row(8, 10), row(8, 5)}, {row(8, 5), row(18, 20)}} {
		records["changelog-json"] += `{"op":"-U","data":` + u[0] + "}\n" + `{"op":"+U","data":` + u[1] + "}\n"
		records["debezium-json"] += `{"op":"u","before":` + u[0] + `,"after":` + u[1] + "}\n"
	}
	for format, content := range records {
		path := filepath.Join(t.TempDir(), "changes.json")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		sql := `CREATE TABLE z (id INT, v INT, ts TIMESTAMP(3), PRIMARY KEY (id) NOT ENFORCED, WATERMARK FOR ts AS ts - INTERVAL '1' MINUTE)
			WITH ('connector' = 'filesystem', 'path' = '` + path + `', 'format' = '` + format + `');
			CREATE TABLE o (k INT, ts AS TIMESTAMP '2026-01-01 00:00:35', WATERMARK FOR ts AS ts - INTERVAL '1' SECOND)
			WITH ('connector' = 'datagen', 'fields.k.kind' = 'sequence', 'fields.k.start' = '1', 'fields.k.end' = '8');
			SELECT k, v FROM o LEFT JOIN z FOR SYSTEM_TIME AS OF o.ts ON k = id`
		for _, setting := range []string{"", inBatchMode} {
			requireRows(t, setting+sql, []string{"1, null", "2, 20", "3, 10", "4, 30", "5, null", "6, null", "7, 5", "8, null"})
		}
	}
}
