// Package sqltype defines SQL's logical types, with length, precision and nullability. The ABI's
// types define the physical layout.
package sqltype

import (
	"slices"
	"strconv"
	"strings"
)

// Kind is the family of a type.
type Kind uint8

// The kinds. Stored plans contain their names.
const (
	Null Kind = iota // the type of the NULL literal, which converts to any type
	Boolean
	TinyInt
	SmallInt
	Int
	BigInt
	Float
	Double
	Decimal
	Char
	Varchar
	Binary
	Varbinary
	Date
	Time
	Timestamp    // a local date and time, without a time zone
	TimestampLTZ // an instant, shown in the session's zone
	Months       // INTERVAL of years and months
	Millis       // INTERVAL of days to milliseconds
	Array
	Map
	Multiset
	Row
	Variant // semi-structured data, stored as normalized JSON text
)

// Unbounded is the length of STRING and BYTES.
const Unbounded = 1<<31 - 1

// MaxPrecision is the maximum precision of a DECIMAL.
const MaxPrecision = 38

// Field is a member of a ROW.
type Field struct {
	Name string `json:"name"`
	Type Type   `json:"type"`
}

// Type is a SQL type. Precision is the number of digits of a DECIMAL, the length of a string or
// binary type, or the fractional digits of a time.
type Type struct {
	Kind      Kind    `json:"kind"`
	Nullable  bool    `json:"nullable,omitempty"`
	Precision int     `json:"precision,omitempty"`
	Scale     int     `json:"scale,omitempty"`
	Elem      *Type   `json:"elem,omitempty"` // of ARRAY and MULTISET; the value of a MAP
	Key       *Type   `json:"key,omitempty"`
	Fields    []Field `json:"fields,omitempty"`
}

// Of returns a NOT NULL type without parameters.
func Of(k Kind) Type { return Type{Kind: k} }

// String returns the unbounded NOT NULL string type.
func String() Type { return Type{Kind: Varchar, Precision: Unbounded} }

// Bytes returns the unbounded NOT NULL binary type.
func Bytes() Type { return Type{Kind: Varbinary, Precision: Unbounded} }

// DecimalOf returns a NOT NULL DECIMAL type.
func DecimalOf(precision, scale int) Type {
	return Type{Kind: Decimal, Precision: precision, Scale: scale}
}

// TimeOf returns a NOT NULL TIME, TIMESTAMP or TIMESTAMP_LTZ type with the given precision.
func TimeOf(k Kind, precision int) Type { return Type{Kind: k, Precision: precision} }

// Or returns the type, made nullable if nullable is true.
func (t Type) Or(nullable bool) Type { t.Nullable = nullable; return t }

// Null returns the nullable version of the type.
func (t Type) Null() Type { return t.Or(true) }

// Integer reports whether the kind is one of TINYINT to BIGINT.
func (k Kind) Integer() bool { return k >= TinyInt && k <= BigInt }

// Approximate reports whether the kind is FLOAT or DOUBLE.
func (k Kind) Approximate() bool { return k == Float || k == Double }

// Exact reports whether the kind is an integer or DECIMAL.
func (k Kind) Exact() bool { return k.Integer() || k == Decimal }

// Numeric reports whether the kind is a number.
func (k Kind) Numeric() bool { return k >= TinyInt && k <= Decimal }

// Text reports whether the kind is CHAR or VARCHAR.
func (k Kind) Text() bool { return k == Char || k == Varchar }

// Blob reports whether the kind is BINARY or VARBINARY.
func (k Kind) Blob() bool { return k == Binary || k == Varbinary }

// Instant reports whether the kind is TIMESTAMP or TIMESTAMP_LTZ.
func (k Kind) Instant() bool { return k == Timestamp || k == TimestampLTZ }

// Interval reports whether the kind is an interval.
func (k Kind) Interval() bool { return k == Months || k == Millis }

// Temporal reports whether the kind is a date or a time.
func (k Kind) Temporal() bool { return k >= Date && k <= TimestampLTZ }

// Nested reports whether the kind is a composite type.
func (k Kind) Nested() bool { return k >= Array && k <= Row }

// HasEntries reports whether the kind is MAP or MULTISET.
func (k Kind) HasEntries() bool { return k == Map || k == Multiset }

// Contains reports whether the type or one of its parts, at any depth, has a kind that matches.
func (t *Type) Contains(matches func(Kind) bool) bool {
	for i := range t.Fields {
		if t.Fields[i].Type.Contains(matches) {
			return true
		}
	}
	return matches(t.Kind) || t.Elem != nil && t.Elem.Contains(matches) || t.Key != nil && t.Key.Contains(matches)
}

// Equal reports whether two types are identical, including their nullability.
func (t Type) Equal(o Type) bool {
	if t.Kind != o.Kind || t.Nullable != o.Nullable || t.Precision != o.Precision || t.Scale != o.Scale {
		return false
	}
	same := func(a, b *Type) bool { return a == nil && b == nil || a != nil && b != nil && a.Equal(*b) }
	return same(t.Elem, o.Elem) && same(t.Key, o.Key) &&
		slices.EqualFunc(t.Fields, o.Fields, func(a, b Field) bool { return a.Name == b.Name && a.Type.Equal(b.Type) })
}

// Same is like Equal, but ignores top-level nullability.
func (t Type) Same(o Type) bool { return t.Or(false).Equal(o.Or(false)) }

var names = [...]string{
	"NULL", "BOOLEAN", "TINYINT", "SMALLINT", "INT", "BIGINT", "FLOAT", "DOUBLE", "DECIMAL", "CHAR", "VARCHAR", "BINARY", "VARBINARY",
	"DATE", "TIME", "TIMESTAMP", "TIMESTAMP_LTZ", "INTERVAL MONTH", "INTERVAL SECOND", "ARRAY", "MAP", "MULTISET", "ROW", "VARIANT",
}

// String returns the kind's SQL name.
func (k Kind) String() string { return names[k] }

// MarshalText encodes the kind by name, so that stored plans do not depend on its number.
func (k Kind) MarshalText() ([]byte, error) { return []byte(names[k]), nil }

// UnmarshalText reads a kind's name.
func (k *Kind) UnmarshalText(b []byte) error {
	i := slices.Index(names[:], string(b))
	if i < 0 {
		return unknownKind(string(b))
	}
	*k = Kind(i)
	return nil
}

type unknownKind string

func (u unknownKind) Error() string {
	return "unknown type " + strconv.Quote(string(u)) + ": upgrade Weir"
}

// String formats the type in SQL, including NOT NULL.
func (t Type) String() string {
	var b strings.Builder
	t.write(&b)
	return b.String()
}

// Plain formats the type in SQL without a trailing NOT NULL, for messages.
func (t Type) Plain() string { return t.Or(true).String() }

func (t Type) write(b *strings.Builder) {
	switch t.Kind {
	case Varchar, Varbinary:
		if t.Precision == Unbounded {
			b.WriteString(map[Kind]string{Varchar: "STRING", Varbinary: "BYTES"}[t.Kind])
			break
		}
		b.WriteString(names[t.Kind] + "(" + strconv.Itoa(t.Precision) + ")")
	case Char, Binary, Time, Timestamp, TimestampLTZ:
		b.WriteString(names[t.Kind] + "(" + strconv.Itoa(t.Precision) + ")")
	case Millis:
		b.WriteString("INTERVAL SECOND(3)")
	case Decimal:
		b.WriteString("DECIMAL(" + strconv.Itoa(t.Precision) + ", " + strconv.Itoa(t.Scale) + ")")
	case Array, Multiset:
		b.WriteString(names[t.Kind] + "<")
		t.Elem.write(b)
		b.WriteByte('>')
	case Map:
		b.WriteString("MAP<")
		t.Key.write(b)
		b.WriteString(", ")
		t.Elem.write(b)
		b.WriteByte('>')
	case Row:
		b.WriteString("ROW<")
		for i, f := range t.Fields {
			if i > 0 {
				b.WriteString(", ")
			}
			b.WriteString("`" + strings.ReplaceAll(f.Name, "`", "``") + "` ")
			f.Type.write(b)
		}
		b.WriteByte('>')
	default:
		b.WriteString(names[t.Kind])
	}
	if !t.Nullable && t.Kind != Null {
		b.WriteString(" NOT NULL")
	}
}
