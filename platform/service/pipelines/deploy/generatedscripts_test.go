package deploy

import (
	"math/rand/v2"
	"regexp"
)

// A generated script is a template in which <name> stands for a dimension. A dimension lists its meanings, and each meaning
// lists equivalent spellings. Any other meaning of a dimension changes the results that contain it.
type dimension [][]string

func spellings(texts ...string) dimension { return dimension{texts} }

func meanings(texts ...string) (d dimension) {
	for _, text := range texts {
		d = append(d, []string{text})
	}
	return d
}

const (
	plainColumns = "(<columns>) WITH ("
	keyedColumns = "(<columns>, PRIMARY KEY (id) NOT ENFORCED) WITH ("
	sinkColumns  = "(k INT, n BIGINT, PRIMARY KEY (k) NOT ENFORCED) WITH ("
	upsertKafka  = ", n BIGINT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'upsert-kafka', 'brokers' = '<host>:9092,host3:9092', 'topic' = '<destination>', 'value.format' = 'json', "
	avroRecord   = `{"type":"record","name":"R",<doc>"fields":[`
	avroID       = `{"name":"id","type":"int"}`
	avroY        = `{"name":"y","type":"int"}`
)

var dimensions = map[string]dimension{
	"script": spellings("<settings><input><view><sink>", "<settings><input><sink><view>"),
	"settings": spellings("", "SET 'parallelism.default' = '3';\n", "SET 'state.backend.type' = 'disk';\n",
		"CREATE TABLE unread (a INT) WITH ('connector' = 'topic', 'topic' = 'unread');\n"),

	// Both results read one SQL view.
	"input":      meanings("<flat input>", "<nested input>"),
	"flat input": spellings("CREATE TABLE <table> <source>);\nCREATE VIEW <shared> AS SELECT <selected> FROM <table> WHERE <filter>;\n"),
	"table":      spellings("t", "renamed"),
	"shared":     spellings("s", "common"),
	"key":        spellings("id", "g"),
	"alias":      spellings("v", "amount", "x"),
	"selected":   spellings("id AS <key>, <value> AS <alias>", "<value> AS <alias>, id AS <key>", "id AS <key>, <value> AS <alias>, id + 1 AS unread"),
	"value":      meanings("x", "x + y", "plain(x)", "awaiting(x)", "awaiting(y)", "awaiting(x) + awaiting(y)", "CASE WHEN y > 1 THEN awaiting(x) END"),
	"filter":     {{"TRUE"}, {"x > 0 AND y > 0", "y > 0 AND x > 0"}, {"x > 1 AND y > 0"}, {"awaiting(id) > 0 AND x > 0"}},
	"nested input": spellings("CREATE TABLE <table> (id INT, r ROW<a DOUBLE, b ARRAY<DOUBLE>, c DOUBLE>) WITH ('connector' = 'topic', 'topic' = 't');\n" +
		"CREATE VIEW <shared> AS SELECT id AS <key>, CHAR_LENGTH(JSON_STRING(<cast>)) AS <alias> FROM <table>;\n"),
	"cast":      meanings("r", "CAST(r AS ROW<c DOUBLE, b ARRAY<DOUBLE>, a DOUBLE>)", "CAST(r AS ROW<a INT, b ARRAY<DOUBLE>, c DOUBLE>)", "CAST(r AS ROW<a DOUBLE, b ARRAY<INT>, c DOUBLE>)"),
	"columns":   spellings("id INT, x INT, y INT", "y INT, x INT, id INT", "id INT, x INT, y INT, note STRING"),
	"view":      spellings("CREATE MATERIALIZED VIEW <view name> AS <view query>;\n"),
	"view name": spellings("a", "b"),
	"total":     spellings("total", "n"),
	"view query": {
		{"SELECT <alias>, COUNT(*) AS <total> FROM <shared> GROUP BY <alias>", "SELECT COUNT(*) AS <total>, r.<alias> FROM <shared> AS r GROUP BY r.<alias>"},
		{"SELECT <key>, MAX(<alias>) AS <total> FROM <shared> GROUP BY <key>", "WITH c AS (SELECT * FROM <shared>) SELECT <key>, MAX(<alias>) AS <total> FROM c GROUP BY <key>"},
		{"SELECT <key>, <alias> AS <total> FROM <shared>", "SELECT <alias> AS <total>, <key> FROM <shared>"},
	},
	"sink":       spellings("CREATE TABLE <sink name> <target>);\nINSERT INTO <sink name> <sink query>;\n"),
	"sink name":  spellings("o", "target"),
	"sink query": {{"SELECT <key>, SUM(<alias>) FROM <shared> GROUP BY <key>"}, {"SELECT <key>, <alias> FROM <shared>", "SELECT r.<key> AS k, r.<alias> AS n FROM <shared> AS r"}},

	"source": meanings(
		plainColumns+"'connector' = 'topic', 'topic' = '<origin>', <format><start>",
		keyedColumns+"'connector' = 'topic', 'topic' = 'keyed_<origin>', <format>",
		plainColumns+"'connector' = 'kafka', 'brokers' = '<host>:9092', 'topic' = '<origin>', <kafka format><start>",
		plainColumns+"'connector' = 'file', 'path' = '/data/<origin>/', 'format' = 'json'<watch>",
		keyedColumns+"'connector' = 'postgres-cdc', 'username' = 'u', 'url' = 'postgres://<host>/<source database>', <captured>",
	),
	"origin":          meanings("a", "b"),
	"host":            spellings("host1", "host2"),
	"start":           {{"", ", 'start' = 'earliest'"}, {", 'start' = 'latest'"}},
	"watch":           {{""}, {", 'watch' = '1 s'", ", 'watch' = '5 s'"}, {", 'watch' = '1 s', 'ordered_names' = 'true'"}},
	"source database": meanings("shop", "archive"),
	"captured": {
		{"'table' = '<origin>'", "'table' = 'public.<origin>'", "'table' = '<origin>', 'schema_name' = 'public'"},
		{"'table' = 'eu.<origin>'", "'table' = '<origin>', 'schema_name' = 'eu'"},
		{"'table' = '<origin>', 'schema_name' = 'us'"},
	},
	"format": meanings("'format' = 'json'<bad values>", "'format' = 'avro', 'schema' = '"+avroRecord+"<layout>]}'",
		`'format' = 'protobuf', 'schema' = 'syntax = "proto3"; message <message> { int32 id = 1; <numbers> }'`),
	"kafka format": meanings("<format>", "'format' = 'avro-confluent', 'registry' = 'http://<host>', 'schema' = '"+avroRecord+avroID+
		`,{"name":"x","type":"int"<default><aliases>},{"name":"y","type":"int"<default><aliases>}]}'`),
	"bad values": {{"", ", 'ignore_bad_values' = 'false'"}, {", 'ignore_bad_values' = 'true'"}},
	"doc":        spellings("", `"doc":"A record",`),
	"layout":     meanings(avroID+`,{"name":"x","type":"int"},`+avroY, avroID+","+avroY+`,{"name":"x","type":"int"}`, avroY+`,{"name":"x","type":"int"},`+avroID),
	"default":    meanings("", `,"default":0`, `,"default":5`),
	"aliases":    {{""}, {`,"aliases":["p","q"]`, `,"aliases":["q","p"]`}},
	"message":    spellings("M", "N"),
	"numbers":    {{"int32 x = 2; int32 y = 3;", "int32 y = 3; int32 x = 2;"}, {"int32 x = 3; int32 y = 2;"}, {"sint32 x = 2; sint32 y = 3;"}},

	"target": meanings(
		"(k <key type>"+upsertKafka+"<key format>",
		"(k <exact key type>"+upsertKafka+"'key.format' = 'avro-confluent', 'key.avro-confluent.url' = 'http://<host>'",
		"(k <key type>, n BIGINT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = '<destination>', 'format' = '<sink format>'",
		sinkColumns+"'connector' = 'postgres', 'username' = 'u', 'url' = '<url>/<destination database>', 'table' = '<destination table>'",
		sinkColumns+"'connector' = 'sqlite', <destination file>",
		sinkColumns+"'connector' = 'iceberg', <destination lake>",
	),
	"key type":             meanings("INT", "DECIMAL(12, 2)"),
	"exact key type":       meanings("INT", "BIGINT"),
	"key format":           meanings("'key.format' = 'raw'", "'key.format' = 'json'", "'key.format' = 'avro'"),
	"sink format":          meanings("json", "csv", "avro"),
	"url":                  spellings("postgres://localhost", "jdbc:postgresql://127.0.0.1"),
	"destination":          meanings("o", "p"),
	"destination database": meanings("shop", "archive"),
	"destination table":    {{"o", "public.o"}, {"public.p"}, {"eu.p"}, {"us.p"}},
	"destination file":     {{"'path' = '/data/o.db', 'table' = 'o'", "'path' = '/data/./o.db', 'table' = 'O'"}, {"'path' = '/data/o.db', 'table' = 'p'"}},
	"destination lake": {
		{"'path' = '/data/o'", "'path' = '/data/o/'"},
		{"'catalog' = 'http://host1', 'table' = 'n.o'", "'catalog' = 'http://host1', 'table' = 'n.o', 'path' = '/data/new'"},
	},
}

// choice selects a meaning and a spelling of a dimension.
type choice struct{ meaning, spelling int }

// generatedScript contains the choices that have been drawn.
type generatedScript map[string]choice

var placeholder = regexp.MustCompile(`<[a-z ]+>`)

// expand returns the text of a dimension and the names of the dimensions in it. It draws any choice that is missing.
func (s generatedScript) expand(random *rand.Rand, name string) (text string, used []string) {
	c, ok := s[name]
	if !ok {
		c.meaning = random.IntN(len(dimensions[name]))
		c.spelling = random.IntN(len(dimensions[name][c.meaning]))
		s[name] = c
	}
	used = []string{name}
	text = placeholder.ReplaceAllStringFunc(dimensions[name][c.meaning][c.spelling], func(found string) string {
		part, names := s.expand(random, found[1:len(found)-1])
		used = append(used, names...)
		return part
	})
	return text, used
}

// edit changes the choice of one dimension in use, and reports whether its meaning has changed.
func (s generatedScript) edit(random *rand.Rand) (name string, isChange bool) {
	_, used := s.expand(random, "script")
	for {
		name = used[random.IntN(len(used))]
		if name == "input" { // it would replace all other dimensions of the source
			continue
		}
		was := s[name]
		now := choice{meaning: was.meaning}
		if random.IntN(2) == 0 {
			now.meaning = random.IntN(len(dimensions[name]))
		}
		if now.spelling = random.IntN(len(dimensions[name][now.meaning])); now != was {
			s[name] = now
			return name, now.meaning != was.meaning
		}
	}
}
