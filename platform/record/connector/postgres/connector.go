package postgres

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
)

// Connector is the line of the table for reading and writing tables.
var Connector = connector.Connector{
	Name: "postgres",
	Doc:  "Tables of PostgreSQL.",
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
}

var tables = database.Tables[ScanConfig, SinkConfig]{
	Source: scanSpec, Sink: sinkSpec, Read: scanConfig, Write: sinkConfig,
	Scan: func(cfg ScanConfig, env connector.Env) connector.Source {
		cfg.Server.Use(env)
		return NewScan(cfg)
	},
	Ask: func(cfg ScanConfig, env connector.Env, key []string) connector.Lookup {
		cfg.Server.Use(env)
		cfg.Key = key
		return NewLookup(cfg)
	},
	Fill: func(cfg SinkConfig, env connector.Env, plan connector.SinkPlan) (connector.Sink, error) {
		cfg.Server.Use(env)
		cfg.Guarantee = plan.Guarantee
		return NewSink(cfg)
	},
}

var scanSpec = connector.Spec{
	Kind: "postgres source",
	Doc:  "Reads a table once, and ends. What changes later comes by postgres-cdc; FOR SYSTEM_TIME AS OF PROCTIME() in SQL asks for the rows of a key, as they are then. A view is read in the order of its key. Values of any type have a place in a column of texts, as PostgreSQL writes them.",
	Fields: slices.Concat(address.Fields(), []connector.Field{
		tableField,
		{Name: "key", Type: connector.Text, Public: true, Doc: "The columns of a view's key, with ; between them. In SQL it is the PRIMARY KEY."},
		database.SplitsField,
	}, connector.LookupFields, []connector.Field{database.DriverField}),
}

func scanConfig(v connector.Values, rows *schema.Schema) (cfg ScanConfig, err error) {
	if cfg.Server, err = serverOf(scanSpec, v); err != nil {
		return cfg, err
	}
	cfg.Schema, cfg.Table, cfg.Key, cfg.Splits = rows, Name(v.Text("table")), connector.KeyColumns(v.Text("key"), rows), int(v.Number("splits"))
	switch {
	case cfg.Table.Check() != nil:
		return cfg, scanSpec.Fault("table", "%v", cfg.Table.Check())
	case cfg.Splits < 1 || cfg.Splits > database.MaxSplits:
		return cfg, scanSpec.Fault("splits", "there are 1 to %d", database.MaxSplits)
	case rows == nil:
		return cfg, scanSpec.Fault("table", "name the columns too")
	}
	if slices.ContainsFunc(cfg.Key, func(name string) bool { return rows.Index(name) < 0 }) {
		cfg.Key = nil // a query reads other columns; most tables need no key
	}
	return cfg, nil
}

var sinkSpec = connector.Spec{
	Kind: "postgres sink",
	Doc: "Writes a table. With exactly_once the rows of a checkpoint are one transaction for each task, which leaves its mark in a table of its own, so that it is never made twice. " +
		"With a key, rows replace each other: INSERT … ON CONFLICT DO UPDATE, and DELETE for those that are no more. A row that the database refuses is a dead letter. A server that is away is waited for; after a minute the job restarts, which tries on. " +
		"Texts fill columns of any type, such as uuid, jsonb or enums; lists fill arrays, and structs and maps jsonb.",
	Fields: slices.Concat(address.Fields(), []connector.Field{
		tableField,
		{Name: "key", Type: connector.Text, Public: true, Doc: "The columns by which rows replace each other, with ; between them. The table needs a primary key or a unique index of just these. In SQL it is the PRIMARY KEY."},
		database.DeliveryField, database.MarksField, database.DriverField,
	}),
}

func sinkConfig(v connector.Values, rows *schema.Schema) (cfg SinkConfig, err error) {
	if cfg.Server, err = serverOf(sinkSpec, v); err != nil {
		return cfg, err
	}
	cfg.Schema, cfg.Table, cfg.Marks, cfg.Key = rows, Name(v.Text("table")), Name(v.Text("marks")), connector.KeyColumns(v.Text("key"), rows)
	if err := cfg.Table.Check(); err != nil {
		return cfg, sinkSpec.Fault("table", "%v", err)
	}
	if err := cfg.Marks.Check(); err != nil {
		return cfg, sinkSpec.Fault("marks", "%v", err)
	}
	return cfg, nil
}

// CDC is the line of the table for following changes.
var CDC = connector.Connector{
	Name: "postgres-cdc",
	Doc:  "What changes in a table of PostgreSQL.",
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
	Source: &connector.SourceKind{Spec: captureSpec, About: aboutCapture, Open: openCapture, Forget: forgetCapture},
}

var captureSpec = connector.Spec{
	Kind: "postgres-cdc source",
	Doc: "Reads the rows of a table, and then each INSERT, UPDATE and DELETE from the server's log (wal_level = logical), in the order of their transactions, once. " +
		"Rows replace each other by their key, and Weir keeps the table; a change is as old as its transaction. The user needs the right of REPLICATION, and to read the table. " +
		"A replication slot keeps the log until a checkpoint has it: while the pipeline stands still, the server's disk fills up. " +
		"The slot is dropped with the pipeline, if the server that deletes it runs tasks and no savepoint needs it; else the server's log says so, and you do it, as after weir dev, which leaves its own: " +
		"SELECT pg_drop_replication_slot('NAME'), of those in pg_replication_slots. max_slot_wal_keep_size bounds what a forgotten one costs. " +
		"Large values that an UPDATE leaves alone are not in the log and are asked of the table, as they are by then, unless it has REPLICA IDENTITY FULL.",
	Fields: slices.Concat(address.Fields(), address.HostFields(), []connector.Field{
		tableField,
		{Name: "schema_name", Also: []string{"schema-name"}, Type: connector.Text, Public: true, Doc: "The table's schema, if table does not say it."},
		{Name: "key", Type: connector.Text, Public: true, Doc: "The columns of the table's primary key, with ; between them. In SQL it is the PRIMARY KEY."},
		{Name: "slot", Also: []string{"slot.name"}, Type: connector.Text, Public: true, Doc: "The replication slot, if it shall have a name that you know. It is then this pipeline's alone: one that runs beside it needs another."},
		{Name: "publication", Also: []string{"debezium.publication.name"}, Type: connector.Text, Public: true, Doc: "The publication with the table; it is made if it is missing. weir_ and the table's name if left out."},
		{Name: "start", Also: []string{"scan.startup.mode"}, Type: connector.Text, Public: true, Default: string(Initial), Doc: "Where to begin without a checkpoint.", Choices: []connector.Choice{
			{Name: string(Initial), Doc: "with the rows that are there"}, {Name: string(Latest), Doc: "with what changes from now on"}, {Name: string(AtSlot), Doc: "where a slot stands that somebody has made"}}},
		{Name: "on_data_lost", Type: connector.Text, Doc: "What to do when changes are gone, with the slot or by a TRUNCATE, which does not say what it deletes.", Default: string(connector.FailOnLoss),
			Choices: []connector.Choice{{Name: string(connector.FailOnLoss), Doc: "the job fails"}, {Name: string(connector.SkipLoss), Doc: "the table is read anew, or the TRUNCATE passed over; rows that were deleted in between stay, and the pipeline's status warns of it"}}},
		{Name: "plugin", Also: []string{"decoding.plugin.name"}, Type: connector.Text, Default: "pgoutput", Doc: "How the server writes changes.", Choices: []connector.Choice{{Name: "pgoutput", Doc: "its own way"}}},
	}),
}

func aboutCapture(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
	cfg, err := captureConfig(v, rows)
	return connector.SourceTraits{Mode: connector.Upsert, Key: cfg.Key}, err
}

func captureConfig(v connector.Values, rows *schema.Schema) (cfg CaptureConfig, err error) {
	if cfg.Server, err = serverOf(captureSpec, v); err != nil {
		return cfg, err
	}
	cfg.Schema, cfg.Table, cfg.Key = rows, Name(v.Text("table")), connector.KeyColumns(v.Text("key"), rows)
	if name := v.Text("schema_name"); name != "" && !strings.Contains(string(cfg.Table), ".") {
		cfg.Table = Name(name) + "." + cfg.Table
	}
	cfg.Slot, cfg.Publication = v.Text("slot"), cmp.Or(v.Text("publication"), database.Short("weir_"+string(cfg.Table), maxName))
	cfg.Start, cfg.OnDataLost = Start(v.Text("start")), connector.LostPolicy(v.Text("on_data_lost"))
	switch {
	case cfg.Table.Check() != nil:
		return cfg, captureSpec.Fault("table", "%v", cfg.Table.Check())
	case cfg.Slot != "" && !slotName.MatchString(cfg.Slot):
		return cfg, captureSpec.Fault("slot", "%q is no name of a slot: it has lower-case letters, digits and _, up to 63", cfg.Slot)
	case cfg.Slot == "" && cfg.Start == AtSlot:
		return cfg, captureSpec.Fault("slot", "name the slot to begin at")
	case rows == nil:
		return cfg, captureSpec.Fault("table", "name the columns too")
	case len(cfg.Key) == 0:
		return cfg, captureSpec.Fault("key", "name the columns of the table's primary key (PRIMARY KEY (…) NOT ENFORCED in SQL, key: in a pipeline file)")
	}
	if _, err := batch.NewKeyer(rows, cfg.Key); err != nil {
		return cfg, captureSpec.Fault("key", "%v", err)
	}
	return cfg, nil
}

var slotName = regexp.MustCompile(`^[a-z0-9_]{1,63}$`)

func openCapture(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
	cfg, err := captureConfig(v, rows)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	cfg.Server.Use(env)
	cfg.Passing = connector.WhoOf(ctx).Once
	return NewCapture(cfg), nil
}

// forgetCapture drops the slot, unless somebody else has made it. That of who only looked has ended
// by itself, but not the publication.
func forgetCapture(ctx context.Context, env connector.Env, v connector.Values, owner string) error {
	server, err := serverOf(captureSpec, v)
	if err != nil {
		return err
	}
	server.Dial, server.Log = env.Dial, env.Log
	switch {
	case connector.WhoOf(ctx).Once:
		return server.dropPublication(ctx, slotOf(owner))
	case Start(v.Text("start")) == AtSlot:
		return nil
	case connector.WhoOf(ctx).Former && v.Text("slot") != "":
		server.Log.Warn("a replication slot with an explicit name is kept after its source was removed; drop it if no other source uses it", "slot", v.Text("slot"))
		return nil
	}
	return server.dropSlot(ctx, cmp.Or(v.Text("slot"), slotOf(owner)))
}
