package mysql

import (
	"net/url"
	"regexp"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// serverZone is the time zone that a table's options specify. Sessions and the binlog use UTC regardless, because
// local times repeat when daylight saving time ends, so they cannot serve as keys or scan positions.
type serverZone struct {
	option, name string // empty for UTC
	utcDatetimes bool   // create_table stores TIMESTAMP_LTZ values as DATETIME in UTC
}

// utcNames matches the spellings of UTC. An unescaped plus sign in a URL is decoded as a space.
var utcNames = regexp.MustCompile(`(?i)^(Etc/)?(UTC?|UCT|GMT|Z|Zulu|Universal|Greenwich)?([-+ ]?0[0:]*)?$`)

func zoneOf(v connector.Values) serverZone {
	var zones []serverZone
	if v.Has("server_time_zone") {
		zones = append(zones, serverZone{option: "server-time-zone", name: v.Text("server_time_zone")})
	}
	if at, err := url.Parse(strings.TrimPrefix(v.Text("url"), "jdbc:")); err == nil {
		for _, parameter := range []string{"connectionTimeZone", "serverTimezone"} {
			zones = append(zones, serverZone{option: parameter, name: at.Query().Get(parameter)})
		}
	}
	for _, z := range zones {
		if !utcNames.MatchString(z.name) {
			return z
		}
	}
	return serverZone{}
}

// checkZone rejects a declared type that would require a conversion to or from the server's time zone.
func (t *table) checkZone(c *column, f *schema.Field) error {
	var want string
	switch instant := f.Type.Kind == schema.Timestamp; {
	case t.zone.name == "":
		return nil
	case c.kind == "timestamp" && !instant:
		want = "TIMESTAMP_LTZ"
	case c.kind == "datetime" && instant && !t.zone.utcDatetimes:
		want = "TIMESTAMP"
	default:
		return nil
	}
	return database.Permanent(nil, "column %s has type %s in table %s and is declared as %s, so its values would be in UTC, but %s is %q; "+
		"declare the column as %s and set 'table.local-time-zone', or remove %[5]s to use UTC",
		f.Name, c.full, t.name, sqltype.NameOf(f.Type), t.zone.option, t.zone.name, want)
}
