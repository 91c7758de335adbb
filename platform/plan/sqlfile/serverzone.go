package sqlfile

import (
	"net/url"
	"strings"

	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqltype/timezone"
)

// checkServerZone warns if a MySQL table names a time zone other than UTC. Sessions use UTC regardless, because local times
// repeat when daylight saving time ends, so they cannot serve as keys or scan positions. This is an error only in strict mode, because
// released pipelines have the option, and the shifts cancel out in a copy from MySQL to MySQL.
func (t *table) checkServerZone() error {
	for _, o := range t.definition.Options {
		zone := ""
		switch o.Key {
		case "server-time-zone", "server_time_zone":
			zone = o.Value
		case "url":
			if at, err := url.Parse(strings.TrimPrefix(o.Value, "jdbc:")); err == nil && isDatabase(at.Scheme) {
				zone = at.Query().Get("serverTimezone")
			}
		}
		const hint = "declare MySQL TIMESTAMP columns as TIMESTAMP_LTZ and DATETIME columns as TIMESTAMP, set 'table.local-time-zone', and remove the server time zone"
		switch {
		case timezone.IsUTC(zone):
		case t.strict:
			return refuse(o, hint, "the server time zone %s is not supported in strict mode, because values are read and written in UTC", zone)
		default:
			t.warn(o, "the server time zone "+zone+" is ignored: a MySQL TIMESTAMP column that is declared as TIMESTAMP or STRING is read and written in UTC", hint)
		}
	}
	return nil
}

// warnOfLocalTimestamps warns if a script with a local time zone declares a TIMESTAMP column of a database table. If that
// column stores instants, the connector converts them in UTC. The columns of a catalog have the right types.
func (r *reader) warnOfLocalTimestamps(t *table) {
	zone := r.scalarBinder(nil).Zone
	if c, _ := r.catalogs.find(last(t.definition.Name)); c != nil || t.connector == nil || timezone.IsUTC(zone) {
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
