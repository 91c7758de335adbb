package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
)

func TestASchemaIsMirroredToKafkaIcebergAndTopics(t *testing.T) {
	testseed.SkipUnlessFull(t)
	c, broker, lake, name := newCDCCopy(t), kafkatest.Shared(t).Address, t.TempDir(), fmt.Sprint("shop", time.Now().UnixNano())
	defer c.close()
	exec := func(sql string) { c.db.Exec(t, strings.ReplaceAll(sql, "@", name)) }
	exec(`CREATE SCHEMA @; CREATE TABLE @.a (id int PRIMARY KEY, v int); INSERT INTO @.a SELECT i, 1 FROM generate_series(1, 3000) i;
		CREATE TABLE @.bag (v int); ALTER TABLE @.bag REPLICA IDENTITY FULL; INSERT INTO @.bag VALUES (1), (1), (2)`)
	c.script = "SET 'state.backend' = 'rocksdb';" + c.script
	for i, options := range []string{"'kafka', 'brokers' = '" + broker + "'", "'iceberg', 'commit_interval' = '0s', 'path' = '" + lake + "'", "'topic'"} {
		c.script += fmt.Sprintf("CREATE CATALOG c%d WITH ('type' = %s); CREATE DATABASE c%[1]d.%[3]s AS DATABASE db.%[3]s INCLUDING ALL TABLES;", i, options, name)
	}
	sources := []string{
		"'iceberg', 'path' = '" + lake + "/" + name + "/%s'",
		"'kafka', 'bounded' = 'true', 'brokers' = '" + broker + "', 'topic' = '" + name + ".%s'",
		"'topic', 'bounded' = 'true', 'topic' = '" + name + "-%s'",
	}
	expect := func(table, columns, value, want string) {
		t.Helper()
		for _, source := range sources {
			query := fmt.Sprintf("CREATE TEMPORARY TABLE t (%s PRIMARY KEY NOT ENFORCED) WITH ('connector' = "+source+"); SELECT %s FROM t", columns, table, value)
			c.awaitCSV(t, query, want)
		}
	}
	c.applyScript()
	expect("a", "v INT, id INT", "SUM(v)", "3000")
	exec(`DELETE FROM @.a WHERE id = 1; ALTER TABLE @.a RENAME v TO w; ALTER TABLE @.a ALTER w TYPE bigint; UPDATE @.a SET w = 10000000000 WHERE id = 2`)
	exec(`UPDATE @.bag SET v = 10 WHERE ctid = '(0,1)'`)
	expect("a", "w BIGINT, id INT", "SUM(w)", "10000002998")
	expect("bag", "v INT, _weir_row_id STRING", "SUM(v)", "13")

	c.process.Kill()
	c.dropSlots()
	exec(`DELETE FROM @.a WHERE id > 5; DELETE FROM @.bag WHERE v = 2; CREATE TABLE @.b (id int PRIMARY KEY, d date); INSERT INTO @.b VALUES (1, 'infinity')`)
	c.startAfterKill()
	c.state(t, "copy", "failed")
	c.expectOutput("requested", "resync", "--no-wait")
	expect("a", "w BIGINT, id INT", "SUM(w)", "10000000003")
	expect("bag", "v INT, _weir_row_id STRING", "SUM(v)", "11")
	sources = sources[1:] // an Iceberg date cannot be infinite
	expect("b", "d STRING, id INT", "MAX(d)", "infinity")
}
