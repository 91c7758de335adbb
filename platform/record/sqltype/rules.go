package sqltype

// digits contains the decimal precision of each integer type.
var digits = map[Kind]int{TinyInt: 3, SmallInt: 5, Int: 10, BigInt: 19}

// AsDecimal returns the DECIMAL type that holds every value of an exact numeric type.
func (t Type) AsDecimal() Type {
	if n, ok := digits[t.Kind]; ok {
		return DecimalOf(n, 0).Or(t.Nullable)
	}
	return t
}

// capped limits a DECIMAL to 38 digits. Integer digits take precedence over fractional digits, of which at least six are kept
// if there were that many.
func capped(precision, scale int) Type {
	if precision > MaxPrecision {
		scale = max(MaxPrecision-(precision-scale), min(scale, 6))
		precision = MaxPrecision
	}
	return DecimalOf(precision, scale)
}

// Arithmetic returns the result type of + - * / or %, or false if an operand is not numeric. The
// result is nullable if either operand is.
func Arithmetic(op byte, a, b Type) (Type, bool) {
	nullable := a.Nullable || b.Nullable
	switch {
	case !a.Kind.Numeric() || !b.Kind.Numeric():
		return Type{}, false
	case op == '%' && (a.Kind.Approximate() || b.Kind.Approximate()):
		return Type{}, false
	case a.Kind.Approximate() && b.Kind.Approximate():
		return Of(a.Kind).Or(nullable), true // as in Flink
	case a.Kind.Approximate() || b.Kind.Approximate():
		if a.Kind == Double || b.Kind == Double || a.Kind == Decimal || b.Kind == Decimal {
			return Of(Double).Or(nullable), true
		}
		return Of(Float).Or(nullable), true
	case a.Kind.Integer() && b.Kind.Integer():
		if op == '%' {
			return Of(b.Kind).Or(nullable), true
		}
		return Of(max(a.Kind, b.Kind)).Or(nullable), true
	}
	a, b = a.AsDecimal(), b.AsDecimal()
	p1, s1, p2, s2 := a.Precision, a.Scale, b.Precision, b.Scale
	scale := max(s1, s2)
	var out Type
	switch op {
	case '*':
		out = capped(p1+p2+1, s1+s2)
	case '/':
		scale = max(6, s1+p2+1)
		out = capped(p1-s1+s2+scale, scale)
	case '%':
		out = capped(min(p1-s1, p2-s2)+scale, scale)
	default:
		out = capped(max(p1-s1, p2-s2)+scale+1, scale)
	}
	return out.Or(nullable), true
}

// Common returns the common supertype for CASE, COALESCE, UNION and VALUES, or false if there is
// none.
func Common(a, b Type) (Type, bool) { return common(a, b, capped) }

// CommonExact is like Common, but never reduces the scale of a decimal. Above MaxPrecision, it drops integer digits instead.
func CommonExact(a, b Type) (Type, bool) {
	return common(a, b, func(precision, scale int) Type { return DecimalOf(min(precision, MaxPrecision), scale) })
}

// decimalLimit returns a decimal type for a precision that can exceed MaxPrecision.
type decimalLimit func(precision, scale int) Type

func common(a, b Type, limit decimalLimit) (Type, bool) {
	nullable := a.Nullable || b.Nullable || a.Kind == Null || b.Kind == Null
	switch {
	case a.Kind == Null:
		return b.Or(nullable), true
	case b.Kind == Null:
		return a.Or(nullable), true
	case a.Kind.Numeric() && b.Kind.Numeric():
		return commonNumber(a, b, limit).Or(nullable), true
	case a.Kind.Text() && b.Kind.Text():
		return commonLength(a, b, Char, Varchar).Or(nullable), true
	case a.Kind.Blob() && b.Kind.Blob():
		return commonLength(a, b, Binary, Varbinary).Or(nullable), true
	case a.Kind.Temporal() && b.Kind.Temporal():
		return commonTime(a, b, nullable)
	case a.Kind != b.Kind:
		return Type{}, false
	case a.Kind.Nested():
		return commonNested(a, b, nullable, limit)
	}
	return a.Or(nullable), true
}

func commonNumber(a, b Type, limit decimalLimit) Type {
	switch {
	case a.Kind == Double || b.Kind == Double || a.Kind == Float && b.Kind == Decimal || a.Kind == Decimal && b.Kind == Float:
		return Of(Double)
	case a.Kind == Float || b.Kind == Float:
		return Of(Float)
	case a.Kind.Integer() && b.Kind.Integer():
		return Of(max(a.Kind, b.Kind))
	}
	a, b = a.AsDecimal(), b.AsDecimal()
	scale := max(a.Scale, b.Scale)
	return limit(max(a.Precision-a.Scale, b.Precision-b.Scale)+scale, scale)
}

// commonLength returns a fixed-length type if both types have the same fixed length, and a variable-length type otherwise.
func commonLength(a, b Type, fixed, varying Kind) Type {
	if a.Kind == fixed && b.Kind == fixed && a.Precision == b.Precision {
		return Type{Kind: fixed, Precision: a.Precision}
	}
	return Type{Kind: varying, Precision: max(a.Precision, b.Precision)}
}

func commonTime(a, b Type, nullable bool) (Type, bool) {
	switch {
	case (a.Kind == Date) != (b.Kind == Date):
		return Type{}, false
	case a.Kind == b.Kind:
		return Type{Kind: a.Kind, Precision: max(a.Precision, b.Precision), Nullable: nullable}, true
	case a.Kind == Time || b.Kind == Time:
		return Type{}, false
	}
	return Type{Kind: max(a.Kind, b.Kind), Precision: max(a.Precision, b.Precision), Nullable: nullable}, true
}

func commonNested(a, b Type, nullable bool, limit decimalLimit) (Type, bool) {
	out := Type{Kind: a.Kind, Nullable: nullable}
	join := func(x, y *Type) (*Type, bool) {
		if x == nil || y == nil {
			return nil, x == nil && y == nil
		}
		t, ok := common(*x, *y, limit)
		return &t, ok
	}
	var ok bool
	if out.Elem, ok = join(a.Elem, b.Elem); !ok {
		return out, false
	}
	if out.Key, ok = join(a.Key, b.Key); !ok || len(a.Fields) != len(b.Fields) {
		return out, false
	}
	for i := range a.Fields {
		t, ok := common(a.Fields[i].Type, b.Fields[i].Type, limit)
		if !ok {
			return out, false
		}
		out.Fields = append(out.Fields, Field{a.Fields[i].Name, t})
	}
	return out, true
}

// Comparable reports whether two types support = and <>, and with ordered also < and >.
func Comparable(a, b Type, ordered bool) bool {
	if ordered && (a.Kind.Nested() || b.Kind.Nested()) {
		return false
	}
	_, ok := Common(a, b)
	return ok
}
