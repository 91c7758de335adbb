package boundaries

import (
	"slices"
	"strings"
	"testing"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

var boundaries = []boundary{
	{"read json", quick, single | narrowed, decode(jsonCodec)},
	{"write json", quick, single, encode(jsonCodec)},
	{"read json-confluent", quick, single, decode(framedJSONCodec)},
	{"write json-confluent", quick, single, encodeFramedJSON},
	{"read csv", quick, single | narrowed, decode(csvCodec)},
	{"write csv", quick, single, encode(csvCodec)},
	{"read raw", quick, single | narrowed, decodeRaw},
	{"write raw", quick, single, encodeRaw},
	{"read debezium-json", quick, single | narrowed, decode(debeziumCodec)},
	{"write debezium-json", quick, single, encode(debeziumCodec)},
	{"read changelog-json", quick, single, decode(envelopeCodec("changelog-json", `{"data":%s,"op":"+I"}`))},
	{"write changelog-json", quick, single, encode(envelopeCodec("changelog-json", `{"data":%s,"op":"+I"}`))},
	{"read maxwell-json", quick, single, decode(envelopeCodec("maxwell-json", `{"type":"insert","data":%s}`, `{"data":%s,"old":{},"type":"update"}`))},
	{"read canal-json", quick, single, decode(envelopeCodec("canal-json", `{"type":"INSERT","data":[%s]}`, `{"data":[ %s ],"type":"INIT"}`))},
	{"read avro", quick, single | narrowed, decode(avroCodec("avro"))},
	{"write avro", quick, single | narrowed, encode(avroCodec("avro"))},
	{"write avro/derived", quick, single, encode(derivedAvroCodec)},
	{"read avro-confluent", quick, single, decode(avroCodec("avro-confluent"))},
	{"write avro-confluent", quick, single, encode(avroCodec("avro-confluent"))},
	{"read debezium-avro-confluent", quick, single, decode(avroCodec("debezium-avro-confluent"))},
	{"read protobuf", quick, single | narrowed, decode(protobufCodec("protobuf"))},
	{"write protobuf", quick, single | narrowed, encode(protobufCodec("protobuf"))},
	{"read protobuf-confluent", quick, single, decode(protobufCodec("protobuf-confluent"))},
	{"write protobuf-confluent", quick, single, encode(protobufCodec("protobuf-confluent"))},

	{"read file/json", quick, single, readJSONFile},
	{"write file/json", quick, wide, produce(textFiles, jsonCodec)},
	{"read file/csv", quick, single, readCSVFile},
	{"write file/csv", quick, wide, produce(textFiles, csvCodec)},
	{"read file/avro", quick, wide, readAvroFile},
	{"write file/avro", quick, wide, writeAvroFile},
	{"read file/parquet", full, single | narrowed, readParquet},
	{"write file/parquet", full, single, writeParquet},
	{"key file/json", nightly, keys, throughPartitions},
	{"read iceberg", full, wide | narrowed, readIceberg},
	{"write iceberg", full, wide, writeIceberg},
	{"write iceberg/partitioned", full, keys, writePartitionedIceberg},

	{"read topic/avro", quick, wide, consume(weirTopic, avroCodec("avro"))},
	{"write topic/json", quick, wide, produce(weirTopic, jsonCodec)},
	{"write topic/frames", quick, wide, throughFrames},
	{"key topic", quick, keys, recordKeys(weirTopic, "raw", "json")},
	{"key topic/frames", quick, keys, recordKeys(framedTopic, "raw")},
	{"read nats/avro", full, wide, consume(natsStream, avroCodec("avro"))},
	{"write nats/avro", full, wide, produce(natsStream, avroCodec("avro"))},
	{"read nats-kv/avro", full, wide, scan(natsBucketStore)},
	{"write nats-kv/avro", full, wide, produce(natsBucketValues, avroCodec("avro"))},
	{"lookup nats-kv/avro", full, wide, lookUp(natsBucketStore)},
	{"read mqtt/avro", full, wide, consume(mqttTopic, avroCodec("avro"))},
	{"write mqtt/avro", full, wide, produce(mqttTopic, avroCodec("avro"))},
	{"read http/json", quick, wide, consume(httpServer, jsonCodec)},
	{"write http/json", quick, wide, produce(httpServer, jsonCodec)},
	{"write print/json", quick, wide, produce(standardOutput, jsonCodec)},
	{"read kinesis/avro", nightly, wide, consume(kinesisStream, avroCodec("avro"))},
	{"write kinesis/avro", nightly, wide, produce(kinesisStream, avroCodec("avro"))},
	{"read kafka/avro", nightly, wide, consume(kafkaTopic, avroCodec("avro"))},
	{"write kafka/avro", nightly, wide, produce(kafkaTopic, avroCodec("avro"))},
	{"key kafka", nightly, keys, recordKeys(kafkaTopic, "raw", "json", "avro")},
	{"read rabbitmq/avro", nightly, wide, consume(rabbitQueue, avroCodec("avro"))},
	{"write rabbitmq/avro", nightly, wide, produce(rabbitQueue, avroCodec("avro"))},

	{"read view/query", nightly, wide, throughView(queryView)},
	{"read view/subscription", nightly, wide, throughView(subscribeToView)},
	{"read view/connector", nightly, wide, throughView(followView)},
	{"key view", nightly, keys, lookUpInView},

	{"read sqlite", quick, wide | narrowed, scan(sqliteTable)},
	{"write sqlite", quick, wide, insert(sqliteTable)},
	{"lookup sqlite", quick, wide, lookUp(sqliteTable)},
	{"key sqlite", full, keys, upsert(sqliteTable)},
	{"read postgres", full, wide | narrowed, scan(postgresTable)},
	{"read postgres/exact", full, narrowed, scan(withExactFloats(postgresTable))},
	{"write postgres", full, wide | narrowed, insert(postgresTable)},
	{"write postgres/inferred", nightly, narrowed, insertWithSQL(postgresTable)},
	{"lookup postgres", full, wide, lookUp(postgresTable)},
	{"key postgres", full, keys, upsert(postgresTable)},
	{"read postgres-cdc", full, wide, capture(postgresTable)},
	{"read mysql", full, wide | narrowed, scan(mysqlTable)},
	{"read mysql/exact", full, narrowed, scan(withExactFloats(mysqlTable))},
	{"write mysql", full, wide | narrowed, insert(mysqlTable)},
	{"write mysql/inferred", nightly, narrowed, insertWithSQL(mysqlTable)},
	{"lookup mysql", full, wide, lookUp(mysqlTable)},
	{"key mysql", full, keys, upsert(mysqlTable)},
	{"read mysql-cdc", full, wide, capture(mysqlTable)},
	{"read redis", full, wide | narrowed, scan(redisStream)},
	{"write redis", full, wide, insert(redisStream)},
	{"lookup redis", full, wide, lookUp(redisHashes)},
	{"key redis", full, keys, upsert(redisHashes)},
	{"read elasticsearch", nightly, wide | narrowed, scan(elasticIndex)},
	{"write elasticsearch", nightly, wide, insert(elasticIndex)},
	{"lookup elasticsearch", nightly, wide, lookUp(elasticIndex)},
	{"key elasticsearch", nightly, keys, upsert(elasticIndex)},
}

const (
	generated = "it generates its values"
	readOnly  = "the format is read-only"
)

// notTested lists the registry entries that have no boundary, with the reasons.
var notTested = map[string]string{
	"read datagen": generated, "read faker": generated, "lookup faker": generated, "read nexmark": generated,
	"write debezium-avro-confluent": readOnly, "write maxwell-json": readOnly, "write canal-json": readOnly,
	"write blackhole": "it discards its rows",

	"read postgres-mirror":  mirrorEvents,
	"read mysql-mirror":     mirrorEvents,
	"write postgres-mirror": mirrorEvents,
	"write mysql-mirror":    mirrorEvents,
	"write kafka-mirror":    mirrorEvents,
	"write iceberg-mirror":  mirrorEvents,
	"write topic-mirror":    mirrorEvents,
	"read history":          "it passes on the batches of a file source and a topic source",
}

func TestEveryFormatAndConnectorHasABoundary(t *testing.T) {
	var entries []string
	for _, name := range formats.Names() {
		entries = append(entries, "read "+name, "write "+name)
	}
	for _, c := range connectors.Table() {
		for direction, supported := range map[string]bool{"read ": c.Source != nil, "write ": c.Sink != nil, "lookup ": c.Lookup != nil} {
			if supported {
				entries = append(entries, direction+c.Name)
			}
		}
	}
	fileFormat, _ := must(connectors.SourceSpec(connectors.File)).Field("format")
	for _, choice := range fileFormat.Choices {
		if formats.IsTable(choice.Name) {
			entries = append(entries, "read file/"+choice.Name, "write file/"+choice.Name)
		}
	}
	for _, entry := range entries {
		tested := slices.ContainsFunc(boundaries, func(b boundary) bool { return strings.HasPrefix(b.name+"/", entry+"/") })
		if tested == (notTested[entry] != "") {
			t.Errorf("%q must be either in boundaries or in notTested", entry)
		}
	}
}

const mirrorEvents = "its rows are the events of a mirror, whose values the mirror tests compare"
