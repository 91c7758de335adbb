// Package redis is the connector for Redis, Redis Cluster and compatible servers, built on go-redis. It reads and writes
// streams, and it writes and looks up hashes by key.
package redis

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

// Connector describes the connector.
var Connector = connector.Connector{
	Name: "redis",
	Doc:  "Reads and writes streams and hashes in Redis, Redis Cluster and compatible servers such as Valkey.",
	Example: `
CREATE TABLE clicks (customer INT, page STRING, at AS PROCTIME()) WITH (
  'connector' = 'redis', 'url' = 'redis://localhost:6379', 'stream' = 'clicks'
);
CREATE TABLE customers (id INT, name STRING, PRIMARY KEY (id) NOT ENFORCED) WITH (
  'connector' = 'redis', 'url' = 'redis://localhost:6379', 'hash_prefix' = 'customer:'
);
CREATE TABLE counts (name STRING, clicks BIGINT, PRIMARY KEY (name) NOT ENFORCED) WITH (
  'connector' = 'redis', 'url' = 'redis://localhost:6379', 'hash_prefix' = 'clicks:'
);
INSERT INTO counts
SELECT c.name, COUNT(*) FROM clicks AS k JOIN customers FOR SYSTEM_TIME AS OF k.at AS c ON k.customer = c.id
GROUP BY c.name;`,
	Source: &connector.SourceKind{Capabilities: connector.SourceCapabilities{Replay: connector.ReplayScan}, Spec: sourceSpec, About: aboutSource, Open: openSource},
	Sink:   &connector.SinkKind{Capabilities: connector.SinkCapabilities{Upserts: true}, Spec: sinkSpec, About: aboutSink, Open: openSink},
	Lookup: &connector.LookupKind{Spec: sourceSpec, ByKey: true, Validate: validateLookup, Open: openLookup},
}

var (
	hashesField = connector.Field{Name: "hash_prefix", Type: connector.Text, Role: connector.RoleLocation, Public: true}
	streamField = connector.Field{Name: "stream", Type: connector.Text, Role: connector.RoleLocation, Public: true}
)

func described(f connector.Field, doc string) connector.Field {
	f.Doc = doc
	return f
}

var sourceSpec = connector.Spec{
	Kind: "redis source",
	Doc: "Reads a stream exactly once. Fields map to columns by name, a column without a field is NULL, and the entry ID provides the record timestamp. On Redis 7 and later, the source detects entries that were trimmed before they were read. " +
		"Hashes cannot be scanned, but a lookup join (FOR SYSTEM_TIME AS OF PROCTIME() in SQL) can read them by key; the row contains the hash's fields and the key columns. Structs, lists and maps are encoded as JSON.",
	Fields: slices.Concat(serverFields, []connector.Field{
		described(streamField, "The stream to read."),
		{Name: "start", Type: connector.Text, Role: connector.RoleSelection, Public: true, Default: earliest, Doc: "The position at which to start if there is no checkpoint: earliest, " +
			"latest, or an entry ID to start after. A Unix time in milliseconds is also a valid ID."},
		{Name: "bounded", Type: connector.Flag, Role: connector.RoleEnd, Doc: "Stop after the last entry that existed when the source started."},
		{Name: "on_data_lost", Type: connector.Text, Role: connector.RoleTuning, Doc: "The action to take when entries were removed before they were read.", Default: string(connector.FailOnLoss),
			Choices: []connector.Choice{{Name: string(connector.FailOnLoss), Doc: "fail the job"}, {Name: string(connector.SkipLoss), Doc: "continue and show a warning in the pipeline status"}}},
		checkNamesField,
		described(hashesField, "The key prefix of the hashes to look up. For example, the key customer:17 has the prefix 'customer:'."),
		{Name: "key", Type: connector.Text, Role: connector.RoleKey, Public: true, Doc: "The key columns, separated by semicolons. The Redis key consists of the prefix followed by " +
			"the values of these columns, joined with colons. In SQL, the key is the PRIMARY KEY."},
	}, connector.LookupFields),
}

func aboutSource(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
	if v.Text("stream") == "" && v.Text("hash_prefix") != "" { // a full scan of hashes is rejected when it starts
		_, err := serverOf(sourceSpec, v)
		return connector.SourceTraits{Bounded: true}, err
	}
	_, err := sourceConfig(v, rows)
	return connector.SourceTraits{Bounded: v.Flag("bounded")}, err
}

func sourceConfig(v connector.Values, rows *schema.Schema) (cfg SourceConfig, err error) {
	if cfg.Server, err = serverOf(sourceSpec, v); err != nil {
		return cfg, err
	}
	cfg.Stream, cfg.Schema, cfg.Start, cfg.Bounded, cfg.OnDataLost = v.Text("stream"), rows, v.Text("start"), v.Flag("bounded"), connector.LostPolicy(v.Text("on_data_lost"))
	cfg.CheckNames = v.Flag(checkNamesField.Name)
	if cfg.Start != earliest && cfg.Start != latest {
		if _, err := parseEntry(cfg.Start); err != nil {
			return cfg, sourceSpec.Fault("start", "invalid value %q: expected %s, %s or an entry ID such as 1700000000000-0", cfg.Start, earliest, latest)
		}
	}
	switch {
	case cfg.Stream == "" && v.Text("hash_prefix") != "":
		return cfg, sourceSpec.Fault("stream", "this option is required for a source; Redis hashes can be used only in lookup joins and sinks")
	case cfg.Stream == "":
		return cfg, sourceSpec.Fault("stream", "this option is required; set it to the name of the stream to read")
	case rows == nil:
		return cfg, sourceSpec.Fault("stream", "the source's columns must be declared in order to read a stream")
	}
	return cfg, nil
}

func openSource(_ context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
	cfg, err := sourceConfig(v, rows)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	cfg.Server.Dial, cfg.Server.Log = env.Dial, env.Log
	return NewSource(cfg), nil
}

func validateLookup(v connector.Values) error {
	if v.Text("hash_prefix") == "" {
		return sourceSpec.Fault("hash_prefix", "this option is required for lookups; set it to the key prefix of the hashes")
	}
	return nil
}

func openLookup(_ context.Context, env connector.Env, v connector.Values, key []string, rows *schema.Schema) (connector.Lookup, error) {
	server, err := serverOf(sourceSpec, v)
	if err == nil {
		err = validateLookup(v)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	server.Dial, server.Log = env.Dial, env.Log
	cfg := LookupConfig{Server: server, Schema: rows, Prefix: v.Text("hash_prefix"), Key: connector.KeyColumns(v.Text("key"), rows), Asked: key}
	cfg.CheckNames = !v.Has(checkNamesField.Name) || v.Flag(checkNamesField.Name) // the planner sets no defaults for lookups
	if cfg.Key == nil {
		cfg.Key = key
	}
	return NewLookup(cfg), nil
}

var sinkSpec = connector.Spec{
	Kind: "redis sink",
	Doc: "Appends rows to a stream, or maintains one hash per key: an upsert replaces the entire hash, and a retraction deletes it. Columns become " +
		"fields, NULL values are omitted, and structs, lists and maps are encoded as JSON. Different keys, such as ('a:b', 'c') and ('a', 'b:c'), can map to the same hash. A row becomes a dead letter if its hash is already in use by another key. With exactly_once, each task writes the rows of a checkpoint in one " +
		"transaction (MULTI) that also records the checkpoint in a marker key, so the transaction is never applied twice. This guarantee holds only " +
		"if the server does not lose acknowledged writes (see the Redis appendonly setting). If the marker key is flushed, or rolled back beyond the retained output, " +
		"the job fails with data_lost. The server is blocked while it executes a transaction. In Redis Cluster, " +
		"a transaction is limited to one hash slot, so to write hashes you must use either at_least_once or a prefix with a hash tag, such as {customer}:.",
	Fields: slices.Concat(serverFields, []connector.Field{
		described(streamField, "The stream to append to."),
		{Name: "max_length", Type: connector.Number, Role: connector.RoleTuning, Doc: "The approximate maximum length of the stream. By default, the stream is not trimmed."},
		described(hashesField, "The key prefix of the hashes to write. For example, the key customer:17 has the prefix 'customer:'. Set this option to write hashes instead of a stream."),
		{Name: "key", Type: connector.Text, Role: connector.RoleKey, Public: true, Doc: "The key columns, separated by semicolons. The Redis key consists of the prefix followed by " +
			"the values of these columns, joined with colons. In SQL, this is the PRIMARY KEY."},
		database.DeliveryField,
		{Name: "checkpoint_prefix", Type: connector.Text, Role: connector.RoleTuning, Public: true, Default: "weir:checkpoint:", Doc: "The prefix of the marker keys in which tasks record their last committed checkpoint. Keep these keys for as long as the pipeline exists."},
	}),
}

func aboutSink(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
	traits := database.Traits(v)
	if v.Text("stream") != "" {
		traits.Takes = traits.Takes[:1]
	} else if len(traits.Takes) > 1 {
		traits.Takes = []connector.Mode{connector.Upsert, connector.Append}
	}
	_, err := sinkConfig(v, rows)
	return traits, err
}

func sinkConfig(v connector.Values, rows *schema.Schema) (cfg SinkConfig, err error) {
	if cfg.Server, err = serverOf(sinkSpec, v); err != nil {
		return cfg, err
	}
	cfg.Schema, cfg.Stream, cfg.MaxLength, cfg.Prefix, cfg.Marks = rows, v.Text("stream"), v.Number("max_length"), v.Text("hash_prefix"), v.Text("checkpoint_prefix")
	if cfg.Stream == "" {
		cfg.Key = connector.KeyColumns(v.Text("key"), rows)
	}
	switch {
	case (cfg.Stream == "") == (cfg.Prefix == ""):
		return cfg, sinkSpec.Fault("stream", "specify either 'stream' or 'hash_prefix', but not both")
	case cfg.Prefix != "" && len(cfg.Key) == 0:
		return cfg, sinkSpec.Fault("key", "writing to hashes requires key columns; declare PRIMARY KEY (…) NOT ENFORCED in SQL, or set key in a pipeline file")
	}
	return cfg, nil
}

func openSink(_ context.Context, env connector.Env, v connector.Values, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	cfg, err := sinkConfig(v, rows)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	cfg.Server.Dial, cfg.Server.Log, cfg.Guarantee = env.Dial, env.Log, plan.Guarantee
	s, err := NewSink(cfg)
	if err != nil {
		return nil, fmt.Errorf("redis sink: %w: %w", connector.ErrPermanent, err)
	}
	return s, nil
}
