// Package jdbc selects the PostgreSQL or MySQL connector by URL, as Flink's jdbc connector does.
package jdbc

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/mysql"
	"github.com/weirstream/weir/platform/connectors/postgres"
	"github.com/weirstream/weir/platform/record/connector"
)

// Connector is the postgres connector, which delegates to the mysql connector for a MySQL or MariaDB URL. Both have
// the same option names, except for time_zone.
var Connector = func() connector.Connector {
	c, pg, my := postgres.Connector, postgres.Connector, mysql.Connector
	c.Doc = "Reads and writes PostgreSQL tables. A MySQL or MariaDB URL selects the mysql connector, as in Flink's jdbc connector."
	ofURL := func(url string) *connector.Connector {
		address := strings.TrimPrefix(url, "jdbc:")
		if strings.HasPrefix(address, "mysql:") || strings.HasPrefix(address, "mariadb:") {
			return &my
		}
		return &pg
	}
	of := func(v connector.Values) *connector.Connector { return ofURL(v.Text("url")) }
	c.System = func(s connector.Settings) string { return ofURL(s.Text("url")).Name }
	c.Source = &connector.SourceKind{
		Capabilities: pg.Source.Capabilities,
		Spec:         withTimeZone(pg.Source.Spec),
		About: func(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
			if of(v) == &pg && v.Text(mysql.TimeZoneField.Name) != "" {
				return connector.SourceTraits{}, pg.Source.Spec.Fault(mysql.TimeZoneField.Name, requiresMySQL)
			}
			return of(v).Source.About(v, rows)
		},
		Open: func(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
			return of(v).Source.Open(ctx, env, v, rows)
		},
		Describe: func(ctx context.Context, env connector.Env, v connector.Values) (connector.Description, error) {
			return of(v).Source.Describe(ctx, env, v)
		},
	}
	c.Sink = &connector.SinkKind{
		Capabilities: pg.Sink.Capabilities,
		Spec:         withTimeZone(pg.Sink.Spec),
		About: func(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
			if of(v) == &pg && v.Text(mysql.TimeZoneField.Name) != "" {
				return connector.SinkTraits{}, pg.Sink.Spec.Fault(mysql.TimeZoneField.Name, requiresMySQL)
			}
			return of(v).Sink.About(v, rows)
		},
		Open: func(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
			return of(v).Sink.Open(ctx, env, v, rows, plan)
		},
	}
	c.Lookup = &connector.LookupKind{
		Spec: withTimeZone(pg.Lookup.Spec),
		Open: func(ctx context.Context, env connector.Env, v connector.Values, key []string, rows *schema.Schema) (connector.Lookup, error) {
			return of(v).Lookup.Open(ctx, env, v, key, rows)
		},
	}
	return c
}()

const requiresMySQL = "requires a MySQL or MariaDB URL"

func withTimeZone(s connector.Spec) connector.Spec {
	s.Fields = append(slices.Clip(s.Fields), mysql.TimeZoneField)
	return s
}
