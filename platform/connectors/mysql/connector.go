package mysql

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/sqltype/timezone"
)

// Connector registers the mysql source, lookup and sink.
var Connector = connector.Connector{
	Name: "mysql",
	Doc:  "Reads and writes MySQL and MariaDB tables.",
	Also: []string{"mariadb"},
	Example: `
CREATE TABLE clicks (customer INT, page STRING, at AS PROCTIME()) WITH ('connector' = 'topic', 'topic' = 'clicks');
CREATE TABLE customers (id INT, name STRING) WITH (
  'connector' = 'mysql', 'url' = 'mysql://localhost:3306/shop', 'table' = 'customers',
  'username' = 'weir', 'password' = '${secret:shop}'
);
CREATE TABLE pages (name STRING, page STRING, clicks BIGINT, PRIMARY KEY (name, page) NOT ENFORCED) WITH (
  'connector' = 'mysql', 'url' = 'mysql://localhost:3306/shop', 'table' = 'pages',
  'username' = 'weir', 'password' = '${secret:shop}'
);
INSERT INTO pages
SELECT c.name, k.page, COUNT(*) FROM clicks AS k JOIN customers FOR SYSTEM_TIME AS OF k.at AS c ON k.customer = c.id
GROUP BY c.name, k.page;`,
	Source: tables.SourceKind(),
	Sink:   tables.SinkKind(),
	Lookup: tables.LookupKind(),

	Catalog:     &connector.Catalog{Types: []string{"mysql", "mariadb"}, CDC: CDC.Name},
	InstantType: instantType,
}

var tables = database.Tables[ScanConfig, SinkConfig]{
	Source: scanSpec, Sink: sinkSpec, Read: scanConfig, Write: sinkConfig, Describe: describer(scanSpec), ChecksColumns: true,
	Scan: func(cfg ScanConfig, env connector.Env) connector.Source {
		cfg.Server.Use(env)
		return &restrictedScan{Scan: NewScan(cfg), cfg: cfg}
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

var address = database.URL{Example: "mysql://db.example.com:3306/shop", Also: []string{"mariadb"}, Doc: "Flink's jdbc:mysql://… form is also accepted.",
	Ignored: []string{"useSSL", "useUnicode", "characterEncoding", "serverTimezone", "rewriteBatchedStatements", "allowPublicKeyRetrieval", "autoReconnect", "zeroDateTimeBehavior"}}

var tableField = connector.Field{Name: "table", Also: []string{"table-name"}, Type: connector.Text, Role: connector.RoleLocation, Public: true, Required: true,
	Doc: "The table name, optionally qualified with its database: orders or sales.orders. If a name contains a dot, enclose the name in double quotes."}

func serverOf(spec connector.Spec, v connector.Values) (Server, error) {
	s, err := address.Read(spec, v)
	if name := TimeZoneField.Name; err == nil && spec.Has(name) && v.Text(name) != "" {
		if s.Zone, err = timezone.Load(v.Text(name)); err != nil {
			err = spec.Fault(name, "unknown time zone %q", v.Text(name))
		}
	}
	return Server{s}, err
}

var scanSpec = connector.Spec{
	Kind:      "mysql source",
	Normalize: normalize,
	Doc: "Reads a table once, in primary key order, as a bounded source. Use mysql-cdc to capture later changes. In SQL, a lookup " +
		"join (FOR SYSTEM_TIME AS OF PROCTIME()) queries the current rows for each key. Any column type can be read as a string, " +
		"and JSON can also be read as a struct, list or map. A row with the invalid date 0000-00-00 becomes a dead letter unless " +
		"the column is read as a string.",
	Fields: slices.Concat(address.Fields(), []connector.Field{
		tableField,
		{Name: "key", Type: connector.Text, Role: connector.RoleProgress, Public: true, Doc: "The columns that uniquely identify a row, separated by semicolons. Required for a view or a table without a primary " +
			"key. In SQL, declare a PRIMARY KEY instead."},
		database.SplitsField, database.OnChangeField, database.ExactFloatsField, TimeZoneField,
	}, connector.LookupFields, []connector.Field{database.DriverField}),
}

func scanConfig(v connector.Values, rows *schema.Schema) (cfg ScanConfig, err error) {
	if cfg.Server, err = serverOf(scanSpec, v); err != nil {
		return cfg, err
	}
	cfg.Schema, cfg.Table, cfg.Key, cfg.Splits = rows, Name(v.Text("table")), connector.KeyColumns(v.Text("key"), rows), int(v.Number("splits"))
	cfg.OnChange = connector.LostPolicy(v.Text(database.OnChangeField.Name))
	cfg.ExactFloats = v.Flag(database.ExactFloatsField.Name)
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
	Kind: "mysql sink",
	Doc: "Writes to a table. With exactly_once, the sink commits the rows of a checkpoint in one transaction and records the " +
		"checkpoint in a separate table, so that no transaction is repeated. This requires a transactional storage engine such " +
		"as InnoDB. With a key, the sink upserts with INSERT … ON DUPLICATE KEY UPDATE and removes retracted rows with DELETE. " +
		"A row that the database rejects becomes a dead letter. If the database is unavailable, the sink keeps retrying. " +
		"Strings can be written to columns of any type. Lists, structs and maps are written as JSON.",
	Fields: slices.Concat(address.Fields(), []connector.Field{
		tableField,
		{Name: "key", Type: connector.Text, Role: connector.RoleKey, Public: true, Doc: "The upsert key columns, separated by semicolons. The table must have a primary key or unique index on exactly these " +
			"columns. In SQL, declare a PRIMARY KEY instead."},
		database.ExactNumbersField, database.CreateTableField, database.DeliveryField, database.MarksField, database.ConflictTimeoutField, database.RoundedColumnsField, database.ExactKeysField, database.PaddedColumnsField, database.ProtectRowsField,
		TimeZoneField, exactTimesField, database.DriverField,
	}),
}

func sinkConfig(v connector.Values, rows *schema.Schema) (cfg SinkConfig, err error) {
	if cfg.Server, err = serverOf(sinkSpec, v); err != nil {
		return cfg, err
	}
	cfg.Schema, cfg.Table, cfg.Marks, cfg.Key = rows, Name(v.Text("table")), Name(v.Text("checkpoint_table")), connector.KeyColumns(v.Text("key"), rows)
	cfg.ConflictTimeout, cfg.ExactTimes = v.Duration(database.ConflictTimeoutField.Name), v.Flag(exactTimesField.Name)
	cfg.RoundedColumns = connector.KeyColumns(v.Text(connector.RoundedColumns), rows)
	cfg.PaddedColumns = connector.KeyColumns(v.Text(connector.PaddedColumns), rows)
	cfg.ProtectRows, cfg.ExactNumbers = v.Flag(database.ProtectRowsField.Name), v.Flag(database.ExactNumbersField.Name)
	cfg.CreateTable, cfg.ExactKeys = v.Flag(database.CreateTableField.Name), v.Flag(database.ExactKeysField.Name)
	if err := cfg.Table.Check(); err != nil {
		return cfg, sinkSpec.Fault("table", "%v", err)
	}
	if err := cfg.Marks.Check(); err != nil {
		return cfg, sinkSpec.Fault("checkpoint_table", "%v", err)
	}
	return cfg, nil
}

// CDC registers the mysql-cdc source.
var CDC = connector.Connector{
	Name: "mysql-cdc",
	Doc:  "Reads the changes to a MySQL or MariaDB table using change data capture (CDC).",
	Also: []string{"mariadb-cdc"},
	Example: `
CREATE TABLE orders (id BIGINT, customer INT, amount DECIMAL(10, 2), PRIMARY KEY (id) NOT ENFORCED) WITH (
  'connector' = 'mysql-cdc', 'url' = 'mysql://localhost:3306/shop', 'table' = 'orders',
  'username' = 'weir', 'password' = '${secret:shop}'
);
CREATE TABLE sums (customer INT, amount DECIMAL(38, 2), PRIMARY KEY (customer) NOT ENFORCED) WITH (
  'connector' = 'mysql', 'url' = 'mysql://localhost:3306/shop', 'table' = 'sums',
  'username' = 'weir', 'password' = '${secret:shop}'
);
INSERT INTO sums SELECT customer, SUM(amount) FROM orders GROUP BY customer;`,
	InstantType: instantType,
	Source:      &connector.SourceKind{Capabilities: captureCapabilities, Spec: captureSpec, About: aboutCapture, Open: openCapture, Describe: describer(captureSpec), LogKey: logKey},
}

const notNeeded = "Accepted for compatibility with Flink, but has no effect."

var captureSpec = connector.Spec{
	Kind:      "mysql-cdc source",
	Normalize: normalize,
	Doc: "Takes an initial snapshot of a table, then reads each INSERT, UPDATE and DELETE from the binlog exactly once, in commit order. The output is an " +
		"upsert stream, and Weir keeps the current rows in state. The event time of a change is its transaction's timestamp, in whole seconds. The " +
		"server must be configured with binlog_format = ROW and binlog_row_image = FULL. Both settings are the defaults in MySQL, but in MariaDB you must set " +
		"binlog_format. The user must have the REPLICATION SLAVE, REPLICATION CLIENT and SELECT privileges. Positions are GTIDs, so the source can " +
		"continue after a failover. If gtid_mode is OFF in MySQL, positions are binlog file offsets that are valid on only one server. In that case, the user " +
		"must also have the LOCK TABLES privilege, because the source locks the table briefly before the snapshot. The server does not retain the binlog for a stopped pipeline, so " +
		"resume the pipeline within binlog_expire_logs_seconds. The changes of an XA transaction are emitted when it commits. Set " +
		"binlog_row_metadata = FULL if the table may be replaced or converted to another character set while the source is behind.",
	Fields: slices.Concat(address.Fields(), address.HostFields(), []connector.Field{
		tableField,
		{Name: "key", Type: connector.Text, Role: connector.RoleKey, Public: true, Doc: "The table's primary key columns, separated by semicolons. In SQL, declare a PRIMARY KEY instead."},
		{Name: "start", Also: []string{"scan.startup.mode"}, Type: connector.Text, Role: connector.RoleSelection, Public: true, Default: string(Initial), Doc: "Where to start when there is no checkpoint.", Choices: []connector.Choice{
			{Name: string(Initial), Doc: "take an initial snapshot, then read changes"}, {Name: string(Latest), Doc: "read only new changes"}, {Name: flinksLatest, Doc: "the Flink alias for latest"}}},
		{Name: "on_data_lost", Type: connector.Text, Role: connector.RoleTuning, Doc: "What to do if the source cannot read some of the table's changes. Changes are lost if the binlog has expired, or if a statement such as " +
			"DROP PARTITION does not identify the rows that it deletes. By default, TRUNCATE deletes all rows from the results. If you set this option to fail or skip, TRUNCATE counts as data loss instead.", Default: string(connector.FailOnLoss),
			Choices: []connector.Choice{{Name: string(connector.FailOnLoss), Doc: "fail the job"}, {Name: string(connector.SkipLoss), Doc: "take a new snapshot after a gap in the binlog, keep the rows that a statement has changed, and mark the results as incomplete"}, cdc.ResyncChoice}},
		cdc.CollationsField, database.FailOnOverflowField, database.ExactFloatsField, TimeZoneField,
		{Name: "server_id", Also: []string{"server-id"}, Type: connector.Value, Role: connector.RoleTuning, Doc: notNeeded},
	}),
}

const flinksLatest = "latest-offset"

func aboutCapture(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
	cfg, err := captureConfig(v, rows)
	return connector.SourceTraits{Mode: connector.Upsert, Key: cfg.Key}, err
}

// logKey identifies the binlog connection that a source can share. One binlog covers all databases of a server.
func logKey(v connector.Values) string {
	server, err := serverOf(captureSpec, v)
	if err != nil {
		return ""
	}
	return server.Identity(v)
}

func captureConfig(v connector.Values, rows *schema.Schema) (cfg CaptureConfig, err error) {
	if cfg.Server, err = serverOf(captureSpec, v); err != nil {
		return cfg, err
	}
	cfg.Schema, cfg.Table, cfg.Key = rows, Name(v.Text("table")), connector.KeyColumns(v.Text("key"), rows)
	cfg.Start, cfg.OnDataLost = Start(v.Text("start")), connector.LostPolicy(v.Text("on_data_lost"))
	cfg.TruncateLosesData = slices.Contains(v.Given(), "on_data_lost") && cfg.OnDataLost != connector.ResyncOnLoss
	if cfg.Collations, err = cdc.CollationsOf(captureSpec, v); err != nil {
		return cfg, err
	}
	cfg.FailOnOverflow = v.Flag(connector.FailOnOverflow)
	cfg.ExactFloats = v.Flag(database.ExactFloatsField.Name)
	if cfg.Start == flinksLatest {
		cfg.Start = Latest
	}
	switch {
	case cfg.Table.Check() != nil:
		return cfg, captureSpec.Fault("table", "%v", cfg.Table.Check())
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

func openCapture(_ context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
	cfg, err := captureConfig(v, rows)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	cfg.Server.Use(env)
	return NewCapture(cfg), nil
}
