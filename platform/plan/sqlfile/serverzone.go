package sqlfile

import (
	"net/url"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqltype/timezone"
)

const timeZoneOption, serverZoneOption = "time_zone", "server-time-zone"

// applyServerZone passes the time zone that a MySQL table names in Flink's way to its connector.
func (t *table) applyServerZone() error {
	if t.with[timeZoneOption] != "" {
		return nil
	}
	for _, o := range t.definition.Options {
		zone := ""
		switch o.Key {
		case serverZoneOption:
			zone = o.Value
		case "url":
			if at, err := url.Parse(strings.TrimPrefix(o.Value, "jdbc:")); err == nil && isDatabase(at.Scheme) {
				zone = at.Query().Get("serverTimezone")
			}
		}
		const hint = "use a name such as Asia/Shanghai, or an offset such as +08:00"
		ignored := "the server time zone " + zone + " is ignored: a MySQL TIMESTAMP column that is declared as TIMESTAMP is read and written in UTC"
		switch _, err := timezone.Load(zone); {
		case zone == "" || !t.isMySQL():
		case timezone.IsUTC(zone):
			t.namesUTC = true
		case err == nil:
			t.with[timeZoneOption] = zone
		case t.strict:
			return refuse(o, hint, "unknown server time zone %q", zone)
		default:
			t.warn(o, ignored, hint)
		}
	}
	return nil
}

// inheritServerZone gives a MySQL sink without a time zone that of the first table that its query reads with one. Flink's
// sink uses the server's zone without naming it, so a copy would otherwise shift its instants.
func (t *table) inheritServerZone(rows *query.Relation) {
	if !t.isMySQL() || t.namesUTC {
		return
	}
	rows.Walk(func(r *query.Relation) {
		if scan, ok := r.Op.(*query.Scan); ok && t.with[timeZoneOption] == "" {
			if from, ok := scan.Table.Source.(*table); ok && from.isMySQL() && from.with[timeZoneOption] != "" {
				t.with[timeZoneOption] = from.with[timeZoneOption]
			}
		}
	})
}

func (t *table) isMySQL() bool {
	if t.connector == nil || t.connector.InstantType == "" || !t.hasOption(timeZoneOption) {
		return false
	}
	delegate := t.connector.System // the postgres connector passes MySQL URLs on
	return delegate == nil || delegate(connector.Settings{"url": {Value: t.with["url"]}}) != t.connector.Name
}

// warnOfLocalTimestamps warns if a script with a local time zone declares a TIMESTAMP column of a database table. If that
// column stores instants, the connector converts them in UTC. The columns of a catalog have the right types.
func (r *reader) warnOfLocalTimestamps(t *table) {
	zone := r.scalarBinder(nil).Zone
	if c, _ := r.catalogs.find(last(t.definition.Name)); c != nil || t.connector == nil || t.with[timeZoneOption] != "" || timezone.IsUTC(zone) {
		return
	}
	instants := t.connector.InstantType
	for _, f := range t.Columns {
		if instants != "" && f.Value == nil && f.Type.Kind == sqltype.Timestamp {
			t.warn(t.definition, "if column "+f.Name+" has the type "+instants+" in the database, it is read and written in UTC, not in "+zone,
				"declare such columns as TIMESTAMP_LTZ")
			return
		}
	}
}

// isDatabase reports whether the name of a connector or the scheme of a URL is a type of catalog.
func isDatabase(name string) bool {
	c, _ := connectors.ForCatalog(name)
	return c != nil && !c.Catalog.MirrorOnly()
}
