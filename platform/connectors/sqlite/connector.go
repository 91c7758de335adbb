package sqlite

import (
	"path"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

// Connector is the connector's registry entry.
var Connector = connector.Connector{
	Name: "sqlite",
	Doc:  "Reads and writes tables in SQLite database files.",
	Example: `
CREATE TABLE clicks (customer INT, page STRING, at AS PROCTIME()) WITH ('connector' = 'topic', 'topic' = 'clicks');
CREATE TABLE customers (id INT, name STRING) WITH (
  'connector' = 'sqlite', 'path' = '/data/shop.db', 'table' = 'customers'
);
CREATE TABLE pages (name STRING, page STRING, clicks BIGINT, PRIMARY KEY (name, page) NOT ENFORCED) WITH (
  'connector' = 'sqlite', 'path' = '/data/pages.db', 'table' = 'pages'
);
INSERT INTO pages
SELECT c.name, k.page, COUNT(*) FROM clicks AS k JOIN customers FOR SYSTEM_TIME AS OF k.at AS c ON k.customer = c.id
GROUP BY c.name, k.page;`,
	Source: tables.SourceKind(),
	Sink:   tables.SinkKind(),
	Lookup: tables.LookupKind(),
}

var tables = database.Tables[ScanConfig, SinkConfig]{
	Source: sourceSpec, Sink: sinkSpec, Read: scanConfig, Write: sinkConfig,
	Scan: func(cfg ScanConfig, env connector.Env) connector.Source {
		cfg.File.Use(env)
		return &sharingScan{Scan: NewScan(cfg), cfg: cfg}
	},
	Ask: func(cfg ScanConfig, env connector.Env, key []string) connector.Lookup {
		cfg.File.Use(env)
		cfg.Key = key
		return NewLookup(cfg)
	},
	Fill: func(cfg SinkConfig, env connector.Env, plan connector.SinkPlan) (connector.Sink, error) {
		cfg.File.Use(env)
		cfg.Guarantee = plan.Guarantee
		return NewSink(cfg)
	},
	Single: true, // a writer locks the whole file
}

var fileFields = []connector.Field{
	{Name: "path", Type: connector.Text, Role: connector.RoleLocation, Required: true, Public: true, Doc: "The database file on the machine that runs the task. In a cluster, the file must be at the same path on every worker."},
	{Name: "table", Type: connector.Text, Role: connector.RoleLocation, Required: true, Public: true, Doc: "The table name. A source can also read a view."},
}

func fileOf(spec connector.Spec, v connector.Values) (File, error) {
	name := v.Text("path")
	if strings.HasPrefix(name, "file:") || strings.HasPrefix(name, ":") {
		return File{}, spec.Fault("path", "invalid path %q: expected a file path, such as /data/shop.db", name)
	}
	return File{Path: name}, nil
}

var sourceSpec = connector.Spec{
	Kind:      "sqlite source",
	Normalize: normalize,
	Doc: "Reads a table once in rowid order, as a bounded source. A query reads all tables of a file from one snapshot, while other programs can " +
		"write to it. Unless the database is in WAL mode, the snapshot is a temporary copy of the file. A lookup join (FOR SYSTEM_TIME AS OF PROCTIME()) reads the current rows for each key. " +
		"Integers in a timestamp column are interpreted as seconds since the Unix epoch. Structs, lists and maps are stored as JSON.",
	Fields: slices.Concat(fileFields, []connector.Field{
		{Name: "key", Type: connector.Text, Role: connector.RoleProgress, Public: true, Doc: "The columns that uniquely identify a row, separated by semicolons. Required if the table has " +
			"neither a primary key nor a rowid, as is the case for a view. In SQL, declare a PRIMARY KEY instead."},
		{Name: "splits", Type: connector.Number, Role: connector.RoleProgress, Default: "1", Doc: database.SplitsField.Doc},
		database.OnChangeField,
	}, connector.LookupFields),
}

func scanConfig(v connector.Values, rows *schema.Schema) (cfg ScanConfig, err error) {
	if cfg.File, err = fileOf(sourceSpec, v); err != nil {
		return cfg, err
	}
	cfg.Schema, cfg.Table, cfg.Key, cfg.Splits = rows, v.Text("table"), connector.KeyColumns(v.Text("key"), rows), int(v.Number("splits"))
	cfg.OnChange = connector.LostPolicy(v.Text(database.OnChangeField.Name))
	switch {
	case cfg.Splits < 1 || cfg.Splits > database.MaxSplits:
		return cfg, sourceSpec.Fault("splits", "must be between 1 and %d", database.MaxSplits)
	case rows == nil:
		return cfg, sourceSpec.Fault("table", "the table's columns must be declared")
	}
	return cfg, nil
}

var sinkSpec = connector.Spec{
	Kind:      "sqlite sink",
	Normalize: normalize,
	Doc: "Writes to a table from a single task, creating the file and the table if necessary. With exactly_once, the rows of each checkpoint are written " +
		"in one transaction, which is recorded in a separate table so that it is never repeated. With a key, rows are upserted with INSERT … ON " +
		"CONFLICT DO UPDATE and removed with DELETE. A row that the database rejects becomes a dead letter. If another program has locked the file, " +
		"the sink keeps retrying. Decimals, dates and times are stored as text, and structs, lists " +
		"and maps as JSON.",
	Fields: slices.Concat(fileFields, []connector.Field{
		{Name: "key", Type: connector.Text, Role: connector.RoleKey, Public: true, Doc: "The upsert key columns, separated by semicolons. An existing table requires a primary key or unique index on exactly " +
			"these columns. In SQL, declare a PRIMARY KEY instead."},
		database.DeliveryField, database.MarksField, database.ProtectRowsField,
	}),
}

func sinkConfig(v connector.Values, rows *schema.Schema) (cfg SinkConfig, err error) {
	cfg.File, err = fileOf(sinkSpec, v)
	cfg.ProtectRows = v.Flag(database.ProtectRowsField.Name)
	cfg.Schema, cfg.Table, cfg.Marks, cfg.Key = rows, v.Text("table"), v.Text("checkpoint_table"), connector.KeyColumns(v.Text("key"), rows)
	return cfg, err
}

func normalize(s connector.Settings, _ *schema.Schema) {
	s.Rewrite("path", path.Clean)
	s.Rewrite("table", strings.ToLower) // table names ignore case
}
