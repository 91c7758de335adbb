// Package model describes tables and queries, prints them as SQL, and evaluates them with nested loops over complete
// inputs. It imports nothing from Weir, so that a bug in the engine cannot also be in the expected result.
package model

import (
	"fmt"
	"slices"
	"strings"
)

// Kind is the name of a SQL type without its parameters.
type Kind string

// The kinds.
const (
	Boolean      Kind = "BOOLEAN"
	TinyInt      Kind = "TINYINT"
	SmallInt     Kind = "SMALLINT"
	Int          Kind = "INT"
	BigInt       Kind = "BIGINT"
	Float        Kind = "FLOAT"
	Double       Kind = "DOUBLE"
	Decimal      Kind = "DECIMAL"
	Char         Kind = "CHAR"
	Varchar      Kind = "VARCHAR"
	String       Kind = "STRING"
	Bytes        Kind = "BYTES"
	Date         Kind = "DATE"
	Time         Kind = "TIME"
	Timestamp    Kind = "TIMESTAMP"
	TimestampLTZ Kind = "TIMESTAMP_LTZ"
	Array        Kind = "ARRAY"
	Map          Kind = "MAP"
	Multiset     Kind = "MULTISET"
	Struct       Kind = "ROW"
	Variant      Kind = "VARIANT"
)

// Kinds lists all kinds.
var Kinds = []Kind{
	Boolean, TinyInt, SmallInt, Int, BigInt, Float, Double, Decimal, Char, Varchar, String, Bytes, Date, Time, Timestamp,
	TimestampLTZ, Array, Map, Multiset, Struct, Variant,
}

// Type is a nullable SQL type.
type Type struct {
	Kind      Kind
	Precision int    `json:",omitempty"` // digits, fractional digits of a second, or characters
	Scale     int    `json:",omitempty"`
	Fields    []Type `json:",omitempty"` // the element, the key and the value, or the fields f0, f1 and so on
	// Opaque marks a column that queries may only pass on, such as a variance, whose last digits are unspecified.
	Opaque bool `json:",omitempty"`
}

// Of returns a type without parameters.
func Of(k Kind) Type { return Type{Kind: k} }

// Is reports whether t has one of the kinds.
func (t Type) Is(kinds ...Kind) bool { return slices.Contains(kinds, t.Kind) }

// Equal reports whether the types are the same.
func (t Type) Equal(other Type) bool { return t.Opaque == other.Opaque && t.String() == other.String() }

// Bits returns the width of an integer type, or 0.
func (t Type) Bits() int { return map[Kind]int{TinyInt: 8, SmallInt: 16, Int: 32, BigInt: 64}[t.Kind] }

// Exact reports whether t is an integer or a decimal.
func (t Type) Exact() bool { return t.Bits() > 0 || t.Kind == Decimal }

// Comparable reports whether values can be sorted and used as keys.
func (t Type) Comparable() bool { return !t.Opaque && !t.Is(Array, Map, Multiset, Struct, Variant) }

// String returns the type in Flink's syntax.
func (t Type) String() string {
	switch t.Kind {
	case Decimal:
		return fmt.Sprintf("DECIMAL(%d, %d)", t.Precision, t.Scale)
	case Char, Varchar, Time, Timestamp, TimestampLTZ:
		return fmt.Sprintf("%s(%d)", t.Kind, t.Precision)
	case Array, Map, Multiset:
		return fmt.Sprintf("%s<%s>", t.Kind, list(t.Fields, func(_ int, f Type) string { return f.String() }))
	case Struct:
		return "ROW<" + list(t.Fields, func(i int, f Type) string { return fmt.Sprintf("f%d %s", i, f) }) + ">"
	}
	return string(t.Kind)
}

// list formats items, separated by commas.
func list[T any](items []T, format func(int, T) string) string {
	parts := make([]string, len(items))
	for i, item := range items {
		parts[i] = format(i, item)
	}
	return strings.Join(parts, ", ")
}
