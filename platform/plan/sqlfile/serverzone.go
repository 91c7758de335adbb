package sqlfile

import (
	"net/url"
	"regexp"
	"strings"
)

// utcNames matches the spellings of UTC, and an empty name. An unescaped plus sign in a URL is decoded as a space.
var utcNames = regexp.MustCompile(`(?i)^(Etc/)?(UTC?|UCT|GMT|Z|Zulu|Universal|Greenwich)?([-+ ]?0[0:]*)?$`)

// warnOfServerZone warns if a MySQL table names a time zone other than UTC. Sessions use UTC regardless, because local times
// repeat when daylight saving time ends, so they cannot serve as keys or scan positions. This is not an error, because
// released pipelines have the option, and the shifts cancel out in a copy from MySQL to MySQL.
func (t *table) warnOfServerZone() {
	for _, o := range t.definition.Options {
		zone := ""
		switch o.Key {
		case "server-time-zone", "server_time_zone":
			zone = o.Value
		case "url":
			if at, err := url.Parse(strings.TrimPrefix(o.Value, "jdbc:")); err == nil && (at.Scheme == "mysql" || at.Scheme == "mariadb") {
				zone = at.Query().Get("serverTimezone")
			}
		}
		if !utcNames.MatchString(zone) {
			t.warn(o, "the server time zone "+zone+" is ignored: a MySQL TIMESTAMP column that is declared as TIMESTAMP or STRING is read and written in UTC",
				"declare MySQL TIMESTAMP columns as TIMESTAMP_LTZ and DATETIME columns as TIMESTAMP, set 'table.local-time-zone', and remove the server time zone")
		}
	}
}
