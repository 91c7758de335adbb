//go:build !light

package all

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
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/iceberg"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
	"github.com/weirstream/weir/platform/store/blob/awsconfig"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

var icebergConnector = connector.Connector{
	Name: icebergName,
	Doc:  "Tables of Apache Iceberg, in a bucket or a folder, with or without a catalog.",
	Example: `
CREATE TABLE clicks (city STRING, at TIMESTAMP_LTZ(3)) WITH ('connector' = 'datagen', 'rows-per-second' = '100');
CREATE TABLE lake (city STRING, at TIMESTAMP_LTZ(3)) WITH (
  'connector' = 'iceberg', 'catalog' = 'http://catalog:8181', 'warehouse' = 'lake', 'table' = 'shop.clicks',
  'credential' = '${secret:catalog}', 'partition' = 'day(at);bucket(16, city)'
);
INSERT INTO lake SELECT city, at FROM clicks;`,
	Sink: &connector.SinkKind{Spec: icebergSink, About: aboutIceberg, Open: openIceberg},
}

// catalogPrefix starts the names of the TLS options for the catalog.
const catalogPrefix = "catalog_"

var icebergSink = connector.Spec{
	Kind: "iceberg sink",
	Doc: "Adds rows to a table, exactly once: a commit makes a snapshot, and with it the number of the checkpoint in a property of the table. Other programs may write to it at the same time. " +
		"The table is made if there is none; one that is there keeps its columns and partitions, and may have columns that the rows lack. Format version 2 is written, with files of Parquet.",
	Fields: slices.Concat([]connector.Field{
		{Name: "catalog", Also: []string{"uri"}, Type: connector.Text, Public: true, Doc: "Where a catalog is that speaks Iceberg's REST protocol, as Polaris, Nessie and Lakekeeper do: http://catalog:8181/api/catalog."},
		{Name: "table", Type: connector.Text, Public: true, Doc: "The table there, with its namespace: shop.clicks."},
		{Name: "warehouse", Type: connector.Text, Public: true, Doc: "Which of the catalog's, if it has several."},
		{Name: "credential", Type: connector.Secret, Doc: "An id and a secret, ID:SECRET, for which the catalog gives a token (OAuth2)."},
		{Name: "token", Type: connector.Secret, Doc: "Or a token itself."},
		{Name: "token_server", Also: []string{"oauth2-server-uri"}, Type: connector.Text, Doc: "Who gives tokens, if not the catalog: https://login.example.com/oauth2/token."},
		{Name: "scope", Type: connector.Text, Default: "catalog", Doc: "What the token is for; Polaris wants PRINCIPAL_ROLE:ALL."},
		{Name: "signing", Also: []string{"rest.signing-name"}, Type: connector.Text, Doc: "Amazon's catalogs want requests signed, by access_key or the server's own credentials: say which one it is.", Choices: []connector.Choice{
			{Name: "glue", Doc: "https://glue.REGION.amazonaws.com/iceberg, whose warehouse is the account's number"}, {Name: "s3tables", Doc: "https://s3tables.REGION.amazonaws.com/iceberg, whose warehouse is the table bucket's ARN"}}},
		{Name: "access_delegation", Also: []string{"header.X-Iceberg-Access-Delegation"}, Type: connector.Text, Default: iceberg.VendedCredentials,
			Doc: "How the catalog is asked to grant access to the table's storage, unless access_key or anonymous is set.", Choices: []connector.Choice{
				{Name: iceberg.VendedCredentials, Doc: "temporary credentials for S3, Google Cloud Storage (gs://) or Azure Data Lake Storage (abfss://)"}, {Name: iceberg.RemoteSigning, Doc: "the catalog signs each S3 request"}}},
		{Name: "path", Also: []string{"location"}, Type: connector.Text, Public: true, Doc: "Without a catalog the folder that is the table: s3://BUCKET/clicks/, or one of the server's. With one where a new table is, if the catalog shall not decide."},
		{Name: "partition", Type: connector.Text, Doc: "By what a new table is partitioned: columns, year(at), month(at), day(at), hour(at), bucket(16, id) or truncate(4, name), with ; between them."},
		{Name: "commit_interval", Type: connector.Duration, Default: "1m", Doc: "How long rows wait at most; each commit makes a file for each partition, and a snapshot. 0s: each checkpoint is one."},
		{Name: "commit_bytes", Type: connector.Size, Default: "64MiB", Doc: "They wait no longer once there are so many of them, as they are in memory."},
	}, tlsoptions.PrefixedFields(catalogPrefix, "For the catalog."), bucketFields),
}

func aboutIceberg(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
	traits := connector.SinkTraits{Takes: []connector.Mode{connector.Append}, Guarantees: []connector.Guarantee{connector.ExactlyOnce}}
	_, err := icebergConfig(v, rows)
	return traits, err
}

func icebergConfig(v connector.Values, rows *schema.Schema) (cfg iceberg.Config, err error) {
	fault := icebergSink.Fault
	cfg = iceberg.Config{Schema: rows, Location: v.Text("path"), CommitEvery: v.Duration("commit_interval"), CommitBytes: int(v.Number("commit_bytes"))}
	_, _, remote := splitBucket(cfg.Location)
	switch address := v.Text("catalog"); {
	case address == "" && cfg.Location == "":
		return cfg, fault("catalog", "name a catalog and a table there, or the folder that is the table (path)")
	case address == "" && v.Has("table"):
		return cfg, fault("table", "it is in a catalog: name that too, or leave it out")
	case address != "" && !strings.Contains(strings.Trim(v.Text("table"), "."), "."):
		return cfg, fault("table", "name it with its namespace: shop.clicks")
	case address != "":
		if u, err := url.Parse(address); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
			return cfg, fault("catalog", "it is no address of a web server, such as http://catalog:8181")
		}
		cfg.Catalog = &iceberg.Catalog{
			Address: address, Warehouse: v.Text("warehouse"), Table: v.Text("table"), Credential: v.Text("credential"), Token: v.Text("token"),
			TokenServer: v.Text("token_server"), Scope: v.Text("scope"),
		}
		if v.Text("access_key") == "" && !v.Flag("anonymous") {
			cfg.Catalog.Delegation = v.Text("access_delegation")
		}
	}
	if !remote && cfg.Location != "" {
		if strings.Contains(cfg.Location, "://") {
			return cfg, fault("path", "tables are in buckets, s3://BUCKET/FOLDER/, or in folders of the server")
		}
		if cfg.Location, err = filepath.Abs(cfg.Location); err != nil {
			return cfg, err
		}
		cfg.Location = "file://" + filepath.ToSlash(cfg.Location)
	}
	if v.Text("partition") != "" {
		if cfg.Parts, err = iceberg.ParseParts(v.Text("partition"), rows); err != nil {
			return cfg, fault("partition", "%v", err)
		}
	}
	return cfg, nil
}

// catalogTimeout is how long a catalog may take to answer.
const catalogTimeout = time.Minute

func openIceberg(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema, _ connector.SinkPlan) (connector.Sink, error) {
	cfg, err := icebergConfig(v, rows)
	if err != nil {
		return nil, mistake{err}
	}
	cfg.Files = env.Files
	cfg.Bucket = func(name string, lent map[string]string) (*bucket.Files, error) {
		return openBucket(env, v, name, lent, cfg.Catalog != nil && cfg.Catalog.Delegation != "" && iceberg.SignsRemotely(lent))
	}
	cfg.Limits = bucket.Limits{Dial: env.Dial, Proxy: env.Proxy}
	if service := v.Text("signing"); cfg.Catalog != nil && service != "" {
		if cfg.Catalog.Sign, err = catalogSigner(ctx, env, v, service); err != nil {
			return nil, mistake{err}
		}
	}
	if cfg.Catalog != nil {
		secure, err := tlsoptions.PrefixedConfig(icebergSink, v, catalogPrefix)
		if err != nil {
			return nil, mistake{err}
		}
		cfg.Catalog.Client = &http.Client{
			Timeout:       catalogTimeout,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // another place would get the token
			Transport:     &http.Transport{Proxy: env.Proxy, DialContext: env.Dial, TLSClientConfig: secure, ForceAttemptHTTP2: true, IdleConnTimeout: time.Minute, TLSHandshakeTimeout: 10 * time.Second},
		}
	}
	return iceberg.NewSink(cfg), nil
}

// catalogSigner returns a function that signs requests to an AWS catalog service.
func catalogSigner(ctx context.Context, env connector.Env, v connector.Values, service string) (func(context.Context, *http.Request, []byte) error, error) {
	o := awsconfig.Options{Region: v.Text("region"), KeyID: v.Text("access_key"), Secret: v.Text("secret_key"), Session: v.Text("session_token"), Dial: env.Dial, Proxy: env.Proxy}
	if env.Guest && o.KeyID == "" {
		return nil, errNothingLent
	}
	cfg, err := awsconfig.Load(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("iceberg sink: %w", err)
	}
	if !cfg.RegionKnown {
		return nil, icebergSink.Fault("region", "signing requires a region")
	}
	return func(ctx context.Context, r *http.Request, body []byte) error {
		err := cfg.Sign(ctx, service, r, body, time.Now())
		if awsconfig.Denied(err) {
			return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
		}
		return err
	}, nil
}
