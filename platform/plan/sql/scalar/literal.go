package scalar

import (
	"encoding/hex"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

func (b *Binder) literal(e *syntax.Literal) (*expr.Node, *syntax.Error) {
	switch e.Kind {
	case "NUMBER":
		return number(e)
	case "TEXT":
		return expr.Text(e.Text), nil
	case "BYTES":
		bytes, err := hex.DecodeString(e.Text)
		if err != nil {
			return nil, refuse(e, "use two hexadecimal digits per byte", "invalid binary literal X'%s'", e.Text)
		}
		return expr.Literal(sqltype.Type{Kind: sqltype.Binary, Precision: len(bytes)}, expr.Constant{Text: string(bytes)}), nil
	case "BOOLEAN":
		v := expr.Constant{}
		if e.Text == "TRUE" {
			v.Int = 1
		}
		return expr.Literal(sqltype.Of(sqltype.Boolean), v), nil
	case "NULL":
		return expr.NullOf(sqltype.Type{}), nil
	case "INTERVAL":
		return interval(e)
	}
	if _, decimals, _ := strings.Cut(e.Text, "."); len(decimals) > maxTimePrecision {
		return nil, refuse(e, "round the value to microseconds", "'%s' has more than %d fractional digits", e.Text, maxTimePrecision)
	}
	to := map[string]sqltype.Type{"DATE": sqltype.Of(sqltype.Date), "TIME": sqltype.TimeOf(sqltype.Time, fraction(e.Text)), "TIMESTAMP": sqltype.TimeOf(sqltype.Timestamp, fraction(e.Text))}[e.Kind]
	if n, err := expr.Cast(expr.Text(e.Text), to, ""); err == nil && n.Op == expr.OpConstant && !n.Value.Null && (e.Kind == "TIME" || dayExists(e.Text)) {
		return n, nil
	}
	example := map[string]string{"DATE": "2024-02-29", "TIME": "13:45:59", "TIMESTAMP": "2024-02-29 13:45:59"}[e.Kind]
	return nil, refuse(e, "use the form "+e.Kind+" '"+example+"'", "'%s' is not a valid %s", e.Text, e.Kind)
}

// dayExists reports whether the day exists in its month. A literal cannot be February 30, although CAST accepts it.
func dayExists(s string) bool {
	day, _, _ := strings.Cut(strings.Replace(strings.TrimSpace(s), "T", " ", 1), " ")
	_, err := time.Parse("2006-1-2", day)
	return err == nil
}

// fraction counts the digits of the fractional seconds.
func fraction(s string) int {
	_, behind, _ := strings.Cut(s, ".")
	return min(len(behind), maxTimePrecision)
}

// number binds an integer as the first of INT, BIGINT and DECIMAL that fits. A point makes a DECIMAL, and an exponent a DOUBLE.
func number(e *syntax.Literal) (*expr.Node, *syntax.Error) {
	if strings.ContainsAny(e.Text, "eE") {
		v, err := strconv.ParseFloat(e.Text, 64)
		if err != nil {
			return nil, refuse(e, "", "%s is out of range for DOUBLE", e.Text)
		}
		return expr.Literal(sqltype.Of(sqltype.Double), expr.Constant{Real: v}), nil
	}
	if v, err := strconv.ParseInt(e.Text, 10, 64); err == nil {
		return expr.Integer(v), nil
	}
	whole, decimals, point := strings.Cut(strings.TrimPrefix(e.Text, "-"), ".")
	if v, err := strconv.ParseInt(strings.TrimSuffix(e.Text, "."), 10, 64); err == nil && decimals == "" {
		return expr.Integer(v), nil
	}
	if _, err := strconv.ParseInt(strings.Replace(e.Text, ".", "", 1), 10, 64); err != nil {
		return nil, refuse(e, "use CAST('"+e.Text+"' AS DECIMAL(38, 2)), or use exponent notation to write the number as a DOUBLE", "numeric literal %s has too many digits", e.Text)
	}
	digits := max(len(strings.TrimLeft(whole, "0")), 1)
	if point && whole == "" {
		digits = 0
	}
	if digits+len(decimals) > sqltype.MaxPrecision {
		return nil, refuse(e, "use exponent notation to write the number as a DOUBLE", "numeric literal %s has more than %d digits", e.Text, sqltype.MaxPrecision)
	}
	t := sqltype.DecimalOf(digits+len(decimals), len(decimals))
	if n, err := expr.Cast(expr.Text(e.Text), t, ""); err == nil && n.Op == expr.OpConstant && !n.Value.Null {
		return n, nil
	}
	return nil, refuse(e, "", "invalid number %s", e.Text)
}

// interval reads '5' DAY, '1-2' YEAR TO MONTH and '1 02:03:04.5' DAY TO SECOND.
func interval(e *syntax.Literal) (*expr.Node, *syntax.Error) {
	text := strings.TrimSpace(e.Text)
	negative := strings.HasPrefix(text, "-")
	text = strings.TrimPrefix(strings.TrimPrefix(text, "-"), "+")
	from, to, ranged := strings.Cut(e.Unit, " TO ")
	first, ok := expr.ParseUnit(from)
	if !ok {
		return nil, refuse(e, "use YEAR, MONTH, DAY, HOUR, MINUTE or SECOND", "invalid interval unit %s", from)
	}
	last := first
	if ranged {
		if last, ok = expr.ParseUnit(to); !ok {
			return nil, refuse(e, "use MONTH, HOUR, MINUTE or SECOND", "invalid interval unit %s", to)
		}
	}
	months, micros, ok := expr.ParseInterval(text, first, last)
	if !ok {
		return nil, refuse(e, "use a form such as INTERVAL '5' MINUTE or INTERVAL '1 02:03:04' DAY TO SECOND", "'%s' is not a valid %s interval", e.Text, e.Unit)
	}
	t, v := sqltype.Of(sqltype.Millis), micros-micros%1000 // its precision is milliseconds
	if first == expr.Year || first == expr.Month || first == expr.Quarter {
		t, v = sqltype.Of(sqltype.Months), months
	}
	if negative {
		v = -v
	}
	return expr.Literal(t, expr.Constant{Int: v}), nil
}
