package assigner

import (
	"sort"
	"time"

	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// maxOffset (microseconds) exceeds the UTC offset of every time zone.
const maxOffset = int64(24 * time.Hour / time.Microsecond)

// ToLocalTime converts an instant to local time, both in microseconds.
func ToLocalTime(micros int64, zone *time.Location) int64 { return micros + offsetAt(micros, zone) }

// StartInstant returns the first instant at which the local time is at or after wall. It is the
// start of a window that begins at that local time.
func StartInstant(wall int64, zone *time.Location) int64 {
	before, after := offsetsAround(wall, zone)
	switch {
	case before == after, offsetAt(wall-before, zone) == before:
		return wall - before
	case offsetAt(wall-after, zone) == after:
		return wall - after
	}
	return transition(wall-after, wall-before, zone)
}

// EndInstant returns the instant from which the local time is never before wall again. It is the
// end of a window that ends at that local time: if clocks are set back, the window stays open
// until its local times have occurred for the second time.
func EndInstant(wall int64, zone *time.Location) int64 {
	before, after := offsetsAround(wall, zone)
	switch {
	case before == after, offsetAt(wall-after-1, zone) == after:
		return wall - after
	case offsetAt(wall-before-1, zone) == before:
		return wall - before
	}
	return transition(wall-after, wall-before, zone)
}

func offsetAt(micros int64, zone *time.Location) int64 {
	_, seconds := time.UnixMicro(micros).In(zone).Zone()
	return int64(seconds) * 1e6
}

// offsetsAround returns the UTC offsets a day before and a day after a local time. No zone
// changes its offset twice in that span.
func offsetsAround(wall int64, zone *time.Location) (before, after int64) {
	if zone == time.UTC {
		return 0, 0
	}
	return offsetAt(wall-maxOffset, zone), offsetAt(wall+maxOffset, zone)
}

// transition returns the instant in [from, to] at which clocks are set forward. Transitions fall
// on whole seconds.
func transition(from, to int64, zone *time.Location) int64 {
	from, after := sqlvalue.Floor(from, 1e6), offsetAt(to, zone)
	return from + 1e6*int64(sort.Search(int((to-from)/1e6), func(i int) bool { return offsetAt(from+int64(i)*1e6, zone) == after }))
}
