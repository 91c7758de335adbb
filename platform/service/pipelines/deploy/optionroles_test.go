package deploy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

const (
	keyed    = "KEYED " // gives the table a primary key
	asCSV    = ", 'format' = 'csv'"
	asAvro   = ", 'format' = 'avro'"
	asChange = ", 'format' = 'changelog-json'"

	onPostgres = "'url' = 'postgres://host1/shop', 'table' = 't', 'username' = 'u'"
	onMySQL    = "'url' = 'mysql://host1/shop', 'table' = 't', 'username' = 'u'"
	onSQLite   = "'path' = '/data/a.db', 'table' = 't'"
	onElastic  = "'url' = 'http://host1:9200', 'index' = 'i'"
	onKafka    = "'brokers' = 'host1:9092', 'topic' = 'a'"
	onKinesis  = "'stream' = 'a', 'region' = 'eu-west-1'"
	onNATS     = "'url' = 'nats://host1', 'subject' = 'a'"
	onBucket   = keyed + "'url' = 'nats://host1', 'bucket' = 'a'"
	onRabbit   = "'url' = 'amqp://host1', 'queue' = 'a'"
	onMQTT     = "'url' = 'mqtt://host1', 'topic' = 'a'"
	onHashes   = keyed + "'url' = 'redis://host1', 'hash_prefix' = 'a:'"
	inCatalog  = "'catalog' = 'http://host1', 'table' = 'shop.t'"
	generating = "'start_time' = '2026-01-01T00:00:00Z'"
	faking     = generating + ", 'fields.id.expression' = '1', 'fields.f.expression' = '1'"
	switching  = "'time' = 'ts', 'until' = '2026-01-02T00:00:00Z', 'files.path' = '/data/', 'files.watch' = '1 s', 'live.topic' = 'a'"
)

// validTables lists, by operator kind and connector, the options of tables. Each option has an effect on one of them.
var validTables = map[string]map[string][]string{
	source.Kind: {
		"topic": {"'topic' = 'a'" + asCSV, "'topic' = 'a'" + asAvro}, "file": {"'path' = '/data/'" + asCSV, "'path' = '/data/', 'watch' = '1 s'" + asAvro},
		"kafka":   {onKafka + asCSV, keyed + onKafka + asAvro + ", 'key_format' = 'avro', 'start' = 'group', 'group' = 'g'"},
		"datagen": {generating}, "faker": {faking}, "nexmark": {"'table' = 'bid'"}, "view": {"'view' = 'a'"},
		"postgres": {onPostgres}, "postgres-cdc": {keyed + onPostgres}, "mysql": {onMySQL}, "mysql-cdc": {keyed + onMySQL},
		"sqlite": {onSQLite}, "elasticsearch": {onElastic}, "redis": {"'url' = 'redis://host1', 'stream' = 'a'"},
		"iceberg": {inCatalog + ", 'streaming' = 'true'", "'path' = '/data/t'"}, "history": {switching},
		"kinesis": withFormats(onKinesis), "nats": withFormats(onNATS), "rabbitmq": withFormats(onRabbit), "mqtt": withFormats(onMQTT),
		"http": withFormats("'url' = 'http://host1/a'"), "nats-kv": {onBucket, onBucket + asAvro},
	},
	sink.Kind: {
		"topic": {keyed + "'topic' = 'a'" + asAvro}, "file": {"'path' = '/data/'" + asChange},
		"kafka":    {keyed + onKafka + asAvro + ", 'key_format' = 'avro'"},
		"postgres": {keyed + onPostgres}, "mysql": {keyed + onMySQL}, "sqlite": {keyed + onSQLite}, "elasticsearch": {keyed + onElastic},
		"redis": {onHashes}, "iceberg": {keyed + inCatalog, keyed + "'path' = '/data/t'"}, "print": {"'prefix' = '>'"},
		"kinesis": {onKinesis + asChange}, "nats": {onNATS + asChange}, "rabbitmq": {onRabbit + asChange}, "mqtt": {onMQTT + asChange},
		"http": {"'url' = 'http://host1/a'"}, "nats-kv": {onBucket + asAvro},
	},
	lookupjoin.Kind: {
		"faker": {faking}, "postgres": {onPostgres}, "mysql": {onMySQL}, "sqlite": {onSQLite}, "elasticsearch": {keyed + onElastic}, "redis": {onHashes},
		"nats-kv": {onBucket, onBucket + asAvro},
	},
}

func withFormats(options string) []string { return []string{options + asCSV, options + asAvro} }

func scriptWith(kind, name, options string) string {
	options, hasKey := strings.CutPrefix(options, keyed)
	columns, read := "id BIGINT, f FLOAT", "id, MAX(f) AS f FROM t GROUP BY id"
	switch {
	case hasKey:
		columns += ", PRIMARY KEY (id) NOT ENFORCED"
	case name == "history":
		columns += ", ts TIMESTAMP(3)"
	case name == "nexmark":
		columns, read = "auction BIGINT", "COUNT(*) AS n FROM t"
	}
	script := fmt.Sprintf("SET 'pipeline.name' = 'p'; SET 'execution.runtime-mode' = 'streaming'; CREATE TABLE t (%s) WITH ('connector' = '%s', %s);"+
		"CREATE TABLE input (id BIGINT, f FLOAT, now AS PROCTIME()) WITH ('connector' = 'topic', 'topic' = 'input');", columns, name, options)
	switch {
	case kind == source.Kind:
		return script + "CREATE MATERIALIZED VIEW v AS SELECT " + read
	case kind == lookupjoin.Kind:
		return script + "CREATE MATERIALIZED VIEW v AS SELECT i.id, t.f FROM input AS i JOIN t FOR SYSTEM_TIME AS OF i.now ON i.id = t.id"
	case name == "http":
		return script + "INSERT INTO t SELECT id, f FROM input"
	}
	return script + "INSERT INTO t SELECT id, MAX(f) FROM input GROUP BY id"
}

// otherValue returns a value of a field's type that has another effect than the given one.
func otherValue(f *connector.Field, given any) any {
	current := f.Default
	if given != nil {
		current = fmt.Sprint(given)
	}
	switch {
	case strings.Contains(current, "host1"):
		return strings.Replace(current, "host1", "host2", 1)
	case f.Type == connector.Flag:
		return current != "true"
	case f.Type == connector.Number, f.Type == connector.Size:
		return 77
	case f.Type == connector.Duration:
		return "77s"
	case f.Name == "fields":
		return "f;id"
	}
	for _, c := range slices.Backward(f.Choices) {
		if c.Name != current {
			return c.Name
		}
	}
	return "other"
}

type plannedScript struct {
	text  string
	graph []byte
}

// stops reports whether apply rejects a script if the running revision has another value for an option. That revision is not
// validated, so any option can be changed on its own.
func stops(t *testing.T, kind, name string, r plannedScript, f *connector.Field) bool {
	t.Helper()
	running, err := jobgraph.Decode(r.graph)
	if err != nil {
		t.Fatal(err)
	}
	script, edited := r.text, false
	for _, o := range running.Operators() {
		var config map[string]any
		if err := json.Unmarshal(o.Config, &config); err != nil {
			t.Fatal(err)
		}
		options, _ := config["options"].(map[string]any)
		if o.Kind != kind || config["connector"] != name || strings.HasSuffix(o.ID, "input") || ResultName(o) == "" && kind == sink.Kind {
			continue
		}
		option := strings.Replace(f.Name, connector.AnyName, "f", 1)
		options[option], edited = otherValue(f, options[option]), true
		o.Config, _ = json.Marshal(config)
	}
	if !edited {
		t.Fatalf("no %s uses the connector in %s", kind, script)
	}
	old := &catalog.Pipeline{}
	old.Job.State = catalog.JobRunning
	c := revise(t, running, script).compare(t, baseline{old: old, oldGraph: running}, planOptions{})
	_, err = c.checkLosses(false, backfillChoice{})
	return cmp.Or(c.checkSourceModes(t.Context(), nil), err) != nil
}

// mustStop reports whether a change of an option has to be rejected for one of the valid tables.
func mustStop(kind, name string, spec connector.Spec, f *connector.Field) bool {
	switch {
	case f.Role == connector.RoleAddress: // a SQL table's marks show whether its rows have moved
		return kind == sink.Kind && mirrorCatalogs[name] == "" && name != "http" && !connectors.SinkCapabilities(name).SQLTable
	case f.Role == connector.RoleAccess, f.Role == connector.RoleTuning:
		return false
	case !f.Affects(schema.MustParse("id:int64,f:float32" + map[string]string{"history": ",ts:datetime"}[name])): // the columns of scriptWith
		return false
	case kind == lookupjoin.Kind: // it has no positions
		return f.Role != connector.RoleProgress && f.Role != connector.RoleEnd
	case kind == source.Kind:
		return f.Name != "field_types" // it changes with the type of any unused column, and only detects a header
	case mirrorCatalogs[name] != "": // a new location receives all rows
		return f.Role != connector.RoleLocation
	case f.Name == "schema" || f.Name == "message": // they have no effect on a changelog format
		return spec.Has("key")
	}
	return name != "http" // it is append-only, so changes apply to new rows
}

// fieldsOf returns the fields of a spec, and those of the two sources of a hybrid source.
func fieldsOf(t *testing.T, spec connector.Spec) (fields []connector.Field) {
	for _, f := range spec.Fields {
		nested := map[string]string{"files.#": connectors.File, "live.#": connectors.Topic}[f.Name]
		if nested == "" {
			fields = append(fields, f)
			continue
		}
		inner, err := connectors.SourceSpec(nested)
		if err != nil {
			t.Fatal(err)
		}
		for _, g := range inner.Fields {
			if g.Name != "watch" { // the hybrid source overrides it
				g.Name = strings.TrimSuffix(f.Name, connector.AnyName) + g.Name
				fields = append(fields, g)
			}
		}
	}
	return fields
}

// mirrorCatalogs are the options of a catalog for each mirror connector.
var mirrorCatalogs = map[string]string{
	"postgres-mirror": "'type' = 'postgres', 'url' = 'postgres://host1/shop', 'username' = 'u'",
	"mysql-mirror":    "'type' = 'mysql', 'url' = 'mysql://host1/shop', 'username' = 'u'",
	"kafka-mirror":    "'type' = 'kafka', 'brokers' = 'host1:9092'",
	"iceberg-mirror":  "'type' = 'iceberg', 'path' = '/data'",
	"topic-mirror":    "'type' = 'topic'",
}

func validScripts(kind, name string) (scripts []string) {
	for _, options := range validTables[kind][name] {
		scripts = append(scripts, scriptWith(kind, name, options))
	}
	if to := mirrorCatalogs[name]; to != "" {
		from := mirrorCatalogs["postgres-mirror"]
		if name == "mysql-mirror" {
			from = to
		}
		scripts = append(scripts, "SET 'pipeline.name' = 'p'; CREATE CATALOG a WITH ("+from+"); CREATE CATALOG b WITH ("+to+"); CREATE DATABASE b.copy AS DATABASE a.shop INCLUDING ALL TABLES")
	}
	return scripts
}

func TestApplyFollowsTheRoleOfEveryOption(t *testing.T) {
	for _, c := range connectors.Table() {
		specs := map[string]connector.Spec{lookupjoin.Kind: connectors.LookupSpec(c.Name)}
		specs[source.Kind], _ = connectors.SourceSpec(c.Name)
		specs[sink.Kind], _ = connectors.SinkSpec(c.Name)
		for kind, spec := range specs {
			t.Run(c.Name+" "+kind, func(t *testing.T) {
				var tables []plannedScript
				for _, text := range validScripts(kind, c.Name) {
					graph, err := jobgraph.Encode(revise(t, nil, text).Graph)
					if err != nil {
						t.Fatal(err)
					}
					tables = append(tables, plannedScript{text, graph})
				}
				if len(tables) == 0 && len(spec.Fields) > 0 {
					t.Fatal("the options are never changed; add a table to validTables")
				}
				for _, f := range fieldsOf(t, spec) {
					if f.Role == connector.RoleUndeclared {
						t.Errorf("option %s has no role", f.Name)
					}
					want, tried := mustStop(kind, c.Name, spec, &f), tables
					if !want { // the first table has an address to change
						tried = tables[:1]
					}
					if got := slices.ContainsFunc(tried, func(r plannedScript) bool { return stops(t, kind, c.Name, r, &f) }); got != want {
						t.Errorf("changing option %s: apply stops: %t, want %t", f.Name, got, want)
					}
				}
			})
		}
	}
}

func TestEquivalentAndRelatedOptions(t *testing.T) {
	const stale = "~view v"
	for _, c := range []struct {
		kind, connector, table string
		edits                  []revision
	}{
		{source.Kind, "kafka", onKafka + ", 'group' = 'g'", []revision{{"'g'", "'h'", ""}, {"'g'", "'g', 'start' = 'earliest-offset'", ""}, {"'g'", "'g', 'subject' = 's'", ""}}},
		{source.Kind, "kinesis", onKinesis, []revision{{"'a'", "'a', 'start' = 'earliest'", stale}, {"'stream' = 'a'", "'arn' = 'arn:aws:kinesis:eu-west-1:1:stream/a'", ""}}},
		{source.Kind, "datagen", "'rows_per_second' = '5'", []revision{{"'5'", "'6'", ""}, {"FLOAT) WITH (", "FLOAT, g INT) WITH ('fields.g.max' = '3', ", ""}}},
		{lookupjoin.Kind, "postgres", onPostgres, []revision{{"/shop", "/other", stale}, {"'t'", "'public.t'", ""}}},
	} {
		checkEdits(t, scriptWith(c.kind, c.connector, c.table), c.edits)
	}
	checkEdits(t, strings.Replace(scriptWith(sink.Kind, "file", "'path' = '/data/'"+asChange), "MAX(f) FROM input GROUP BY id", "f FROM input", 1), []revision{{"changelog-json", "json", "~sink t"}})
	script := scriptWith(source.Kind, "postgres-cdc", keyed+onPostgres)
	was := revise(t, nil, script).Graph
	for url, want := range map[string]bool{"'url' = 'postgres://host1/other'": true, "'hostname' = 'host2', 'database' = 'shop', 'schema_name' = 'public'": false} {
		e := revise(t, was, strings.Replace(script, "'url' = 'postgres://host1/shop'", url, 1))
		if got := strings.Contains(e.lost(was), source.Kind); got != want {
			t.Errorf("%s: the source starts over: %t, want %t", url, got, want)
		}
	}
}

// A pipeline file identifies a source by its name, which stays the same.
func TestAnotherLocationInAPipelineFileInvalidatesOffsets(t *testing.T) {
	const text = `pipeline: p
sources:
  a: {connector: kafka, format: json, columns: "n:int64", options: {brokers: "host1:9092", topic: one}}
sinks:
  o: {input: a, topic: o, format: json}
`
	was := revise(t, nil, text).Graph
	for _, e := range []revision{{"one", "two", source.Kind}, {"one", `"one;two"`, source.Kind}, {"host1", "host2", ""}} {
		if got := revise(t, was, strings.Replace(text, e.old, e.now, 1)).lost(was); got != e.want {
			t.Errorf("replacing %s with %s loses the state of %q, want %q", e.old, e.now, got, e.want)
		}
	}
}
