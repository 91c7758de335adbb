package sqlfile_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func TestMetadataOfAChangelogWithoutAKeyIsRejected(t *testing.T) {
	const script = `CREATE TABLE s (id INT, ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', src STRING METADATA FROM 'topic'%s)
		WITH ('connector' = 'topic', 'topic' = 's', 'format' = '%s'); SELECT id, %s FROM s`
	for _, c := range []struct {
		key, format, column string
		problems            int
	}{
		{"", "debezium-json", "ts", 1},
		{"", "debezium-json", "src", 0},
		{"", "json", "ts", 0},
		{"", "debezium-json', 'scan.startup.mode' = 'latest-offset", "src", 1},
		{"", "debezium-json', 'scan.startup.mode' = 'earliest-offset", "src", 0},
		{", PRIMARY KEY (id) NOT ENFORCED", "debezium-json", "ts", 0},
	} {
		if _, problems := sqlfile.Parse("test", fmt.Sprintf(script, c.key, c.format, c.column), nil); len(problems) != c.problems {
			t.Errorf("%+v: got the problems %v", c, problems)
		}
	}
}

func TestQueriesThatCanKeepOutdatedRowsRequireASetting(t *testing.T) {
	const tables = `CREATE TABLE e (k INT, v INT, ts TIMESTAMP_LTZ(3)) WITH ('connector' = 'topic', 'topic' = 'e');
		CREATE TABLE u (k INT, v INT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'u');
		CREATE TABLE o (k INT, v BIGINT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'o');`
	for _, script := range []string{
		"SET 'table.exec.state.ttl' = '1 h'; INSERT INTO o SELECT k, SUM(v) FROM (SELECT k, v FROM u UNION ALL SELECT k, v FROM e) GROUP BY k",
		"CREATE TABLE c (k INT, v INT) WITH ('connector' = 'topic', 'topic' = 'c', 'format' = 'json', 'key' = 'k'); INSERT INTO o SELECT k, SUM(v) FROM c GROUP BY k",
		"INSERT INTO o SELECT k, v FROM e WHERE HOUR(ts) = HOUR(NOW())",
		`CREATE TABLE c (k INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'c');
			INSERT INTO o SELECT k, COUNT(*) FROM c GROUP BY k, SESSION(ts, INTERVAL '1' HOUR)`,
		`CREATE TABLE c (k INT, v BIGINT) WITH ('connector' = 'kafka', 'topic' = 'c', 'properties.bootstrap.servers' = 'kafka:9092',
			'format' = 'debezium-avro-confluent', 'debezium-avro-confluent.url' = 'http://registry'); INSERT INTO o SELECT k, SUM(v) FROM c GROUP BY k`,
	} {
		if _, problems := sqlfile.Parse("test", tables+script, nil); len(problems) != 1 || !strings.Contains(problems[0].Hint, "pipeline.allow-inexact") {
			t.Errorf("%s: got the problems %v", script, problems)
		}
		if s, problems := sqlfile.Parse("test", inexact+tables+script, nil); len(problems) > 0 || len(s.File.Warnings) != 1 {
			t.Errorf("%s with the setting: got the problems %v", script, problems)
		}
	}
}

func TestTheKeyOptionOfAPersistentTableIsForItsWriters(t *testing.T) {
	script := "SELECT * FROM c;\n" + sqlfile.PersistentHeading + "\nCREATE TABLE c (k INT) WITH ('connector' = 'topic', 'topic' = 'c', 'format' = 'json', 'key' = 'k')"
	if s, problems := sqlfile.Parse("test", script, nil); len(problems) > 0 || len(s.File.Warnings) > 0 {
		t.Errorf("got the problems %v", problems)
	}
}
