package elastic

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

// Connector describes the connector.
var Connector = connector.Connector{
	Name: "elasticsearch",
	Doc:  "Reads and writes documents in Elasticsearch and OpenSearch.",
	Also: []string{"opensearch", "elasticsearch-7", "elasticsearch-8", "opensearch-1", "opensearch-2"},
	Example: `
CREATE TABLE clicks (customer INT, page STRING, ts TIMESTAMP_LTZ(3)) WITH ('connector' = 'topic', 'topic' = 'clicks');
CREATE TABLE log (customer INT, page STRING, ts TIMESTAMP_LTZ(3)) WITH (
  'connector' = 'elasticsearch', 'url' = 'http://localhost:9200', 'index' = 'clicks-{ts:yyyy.MM.dd}'
);
CREATE TABLE pages (page STRING, clicks BIGINT, PRIMARY KEY (page) NOT ENFORCED) WITH (
  'connector' = 'elasticsearch', 'url' = 'http://localhost:9200', 'index' = 'pages'
);
INSERT INTO log SELECT customer, page, ts FROM clicks;
INSERT INTO pages SELECT page, COUNT(*) FROM clicks GROUP BY page;`,
	Source: &connector.SourceKind{Capabilities: connector.SourceCapabilities{Replay: connector.ReplayScan}, Spec: sourceSpec, About: aboutSource, Open: openSource},
	Sink:   &connector.SinkKind{Capabilities: connector.SinkCapabilities{Upserts: true}, Spec: sinkSpec, About: aboutSink, Open: openSink},
	Lookup: &connector.LookupKind{Spec: sourceSpec, ByKey: true, Validate: validateLookup, Open: openLookup},
}

var betweenField = connector.Field{Name: "key_delimiter", Also: []string{"document-id.key-delimiter"}, Type: connector.Text, Role: connector.RoleKey, Default: "|",
	Doc: "The delimiter between key columns in a document ID. Flink's default is an underscore."}

var sourceSpec = connector.Spec{
	Kind: "elasticsearch source",
	Doc: "Scans an index once in key order, as a bounded source. Document fields are mapped to columns, and every document must contain the key fields. " +
		"The scan reads one snapshot with the scroll API, and waits while a shard is unavailable. A lookup join (FOR SYSTEM_TIME AS OF " +
		"PROCTIME() in SQL) fetches documents by ID. The ID is derived from the key in the same way as in the sink. Lookups do not have to wait for " +
		"an index refresh.",
	Fields: slices.Concat(serverFields, []connector.Field{
		{Name: "index", Type: connector.Text, Role: connector.RoleLocation, Required: true, Public: true, Doc: "The index, alias or data stream. Use a wildcard, such as logs-*, to scan several indexes. A lookup join requires a single index."},
		{Name: "key", Type: connector.Text, Role: connector.RoleProgress, Public: true, Doc: "The fields that uniquely identify a document, separated by semicolons. These fields must be numbers, dates or keywords. In SQL, this is the PRIMARY KEY."},
		betweenField, database.OnChangeField,
	}, connector.LookupFields),
}

func aboutSource(v connector.Values, _ *schema.Schema) (connector.SourceTraits, error) {
	_, err := serverOf(sourceSpec, v)
	if err == nil && strings.Contains(v.Text("index"), "{") {
		err = sourceSpec.Fault("index", "column placeholders are supported only for writing: use a wildcard, such as logs-*, to read several indexes")
	}
	return connector.SourceTraits{Bounded: true}, err
}

// serverFor returns the server for options that about has validated.
func serverFor(env connector.Env, v connector.Values, about error) (*Server, error) {
	s, err := serverOf(sourceSpec, v)
	if about != nil {
		err = about
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	s.Use(env)
	return s, nil
}

func openSource(_ context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
	_, err := aboutSource(v, rows)
	cfg := ScanConfig{Index: v.Text("index"), Schema: rows, Key: connector.KeyColumns(v.Text("key"), rows), OnChange: connector.LostPolicy(v.Text(database.OnChangeField.Name))}
	if err == nil && len(cfg.Key) == 0 {
		err = sourceSpec.Fault("key", "scanning an index requires a key, which is used to sort the documents; declare PRIMARY KEY (…) NOT ENFORCED in SQL, or set 'key' in a pipeline file")
	}
	if cfg.Server, err = serverFor(env, v, err); err != nil {
		return nil, err
	}
	return NewScan(cfg), nil
}

func validateLookup(v connector.Values) error {
	if index := v.Text("index"); strings.ContainsAny(index, "*,") || index == "_all" {
		return sourceSpec.Fault("index", "a lookup join requires a single index, but %q can match several; name one index, or use a regular join", index)
	}
	return nil
}

func openLookup(_ context.Context, env connector.Env, v connector.Values, key []string, rows *schema.Schema) (connector.Lookup, error) {
	_, err := aboutSource(v, rows)
	if err == nil {
		err = validateLookup(v)
	}
	cfg := LookupConfig{Index: v.Text("index"), Schema: rows, Key: connector.KeyColumns(v.Text("key"), rows), Between: v.Text(betweenField.Name), Asked: key}
	if cfg.Key == nil {
		cfg.Key = key
	}
	if cfg.Server, err = serverFor(env, v, err); err != nil {
		return nil, err
	}
	return NewLookup(cfg), nil
}

var sinkSpec = connector.Spec{
	Kind: "elasticsearch sink",
	Doc: "Writes one document per row with the bulk API. Columns are mapped to document fields. If the sink has a key, the document ID is derived from " +
		"the key, so an upsert replaces the document and a retraction deletes it. With exactly_once, a document is written after its checkpoint is " +
		"committed. IDs and external versions are derived from the checkpoint, so repeated or delayed writes have no effect. No other application " +
		"should write to the same documents. A document that the server rejects, such as one that does not match the mapping, becomes a dead letter. " +
		"If the server is unavailable or overloaded, or the index is closed or blocked, the sink " +
		"keeps retrying. Writing to a data stream works like writing to an index without a key. A data stream requires a column named `@timestamp`.",
	Fields: slices.Concat(serverFields, []connector.Field{
		{Name: "index", Type: connector.Text, Role: connector.RoleLocation, Required: true, Public: true, Doc: "The index, alias or data stream. The name may contain column placeholders, " +
			"as in orders-{country}. Dates and timestamps require a format after a colon, as in logs-{ts:yyyy.MM.dd}, and are formatted in UTC."},
		{Name: "key", Type: connector.Text, Role: connector.RoleKey, Public: true, Doc: "The columns that form the document ID, separated by semicolons. In SQL, this is the PRIMARY KEY."},
		betweenField,
		database.DeliveryField, finiteField, singleIndexField, marksField,
		{Name: "batch_size", Also: []string{"sink.bulk-flush.max-size"}, Type: connector.Size, Role: connector.RoleTuning, Default: "5MiB", Doc: "The maximum size of a bulk request. A " +
			"larger document is sent in a separate request. Keep this below the server's http.max_content_length."},
		{Name: "gzip", Type: connector.Flag, Role: connector.RoleTuning, Doc: "Compress requests with gzip, which helps on slow networks."},
		{Name: "sink.bulk-flush.#", Type: connector.Value, Role: connector.RoleTuning, Doc: "Accepted for compatibility with Flink, but has no effect."},
	}),
}

// maxBatch bounds batch_size. A task buffers that much, in addition to the data for the next request.
const maxBatch = 100 << 20

func aboutSink(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
	traits := database.Traits(v)
	cfg, err := sinkConfig(v, rows)
	if err != nil || rows == nil {
		return traits, err
	}
	p, err := parsePattern(cfg.Index, rows)
	switch {
	case err != nil:
		return traits, sinkSpec.Fault("index", "%v", err)
	case len(cfg.Key) == 0:
	case p.within(cfg.Key):
		traits.Takes = []connector.Mode{connector.Upsert, connector.Append}
	default: // a delete, or an update with another value, would leave the old document in its index
		traits.Takes = traits.Takes[:1]
	}
	return traits, nil
}

func sinkConfig(v connector.Values, rows *schema.Schema) (cfg SinkConfig, err error) {
	if cfg.Server, err = serverOf(sinkSpec, v); err != nil {
		return cfg, err
	}
	cfg.Index, cfg.Schema, cfg.Key, cfg.Between, cfg.BatchSize = v.Text("index"), rows, connector.KeyColumns(v.Text("key"), rows), v.Text(betweenField.Name), int(v.Number("batch_size"))
	cfg.RejectNonFinite, cfg.SingleIndex, cfg.Marks = v.Flag(finiteField.Name), v.Flag(singleIndexField.Name), v.Flag(marksField.Name)
	if cfg.BatchSize < 1 || cfg.BatchSize > maxBatch {
		return cfg, sinkSpec.Fault("batch_size", "must be between 1 byte and %d MiB", maxBatch>>20)
	}
	return cfg, nil
}

func openSink(_ context.Context, env connector.Env, v connector.Values, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	cfg, err := sinkConfig(v, rows)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	cfg.Server.Use(env)
	cfg.Guarantee = plan.Guarantee
	s, err := NewSink(cfg)
	if err != nil {
		return nil, fmt.Errorf("elasticsearch sink: %w: %w", connector.ErrPermanent, err)
	}
	return s, nil
}
