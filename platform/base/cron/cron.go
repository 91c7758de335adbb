// Package cron evaluates cron expressions in a time zone.
package cron

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	crontab "github.com/robfig/cron/v3"
)

// MaxExpressionBytes limits an expression.
const MaxExpressionBytes = 512

// Schedule is a parsed expression.
type Schedule struct {
	wall crontab.Schedule // evaluated on the wall clock, written as UTC
	zone *time.Location
	// hourly is set if the hour field is a wildcard. Such a schedule follows elapsed time when the zone's offset changes.
	hourly bool
}

// Parse accepts five fields, six with leading seconds, or a name such as @daily. The default zone is UTC.
func Parse(expression, zone string) (*Schedule, error) {
	location, err := time.LoadLocation(cmp.Or(zone, "UTC"))
	if err != nil || zone == "Local" {
		return nil, fmt.Errorf("unknown time zone %.100q: expected a name such as Europe/Berlin", zone)
	}
	fields := strings.Fields(cmp.Or(aliases[expression], expression))
	if len(fields) == 5 {
		fields = append([]string{"0"}, fields...)
	}
	if len(fields) != 6 || len(expression) > MaxExpressionBytes || slices.ContainsFunc(fields, func(f string) bool { return f[0] == ',' }) {
		return nil, fmt.Errorf("invalid cron expression %.100q: expected [second] minute hour day month weekday", expression)
	}
	days, weekdays := fields[3], fields[5]
	fields[5] = withSundayAsZero(weekdays)
	wall, err := parser.Parse("TZ=UTC " + strings.Join(fields, " "))
	if err != nil {
		return nil, fmt.Errorf("invalid cron expression %q: %w", expression, err)
	}
	if spec, ok := wall.(*crontab.SpecSchedule); ok && (days[0] == '*' || weekdays[0] == '*') {
		spec.Dom |= wildcardBit
	}
	return &Schedule{wall, location, fields[2] == "*"}, nil
}

// wildcardBit makes the library require both the day and the weekday instead of either. Vixie cron does that if one of them starts
// with an asterisk, even with a step.
const wildcardBit = 1 << 63

// withSundayAsZero rewrites the items of a weekday field that end with 7, which the library rejects.
func withSundayAsZero(field string) string {
	items := strings.Split(field, ",")
	for i, item := range items {
		span, step, _ := strings.Cut(item, "/")
		first, isRange := strings.CutSuffix(span, "-7")
		from := slices.Index(weekdayNames, strings.ToLower(first)) % 7
		every, err := strconv.Atoi(cmp.Or(step, "1"))
		switch {
		case err != nil || every < 1:
		case first == "7":
			items[i] = "0"
		case isRange && from >= 0:
			if items[i] = fmt.Sprintf("%d-6/%d", from, every); (7-from)%every == 0 {
				items[i] += ",0"
			}
		}
	}
	return strings.Join(items, ",")
}

var weekdayNames = strings.Fields("0 1 2 3 4 5 6 sun mon tue wed thu fri sat")

var parser = crontab.NewParser(crontab.Second | crontab.Minute | crontab.Hour | crontab.Dom | crontab.Month | crontab.Dow)

var aliases = map[string]string{
	"@hourly": "0 * * * *", "@daily": "0 0 * * *", "@weekly": "0 0 * * 0", "@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *",
}

// Next returns the first time of the schedule after another, or false if it has none within five years. Like Vixie cron,
// a schedule with specific hours runs once in a repeated hour, and at the end of a skipped one.
func (s *Schedule) Next(after time.Time) (time.Time, bool) {
	for at := after.In(s.zone); ; {
		start, end := at.ZoneBounds()
		offset := offsetAt(at)
		from := after.UTC().Add(offset)
		if !start.IsZero() {
			first := start.UTC().Add(offset - time.Second)
			if !s.hourly {
				first = start.UTC().Add(offsetAt(start.Add(-time.Second)) - time.Second)
			}
			if start.After(after) || first.After(from) {
				from = first
			}
		}
		wall := s.wall.Next(from)
		switch next := wall.Add(-offset); {
		case wall.IsZero():
			return time.Time{}, false
		case next.Before(start):
			return start, true
		case end.IsZero() || next.Before(end):
			return next, true
		case !end.After(at): // beyond the zone's table, the bounds omit the last day of a leap year
			end = at.Add(24 * time.Hour)
			if next.Before(end) {
				return next, true
			}
		}
		at = end
	}
}

func offsetAt(t time.Time) time.Duration {
	_, seconds := t.Zone()
	return time.Duration(seconds) * time.Second
}
