package assigner

import "time"

// OnTheWall is what a clock shows at an instant, both in microseconds.
func OnTheWall(micros int64, zone *time.Location) int64 {
	_, offset := time.UnixMicro(micros).In(zone).Zone()
	return micros + int64(offset)*1e6
}

// InstantOf is when a clock shows a time; of two times the earlier.
func InstantOf(wall int64, zone *time.Location) int64 {
	t := time.UnixMicro(wall).UTC()
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), zone).UnixMicro()
}

// Floor is the last multiple of a unit that is not after v.
func Floor(v, unit int64) int64 {
	rest := v % unit
	if rest < 0 {
		rest += unit
	}
	return v - rest
}
