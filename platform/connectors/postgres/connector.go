package postgres

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// Connector registers the postgres source, lookup and sink.
var Connector = connector.Connector{
	Name: "postgres",
	Doc:  "PostgreSQL tables.",
	Also: []string{"jdbc"},
	Example: `
CREATE TABLE clicks (customer INT, page STRING, at AS PROCTIME()) WITH ('connector' = 'topic', 'topic' = 'clicks');
CREATE TABLE customers (id INT, name STRING) WITH (
  'connector' = 'postgres', 'url' = 'postgres://localhost:5432/shop', 'table' = 'customers',
  'username' = 'weir', 'password' = '${secret:shop}'
);
CREATE TABLE visits (name STRING, page STRING) WITH (
  'connector' = 'postgres', 'url' = 'postgres://localhost:5432/shop', 'table' = 'visits',
  'username' = 'weir', 'password' = '${secret:shop}'
);
INSERT INTO visits
SELECT c.name, k.page FROM clicks AS k LEFT JOIN customers FOR SYSTEM_TIME AS OF k.at AS c ON k.customer = c.id;`,
	Source: tables.SourceKind(),
	Sink:   tables.SinkKind(),
	Lookup: tables.LookupKind(),

	Catalog:     &connector.Catalog{Types: []string{"postgres", "postgresql"}, CDC: CDC.Name},
	InstantType: instantType,
}

var tables = database.Tables[ScanConfig, SinkConfig]{
	Source: scanSpec, Sink: sinkSpec, Read: scanConfig, Write: sinkConfig, Describe: describer(scanSpec), ChecksColumns: true,
	Scan: func(cfg ScanConfig, env connector.Env) connector.Source {
		cfg.Server.Use(env)
		return NewScan(cfg)
	},
	Ask: func(cfg ScanConfig, env connector.Env, key []string) connector.Lookup {
		cfg.Server.Use(env)
		cfg.Key = key
		return NewLookup(cfg)
	},
	CommitKey: func(cfg SinkConfig, v connector.Values) string {
		return fmt.Sprintf("%q %s", cfg.Server.Database, cfg.Server.Identity(v))
	},
	Fill: func(cfg SinkConfig, env connector.Env, plan connector.SinkPlan) (connector.Sink, error) {
		cfg.Server.Use(env)
		cfg.Guarantee, cfg.Grouped = plan.Guarantee, plan.Grouped
		return NewSink(cfg)
	},
}

var scanSpec = connector.Spec{
	Kind:      "postgres source",
	Normalize: normalize,
	Doc: "Reads a table once, as a bounded source. Use postgres-cdc to capture later changes. In SQL, a lookup join (FOR " +
		"SYSTEM_TIME AS OF PROCTIME()) queries the current rows for each key. Views, partitioned tables and tables with child " +
		"tables are read in key order. Any column type can be read as a string, in PostgreSQL's text format.",
	Fields: slices.Concat(address.Fields(), []connector.Field{
		tableField,
		{Name: "key", Type: connector.Text, Role: connector.RoleProgress, Public: true, Doc: "The key columns of a view, separated by semicolons. In SQL, declare a PRIMARY KEY instead."},
		database.SplitsField, database.OnChangeField, database.ExactFloatsField, readExactNumbers,
	}, connector.LookupFields, []connector.Field{database.DriverField}),
}

func scanConfig(v connector.Values, rows *schema.Schema) (cfg ScanConfig, err error) {
	if cfg.Server, err = serverOf(scanSpec, v); err != nil {
		return cfg, err
	}
	cfg.Schema, cfg.Table, cfg.Key, cfg.Splits = rows, Name(v.Text("table")), connector.KeyColumns(v.Text("key"), rows), int(v.Number("splits"))
	cfg.OnChange = connector.LostPolicy(v.Text(database.OnChangeField.Name))
	cfg.ExactFloats = v.Flag(database.ExactFloatsField.Name)
	cfg.ExactNumbers = v.Flag(readExactNumbers.Name)
	switch {
	case cfg.Table.Check() != nil:
		return cfg, scanSpec.Fault("table", "%v", cfg.Table.Check())
	case cfg.Splits < 1 || cfg.Splits > database.MaxSplits:
		return cfg, scanSpec.Fault("splits", "must be between 1 and %d", database.MaxSplits)
	case rows == nil:
		return cfg, scanSpec.Fault("table", "the table's columns must be declared")
	}
	return cfg, nil
}

var sinkSpec = connector.Spec{
	Kind:      "postgres sink",
	Normalize: normalize,
	Doc: "Writes to a table. With exactly_once, the sink commits the rows of a checkpoint in one transaction and records the " +
		"checkpoint in a separate table, so that no transaction is repeated. With a key, the sink upserts with INSERT … ON " +
		"CONFLICT DO UPDATE and removes retracted rows with DELETE. A row that the database rejects becomes a dead letter. If " +
		"the database is unavailable, the sink keeps retrying. Strings can be " +
		"written to columns of any type, such as uuid, jsonb or enums. Lists are written to arrays, and structs and maps to jsonb.",
	Fields: slices.Concat(address.Fields(), []connector.Field{
		tableField,
		{Name: "key", Type: connector.Text, Role: connector.RoleKey, Public: true, Doc: "The upsert key columns, separated by semicolons. The table must have a primary key or unique index on exactly these " +
			"columns. In SQL, declare a PRIMARY KEY instead."},
		database.ExactNumbersField, database.CreateTableField, database.DeliveryField, database.MarksField, database.ConflictTimeoutField, database.RoundedColumnsField, database.ExactKeysField, database.PaddedColumnsField, database.ProtectRowsField, database.DriverField,
	}),
}

func sinkConfig(v connector.Values, rows *schema.Schema) (cfg SinkConfig, err error) {
	if cfg.Server, err = serverOf(sinkSpec, v); err != nil {
		return cfg, err
	}
	cfg.Schema, cfg.Table, cfg.Marks, cfg.Key = rows, Name(v.Text("table")), Name(v.Text("checkpoint_table")), connector.KeyColumns(v.Text("key"), rows)
	cfg.ExactNumbers = v.Flag(database.ExactNumbersField.Name)
	cfg.ConflictTimeout = v.Duration(database.ConflictTimeoutField.Name)
	cfg.RoundedColumns = connector.KeyColumns(v.Text(connector.RoundedColumns), rows)
	cfg.PaddedColumns = connector.KeyColumns(v.Text(connector.PaddedColumns), rows)
	cfg.ProtectRows = v.Flag(database.ProtectRowsField.Name)
	cfg.CreateTable, cfg.ExactKeys = v.Flag(database.CreateTableField.Name), v.Flag(database.ExactKeysField.Name)
	if err := cfg.Table.Check(); err != nil {
		return cfg, sinkSpec.Fault("table", "%v", err)
	}
	if err := cfg.Marks.Check(); err != nil {
		return cfg, sinkSpec.Fault("checkpoint_table", "%v", err)
	}
	return cfg, nil
}

// CDC registers the postgres-cdc source.
var CDC = connector.Connector{
	Name: "postgres-cdc",
	Doc:  "Reads the changes to a PostgreSQL table using change data capture (CDC).",
	Example: `
CREATE TABLE orders (id BIGINT, customer INT, amount DECIMAL(10, 2), PRIMARY KEY (id) NOT ENFORCED) WITH (
  'connector' = 'postgres-cdc', 'url' = 'postgres://localhost:5432/shop', 'table' = 'orders',
  'username' = 'weir', 'password' = '${secret:shop}'
);
CREATE TABLE sums (customer INT, amount DECIMAL(38, 2), PRIMARY KEY (customer) NOT ENFORCED) WITH (
  'connector' = 'postgres', 'url' = 'postgres://localhost:5432/shop', 'table' = 'sums',
  'username' = 'weir', 'password' = '${secret:shop}'
);
INSERT INTO sums SELECT customer, SUM(amount) FROM orders GROUP BY customer;`,
	InstantType: instantType,
	Source:      &connector.SourceKind{Capabilities: captureCapabilities, Spec: captureSpec, About: aboutCapture, Open: openCapture, Describe: describer(captureSpec), LogKey: logKey, Forget: forgetCapture, RetainedWAL: retainedWAL},
}

var captureSpec = connector.Spec{
	Kind:      "postgres-cdc source",
	Normalize: normalize,
	Doc: "Takes an initial snapshot of a table, then reads each INSERT, UPDATE and DELETE from the WAL exactly once, in commit order. The output is an " +
		"upsert stream, and Weir keeps the current rows in state. The event time of a change is its transaction's commit time. The server must have " +
		"wal_level = logical, and the user must have the REPLICATION attribute and the SELECT privilege on the table. A replication slot retains the WAL until its " +
		"changes have been checkpointed, so the database's disk fills up while the pipeline is stopped. Weir drops the slot when you remove its source or delete its " +
		"pipeline, provided that the database is reachable. If the slot cannot be dropped, the Weir server logs a warning. If you see this warning, or if the slot was created by the weir dev command, drop the slot yourself: find it in pg_replication_slots and run SELECT pg_drop_replication_slot('NAME'). Set max_slot_wal_keep_size to " +
		"limit the WAL that a forgotten slot retains. All tables that a pipeline reads from the same database share a slot, and the pipeline's " +
		"checkpoints contain only complete transactions.",
	Fields: slices.Concat(address.Fields(), address.HostFields(), []connector.Field{
		tableField,
		{Name: "schema_name", Also: []string{"schema-name"}, Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The table's schema, if the table option does not include it."},
		{Name: "key", Type: connector.Text, Role: connector.RoleKey, Public: true, Doc: "The table's primary key columns, separated by semicolons. In SQL, declare a PRIMARY KEY instead."},
		{Name: "slot", Also: []string{"slot.name"}, Type: connector.Text, Role: connector.RoleTuning, Exclusive: true, Public: true, Doc: "The name of the replication slot. By default, a name is generated. If the tables of a database name different slots, they all share the first one. If another client has created the slot, the source uses a slot with a generated name instead, unless start is slot."},
		{Name: "publication", Also: []string{"debezium.publication.name"}, Type: connector.Text, Role: connector.RoleTuning, Public: true, Doc: "The publication that contains the " +
			"table. It is created if it does not exist. By default, the tables of a slot share a publication with a generated name. With start = slot, the " +
			"default name is weir_ followed by the table name."},
		{Name: "start", Also: []string{"scan.startup.mode"}, Type: connector.Text, Role: connector.RoleSelection, Public: true, Default: string(Initial), Doc: "Where to start when there is no checkpoint.", Choices: []connector.Choice{
			{Name: string(Initial), Doc: "take an initial snapshot, then read changes"}, {Name: string(Latest), Doc: "read only new changes"}, {Name: string(AtSlot), Doc: "read from the position of an existing replication slot"}}},
		{Name: "on_data_lost", Type: connector.Text, Role: connector.RoleTuning, Doc: "What to do if the source cannot read some of the table's changes. Changes are lost if the replication slot or publication is replaced. They are also lost if a partition is removed, because the WAL does not identify the deleted rows. If you set this option to fail or skip, truncating or replacing the table also counts as data loss.", Default: string(connector.FailOnLoss),
			Choices: []connector.Choice{{Name: string(connector.FailOnLoss), Doc: "fail the job"}, {Name: string(connector.SkipLoss), Doc: "take a new snapshot after a gap in the WAL, keep the rows that a statement has removed, and mark the results as incomplete"}, cdc.ResyncChoice}},
		cdc.CollationsField, database.FailOnOverflowField, database.ExactFloatsField, readExactNumbers,
		{Name: "plugin", Also: []string{"decoding.plugin.name"}, Type: connector.Text, Role: connector.RoleTuning, Default: "pgoutput", Doc: "The logical decoding output plugin.", Choices: []connector.Choice{{Name: "pgoutput", Doc: "PostgreSQL's built-in plugin"}}},
	}),
}

func aboutCapture(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
	cfg, err := captureConfig(v, rows)
	return connector.SourceTraits{Mode: connector.Upsert, Key: cfg.Key}, err
}

// logKey identifies the slot that a source can share. The planner gives the sources of a slot the same name for it, which it
// cannot do for an existing slot.
func logKey(v connector.Values) string {
	server, err := serverOf(captureSpec, v)
	if err != nil {
		return ""
	}
	key := fmt.Sprintf("%q %s", server.Database, server.Identity(v))
	if Start(v.Text("start")) == AtSlot {
		key += " " + v.Text("slot")
	}
	return key
}

func captureConfig(v connector.Values, rows *schema.Schema) (cfg CaptureConfig, err error) {
	if cfg.Server, err = serverOf(captureSpec, v); err != nil {
		return cfg, err
	}
	cfg.Schema, cfg.Table, cfg.Key = rows, tableOf(v), connector.KeyColumns(v.Text("key"), rows)
	cfg.Slot, cfg.Publication = v.Text("slot"), cmp.Or(v.Text("publication"), database.Short("weir_"+string(cfg.Table), maxName))
	cfg.Start, cfg.OnDataLost = Start(v.Text("start")), connector.LostPolicy(v.Text("on_data_lost"))
	cfg.DefaultPublication = v.Text("publication") == "" && cfg.Start != AtSlot // the publication must be older than the slot
	cfg.TruncateLosesData = slices.Contains(v.Given(), "on_data_lost") && cfg.OnDataLost != connector.ResyncOnLoss
	if cfg.Collations, err = cdc.CollationsOf(captureSpec, v); err != nil {
		return cfg, err
	}
	cfg.FailOnOverflow = v.Flag(connector.FailOnOverflow)
	cfg.ExactFloats = v.Flag(database.ExactFloatsField.Name)
	cfg.ExactNumbers = v.Flag(readExactNumbers.Name)
	switch {
	case cfg.Table.Check() != nil:
		return cfg, captureSpec.Fault("table", "%v", cfg.Table.Check())
	case cfg.Slot != "" && !slotName.MatchString(cfg.Slot):
		return cfg, captureSpec.Fault("slot", "invalid slot name %q: use at most 63 lowercase letters, digits and underscores", cfg.Slot)
	case cfg.Slot == "" && cfg.Start == AtSlot:
		return cfg, captureSpec.Fault("slot", "a slot name is required when 'start' is set to 'slot'")
	case rows == nil:
		return cfg, captureSpec.Fault("table", "the table's columns must be declared")
	case cfg.OnDataLost == connector.ResyncOnLoss && cfg.Start != Initial:
		return cfg, captureSpec.Fault("on_data_lost", "resync requires start = initial")
	case len(cfg.Key) == 0:
		return cfg, captureSpec.Fault("key", "the table's primary key must be specified: use PRIMARY KEY (…) NOT ENFORCED in SQL, or set key in a pipeline file")
	}
	if _, err := batch.NewKeyer(rows, cfg.Key); err != nil {
		return cfg, captureSpec.Fault("key", "%v", err)
	}
	return cfg, nil
}

var slotName = lazyregexp.New(`^[a-z0-9_]{1,63}$`)

func openCapture(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
	cfg, err := captureConfig(v, rows)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	cfg.Server.Use(env)
	cfg.Passing, cfg.Warn = connector.CallerOf(ctx).Once, connector.WarningListener(ctx)
	return NewCapture(cfg), nil
}

// forgetCapture drops the slot, unless it was created externally. A preview's slot is dropped automatically, but its publication is not.
func forgetCapture(ctx context.Context, env connector.Env, v connector.Values, owner string) error {
	server, err := serverOf(captureSpec, v)
	if err != nil {
		return err
	}
	server.Dial, server.Log = env.Dial, env.Log
	switch {
	case connector.CallerOf(ctx).Once:
		return server.dropPublication(ctx, slotOf(owner))
	case Start(v.Text("start")) == AtSlot:
		return nil
	}
	// With a named slot, the generated name is that of the substitute.
	if err := server.dropSlot(ctx, slotOf(owner)); err != nil {
		return err
	}
	if err := server.releasePublications(ctx, slotOf(owner)); err != nil || v.Text("slot") == "" {
		return err
	}
	return server.forgetNamedSlot(ctx, claimOf(v.Text("slot"), owner))
}
