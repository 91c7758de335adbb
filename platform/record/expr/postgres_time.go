package expr

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/sqltype"
)

var (
	pgTimestamp   = sqltype.TimeOf(sqltype.Timestamp, 6)
	pgTimestampTZ = sqltype.TimeOf(sqltype.TimestampLTZ, 6)

	errTimeRange = errors.New("date or timestamp out of range: the year must be between 1 and 9999")
)

// The supported range of timestamps, in seconds since 1970.
const (
	firstSecond = -62_135_596_800
	lastSecond  = 253_402_300_799
)

// pgTimes are the date and time functions.
func pgTimes() map[string]pgFunction {
	return map[string]pgFunction{
		"EXTRACT": {least: 2, most: 2, bind: bindPgExtract, run: pgExtract},
		"DATE_PART": {least: 2, most: 2, bind: func(p *pgBinder, a []*Node) *Node {
			if a[1].Type.Kind == sqltype.Date {
				a[1] = p.cast(a[1], pgTimestamp)
			}
			return p.cast(p.call(PostgresPrefix+"EXTRACT", a...), double)
		}},
		"DATE_TRUNC": {least: 2, most: 3, run: pgTruncate, bind: func(p *pgBinder, a []*Node) *Node {
			if len(a) == 3 {
				value := p.instants(a[1])[0]
				t := sqltype.TimeOf(sqltype.TimestampLTZ, value.Type.Precision)
				return p.node(t, p.as(a[0], text), p.cast(value, t), p.zoneName(a[2]))
			}
			if a[1].Type.Kind == sqltype.Date {
				a[1] = p.cast(a[1], pgTimestampTZ)
			}
			if !a[1].Type.Kind.Instant() {
				return p.mismatch(a...)
			}
			return p.node(a[1].Type, p.as(a[0], text), a[1])
		}},
		"TO_CHAR": {least: 2, most: 2, bind: bindToChar, run: pgToChar},
		"TO_TIMESTAMP": {least: 1, most: 2, bind: func(p *pgBinder, a []*Node) *Node {
			if len(a) == 2 {
				return signature(pgTimestampTZ, text)(p, a)
			}
			return signature(pgTimestampTZ, double)(p, a)
		}, run: func(c *pgCall, a []Constant) (Constant, error) {
			if len(a) == 2 {
				wall, err := c.parseTime(a[0].Text, a[1].Text)
				return Constant{Int: toLaterInstant(c.zone, wall)}, err
			}
			if seconds := a[0].Real; !(seconds >= firstSecond && seconds <= lastSecond) {
				return Constant{}, errTimeRange
			}
			return Constant{Int: int64(math.RoundToEven((a[0].Real-postgresEpoch/microsPerSecond)*microsPerSecond)) + postgresEpoch}, nil
		}},
		"TO_DATE": {least: 1, most: 2, run: pgToDate, bind: func(p *pgBinder, a []*Node) *Node {
			if len(a) == 1 { // PostgreSQL has no such function
				return p.call("TO_DATE", p.as(a[0], text))
			}
			return signature(sqltype.Of(sqltype.Date), text)(p, a)
		}},
		"SCALE INTERVAL": {run: pgScaleInterval, bind: func(p *pgBinder, a []*Node) *Node { return p.mismatch(a...) }},
		"SHIFT":          {run: pgShift, bind: func(p *pgBinder, a []*Node) *Node { return p.mismatch(a...) }},
		"SPAN": {bind: func(p *pgBinder, a []*Node) *Node { return p.mismatch(a...) }, run: func(_ *pgCall, a []Constant) (Constant, error) {
			return Constant{Int: a[0].Int - a[1].Int}, nil
		}},
	}
}

// toLaterInstant converts a wall-clock time. PostgreSQL and SimpleDateFormat read an ambiguous time as the later one.
func toLaterInstant(zone *time.Location, wall int64) int64 {
	after := offset(zone, wall+microsPerDay)
	if offset(zone, wall-after) == after {
		return wall - after
	}
	return toInstant(zone, wall)
}

// timeArithmetic binds an operator of which an operand is a date, a time or an interval.
func (p *pgBinder) timeArithmetic(a []*Node) *Node {
	x, y, unit := a[0], a[1], Text("")
	if len(a) == 3 {
		unit = a[2]
	}
	if p.name == "+" && y.Type.Kind.Temporal() || p.name == "*" && y.Type.Kind == sqltype.Millis {
		x, y = y, x
	}
	if p.name == "-" {
		x, y = p.resolve(x, y.Type), p.resolve(y, x.Type)
	}
	kx, ky := x.Type.Kind, y.Type.Kind
	switch additive := p.name == "+" || p.name == "-"; {
	case p.name == "*" && kx == sqltype.Millis && ky.Numeric() && !ky.Integer():
		return p.kernel("SCALE INTERVAL", x.Type, x, p.cast(y, double))
	case !kx.Temporal() || !additive, kx == sqltype.Time && ky == sqltype.Millis && y.Op == OpConstant && y.Value.Int%microsPerSecond == 0:
		return p.call(p.name, x, y)
	case kx == sqltype.Time || ky == sqltype.Time:
	case ky.Interval(), kx == sqltype.Date && ky.Integer():
		if kx == sqltype.Date && ky.Interval() {
			x = p.cast(x, pgTimestamp)
		}
		if p.name == "-" {
			y = p.call("NEGATE", y)
		}
		t := x.Type
		if t.Kind.Instant() {
			t.Precision = max(t.Precision, 3)
		}
		return p.kernel("SHIFT", t, x, y, unit)
	case p.name == "-" && kx == sqltype.Date && ky == sqltype.Date:
		return p.kernel("SPAN", integer, x, y)
	case p.name == "-" && ky.Temporal():
		return p.kernel("SPAN", sqltype.Of(sqltype.Millis), p.unify([]*Node{x, y})...)
	}
	return p.fail("operator is not supported: %s %s %s", pgTypeName(a[0].Type), p.name, pgTypeName(a[1].Type))
}

func pgScaleInterval(_ *pgCall, a []Constant) (Constant, error) {
	span := math.RoundToEven(float64(a[0].Int) * a[1].Real)
	if !(math.Abs(span) < 1<<53) || int64(span)%1000 != 0 {
		return Constant{}, errors.New("the product of an interval must have whole milliseconds and be under 285 years; cast the factor to an integer")
	}
	return Constant{Int: int64(span)}, nil
}

var errComputedInterval = errors.New("cannot add an interval that is not a literal near a daylight saving time change; use an interval literal")

// pgShift adds days to a date, or an interval to a timestamp. Days and months follow the
// calendar of the session's time zone, hours do not. The engine's intervals do not tell one day
// from 24 hours, so the third argument is the unit of the literal, if the interval is one.
func pgShift(c *pgCall, a []Constant) (Constant, error) {
	v, span, unit := a[0].Int, a[1].Int, a[2].Text
	if c.Type.Kind == sqltype.Date {
		if day := v + span; day >= firstSecond/86_400 && day <= lastSecond/86_400 {
			return Constant{Int: day}, nil
		}
		return Constant{}, errTimeRange
	}
	zone := time.UTC
	if c.Type.Kind == sqltype.TimestampLTZ {
		zone = c.zone
	}
	out := v + span
	switch days := span / microsPerDay * microsPerDay; {
	case span == 0 && (unit != "" || c.arg(1).Kind == sqltype.Months):
	case c.arg(1).Kind == sqltype.Months:
		out = toLaterInstant(zone, addMonths(toLocal(zone, v), max(-120_000, min(span, 120_000))))
	case days == 0 && unit == "" && toLocal(zone, v+microsPerDay)-toLocal(zone, v-microsPerDay) != 2*microsPerDay:
		return Constant{}, errComputedInterval // it may be one day less some hours
	case days == 0 || unit != "" && !strings.HasPrefix(unit, "DAY") && unit != "WEEK":
	default:
		calendar := toLaterInstant(zone, toLocal(zone, v)+days) + span - days
		if unit == "" && calendar != out {
			return Constant{}, errComputedInterval
		}
		out = calendar
	}
	if out < firstSecond*microsPerSecond || out > lastSecond*microsPerSecond {
		return Constant{}, errTimeRange
	}
	return Constant{Int: out}, nil
}

// pgUnit normalizes the name of a field: uppercase and singular.
func pgUnit(name string) string { return strings.TrimSuffix(strings.ToUpper(name), "S") }

var clockFields = []string{"HOUR", "MINUTE", "SECOND", "MILLISECOND", "MICROSECOND"}

func bindPgExtract(p *pgBinder, a []*Node) *Node {
	if a[0].IsNull() {
		return p.numeric(a[0])
	}
	if a[0].Op != OpConstant || !a[0].Type.Kind.Text() {
		return p.fail("the field to extract must be a string literal")
	}
	field, kind := pgUnit(a[0].Value.Text), a[1].Type.Kind
	clock := slices.Contains(clockFields, field)
	if supported := kind.Instant() || kind == sqltype.Date && !clock || kind == sqltype.Time && clock || field == "EPOCH" && (kind.Temporal() || kind == sqltype.Millis); !supported {
		return p.fail("unit %q is not supported for type %s", strings.ToLower(field), pgTypeName(a[1].Type))
	}
	scale := map[string]int{"SECOND": 6, "MILLISECOND": 3, "EPOCH": 6}[field]
	if kind == sqltype.Date {
		scale = 0
	}
	return p.node(decimalType(13, scale), Text(field), a[1])
}

func pgExtract(c *pgCall, a []Constant) (Constant, error) {
	v := a[1].Int
	if c.arg(1).Kind == sqltype.Date {
		v *= microsPerDay
	}
	t := wallClock(v)
	if c.arg(1).Kind == sqltype.TimestampLTZ {
		t = t.In(c.zone)
	}
	isoYear, week := t.ISOWeek()
	n, divisor := 0, int64(1)
	switch field := a[0].Text; field {
	case "EPOCH":
		return exactDecimal(big.NewRat(v, microsPerSecond), c.Type)
	case "SECOND", "MILLISECOND", "MICROSECOND":
		n, divisor = t.Second()*microsPerSecond+t.Nanosecond()/1000, max(1, micros[Unit(field)])
	case "MINUTE":
		n = t.Minute()
	case "HOUR":
		n = t.Hour()
	case "DAY":
		n = t.Day()
	case "DOW":
		n = int(t.Weekday())
	case "ISODOW":
		n = (int(t.Weekday())+6)%7 + 1
	case "DOY":
		n = t.YearDay()
	case "WEEK":
		n = week
	case "MONTH":
		n = int(t.Month())
	case "QUARTER":
		n = (int(t.Month()) + 2) / 3
	case "YEAR":
		n = t.Year()
	case "ISOYEAR":
		n = isoYear
	case "DECADE":
		n = t.Year() / 10
	case "CENTURY":
		n = (t.Year() + 99) / 100
	case "MILLENNIUM":
		n = (t.Year() + 999) / 1000
	default:
		return Constant{}, fmt.Errorf("unit %q is not supported", strings.ToLower(field))
	}
	if n == 0 && slices.Contains([]string{"YEAR", "ISOYEAR", "CENTURY", "MILLENNIUM"}, a[0].Text) {
		n = -1 // 1 BC
	}
	return exactDecimal(big.NewRat(int64(n), divisor), c.Type)
}

func pgTruncate(c *pgCall, a []Constant) (Constant, error) {
	unit, zone := Unit(pgUnit(a[0].Text)), time.UTC
	if c.Type.Kind == sqltype.TimestampLTZ {
		zone = c.zone
	}
	if len(a) == 3 {
		var err error
		if zone, err = pgZone(a[2].Text); err != nil {
			return Constant{}, err
		}
	}
	local := toLocal(zone, a[1].Int)
	switch {
	case unit == "MICROSECOND":
		return a[1], nil
	case micros[unit]+months[unit] == 0:
		return Constant{}, fmt.Errorf("unit %q is not supported", clipped(a[0].Text))
	case unit == Week: // which starts on Monday
		return Constant{Int: toLaterInstant(zone, floorTo(local-microsPerDay, Week)+microsPerDay)}, nil
	case months[unit] == 0 && unit != Day: // keeps the UTC offset
		return Constant{Int: a[1].Int - (local - floorTo(local, unit))}, nil
	}
	return Constant{Int: toLaterInstant(zone, floorTo(local, unit))}, nil
}
