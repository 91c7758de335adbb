package deploy

import (
	"strings"
	"testing"
)

func TestEditsOfTheKeyEncoding(t *testing.T) {
	const text = `SET 'pipeline.name' = 'p';
CREATE TABLE a (id INT, v INT) WITH ('connector' = 'topic', 'topic' = 'a', 'format' = 'json');
CREATE TABLE o (k INT, v INT, PRIMARY KEY (k) NOT ENFORCED)
  WITH ('connector' = 'upsert-kafka', 'brokers' = 'b:9092', 'topic' = 'o', 'value.format' = 'json', 'key.format' = 'raw');
INSERT INTO o SELECT id, v FROM a;`
	const avro, stale = "'avro-confluent', 'key.avro-confluent.url' = 'http://registry'", "~sink o"
	checkEdits(t, text, []revision{{"k INT", "k BIGINT", ""}, {"'raw'", "'avro'", stale}, {"'raw'", avro, stale}})
	checkEdits(t, strings.Replace(text, "'raw'", avro, 1), []revision{{"k INT", "k BIGINT", stale}, {"v INT, P", "v BIGINT, P", ""}})
	checkEdits(t, strings.Replace(text, "k INT", "k DECIMAL(12, 0)", 1), []revision{{"12, 0", "14, 2", stale}})

	const explicit = avro + `, 'key_schema' = '{"type":"record","name":"K","fields":[{"name":"k","type":"int"}]}'`
	checkEdits(t, strings.Replace(text, "'raw'", explicit, 1), []revision{{`"K",`, `"K","doc":"key",`, stale}, {`"K",`, `"K", `, ""}})
	checkEdits(t, strings.Replace(text, "'raw'", avro+", 'auto_register' = 'false'", 1), []revision{{avro, explicit, ""}})
}
