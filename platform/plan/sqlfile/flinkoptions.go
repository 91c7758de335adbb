package sqlfile

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// ignoredOptions lists options of Flink that affect only performance or deployment, by prefix, with the reason why they
// have no effect.
type ignoredOptions []struct{ prefix, reason string }

// warning returns the warning for an option, or an empty string if the option is not in the list.
func (list ignoredOptions) warning(key string) string {
	for _, o := range list {
		if strings.HasPrefix(key, o.prefix) {
			return "'" + key + "' has no effect: " + o.reason
		}
	}
	return ""
}

// ignoredSettings apply to SET.
var ignoredSettings = ignoredOptions{
	{"table.exec.mini-batch.", "rows are always processed in batches"},
	{"table.exec.async-lookup.", "lookups always run concurrently"},
	{"table.optimizer.", "the optimizer has no options"},
	{"table.exec.resource.", "use parallelism.default instead"},
	{"sql-client.", "use weir sql -o table, json or csv instead"},
	{"pipeline.object-reuse", "rows are never copied between operators"},
	{"pipeline.operator-chaining", "operators are always chained where possible"},
	{"taskmanager.", "workers are configured with the flags of weir server"},
	{"jobmanager.", "controllers are configured with the flags of weir server"},
	{"state.checkpoints.", "the server stores checkpoints in --data-dir or --blob"},
	{"state.savepoints.", "the server stores savepoints; use weir savepoint create NAME"},
	{"state.backend.incremental", "checkpoints are always incremental"},
	{"state.backend.rocksdb.", "use weir server --state-memory to tune state on disk"},
	{"restart-strategy", "pipelines restart automatically"},
	{"execution.attached", "weir pipeline apply never waits for the job to finish"},
	{"execution.checkpointing.mode", "checkpoints are always exactly-once"},
	{"execution.checkpointing.max-concurrent-checkpoints", "one checkpoint runs at a time"},
	{"execution.checkpointing.tolerable-failed-checkpoints", "a failed checkpoint restarts the job"},
	{"execution.checkpointing.externalized-checkpoint-retention", "checkpoints are retained until the pipeline is deleted"},
	{"execution.checkpointing.dir", "the server stores checkpoints in --data-dir or --blob"},
	{"execution.checkpointing.incremental", "checkpoints are always incremental"},
	{"table.exec.sink.upsert-materialize", "upserts are materialized whenever the sink's key requires it"},
	{"table.dynamic-table-options.enabled", "OPTIONS hints are always enabled"},
	{"table.dml-sync", "weir run always waits for the job, and weir pipeline apply never does"},
	{"execution.checkpointing.unaligned", "checkpoints are always aligned"},
	{"table.exec.async-", "asynchronous calls are tuned automatically"},
	{"table.exec.sort.async-merge", "sorts spill to disk automatically"},
	{"table.exec.sort.max-num-file-handles", "sorts spill to disk automatically"},
	{"table.exec.spill-compression.", "sorts spill to disk automatically"},
	{"table.exec.window-agg.", "window buffers are sized automatically"},
	{"table.exec.local-hash-agg.", "the optimizer has no options"},
	{"table.exec.disabled-operators", "the optimizer has no options"},
	{"table.exec.operator-fusion", "operators are always chained where possible"},
	{"table.exec.emit.early-fire.delay", "early results are emitted for every batch of rows"},
	{"table.exec.emit.late-fire.delay", "late results are emitted for every batch of rows"},
	{"table.exec.rank.", "top-N queries need no cache"},
	{"table.exec.deduplicate.", "rows are always processed in batches"},
	{"table.exec.delta-join.", "the optimizer has no options"},
	{"table.exec.interval-join.", "interval joins delete rows as the watermark passes them"},
	{"table.exec.unbounded-over.", "the optimizer has no options"},
	{"table.exec.sink.keyed-shuffle", "rows are always partitioned by the key of their sink"},
	{"table.exec.simplify-operator-name", "operators are named automatically"},
	{"table.exec.uid.", "operators are named automatically"},
	{"table.generated-code.", "no code is generated"},
	{"table.display.", "use weir sql -o table, json or csv instead"},
	{"table.plan.", "the plan is stored with the pipeline"},
	{"table.rtas-ctas.", "a table definition stores no data"},
	{"table.resources.", "user-defined functions are Wasm modules"},
	{"pipeline.jars", "connectors are built in"},
	{"pipeline.classpaths", "connectors are built in"},
	{"pipeline.auto-watermark-interval", "the watermark is updated after every batch"},
	{"pipeline.time-characteristic", "each table declares its own time attribute"},
	{"pipeline.max-parallelism", "every pipeline can be rescaled"},
	{"execution.buffer-timeout", "batches are sent as soon as a task is idle"},
	{"execution.target", "weir pipeline apply deploys to the current server"},
	{"execution.batch", "batch jobs are scheduled automatically"},
	{"execution.checkpointing.aligned-checkpoint-timeout", "checkpoints are always aligned"},
	{"execution.checkpointing.storage", "the server stores checkpoints in --data-dir or --blob"},
	{"execution.checkpointing.savepoint-dir", "the server stores savepoints; use weir savepoint create NAME"},
	{"state.checkpoint-storage", "the server stores checkpoints in --data-dir or --blob"},
	{"state.backend.forst.", "use weir server --state-memory to tune state on disk"},
	{"state.backend.local-recovery", "state is restored lazily"},
	{"state.changelog.", "checkpoints are always incremental"},
	{"metrics.", "the server exports metrics at /metrics"},
	{"yarn.", "workers are configured with the flags of weir server"},
	{"kubernetes.", "workers are configured with the flags of weir server"},
}

// fixedSettings are the settings that change results, with the only value that Weir implements.
var fixedSettings = map[string]string{
	"table.sql-dialect": "default", "table.exec.legacy-cast-behaviour": "disabled", //nolint:misspell // Flink's spelling
	"table.exec.sink.type-length-enforcer": "ignore", "table.exec.sink.nested-constraint-enforcer": "ignore",
	"table.exec.source.cdc-events-duplicate": "false", "table.exec.sort.default-limit": "-1",
	"table.builtin-catalog-name": "default_catalog", "table.builtin-database-name": syntax.DefaultDatabase,
}

// renamedSettings are the names that settings had in earlier versions of Flink.
var renamedSettings = map[string]string{
	"state.backend": "state.backend.type", "execution.type": "execution.runtime-mode",
	"state.checkpoints.num-retained": "execution.checkpointing.num-retained",
}

// ignoredTableOptions apply to tables whose connector does not have an option of that name.
var ignoredTableOptions = ignoredOptions{
	{"sink.buffer-flush.", "rows are written in batches at each checkpoint"},
	{"sink.bulk-flush.", "rows are written in batches at each checkpoint"},
	{"sink.batch.", "rows are written in batches at each checkpoint"},
	{"sink.flush-on-checkpoint", "rows are written in batches at each checkpoint"},
	{"sink.max-retries", "failed requests are retried automatically"},
	{"lookup.max-retries", "failed requests are retried automatically"},
	{"connection.max-retry-timeout", "failed requests are retried automatically"},
	{"lookup.async", "lookups always run concurrently"},
	{"lookup.partial-cache.cache-missing-key", "lookups without a match are never cached"},
	{"scan.fetch-size", "rows are fetched in batches"},
	{"scan.auto-commit", "a scan reads one snapshot"},
	{"scan.snapshot.fetch.size", "rows are fetched in batches"},
	{"scan.incremental.snapshot.", "the initial snapshot is configured automatically"},
	{"scan.parallelism", "a source runs with the parallelism of its pipeline"},
	{"driver", "the drivers are built in"},
	{"decoding.plugin.name", "changes are always decoded with pgoutput"},
	{"source.report-statistics", "no statistics are required"},
	{"sink.shuffle-by-partition.", "each task writes its own files"},
	{"sink.rolling-policy.check-interval", "files are rolled at checkpoints"},
	{"sink.rolling-policy.inactivity-interval", "files are rolled by size and age"},
	{"auto-compaction", "files are rolled by size and age"},
	{"compaction.", "files are rolled by size and age"},
	{"sink.partition-commit.trigger", "a partition is committed when it receives no more rows"},
	{"sink.partition-commit.watermark-time-zone", "a partition is committed when it receives no more rows"},
	{"partition.time-extractor.", "a partition is committed when it receives no more rows"},
	{"json.decode.json-parser.", "the JSON parser is not configurable"},
	{"key.json.ignore-parse-errors", "a record with an invalid key becomes a dead letter"},
	{"properties.acks", "the Kafka client is tuned automatically"},
	{"properties.batch.size", "the Kafka client is tuned automatically"},
	{"properties.linger.ms", "the Kafka client is tuned automatically"},
	{"properties.buffer.memory", "the Kafka client is tuned automatically"},
	{"properties.client.id", "the Kafka client is tuned automatically"},
	{"properties.enable.auto.commit", "the Kafka client is tuned automatically"},
	{"properties.auto.commit.interval.ms", "the Kafka client is tuned automatically"},
	{"properties.enable.idempotence", "the Kafka client is tuned automatically"},
	{"properties.fetch.", "the Kafka client is tuned automatically"},
	{"properties.max.poll.", "the Kafka client is tuned automatically"},
	{"properties.max.partition.fetch.bytes", "the Kafka client is tuned automatically"},
	{"properties.max.in.flight.", "the Kafka client is tuned automatically"},
	{"properties.max.block.ms", "the Kafka client is tuned automatically"},
	{"properties.max.request.size", "the Kafka client is tuned automatically"},
	{"properties.retries", "the Kafka client is tuned automatically"},
	{"properties.retry.backoff.", "the Kafka client is tuned automatically"},
	{"properties.reconnect.backoff.", "the Kafka client is tuned automatically"},
	{"properties.request.timeout.ms", "the Kafka client is tuned automatically"},
	{"properties.delivery.timeout.ms", "the Kafka client is tuned automatically"},
	{"properties.session.timeout.ms", "the Kafka client is tuned automatically"},
	{"properties.heartbeat.interval.ms", "the Kafka client is tuned automatically"},
	{"properties.connections.max.idle.ms", "the Kafka client is tuned automatically"},
	{"properties.metadata.max.age.ms", "the Kafka client is tuned automatically"},
	{"properties.receive.buffer.bytes", "the Kafka client is tuned automatically"},
	{"properties.send.buffer.bytes", "the Kafka client is tuned automatically"},
}

// renamed are the table options that Flink has under other names.
var renamed = map[string]string{
	"key.fields": "key", "value.format": "format", "csv.field-delimiter": "delimiter", "csv.null-literal": "null",
	"json.ignore-parse-errors": "ignore_bad_values", "csv.ignore-parse-errors": "ignore_bad_values",
	"sink.rolling-policy.file-size": "roll_bytes", "sink.rolling-policy.rollover-interval": "roll_interval",
}

// upsertOption is the option with which Flink enables upserts into an Iceberg table.
const upsertOption = "write.upsert.enabled"

// fixedTableOptions are Flink's table options with the values that describe what Weir does anyway. An option of a format
// can also have the prefix key. or value.
var fixedTableOptions = map[string][]string{
	"json.timestamp-format.standard": {"ISO-8601", "SQL"}, "json.fail-on-missing-field": {"false"},
	"json.encode.decimal-as-plain-number": {"true"}, "json.encode.ignore-null-fields": {"false"},
	"csv.allow-comments": {"false"}, "csv.quote-character": {`"`}, "csv.disable-quote-character": {"false"},
	"csv.write-bigdecimal-in-scientific-notation": {"false"}, "raw.charset": {"UTF-8"},
	"debezium-json.schema-include": {"true", "false"}, "debezium-json.ignore-parse-errors": {"true", "false"},
	"debezium-json.timestamp-format.standard": {"ISO-8601", "SQL"}, "canal-json.timestamp-format.standard": {"ISO-8601", "SQL"},
	"canal-json.ignore-parse-errors": {"true", "false"}, "maxwell-json.ignore-parse-errors": {"true", "false"},
	"maxwell-json.timestamp-format.standard": {"ISO-8601", "SQL"},
	"avro.encoding":                          {"binary"}, "avro.timestamp_mapping.legacy": {"true", "false"}, "avro-confluent.timestamp_mapping.legacy": {"true", "false"},
	"avro-confluent.basic-auth.credentials-source": {"USER_INFO"}, "avro-confluent.bearer-auth.credentials-source": {"STATIC_TOKEN"},
	"value.fields-include": {"ALL"}, "sink.partitioner": {"default"}, "lookup.cache": {"PARTIAL"},
	"format-version": {"2"}, upsertOption: {"true"}, "write.format.default": {"parquet"},
}

// hasOption reports whether the table's connector has an option for reading or for writing.
func (t *table) hasOption(name string) bool {
	c := t.connector
	return c.Source != nil && c.Source.Spec.Has(name) || c.Sink != nil && c.Sink.Spec.Has(name)
}

// keyOnly returns the columns that are in the key of a Kafka record, but not in its value.
func (t *table) keyOnly() []string {
	if t.with[valueFields] != "EXCEPT_KEY" {
		return nil
	}
	return t.recordKey()
}

const valueFields = "value.fields-include"

func (t *table) recordKey() []string {
	if len(t.Key) > 0 || t.with["key"] == "" {
		return t.Key
	}
	return strings.Split(t.with["key"], ";")
}

// checkRecordKey rejects a key option that the primary key would override.
func (t *table) checkRecordKey() error {
	option := strings.Split(strings.ReplaceAll(t.with["key"], " ", ""), ";")
	if len(t.Key) == 0 || t.with["key"] == "" || slices.Equal(slices.Sorted(slices.Values(option)), slices.Sorted(slices.Values(t.Key))) {
		return nil
	}
	return fmt.Errorf("the record key (%s) of table %s differs from its primary key (%s); remove one of them", strings.Join(option, ", "), t.Name, strings.Join(t.Key, ", "))
}

// checkKeyOption rejects the key option of a table without a primary key that can only be read. It sets the record key of a sink,
// and makes a source an upsert stream only in pipeline files.
func (r *reader) checkKeyOption(t *table) {
	if t.definition == nil || len(t.Key)+len(t.keyOnly()) > 0 || slices.ContainsFunc(r.outputs, func(o output) bool { return o.into == t }) {
		return
	}
	persistent := strings.Index(r.source.Text, PersistentHeading) // other scripts can write the tables that follow
	for _, o := range t.definition.Options {
		if o.Key == "key" && (persistent < 0 || o.From < persistent) {
			r.rejectInexact(o, "the key option does not apply when table "+t.Name+" is read, so every record would be a separate row",
				"to read upserts, declare PRIMARY KEY (…) NOT ENFORCED instead; otherwise remove the option")
		}
	}
}

// PersistentHeading introduces the definitions of the persistent objects that are appended to a script.
const PersistentHeading = "-- Definitions of the persistent tables and views that this script uses:"

// startOptions are the options of a Kafka table with the startup modes that they require.
var startOptions = map[string]string{
	"scan.startup.timestamp-millis": "timestamp", "start_millis": "timestamp", "scan.startup.specific-offsets": "specific-offsets", "start_offsets": "specific-offsets",
}

// checkStart rejects the options of a Kafka table that select a start which would not apply, and warns if the table seems to rely
// on Flink's default startup mode, group-offsets. Flink's upsert-kafka connector always starts at the earliest offset.
func (r *reader) checkStart(t *table) {
	if t.definition == nil || !t.hasOption("start_millis") {
		return
	}
	mode := cmp.Or(t.options["scan.startup.mode"], t.options["start"])
	for _, o := range t.definition.Options {
		if required := startOptions[o.Key]; required != "" && mode == "" {
			r.problem(refuse(o, "add 'scan.startup.mode' = '"+required+"', or remove the option", "option '%s' has no effect without a startup mode", o.Key))
			return
		}
	}
	const message, hint = "has no 'scan.startup.mode', so it starts at the earliest offset, whereas Flink starts at the consumer group's offsets",
		"set 'scan.startup.mode' to 'group-offsets', 'earliest-offset' or 'latest-offset'"
	for _, o := range t.definition.Options {
		switch {
		case mode != "" || !hasPartitionKeys(t.options["connector"]):
		case o.Key == "properties.auto.offset.reset" && o.Value == "latest":
			r.rejectInexact(o, "table "+t.Name+" "+message, hint)
		case o.Key == "properties.group.id":
			t.warn(o, "table "+t.Name+" "+message, hint)
		}
	}
}

// declareOptionalColumns makes a sink create its table as it is declared, whether or not the current query can return NULL.
func (t *table) declareOptionalColumns() {
	const option = "optional_columns"
	if _, set := t.with[option]; set || !t.hasOption(option) {
		return
	}
	var names []string
	for _, f := range t.written() {
		if f.Type.Nullable && !slices.Contains(t.Key, f.Name) && !strings.ContainsAny(f.Name, ";$") {
			names = append(names, f.Name)
		}
	}
	if len(names) > 0 {
		t.with[option] = strings.Join(names, ";")
	}
}

// describeKey passes the key columns of a Kafka record to the connector, with their Avro schema if they need one.
func (t *table) describeKey() error {
	if len(t.keyOnly()) > 0 && len(t.Key) == 0 {
		t.with["key_columns"] = t.with["key"]
	}
	var columns []sqltype.Field
	for _, name := range t.recordKey() {
		if f := t.field(name); f != nil {
			columns = append(columns, sqltype.Field{Name: strings.TrimPrefix(name, t.with["key.fields-prefix"]), Type: f.Type})
		}
	}
	if len(columns) == 0 || t.with["key_schema"] != "" || t.with["key.avro-confluent.schema"] != "" {
		return nil
	}
	text, err := t.derivedSchema(cmp.Or(t.with["key.format"], t.with["key_format"]), columns)
	if text != "" && t.hasOption("key_schema") {
		t.with["key_schema"] = text
	}
	return err
}

// limitGeneratedStrings makes datagen respect the lengths of CHAR and VARCHAR columns, as Flink does.
func (t *table) limitGeneratedStrings() {
	for _, f := range t.read() {
		option, limited := "fields."+f.Name+".", (f.Type.Kind.Text() || f.Type.Kind.Blob()) && f.Type.Precision != sqltype.Unbounded
		if limited && t.with[option+"length"] == "" && t.with[option+"kind"] != "sequence" && f.Type.Precision <= maxGeneratedLength {
			t.with[option+"length"] = strconv.Itoa(f.Type.Precision)
		}
	}
}

// maxGeneratedLength is the greatest declared length that datagen fills completely.
const maxGeneratedLength = 1024
