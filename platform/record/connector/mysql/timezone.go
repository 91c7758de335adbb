package mysql

import (
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// TimeZoneField sets the zone of conversions. Sessions use UTC regardless, because local times repeat when daylight saving
// time ends, so they cannot serve as scan positions.
var TimeZoneField = connector.Field{Name: "time_zone", Type: connector.Text, Role: connector.RoleEncoding, Public: true,
	Doc: "The time zone of MySQL TIMESTAMP columns that are declared without a time zone, such as Asia/Shanghai or +08:00. The default is UTC. In SQL, Flink's server-time-zone also sets it."}

// toLocal returns the local time of an instant. Both are in microseconds.
func toLocal(instant int64, zone *time.Location) int64 {
	_, offset := time.UnixMicro(instant).In(zone).Zone()
	return instant + int64(offset)*time.Second.Microseconds()
}

// toInstant is the inverse of toLocal. As in Java, a repeated or skipped time has the offset from before the transition.
func toInstant(local int64, zone *time.Location) int64 {
	withOffsetAt := func(instant int64) int64 { return local - (toLocal(instant, zone) - instant) }
	day := 24 * time.Hour.Microseconds()
	before, after := withOffsetAt(local-day), withOffsetAt(local+day)
	if toLocal(before, zone) != local && toLocal(after, zone) == local {
		return after
	}
	return before
}
