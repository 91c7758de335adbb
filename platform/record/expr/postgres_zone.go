package expr

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqltype/timezone"
)

// pgZones are the conversions between time zones.
func pgZones() map[string]pgFunction {
	return map[string]pgFunction{
		"TIMEZONE":     {least: 2, most: 2, bind: func(p *pgBinder, a []*Node) *Node { return p.call(PostgresPrefix+"AT TIME ZONE", a[1], a[0]) }},
		"AT TIME ZONE": {least: 2, most: 2, bind: bindAtTimeZone, run: atTimeZone},
	}
}

// instants converts values to one timestamp type. As in PostgreSQL, dates and literals alone have a time zone.
func (p *pgBinder) instants(values ...*Node) []*Node {
	var t sqltype.Type
	for _, n := range values {
		switch kind := n.Type.Kind; {
		case untyped(n):
			t.Precision = 6
		case kind.Instant():
			if t.Precision = max(t.Precision, n.Type.Precision); t.Kind != sqltype.TimestampLTZ {
				t.Kind = kind
			}
		case kind != sqltype.Date:
			p.fail("%s requires a date or a timestamp, got %s", strings.ToLower(p.name), pgTypeName(n.Type))
		}
	}
	if !t.Kind.Instant() {
		t = pgTimestampTZ
	}
	out := make([]*Node, len(values))
	for i, n := range values {
		out[i] = p.cast(n, t)
	}
	return out
}

// checkedText converts an argument to a string. It checks a constant immediately, so that a pipeline does not reject every row.
func (p *pgBinder) checkedText(n *Node, check func(string) error) *Node {
	if n = p.as(n, text); n.Op == OpConstant && !n.IsNull() {
		return p.checked(n, check(n.Value.Text))
	}
	return n
}

func (p *pgBinder) zoneName(n *Node) *Node {
	return p.checkedText(n, func(name string) error { _, err := pgZone(name); return err })
}

// pgZone loads a time zone. It rejects abbreviations and offsets, because PostgreSQL and Flink disagree about their meaning.
func pgZone(name string) (*time.Location, error) {
	if slices.Contains([]string{"UTC", "GMT", "Z"}, strings.ToUpper(name)) {
		return time.UTC, nil
	}
	if strings.Contains(name, "/") {
		if zone, err := timezone.Load(name); err == nil {
			return zone, nil
		}
	}
	return nil, fmt.Errorf("time zone %q is not supported; use UTC or a name such as Europe/Oslo", clipped(name))
}

func bindAtTimeZone(p *pgBinder, a []*Node) *Node {
	value, zone := p.instants(a[0])[0], a[1]
	if zone.Type.Kind != sqltype.Millis {
		zone = p.zoneName(zone)
	}
	kind := sqltype.Timestamp
	if value.Type.Kind == kind {
		kind = sqltype.TimestampLTZ
	}
	return p.node(sqltype.TimeOf(kind, value.Type.Precision), value, zone)
}

func atTimeZone(c *pgCall, a []Constant) (_ Constant, err error) {
	var zone *time.Location
	if c.arg(1).Kind == sqltype.Millis {
		zone = time.FixedZone("", int(a[1].Int/microsPerSecond))
	} else if zone, err = pgZone(a[1].Text); err != nil {
		return Constant{}, err
	}
	if c.Type.Kind == sqltype.Timestamp {
		return checkedTimestamp(toLocal(zone, a[0].Int))
	}
	return checkedTimestamp(toLaterInstant(zone, a[0].Int))
}

func checkedTimestamp(v int64) (Constant, error) {
	if v < firstSecond*microsPerSecond || v >= (lastSecond+1)*microsPerSecond {
		return Constant{}, errTimeRange
	}
	return Constant{Int: v}, nil
}
