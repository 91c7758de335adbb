package mysql

import (
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// TimeZoneField sets the zone of conversions. Sessions use UTC regardless, because local times repeat when daylight saving
// time ends, so they cannot serve as scan positions.
var TimeZoneField = connector.Field{Name: "time_zone", Type: connector.Text, Role: connector.RoleEncoding, Public: true,
	Doc: "The time zone of MySQL TIMESTAMP columns that are declared without a time zone, such as Asia/Shanghai or +08:00. The default is UTC. In SQL, Flink's server-time-zone also sets it."}

var exactTimesField = connector.Field{Name: "exact_times", Type: connector.Flag, Role: connector.RoleTuning, Safeguard: true, Kinds: []schema.Kind{schema.DateTime},
	Automatic: func(s connector.Settings) bool { return s.Has(TimeZoneField.Name) },
	Doc: "A row becomes a dead letter if it has a local time for a TIMESTAMP column that occurs twice in time_zone, as when daylight saving time " +
		"ends. If false, the earlier instant is written."}

var errAmbiguousTime = errors.New("occurs twice in the time zone, so it does not identify an instant; declare the column as TIMESTAMP_LTZ")

// isAmbiguous reports whether two instants have a local time.
func isAmbiguous(local int64, zone *time.Location) bool {
	earlier, tomorrow := toInstant(local, zone), local+24*time.Hour.Microseconds()
	later := local - (toLocal(tomorrow, zone) - tomorrow)
	return later > earlier && toLocal(later, zone) == local
}

// checkTimes returns errAmbiguousTime if a row has such a time for a TIMESTAMP column.
func (s *statements) checkTimes(b *batch.Batch, rows []int32) error {
	for i, e := range s.columns {
		c := &b.Columns[i]
		if !s.link.cfg.ExactTimes || e.column.zone == nil || c.Type.Kind != schema.DateTime {
			continue
		}
		for _, row := range rows {
			if !c.Null(int(row)) && isAmbiguous(c.IntAt(int(row)), e.column.zone) {
				return fmt.Errorf("column %s: %s %w", e.column.name, scalar.AppendText(nil, c, int(row)), errAmbiguousTime)
			}
		}
	}
	return nil
}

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
