// Package timezone resolves time zone IDs as Flink's users write them.
package timezone

import (
	"cmp"
	"strconv"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// customID matches a fixed offset such as GMT+8, GMT+0530, UTC-03:30 or +08:00.
var customID = lazyregexp.New(`^(?:GMT|UTC|UT)?([+-])(\d{1,2})(?::?([0-5]\d))?$`)

// maxOffsetHours is the largest offset that Java accepts.
const maxOffsetHours = 18

// shortIDs are Java's three-letter zone IDs that the IANA database lacks.
var shortIDs = map[string]string{
	"ACT": "Australia/Darwin", "AET": "Australia/Sydney", "AGT": "America/Argentina/Buenos_Aires", "ART": "Africa/Cairo",
	"AST": "America/Anchorage", "BET": "America/Sao_Paulo", "BST": "Asia/Dhaka", "CAT": "Africa/Harare", "CNT": "America/St_Johns",
	"CST": "America/Chicago", "CTT": "Asia/Shanghai", "EAT": "Africa/Addis_Ababa", "ECT": "Europe/Paris",
	"IET": "America/Indiana/Indianapolis", "IST": "Asia/Kolkata", "JST": "Asia/Tokyo", "MIT": "Pacific/Apia", "NET": "Asia/Yerevan",
	"NST": "Pacific/Auckland", "PLT": "Asia/Karachi", "PNT": "America/Phoenix", "PRT": "America/Puerto_Rico",
	"PST": "America/Los_Angeles", "SST": "Pacific/Guadalcanal", "VST": "Asia/Ho_Chi_Minh", "Z": "UTC", "UT": "UTC",
}

// maxCached is the number of zones that are cached. The IANA database has about 600.
const maxCached = 2048

var cache = struct {
	sync.RWMutex
	zones map[string]*time.Location
}{zones: map[string]*time.Location{}}

// Load returns the zone with an IANA name, a fixed offset or one of Java's short IDs. An empty ID is UTC.
func Load(id string) (*time.Location, error) {
	cache.RLock()
	zone := cache.zones[id]
	cache.RUnlock()
	if zone != nil {
		return zone, nil
	}
	if seconds, ok := Offset(id); ok {
		zone = time.FixedZone(id, seconds)
	} else {
		var err error
		if zone, err = time.LoadLocation(cmp.Or(shortIDs[id], id)); err != nil {
			return nil, err
		}
	}
	cache.Lock()
	defer cache.Unlock()
	if len(cache.zones) < maxCached {
		cache.zones[id] = zone
	}
	return zone, nil
}

// Offset returns the seconds east of UTC of an ID that is a fixed offset.
func Offset(id string) (seconds int, ok bool) {
	m := customID.FindStringSubmatch(id)
	if m == nil {
		return 0, false
	}
	hours, _ := strconv.Atoi(m[2])   // the pattern matches only digits
	minutes, _ := strconv.Atoi(m[3]) // zero if omitted
	seconds = hours*3600 + minutes*60
	ok = seconds <= maxOffsetHours*3600
	if m[1] == "-" {
		seconds = -seconds
	}
	return seconds, ok
}
