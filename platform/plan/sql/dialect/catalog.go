package dialect

import "strings"

// Type is a PostgreSQL type that Weir's values can have.
type Type struct {
	OID      uint32
	Name     string // as returned by format_type
	Internal string // typname
	Size     int16  // in bytes, or -1 if variable
	Category string
}

// The supported PostgreSQL types, and their mapping to Weir's types.
var (
	Types = withArrays([]Type{
		{16, "boolean", "bool", 1, "B"}, {17, "bytea", "bytea", -1, "U"}, {20, "bigint", "int8", 8, "N"}, {21, "smallint", "int2", 2, "N"}, {23, "integer", "int4", 4, "N"},
		{25, "text", "text", -1, "S"}, {114, "json", "json", -1, "U"}, {700, "real", "float4", 4, "N"}, {701, "double precision", "float8", 8, "N"}, {1042, "character", "bpchar", -1, "S"},
		{1043, "character varying", "varchar", -1, "S"}, {1082, "date", "date", 4, "D"}, {1083, "time without time zone", "time", 8, "D"}, {1114, "timestamp without time zone", "timestamp", 8, "D"},
		{1184, "timestamp with time zone", "timestamptz", 8, "D"}, {1700, "numeric", "numeric", -1, "N"}, {19, "name", "name", 64, "S"},
	})
	// ArrayOIDs maps each type to the type of its arrays.
	ArrayOIDs = map[uint32]uint32{
		16: 1000, 17: 1001, 19: 1003, 20: 1016, 21: 1005, 23: 1007, 25: 1009, 114: 199, 700: 1021, 701: 1022, 1042: 1014, 1043: 1015, 1082: 1182, 1083: 1183, 1114: 1115, 1184: 1185, 1700: 1231,
	}
	ofKinds = map[string]uint32{
		"BOOLEAN": 16, "BYTES": 17, "BINARY": 17, "VARBINARY": 17, "BIGINT": 20, "TINYINT": 21, "SMALLINT": 21, "INT": 23, "STRING": 25, "FLOAT": 700, "DOUBLE": 701,
		"CHAR": 1042, "VARCHAR": 1043, "DATE": 1082, "TIME": 1083, "TIMESTAMP": 1114, "TIMESTAMP_LTZ": 1184, "DECIMAL": 1700, "ARRAY": 114, "MAP": 114, "MULTISET": 114, "ROW": 114,
	}
)

// ModifierOffset is added to the length or precision in the modifier of a string or numeric type.
const ModifierOffset = 4

func withArrays(types []Type) []Type {
	for _, t := range types {
		types = append(types, Type{ArrayOIDs[t.OID], t.Name + "[]", "_" + t.Internal, -1, "A"})
	}
	return types
}

// ElementOf returns the element type of an array of scalars. Other nested values are sent as JSON.
func ElementOf(t string) (string, bool) {
	element, ok := strings.CutPrefix(t, "ARRAY<")
	return strings.TrimSuffix(element, ">"), ok && !strings.Contains(element, "<")
}

// TypeOf returns the PostgreSQL type for a Weir type name.
func TypeOf(t string) Type {
	kind := t
	if end := strings.IndexAny(t, "(< "); end > 0 {
		kind = t[:end]
	}
	oid := ofKinds[kind]
	if element, ok := ElementOf(t); ok {
		oid = ArrayOIDs[TypeOf(element).OID]
	}
	if known, ok := TypeByOID(oid); ok {
		return known
	}
	return Types[5] // text, which can represent any value
}

// TypeByOID returns the type with an OID, or false if Weir does not support it.
func TypeByOID(oid uint32) (Type, bool) {
	for _, known := range Types {
		if known.OID == oid {
			return known, true
		}
	}
	return Type{}, false
}
