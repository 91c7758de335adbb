package scalar

import (
	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// maxTimePrecision is that of microseconds.
const maxTimePrecision = 6

var kinds = map[string]sqltype.Kind{
	"BOOLEAN": sqltype.Boolean, "TINYINT": sqltype.TinyInt, "SMALLINT": sqltype.SmallInt, "INT": sqltype.Int, "BIGINT": sqltype.BigInt,
	"FLOAT": sqltype.Float, "DOUBLE": sqltype.Double, "DECIMAL": sqltype.Decimal, "CHAR": sqltype.Char, "VARCHAR": sqltype.Varchar, "STRING": sqltype.Varchar,
	"BINARY": sqltype.Binary, "VARBINARY": sqltype.Varbinary, "BYTES": sqltype.Varbinary, "DATE": sqltype.Date, "TIME": sqltype.Time,
	"TIMESTAMP": sqltype.Timestamp, "TIMESTAMP_LTZ": sqltype.TimestampLTZ, "ARRAY": sqltype.Array, "MAP": sqltype.Map, "MULTISET": sqltype.Multiset, "ROW": sqltype.Row,
	"VARIANT": sqltype.Variant,
}

// Type resolves a type declaration.
func Type(t syntax.Type) (sqltype.Type, *syntax.Error) {
	kind, ok := kinds[t.Name]
	if !ok {
		var names []string
		for n := range kinds {
			names = append(names, n)
		}
		return sqltype.Type{}, refuse(t, nearest.Suggest(t.Name, names), "unknown type %s", t.Name)
	}
	out := sqltype.Type{Kind: kind, Nullable: !t.NotNull}
	given := func(i, otherwise int) int {
		if i < len(t.Precision) {
			return t.Precision[i]
		}
		return otherwise
	}
	most := sqltype.Unbounded
	switch {
	case t.Name == "STRING" || t.Name == "BYTES":
		out.Precision = sqltype.Unbounded
		most = 0
	case kind == sqltype.Varchar || kind == sqltype.Varbinary:
		out.Precision = given(0, sqltype.Unbounded)
	case kind.Text() || kind.Blob():
		out.Precision = given(0, 1)
	case kind == sqltype.Decimal:
		out.Precision, out.Scale, most = given(0, 10), given(1, 0), sqltype.MaxPrecision
		if out.Scale > out.Precision {
			return out, refuse(t, "", "a DECIMAL with precision %d cannot have scale %d", out.Precision, out.Scale)
		}
	case kind == sqltype.Time:
		out.Precision, most = given(0, 0), maxTimePrecision
	case kind.Instant():
		out.Precision, most = given(0, maxTimePrecision), maxTimePrecision
	default:
		most = 0
	}
	if len(t.Precision) > 0 && (most == 0 || out.Precision > most || out.Precision < 1 && !kind.Temporal()) {
		if most == 0 {
			return out, refuse(t, "remove the parentheses", "type %s does not take a length", t.Name)
		}
		return out, refuse(t, "", "invalid type %s(%d): the length or precision must be between 1 and %d", t.Name, out.Precision, most)
	}
	return nested(t, out)
}

func nested(t syntax.Type, out sqltype.Type) (sqltype.Type, *syntax.Error) {
	for i, part := range t.Of {
		inner, err := Type(part)
		if err != nil {
			return out, err
		}
		if out.Kind == sqltype.Map && i == 0 {
			out.Key = &inner
		} else {
			out.Elem = &inner
		}
	}
	for _, f := range t.Fields {
		inner, err := Type(f.Type)
		if err != nil {
			return out, err
		}
		out.Fields = append(out.Fields, sqltype.Field{Name: f.Name.Text, Type: inner})
	}
	return out, nil
}
