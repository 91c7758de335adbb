package expr

import (
	"encoding/hex"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// This file has the text forms of values in PostgreSQL.

var (
	decimalSyntax = lazyregexp.New(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d{1,3})?$`)
	specialFloat  = lazyregexp.New(`^(?i:nan|[+-]?inf(inity)?)$`)
	// momentSyntax is an ISO 8601 date with an optional time and UTC offset.
	momentSyntax = lazyregexp.New(`^(\d{4}-\d\d?-\d\d?)(?:[ T](\d\d?:\d\d)(:\d\d(?:\.\d{1,6})?)?)? ?(Z|UTC|GMT|([+-])(\d\d?)(?::?(\d\d))?(?::(\d\d))?)?$`)
)

// PostgresFloat formats a floating-point number of 32 or 64 bits as PostgreSQL does.
func PostgresFloat(v float64, bits int) string {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return javaDouble(v)
	}
	scientific, limit := strconv.FormatFloat(v, 'e', -1, bits), 15
	if bits == 32 {
		limit = 6
	}
	_, digits, _ := strings.Cut(scientific, "e")
	if exponent := numberOr(digits, 0); exponent < -4 || exponent >= limit {
		return scientific
	}
	return strconv.FormatFloat(v, 'f', -1, bits)
}

// PostgresInstant formats a timestamp with time zone as PostgreSQL does.
func PostgresInstant(t time.Time) string {
	return PostgresEra(strings.TrimSuffix(strings.TrimSuffix(t.Format("2006-01-02 15:04:05.999999-07:00:00"), ":00"), ":00"))
}

// PostgresEra rewrites a date or timestamp in the year 0 as 1 BC. West of Greenwich, the year 1 in UTC starts in that year.
func PostgresEra(s string) string {
	if rest, ok := strings.CutPrefix(s, "0000-"); ok {
		return "0001-" + rest + " BC"
	}
	return s
}

// PostgresElement quotes an array element if PostgreSQL does.
func PostgresElement(s string) string {
	if s != "" && !strings.EqualFold(s, "NULL") && !strings.ContainsAny(s, "{},\"\\ \t\n\r\v\f") {
		return s
	}
	return `"` + strings.ReplaceAll(strings.ReplaceAll(s, `\`, `\\`), `"`, `\"`) + `"`
}

// pgText formats a scalar or an array of scalars.
func pgText(t sqltype.Type, v *Constant, zone *time.Location) string {
	switch t.Kind {
	case sqltype.Boolean:
		return strconv.FormatBool(v.Int != 0)[:1]
	case sqltype.Float:
		return PostgresFloat(v.Real, 32)
	case sqltype.Double:
		return PostgresFloat(v.Real, 64)
	case sqltype.Decimal:
		return string(sqlvalue.AppendDecimal(nil, v.Wide, t.Scale))
	case sqltype.Char, sqltype.Varchar:
		return v.Text
	case sqltype.Binary, sqltype.Varbinary:
		return `\x` + hex.EncodeToString([]byte(v.Text))
	case sqltype.Date:
		return PostgresEra(string(appendDate(nil, v.Int)))
	case sqltype.Time:
		return wallClock(v.Int).Format("15:04:05.999999")
	case sqltype.Timestamp:
		return PostgresEra(wallClock(v.Int).Format("2006-01-02 15:04:05.999999"))
	case sqltype.TimestampLTZ:
		return PostgresInstant(wallClock(v.Int).In(zone))
	case sqltype.Array:
		parts := make([]string, len(v.Parts))
		for i := range parts {
			if parts[i] = "NULL"; !v.Parts[i].Null {
				parts[i] = PostgresElement(pgText(*t.Elem, &v.Parts[i], zone))
			}
		}
		return "{" + strings.Join(parts, ",") + "}"
	}
	return strconv.FormatInt(v.Int, 10)
}

// parse reads a scalar other than a numeric.
func (c *pgCall) parse(to sqltype.Type, input string) (Constant, error) {
	s := strings.TrimSpace(input)
	var out Constant
	ok := false
	switch kind := to.Kind; {
	case kind == sqltype.Boolean:
		s = strings.ToLower(s)
		yes := s != "" && (strings.HasPrefix("true", s) || strings.HasPrefix("yes", s) || s == "on" || s == "1")
		no := s != "" && (strings.HasPrefix("false", s) || strings.HasPrefix("no", s) || s == "of" || s == "off" || s == "0")
		out.Int, ok = int64(truth(yes)), yes || no
	case kind.Integer():
		n, err := strconv.ParseInt(s, 10, 64)
		if out.Int, ok = n, err == nil; ok && !sqlvalue.FitsInt(n, kind) {
			return out, fmt.Errorf("value %q is out of range for type %s", s, pgTypeName(to))
		}
	case kind.Approximate():
		f, err := strconv.ParseFloat(s, 32<<(kind-sqltype.Float))
		out.Real, ok = f, err == nil && (decimalSyntax.MatchString(s) || specialFloat.MatchString(s))
	case kind.Blob():
		if out.Text, ok = input, !strings.Contains(input, `\`); strings.HasPrefix(input, `\x`) {
			b, err := hex.DecodeString(input[2:])
			out.Text, ok = string(b), err == nil
		}
	case kind == sqltype.Time:
		for _, layout := range []string{"15:04:05", "15:04"} {
			if t, err := time.Parse(layout, s); err == nil {
				return c.convertTime(sqltype.Timestamp, to, t.UnixMicro())
			}
		}
	default:
		if wall, east, zoned, valid := parseMoment(s); valid && zoned && kind == sqltype.TimestampLTZ {
			return c.convertTime(kind, to, wall-east)
		} else if valid {
			return c.convertTime(sqltype.Timestamp, to, wall)
		}
	}
	if !ok {
		return Constant{}, fmt.Errorf("invalid input syntax for type %s: %q", pgTypeName(to), clipped(input))
	}
	return out, nil
}

// parseMoment returns a wall-clock time and its UTC offset, if it has one, in microseconds.
func parseMoment(s string) (wall, east int64, zoned, ok bool) {
	m := momentSyntax.FindStringSubmatch(s)
	if m == nil {
		return 0, 0, false, false
	}
	if m[2] == "" {
		m[2] = "0:00"
	}
	if m[3] == "" {
		m[3] = ":00"
	}
	t, err := time.Parse("2006-1-2 15:04:05", m[1]+" "+m[2]+m[3])
	east = int64(numberOr(m[6], 0)*3600+numberOr(m[7], 0)*60+numberOr(m[8], 0)) * microsPerSecond
	if m[5] == "-" {
		east = -east
	}
	return t.UnixMicro(), east, m[4] != "", err == nil && t.Year() > 0
}

// arrayElement matches one element of an array literal and the delimiter after it.
var arrayElement = lazyregexp.New(`(?s)^\s*(?:"((?:[^"\\]|\\.)*)"|((?:[^"\\{},]|\\.)+?))\s*(,|$)`)

// parsePgArray splits a one-dimensional array literal such as {a,"b c",NULL} into strings.
func parsePgArray(literal string) ([]Constant, error) {
	rest, opened := strings.CutPrefix(strings.TrimSpace(literal), "{")
	rest, closed := strings.CutSuffix(rest, "}")
	var out []Constant
	for more := strings.TrimSpace(rest) != "" || !opened || !closed; more; {
		m := arrayElement.FindStringSubmatch(rest)
		if m == nil || !opened || !closed || m[2] != "" && strings.TrimSpace(m[2]) == "" {
			return nil, fmt.Errorf("malformed array literal: %q", clipped(literal))
		}
		var b strings.Builder
		for s, i := m[1]+m[2], 0; i < len(s); i++ {
			if s[i] == '\\' {
				i++
			}
			b.WriteByte(s[i])
		}
		out = append(out, Constant{Text: b.String(), Null: strings.EqualFold(m[2], "NULL")})
		rest, more = rest[len(m[0]):], m[3] == ","
	}
	return out, nil
}
