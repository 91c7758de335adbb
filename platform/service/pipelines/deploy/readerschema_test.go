package deploy

import "testing"

func TestEditsOfAnAvroReaderSchema(t *testing.T) {
	const stale = "~view v"
	checkEdits(t, `SET 'pipeline.name' = 'p';
CREATE TABLE a (x INT, r ROW<y INT>, e STRING) WITH ('connector' = 'kafka', 'brokers' = 'b:9092', 'topic' = 'a', 'format' = 'avro-confluent',
  'registry' = 'http://registry', 'schema' = '{"type":"record","name":"R","fields":[{"name":"x","type":"int","default":5},
  {"name":"r","type":["null",{"type":"record","name":"N","fields":[{"name":"y","type":"int","default":6}]}]},
  {"name":"e","type":{"type":"enum","name":"E","symbols":["A","B"],"default":"A"}},{"name":"unused","type":"int","default":7}]}');
CREATE MATERIALIZED VIEW v AS SELECT x, e, SUM(r.y) AS n FROM a GROUP BY x, e;`, []revision{
		{":5", ":1", stale},
		{`,"default":5`, "", stale},
		{":5", `:5,"aliases":["old"]`, stale},
		{":6", ":1", stale},
		{`"B"]`, `"B","C"]`, stale},
		{":7", ":1", ""},
		{":5", `:5,"doc":"x"`, ""},
		{":7}", `:7},{"name":"added","type":"int","default":8}`, ""},
	})
}
