package sqlfile

import (
	"net/url"
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/connector"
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

// isDatabase reports whether the name of a connector or the scheme of a URL is a type of catalog.
func isDatabase(name string) bool {
	c, _ := connectors.ForCatalog(name)
	return c != nil && !c.Catalog.MirrorOnly()
}
