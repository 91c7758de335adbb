package expr

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqltype/timezone"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

var (
	long    = sqltype.Of(sqltype.BigInt)
	instant = sqltype.TimeOf(sqltype.TimestampLTZ, 3)
	wall    = sqltype.TimeOf(sqltype.Timestamp, 3)
	date    = sqltype.Of(sqltype.Date)
)

// times returns the date, time and interval functions.
func times() []Function {
	return []Function{
		{Name: "EXTRACT", Args: "unit FROM time", Doc: "Returns a field of a date or time. As in Flink, all fields of a TIMESTAMP_LTZ, including EPOCH, refer to the local time in the session time zone.", Example: "EXTRACT(YEAR FROM DATE '2024-02-29')", Answer: "2024", least: 2, most: 2, bind: bindExtract, run: byRow(extractPart), prepare: prepareZone},
		{Name: "TIMESTAMPADD", Args: "unit, number, time", Doc: "Adds a number of units to a date or time. If the resulting day does not exist in that " +
			"month, the last day of the month is used.", Example: "TIMESTAMPADD(MONTH, 1, DATE '2024-01-31')", Answer: "2024-02-29",
			least: 3, most: 3, bind: bindAdd, run: byRow(addUnits), prepare: prepareZone},
		{Name: "TIMESTAMPDIFF", Args: "unit, from, to", Doc: "Returns the number of whole units between two dates or times. Between two TIMESTAMP_LTZ values, it measures the elapsed time. A result outside the range of INT is an error, unless it is compared or cast to BIGINT.", Example: "TIMESTAMPDIFF(DAY, DATE '2024-02-28', DATE '2024-03-01')", Answer: "2",
			least: 3, most: 3, bind: bindDifference, run: byRow(unitsBetween), prepare: prepareZone},
		{Name: WideDifference, least: 3, most: 3, bind: notAlone, run: byRow(unitsBetween), prepare: prepareZone},
		{Name: "ADD INTERVAL", least: 2, most: 2, bind: notAlone, run: addIntervals},
		// The display form of an interval, in ISO 8601.
		{Name: "DURATION", least: 1, most: 1, bind: bindText, run: textOf(func(dst []byte, u *unit, i int32, a []*Vector) []byte {
			return appendDuration(dst, a[0].Ints[i], u.args[0].node.Type.Kind == sqltype.Months)
		})},
		{Name: "MINUS TIME", least: 3, most: 3, bind: bindApart, run: byRow(apart), prepare: prepareZone},
		now("CURRENT_TIMESTAMP", "Returns the current timestamp, evaluated when the row is processed.", instant, func(v int64) int64 { return sqlvalue.FloorTime(v, 3) }),
		procTime(),
		currentWatermark(),
		now("LOCALTIMESTAMP", "Returns the current date and time in the session time zone.", wall, func(v int64) int64 { return sqlvalue.FloorTime(v, 3) }),
		now("CURRENT_DATE", "Returns the current date in the session time zone.", date, func(v int64) int64 { return sqlvalue.FloorDiv(v, microsPerDay) }),
		now("CURRENT_TIME", "Returns the current time of day in the session time zone.", sqltype.TimeOf(sqltype.Time, 0), func(v int64) int64 { return sqlvalue.FloorTime(sqlvalue.FloorMod(v, microsPerDay), 0) }),
	}
}

// Unit is a calendar unit.
type Unit string

// The units, from the longest to the shortest.
const (
	Millennium  Unit = "MILLENNIUM"
	Century     Unit = "CENTURY"
	Decade      Unit = "DECADE"
	Year        Unit = "YEAR"
	Quarter     Unit = "QUARTER"
	Month       Unit = "MONTH"
	Week        Unit = "WEEK"
	Day         Unit = "DAY"
	Hour        Unit = "HOUR"
	Minute      Unit = "MINUTE"
	Second      Unit = "SECOND"
	Millisecond Unit = "MILLISECOND"
)

// micros contains the lengths of the fixed-length units in microseconds, and months contains the lengths of the other
// units in months.
var (
	micros = map[Unit]int64{Week: 7 * microsPerDay, Day: microsPerDay, Hour: microsPerDay / 24, Minute: 60 * microsPerSecond, Second: microsPerSecond, Millisecond: microsPerMilli}
	months = map[Unit]int64{Millennium: 12_000, Century: 1200, Decade: 120, Year: 12, Quarter: 3, Month: 1}
)

// ParseUnit parses a unit in the singular or plural, or in the form SQL_TSI_DAY.
func ParseUnit(s string) (Unit, bool) {
	u := Unit(strings.TrimPrefix(strings.TrimSuffix(strings.ToUpper(s), "S"), "SQL_TSI_"))
	return u, micros[u]+months[u] > 0
}

func (b *binding) unit(i int) (Unit, error) {
	if a := b.args[i]; a.Op == OpConstant && a.Type.Kind.Text() {
		if u, ok := ParseUnit(a.Value.Text); ok {
			return u, nil
		}
		return "", fmt.Errorf("%s: invalid time unit %q; use YEAR, QUARTER, MONTH, WEEK, DAY, HOUR, MINUTE, SECOND or MILLISECOND", b.name, a.Value.Text)
	}
	return "", fmt.Errorf("%s requires a time unit such as DAY", b.name)
}

// moment checks that an argument is a date or time. It parses a string literal as one.
func (b *binding) moment(i int) error {
	if t := b.args[i].Type; t.Kind.Text() && b.args[i].Op == OpConstant {
		return b.want(i, wall)
	} else if !t.Kind.Temporal() {
		return fmt.Errorf("%s requires a date or time, got %s", b.name, t.Plain())
	} else if t.Kind == sqltype.TimestampLTZ {
		b.used = true
	}
	return nil
}

func notAlone(b *binding) (sqltype.Type, error) {
	return sqltype.Type{}, fmt.Errorf("use + or - instead of %s", b.name)
}

// spans binds +, - and * if an operand is a date, a time or an interval.
func (b *binding) spans() (sqltype.Type, error) {
	x, y := b.args[0], b.args[1]
	nullable := b.nullable()
	if y.Type.Kind.Temporal() && b.name == "+" {
		x, y = y, x
	}
	switch {
	case x.Type.Kind.Temporal() && y.Type.Kind.Interval() && (b.name == "+" || b.name == "-"):
		if b.name == "-" {
			negative, err := Call("NEGATE", b.zone, y)
			if err != nil {
				return x.Type, err
			}
			y = negative
		}
		b.name, b.args = "ADD INTERVAL", []*Node{x, y}
		return x.Type.Or(nullable), nil
	case x.Type.Kind.Interval() && x.Type.Kind == y.Type.Kind && (b.name == "+" || b.name == "-"):
		return x.Type.Or(nullable), nil
	case b.name == "*" && x.Type.Kind.Interval() && y.Type.Kind.Integer(), b.name == "*" && y.Type.Kind.Interval() && x.Type.Kind.Integer():
		if y.Type.Kind.Interval() {
			return y.Type.Or(nullable), nil
		}
		return x.Type.Or(nullable), nil
	}
	return x.Type, fmt.Errorf("operator is not supported: %s %s %s; use TIMESTAMPDIFF(unit, from, to) for the difference between two times", b.args[0].Type.Plain(), b.name, b.args[1].Type.Plain())
}

// addIntervals adds a day-time interval to a timestamp as integers. Such an interval is in microseconds, and a
// year-month interval is in months.
func addIntervals(e *Eval, u *unit, sel []int32) {
	if !u.args[0].node.Type.Kind.Instant() || u.args[1].node.Type.Kind == sqltype.Months {
		byRow(addInterval)(e, u, sel)
		return
	}
	a, b := e.value(u.args[0], sel), e.value(u.args[1], sel)
	u.out.both(a.Valid, b.Valid, e.rows)
	add(u.out.Ints, a.Ints, b.Ints, sel)
}

func addInterval(_ *Eval, u *unit, i int32, a []*Vector) {
	from, span := u.args[0].node.Type, a[1].Ints[i]
	u.out.Ints[i] = later(from.Kind, a[0].Ints[i], span, u.args[1].node.Type.Kind == sqltype.Months)
}

func later(k sqltype.Kind, v, span int64, inMonths bool) int64 {
	if k == sqltype.Date {
		if !inMonths { // only whole days count
			return v + span/microsPerDay
		}
		v *= microsPerDay
	}
	if inMonths {
		v = addMonths(v, span)
	} else {
		v += span
	}
	switch k {
	case sqltype.Date:
		return sqlvalue.FloorDiv(v, microsPerDay)
	case sqltype.Time:
		return sqlvalue.FloorMod(v, microsPerDay)
	}
	return v
}

// addMonths keeps the day, or uses the last day of a shorter month.
func addMonths(v, n int64) int64 {
	t := wallClock(v)
	first := time.Date(t.Year(), t.Month()+time.Month(n), 1, 0, 0, 0, 0, time.UTC)
	last := first.AddDate(0, 1, -1).Day()
	return first.AddDate(0, 0, min(t.Day(), last)-1).UnixMicro() + sqlvalue.FloorMod(v, microsPerDay)
}

// prepareZone loads the session's zone where the result depends on it.
func prepareZone(u *unit) error {
	if u.node.Zone == "" {
		return nil
	}
	zone, err := timezone.Load(u.node.Zone)
	if err != nil {
		return fmt.Errorf("time zone %q: %w", u.node.Zone, err)
	}
	u.memory = zone
	return nil
}

// local returns an argument's local time in microseconds.
func (u *unit) local(arg int, v int64) int64 {
	switch u.args[arg].node.Type.Kind {
	case sqltype.Date:
		return v * microsPerDay
	case sqltype.TimestampLTZ:
		if zone, ok := u.memory.(*time.Location); ok {
			return toLocal(zone, v)
		}
	}
	return v
}

// endpoints returns two arguments in microseconds, for a subtraction. The difference between two instants is the
// elapsed time, so it does not depend on the time zone.
func (u *unit) endpoints(first, second int, i int32, a []*Vector) (x, y int64) {
	x, y = a[first].Ints[i], a[second].Ints[i]
	if u.args[first].node.Type.Kind == sqltype.TimestampLTZ && u.args[second].node.Type.Kind == sqltype.TimestampLTZ {
		return x, y
	}
	return u.local(first, x), u.local(second, y)
}

func bindExtract(b *binding) (sqltype.Type, error) {
	if a := b.args[0]; a.Op == OpConstant {
		if b.args[1].Type.Kind == sqltype.Time && !slices.Contains([]string{"HOUR", "MINUTE", "SECOND", "MILLISECOND", "MICROSECOND", "NANOSECOND"}, a.Value.Text) {
			return long, fmt.Errorf("cannot extract %s from a TIME value", a.Value.Text)
		}
		switch a.Value.Text {
		case "DOW", "ISODOW", "DOY", "EPOCH", "ISOYEAR", "DECADE", "CENTURY", "MILLENNIUM", "MICROSECOND", "NANOSECOND":
			return long.Or(b.nullable()), b.moment(1)
		}
	}
	unit, err := b.unit(0)
	if err != nil {
		return long, err
	}
	if t := b.args[1].Type; t.Kind.Interval() && unit != Week && (months[unit] > 0) == (t.Kind == sqltype.Months) {
		return long.Or(b.nullable()), nil
	}
	return long.Or(b.nullable()), b.moment(1)
}

// partOfSpan returns the amount of a unit in an interval, after the longer units are removed.
func partOfSpan(unit Unit, v int64) int64 {
	switch unit {
	case Year:
		return v / 12
	case Quarter:
		return v%12/3 + 1
	case Month:
		return v % 12
	case Day:
		return v / microsPerDay
	case Hour:
		return v / micros[unit] % 24
	case Millisecond:
		return v / micros[unit] % 1000
	}
	return v / micros[unit] % 60
}

func extractPart(_ *Eval, u *unit, i int32, a []*Vector) {
	if u.args[1].node.Type.Kind.Interval() {
		unit, _ := ParseUnit(u.args[0].node.Value.Text) // checked when it was bound
		u.out.Ints[i] = partOfSpan(unit, a[1].Ints[i])
		return
	}
	v := u.local(1, a[1].Ints[i])
	t := wallClock(v)
	var n int
	switch u.args[0].node.Value.Text {
	case "YEAR", "YEARS":
		n = t.Year()
	case "QUARTER":
		n = (int(t.Month()) + 2) / 3
	case "MONTH":
		n = int(t.Month())
	case "WEEK":
		_, n = t.ISOWeek()
	case "ISOYEAR":
		n, _ = t.ISOWeek()
	case "DAY":
		n = t.Day()
	case "DOW":
		n = int(t.Weekday()) + 1
	case "ISODOW":
		n = (int(t.Weekday())+6)%7 + 1
	case "DOY":
		n = t.YearDay()
	case "HOUR":
		n = t.Hour()
	case "MINUTE":
		n = t.Minute()
	case "SECOND":
		n = t.Second()
	case "MILLISECOND":
		n = t.Nanosecond() / 1_000_000
	case "MICROSECOND":
		n = t.Nanosecond() / 1000
	case "NANOSECOND":
		n = t.Nanosecond()
	case "DECADE":
		n = t.Year() / 10
	case "CENTURY":
		n = (t.Year() + 99) / 100
	case "MILLENNIUM":
		n = (t.Year() + 999) / 1000
	case "EPOCH":
		n = int(t.Unix())
	}
	u.out.Ints[i] = int64(n)
}

func bindAdd(b *binding) (sqltype.Type, error) {
	unit, err := b.unit(0)
	if err == nil {
		err = b.want(1, long)
	}
	if err == nil {
		err = b.moment(2)
	}
	t := b.args[2].Type
	if t.Kind == sqltype.Date && micros[unit] > 0 && micros[unit] < microsPerDay {
		t = sqltype.TimeOf(sqltype.Timestamp, 6)
		if err == nil {
			b.args[2], err = Cast(b.args[2], t, b.zone)
		}
	}
	if unit == Millisecond && t.Kind != sqltype.Date && t.Kind != sqltype.Time {
		t.Precision = max(t.Precision, 3)
	}
	b.used = false // the result depends on the zone only through daylight saving time, which Flink ignores
	return t.Or(b.nullable()), err
}

func addUnits(_ *Eval, u *unit, i int32, a []*Vector) {
	unit, _ := ParseUnit(u.args[0].node.Value.Text) // checked when it was bound
	n := a[1].Ints[i]
	u.out.Ints[i] = later(u.node.Type.Kind, a[2].Ints[i], n*(micros[unit]+months[unit]), months[unit] > 0)
}

// unitOfTime binds FLOOR(time TO unit) and CEIL.
func (b *binding) unitOfTime() (sqltype.Type, error) {
	if len(b.args) != 2 {
		return b.args[0].Type, fmt.Errorf("use the syntax %s(time TO unit)", b.name)
	}
	_, err := b.unit(1)
	if err == nil {
		err = b.moment(0)
	}
	return b.args[0].Type, err
}

func prepareFloor(u *unit) error {
	if !u.node.Type.Kind.Temporal() {
		return nil
	}
	up := u.node.Name == "CEIL"
	to, _ := ParseUnit(u.args[1].node.Value.Text)
	u.run = byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
		v := u.local(0, a[0].Ints[i])
		start := floorTo(v, to)
		if up && start < v {
			start = later(sqltype.Timestamp, start, micros[to]+months[to], months[to] > 0)
		}
		switch zone, _ := u.memory.(*time.Location); {
		case u.node.Type.Kind == sqltype.Date:
			start = sqlvalue.FloorDiv(start, microsPerDay)
		case zone != nil && micros[to] > 0 && micros[to] < microsPerDay: // keeps the offset, also in a repeated hour
			start -= v - a[0].Ints[i]
		case zone != nil:
			start = toInstant(zone, start)
		}
		u.out.Ints[i] = start
	})
	return prepareZone(u)
}

func floorTo(v int64, unit Unit) int64 {
	t := wallClock(v)
	switch unit {
	case Millennium: // starts with the year 1
		return time.Date((t.Year()-1)/1000*1000+1, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro()
	case Century:
		return time.Date((t.Year()-1)/100*100+1, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro()
	case Decade:
		return time.Date(t.Year()/10*10, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro()
	case Year:
		return time.Date(t.Year(), 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro()
	case Quarter:
		return time.Date(t.Year(), (t.Month()-1)/3*3+1, 1, 0, 0, 0, 0, time.UTC).UnixMicro()
	case Month:
		return time.Date(t.Year(), t.Month(), 1, 0, 0, 0, 0, time.UTC).UnixMicro()
	case Week: // starts on Sunday
		return (sqlvalue.FloorDiv(v, microsPerDay) - int64(t.Weekday())) * microsPerDay
	}
	return sqlvalue.FloorDiv(v, micros[unit]) * micros[unit]
}

func procTime() Function {
	f := now("PROCTIME", "Returns the processing time, for use in lookup joins with FOR SYSTEM_TIME AS OF.", instant, func(v int64) int64 { return sqlvalue.FloorTime(v, 3) })
	f.Example = "PROCTIME() IS NULL"
	return f
}

// now defines a function of the current time.
func now(name, doc string, t sqltype.Type, of func(micros int64) int64) Function {
	return Function{Name: name, Doc: doc, Example: name + " IS NULL", Answer: "FALSE", Impure: true, prepare: prepareZone,
		bind: func(b *binding) (sqltype.Type, error) {
			b.used = t.Kind != sqltype.TimestampLTZ
			return t, nil
		},
		run: func(e *Eval, u *unit, _ []int32) {
			u.out.Valid = nil
			at := func(v int64) int64 {
				if zone, ok := u.memory.(*time.Location); ok {
					v = toLocal(zone, v)
				}
				return of(v)
			}
			if e.clocks == nil {
				repeat(u.out.Ints, at(e.Now))
			}
			for i, v := range e.clocks {
				u.out.Ints[i] = at(v)
			}
		}}
}

// bindApart binds (a - b) DAY TO SECOND, an interval.
func bindApart(b *binding) (sqltype.Type, error) {
	unit, err := b.unit(2)
	for i := 0; i < 2 && err == nil; i++ {
		err = b.moment(i)
	}
	t := sqltype.Of(sqltype.Millis)
	if months[unit] > 0 {
		t = sqltype.Of(sqltype.Months)
	}
	return t.Or(b.nullable()), err
}

func apart(_ *Eval, u *unit, i int32, a []*Vector) {
	to, from := u.endpoints(0, 1, i, a)
	if u.out.Ints[i] = to - from; u.node.Type.Kind == sqltype.Months {
		u.out.Ints[i] = monthsBetween(from, to)
	}
}
