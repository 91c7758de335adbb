package expr

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// pgCasts are the type conversions.
func pgCasts() map[string]pgFunction {
	return map[string]pgFunction{
		// The second argument is a NULL of the target type.
		"CAST": {least: 2, most: 2,
			bind: func(p *pgBinder, a []*Node) *Node { return p.cast(a[0], a[1].Type) },
			run:  func(c *pgCall, a []Constant) (Constant, error) { return c.convert(c.arg(0), c.Type, &a[0]) }},
		// NUMERIC is a cast to numeric without a precision, which never rounds.
		"NUMERIC": {least: 1, most: 1,
			bind: func(p *pgBinder, a []*Node) *Node { return p.numeric(a[0]) },
			run: func(c *pgCall, a []Constant) (Constant, error) {
				r, err := toRational(c.arg(0), &a[0])
				if err != nil {
					return Constant{}, err
				}
				return exactDecimal(r, c.Type)
			}},
		"OUTPUT": {least: 1, most: 1, bind: func(p *pgBinder, a []*Node) *Node {
			if a[0].Type.Kind.Interval() {
				return p.fail("a column of type interval is not supported; use extract(epoch FROM ...)")
			}
			return p.resolve(a[0], text)
		}},
		// MATCHABLE narrows a decimal so that the common type of any two has all their digits.
		"MATCHABLE": {least: 1, most: 1, bind: func(p *pgBinder, a []*Node) *Node {
			t := a[0].Type
			narrow := decimalType(min(t.Precision-t.Scale, sqltype.MaxPrecision-PostgresVariableScale), min(t.Scale, PostgresVariableScale))
			if t.Kind != sqltype.Decimal || t.Same(narrow) {
				return a[0]
			}
			return p.kernel("NUMERIC", narrow, a[0])
		}},
	}
}

func (p *pgBinder) numeric(n *Node) *Node {
	switch kind := n.Type.Kind; {
	case kind == sqltype.Decimal:
		return n
	case kind.Integer(), kind == sqltype.Null:
		return p.cast(n, p.common(sqltype.DecimalOf(1, 0), p.resolve(n, integer).Type))
	case kind.Text() && n.Op == OpConstant && !n.Value.Null:
		r, err := toRational(n.Type, n.Value)
		if err != nil {
			return p.fail("%w", err)
		}
		scale, _ := r.FloatPrec()
		if _, decimals, _ := strings.Cut(strings.TrimSpace(n.Value.Text), "."); !strings.ContainsAny(n.Value.Text, "eE") {
			scale = len(decimals)
		}
		t := decimalType(len(new(big.Int).Quo(new(big.Int).Abs(r.Num()), r.Denom()).String()), min(scale, sqltype.MaxPrecision))
		v, err := exactDecimal(r, t)
		return p.checked(Literal(t, v), err)
	case kind.Text() || kind.Approximate():
		return p.kernel("NUMERIC", decimalType(sqltype.MaxPrecision, quotientScale), n)
	}
	return p.fail("cannot cast type %s to numeric", pgTypeName(n.Type))
}

func (p *pgBinder) cast(n *Node, to sqltype.Type) *Node {
	from := n.Type
	to = to.Or(from.Nullable)
	switch {
	case n.IsNull():
		return NullOf(to)
	case from.Same(to) && !untyped(n):
		return n
	case from.Kind != sqltype.Array && keeps(from, to), from.Kind.Integer() && to.Kind == sqltype.Double:
		return p.checked(Cast(n, to, p.zone))
	case from.Kind == sqltype.Decimal && to.Kind.Text() && from.Scale >= PostgresVariableScale:
		return p.fail("cannot convert a numeric value with a variable scale to text; round the value first")
	case !pgCastable(from, to):
		return p.fail("cannot cast type %s to %s", pgTypeName(from), pgTypeName(to))
	}
	// The name of the type keeps casts of one value to different types apart.
	out := p.kernel("CAST", to, n, Text(to.Plain()))
	if untyped(n) && out.Op == OpCall {
		if _, err := once(out, 0, MaxRowBytes); err != nil {
			return p.fail("%w", err)
		}
	}
	return out
}

func pgCastable(from, to sqltype.Type) bool {
	f, t := from.Kind, to.Kind
	switch {
	case t == sqltype.Array:
		return f == t && pgCastable(*from.Elem, *to.Elem) || f.Text() && pgCastable(from, *to.Elem) && !to.Elem.Kind.Nested()
	case f == sqltype.Array:
		return t.Text() && !from.Elem.Kind.Nested()
	case f.Nested(), t.Nested(), f.Interval(), t.Interval(), t == sqltype.Char && to.Precision > 1:
		return false
	case f == t, f.Text(), t.Text(), f.Numeric() && t.Numeric(), f.Blob() && t.Blob():
		return true
	case f == sqltype.Boolean || t == sqltype.Boolean:
		return f == sqltype.Int || t == sqltype.Int
	}
	return f.Instant() && t.Temporal() || f == sqltype.Date && t.Instant()
}

// errBlankPadding is for a char value that PostgreSQL shows as a space but compares as an empty string.
var errBlankPadding = errors.New("cannot cast an empty or blank string to char; cast it to varchar(1) or text")

func (c *pgCall) convert(from, to sqltype.Type, v *Constant) (Constant, error) {
	switch f, t := from.Kind, to.Kind; {
	case v.Null, f == sqltype.Boolean && !t.Text(), f.Blob() && t.Blob():
		return *v, nil
	case t.Text():
		s := pgText(from, v, c.zone)
		if f == sqltype.Boolean {
			s = strconv.FormatBool(v.Int != 0)
		}
		if s = cut(s, 0, int64(to.Precision)); t == sqltype.Char && strings.Trim(s, " ") == "" {
			return Constant{}, errBlankPadding
		}
		return Constant{Text: s}, nil
	case t == sqltype.Array:
		return c.convertArray(from, to, v)
	case t == sqltype.Decimal:
		r, err := toRational(from, v)
		if err != nil {
			return Constant{}, err
		}
		if out, err := exactDecimal(roundRational(r, to.Scale, true), to); err == nil {
			return out, nil
		}
		return Constant{}, errNumericOverflow
	case f.Text():
		return c.parse(to, v.Text)
	case t == sqltype.Boolean:
		return Constant{Int: int64(truth(v.Int != 0))}, nil
	case t.Integer():
		return toInteger(from, to, v)
	case t.Approximate():
		return toFloat(from, to, v)
	}
	return c.convertTime(from.Kind, to, v.Int)
}

func (c *pgCall) convertArray(from, to sqltype.Type, v *Constant) (Constant, error) {
	parts, element := v.Parts, text
	var err error
	if from.Kind == sqltype.Array {
		element = *from.Elem
	} else if parts, err = parsePgArray(v.Text); err != nil {
		return Constant{}, err
	}
	out := Constant{Parts: make([]Constant, len(parts))}
	for i := range parts {
		if out.Parts[i], err = c.convert(element, *to.Elem, &parts[i]); err != nil {
			return Constant{}, err
		}
	}
	return out, nil
}

// toRational converts a number or a string. A float keeps only its guaranteed decimal digits.
func toRational(from sqltype.Type, v *Constant) (*big.Rat, error) {
	s := strings.TrimSpace(v.Text)
	switch {
	case from.Kind == sqltype.Float:
		s = strconv.FormatFloat(v.Real, 'e', 5, 64)
	case from.Kind == sqltype.Double:
		s = strconv.FormatFloat(v.Real, 'e', 14, 64)
	case !from.Kind.Text():
		return rational(from, v), nil
	}
	if decimalSyntax.MatchString(s) {
		if r, ok := new(big.Rat).SetString(s); ok {
			return r, nil
		}
	}
	return nil, fmt.Errorf("invalid input syntax for type numeric: %q", clipped(s))
}

// toInteger rounds a numeric half away from zero, and a float half to even.
func toInteger(from, to sqltype.Type, v *Constant) (Constant, error) {
	whole := int128.Of(v.Int)
	switch {
	case from.Kind == sqltype.Decimal:
		whole, _ = v.Wide.Rescale(from.Scale, 0) // fewer digits always fit
	case from.Kind.Approximate():
		whole = int128.Pow10(sqltype.MaxPrecision - 1)
		if r := math.RoundToEven(v.Real); r >= math.MinInt64 && r < math.MaxInt64 {
			whole = int128.Of(int64(r))
		}
	}
	return checkedInteger(whole, to)
}

func toFloat(from, to sqltype.Type, v *Constant) (Constant, error) {
	switch {
	case from.Kind.Approximate() && to.Kind == sqltype.Float:
		return checkedFloat(float64(float32(v.Real)), v.Real != 0, *v)
	case from.Kind.Approximate():
		return *v, nil
	case to.Kind == sqltype.Float:
		f, _ := rational(from, v).Float32()
		return Constant{Real: float64(f)}, nil
	}
	f, _ := rational(from, v).Float64()
	return Constant{Real: f}, nil
}

// postgresEpoch is 2000-01-01, around which PostgreSQL rounds timestamps half away from zero.
const postgresEpoch = 946_684_800 * microsPerSecond

func (c *pgCall) convertTime(from sqltype.Kind, to sqltype.Type, v int64) (Constant, error) {
	switch {
	case from == sqltype.Date:
		v *= microsPerDay
	case from == sqltype.TimestampLTZ && to.Kind != from:
		v = toLocal(c.zone, v)
	}
	switch {
	case to.Kind == sqltype.Date:
		return Constant{Int: sqlvalue.FloorDiv(v, microsPerDay)}, nil
	case to.Kind == sqltype.Time && v%microsPerSecond != 0:
		return Constant{}, errors.New("time values with fractional seconds are not supported")
	case to.Kind == sqltype.Time:
		return Constant{Int: sqlvalue.FloorMod(v, microsPerDay)}, nil
	case to.Kind == sqltype.TimestampLTZ && from != to.Kind:
		v = toLaterInstant(c.zone, v)
	}
	unit := sqlvalue.PrecisionUnit(to.Precision)
	half := unit / 2
	if v -= postgresEpoch; v < 0 {
		half = -half
	}
	return Constant{Int: (v+half)/unit*unit + postgresEpoch}, nil
}
