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

func TestEditsOfASchemaWithoutARegistry(t *testing.T) {
	const stale = "~view v"
	script := func(format, schema string) string {
		return `SET 'pipeline.name' = 'p'; CREATE TABLE a (x BIGINT, e STRING) WITH ('connector' = 'topic', 'topic' = 'a', 'format' = '` + format +
			`', 'schema' = '` + schema + `'); CREATE MATERIALIZED VIEW v AS SELECT e, SUM(x) AS n FROM a GROUP BY e;`
	}
	const x, y = `{"name":"x","type":"int"},`, `{"name":"y","type":"int"},`
	checkEdits(t, script("avro", `{"type":"record","name":"R","fields":[`+x+y+`{"name":"e","type":{"type":"enum","name":"E","symbols":["A","B"]}}]}`), []revision{
		{x + y, y + x, stale}, {`"A","B"`, `"B","A"`, stale}, {y, "", stale},
		{`"B"`, `"B","C"`, ""}, {`"int"`, `"long"`, ""}, {"}}]", `}},{"name":"z","type":"int"}]`, ""},
	})
	checkEdits(t, script("protobuf", `syntax = "proto3"; enum E { OLD = 0; } message M { int32 x = 1; E e = 2; int32 y = 3; }`), []revision{
		{"x = 1", "x = 4", stale}, {"OLD", "NEW", stale}, {"int32 x", "sint32 x", stale}, {"int32 x", "optional int32 x", stale},
		{"y = 3", "z = 4", ""}, {"int32", "int64", ""}, {"OLD = 0;", "OLD = 0; NEW = 1;", ""}, {"message M", "message N", ""},
	})
}
