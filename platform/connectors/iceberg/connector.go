package iceberg

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/httpclient"
	"github.com/weirstream/weir/platform/connectors/shared/bucketoptions"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
	"github.com/weirstream/weir/platform/store/blob/awsconfig"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// Connector is the definition of the iceberg connector.
var Connector = connector.Connector{
	Name: "iceberg",
	Doc:  "Reads and writes Apache Iceberg tables in object storage or a local directory, with or without a REST catalog.",
	Example: `
CREATE TABLE clicks (city STRING, at TIMESTAMP_LTZ(3)) WITH ('connector' = 'datagen', 'rows-per-second' = '100');
CREATE TABLE lake (city STRING, at TIMESTAMP_LTZ(3)) WITH (
  'connector' = 'iceberg', 'catalog' = 'http://catalog:8181', 'warehouse' = 'lake', 'table' = 'shop.clicks',
  'credential' = '${secret:catalog}', 'partition' = 'day(at);bucket(16, city)'
);
INSERT INTO lake SELECT city, at FROM clicks;`,
	Source: &connector.SourceKind{Capabilities: connector.SourceCapabilities{Replay: connector.ReplayScan}, Spec: sourceSpec, About: aboutSource, Open: openSource, Describe: describeTable},
	Sink:   &connector.SinkKind{Capabilities: sinkCapabilities, Spec: sinkSpec, About: aboutSink, Open: openSink},
}

// catalogPrefix starts the names of the TLS options for the catalog.
const catalogPrefix = "catalog_"

// tableFields are the options that locate a table.
var tableFields = []connector.Field{
	{Name: "catalog", Also: []string{"uri"}, Type: connector.Text, Role: connector.RoleAddress, Public: true, Doc: "The URL of an Iceberg REST catalog (Polaris, Nessie, Lakekeeper or similar), such as http://catalog:8181/api/catalog."},
	{Name: "table", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The name of the table in the catalog, qualified with its namespace, such as shop.clicks."},
	{Name: "warehouse", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The warehouse to use, if the catalog serves more than one."},
	{Name: "credential", Type: connector.Secret, Role: connector.RoleAccess, Doc: "The OAuth 2.0 client credentials, as ID:SECRET, which are exchanged for a token."},
	{Name: "token", Type: connector.Secret, Role: connector.RoleAccess, Doc: "A bearer token, as an alternative to the credential option."},
	{Name: "token_url", Also: []string{"oauth2-server-uri"}, Type: connector.Text, Role: connector.RoleAccess, Doc: "The OAuth 2.0 token endpoint, such as https://login.example.com/oauth2/token. Defaults to the catalog's own endpoint."},
	{Name: "scope", Type: connector.Text, Role: connector.RoleAccess, Default: "catalog", Doc: "The OAuth 2.0 scope. Polaris requires PRINCIPAL_ROLE:ALL."},
	{Name: "signing", Also: []string{"rest.signing-name"}, Type: connector.Text, Role: connector.RoleAccess, Doc: "The AWS service name to use when signing catalog requests with SigV4. Requests are signed with access_key or the server's own credentials.", Choices: []connector.Choice{
		{Name: "glue", Doc: "https://glue.REGION.amazonaws.com/iceberg; the warehouse is the account ID"}, {Name: "s3tables", Doc: "https://s3tables.REGION.amazonaws.com/iceberg; the warehouse is the ARN of the table bucket"}}},
	{Name: "access_delegation", Also: []string{"header.X-Iceberg-Access-Delegation"}, Type: connector.Text, Role: connector.RoleAccess, Default: VendedCredentials,
		Doc: "The method that the catalog uses to grant access to the table's storage. Ignored if access_key or anonymous is set.", Choices: []connector.Choice{
			{Name: VendedCredentials, Doc: "temporary credentials for S3, Google Cloud Storage (gs://) or Azure Data Lake Storage (abfss://)"}, {Name: RemoteSigning, Doc: "the catalog signs each S3 request"}}},
	{Name: "path", Also: []string{"location"}, Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "If no catalog is used, this is the table's directory, either in a bucket (s3://BUCKET/clicks/) or on the server. If a catalog is used, this is the location of a new table; by default, the catalog chooses the location."},
}

var accessFields = slices.Concat(tlsoptions.PrefixedFields(catalogPrefix, "This option applies to the catalog connection."), bucketoptions.Fields)

var sinkSpec = connector.Spec{
	Kind:      "iceberg sink",
	Normalize: normalize,
	Doc: "Appends rows to a table exactly once, or upserts and deletes them by key. Each commit creates a snapshot and records the checkpoint " +
		"number in a table property. The job fails with data_lost if the table is rolled back past that commit, by another engine or by a restore of the catalog. " +
		"Other engines can write to the table concurrently. The table is created if it does not exist. An existing " +
		"table keeps its partitioning, and can have optional columns that the sink does not write. The sink uses version 2 of the Iceberg table format and writes Parquet data files.",
	Fields: slices.Concat(tableFields, []connector.Field{
		{Name: "key", Type: connector.Text, Role: connector.RoleKey, Public: true, Doc: "A semicolon-separated list of the key columns that identify rows for updates and deletes. In " +
			"SQL, declare a PRIMARY KEY. A sink with a key runs as a single task."},
		{Name: "partition", Type: connector.Text, Role: connector.RoleTuning, Doc: "A semicolon-separated list of the partition fields of a new table: column names, or transforms such as year(ts), month(ts), day(ts), hour(ts), bucket(16, id) and truncate(4, name)."},
		{Name: "commit_interval", Type: connector.Duration, Role: connector.RoleTuning, Default: "1m", Doc: "The maximum time that rows are buffered before a commit. Each commit creates a snapshot and one file per partition. Set " +
			"it to 0s to commit at every checkpoint."},
		{Name: "commit_bytes", Type: connector.Size, Role: connector.RoleTuning, Default: "64MiB", Doc: "Commit early once the buffered rows take up this much memory."},
		{Name: "add_columns", Type: connector.Flag, Role: connector.RoleTuning, Doc: "If the table lacks any of the sink's columns or struct fields, add them as optional columns. Also promote top-level int, float and decimal columns that are too narrow."},
		{Name: "optional_columns", Type: connector.Text, Role: connector.RoleTuning, Doc: "The columns that are optional in a new table even if the sink's input cannot be null, separated by semicolons. In SQL, the default is all columns that are not declared NOT NULL."},
		protectColumnsField,
		{Name: "compaction", Type: connector.Flag, Role: connector.RoleTuning, Doc: "Compact small data files, and rewrite files that contain many deleted rows. Defaults to true if the sink has a key."},
		{Name: "snapshot_retention", Type: connector.Duration, Role: connector.RoleTuning, Doc: "Expire snapshots that are older than this, and delete the files that no other snapshot " +
			"references. By default, snapshots never expire."},
	}, accessFields),
}

func aboutSink(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
	traits := connector.SinkTraits{Takes: []connector.Mode{connector.Append}, Guarantees: []connector.Guarantee{connector.ExactlyOnce}}
	cfg, err := sinkConfig(v, rows)
	if len(cfg.Key) > 0 {
		// After a rescale, the restored rows of one task could otherwise overwrite the newer rows of another.
		traits.Takes, traits.Single = append(traits.Takes, connector.Upsert), true
	}
	return traits, err
}

func sinkConfig(v connector.Values, rows *schema.Schema) (cfg Config, err error) {
	cfg, err = tableConfig(sinkSpec, v, rows)
	cfg.CommitEvery, cfg.CommitBytes = v.Duration("commit_interval"), int(v.Number("commit_bytes"))
	cfg.Key, cfg.AddColumns, cfg.Retention = connector.KeyColumns(v.Text("key"), rows), v.Flag("add_columns"), v.Duration("snapshot_retention")
	cfg.Optional, cfg.ProtectColumns = connector.KeyColumns(v.Text("optional_columns"), rows), v.Flag(protectColumnsField.Name)
	cfg.Compact = v.Flag("compaction") || !v.Has("compaction") && len(cfg.Key) > 0
	if err != nil {
		return cfg, err
	}
	if rows != nil {
		if _, err := newChangelog(rows, cfg.Key); err != nil {
			return cfg, sinkSpec.Fault("key", "%v", err)
		}
	}
	if v.Text("partition") != "" {
		if cfg.Parts, err = ParseParts(v.Text("partition"), rows); err != nil {
			return cfg, sinkSpec.Fault("partition", "%v", err)
		}
	}
	return cfg, nil
}

// tableConfig reads the options that locate a table.
func tableConfig(spec connector.Spec, v connector.Values, rows *schema.Schema) (cfg Config, err error) {
	fault := spec.Fault
	switch address := v.Text("catalog"); {
	case address == "" && v.Text("path") == "":
		return cfg, fault("catalog", "set catalog and table, or set path to the table's directory")
	case address == "" && v.Has("table"):
		return cfg, fault("table", "this option requires the catalog option")
	case address != "" && !strings.Contains(strings.Trim(v.Text("table"), "."), "."):
		return cfg, fault("table", "the table name must include its namespace, such as shop.clicks")
	}
	cfg, err = locationConfig(spec, v, v.Text("table"))
	cfg.Schema = rows
	return cfg, err
}

// locationConfig reads the options of the catalog and the path.
func locationConfig(spec connector.Spec, v connector.Values, table string) (cfg Config, err error) {
	fault := spec.Fault
	cfg.Location = v.Text("path")
	_, _, remote := bucketoptions.Split(cfg.Location)
	if address := v.Text("catalog"); address != "" {
		if u, err := url.Parse(address); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
			return cfg, fault("catalog", "invalid URL: expected a URL such as http://catalog:8181")
		}
		cfg.Catalog = &Catalog{
			Address: address, Warehouse: v.Text("warehouse"), Table: table, Credential: v.Text("credential"), Token: v.Text("token"),
			TokenServer: v.Text("token_url"), Scope: v.Text("scope"),
		}
		if v.Text("access_key") == "" && !v.Flag("anonymous") {
			cfg.Catalog.Delegation = v.Text("access_delegation")
		}
	}
	if !remote && cfg.Location != "" {
		if strings.Contains(cfg.Location, "://") {
			return cfg, fault("path", "unsupported scheme: expected s3://BUCKET/DIRECTORY/ or a directory on the server")
		}
		if cfg.Location, err = filepath.Abs(cfg.Location); err != nil {
			return cfg, err
		}
		cfg.Location = "file://" + filepath.ToSlash(cfg.Location)
	}
	return cfg, bucketoptions.CheckPolicy(spec, v)
}

// catalogTimeout is how long a catalog may take to answer.
const catalogTimeout = time.Minute

func openSink(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema, _ connector.SinkPlan) (connector.Sink, error) {
	cfg, err := sinkConfig(v, rows)
	if err == nil {
		err = cfg.connect(ctx, sinkSpec, env, v)
	}
	if err != nil {
		return nil, optionError{err}
	}
	return NewSink(cfg), nil
}

// connect sets up the access to the catalog and the storage.
func (cfg *Config) connect(ctx context.Context, spec connector.Spec, env connector.Env, v connector.Values) (err error) {
	cfg.Files, cfg.Log = env.Files, env.Log
	cfg.Bucket = func(name string, lent map[string]string) (*bucket.Files, error) {
		return bucketoptions.Open(env, v, name, lent, cfg.Catalog != nil && cfg.Catalog.Delegation != "" && SignsRemotely(lent))
	}
	cfg.Limits = bucket.Limits{Dial: env.Dial, Proxy: env.Proxy}
	if service := v.Text("signing"); cfg.Catalog != nil && service != "" {
		if cfg.Catalog.Sign, err = catalogSigner(ctx, spec, env, v, service); err != nil {
			return err
		}
	}
	if cfg.Catalog != nil {
		secure, err := tlsoptions.PrefixedConfig(spec, v, catalogPrefix)
		if err != nil {
			return err
		}
		cfg.Catalog.Client = httpclient.New(env.Dial, httpclient.Options{
			Proxy: env.Proxy, TLS: secure, HandshakeTimeout: 10 * time.Second, PingAfter: httpclient.PingInterval(catalogTimeout),
		})
		cfg.Catalog.Client.Timeout = catalogTimeout
	}
	return nil
}

// catalogSigner returns a function that signs requests to an AWS catalog service.
func catalogSigner(ctx context.Context, spec connector.Spec, env connector.Env, v connector.Values, service string) (func(context.Context, *http.Request, []byte) error, error) {
	o := awsconfig.Options{Region: v.Text("region"), KeyID: v.Text("access_key"), Secret: v.Text("secret_key"), Session: v.Text("session_token"), Dial: env.Dial, Proxy: env.Proxy}
	if env.Guest && o.KeyID == "" {
		return nil, bucketoptions.ErrServerCredentials
	}
	cfg, err := awsconfig.Load(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", spec.Kind, err)
	}
	if !cfg.RegionKnown {
		return nil, spec.Fault("region", "a region is required to sign requests")
	}
	return func(ctx context.Context, r *http.Request, body []byte) error {
		err := cfg.Sign(ctx, service, r, body, time.Now())
		if awsconfig.Denied(err) {
			return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
		}
		return err
	}, nil
}

// optionError is an error that only a change of the options can fix.
type optionError struct{ error }

// Is classifies the error as permanent.
func (optionError) Is(target error) bool { return target == connector.ErrPermanent }

func (e optionError) Unwrap() error { return e.error }
