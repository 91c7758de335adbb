package sample

import (
	"fmt"
	"math"
	"math/big"
	"unicode/utf8"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/batch"
)

var scalarKinds = map[model.Kind]schema.Kind{
	model.Boolean: schema.Bool, model.TinyInt: schema.Int8, model.SmallInt: schema.Int16, model.Int: schema.Int32, model.BigInt: schema.Int64,
	model.Float: schema.Float32, model.Double: schema.Float64, model.Decimal: schema.Decimal, model.String: schema.Utf8, model.Bytes: schema.Binary,
	model.Date: schema.Date32, model.Time: schema.Time, model.Timestamp: schema.DateTime, model.TimestampLTZ: schema.Timestamp,
}

// ColumnType returns the type of a column that stores values of t. The nullability applies at every level.
func ColumnType(t model.Type, nullable bool) schema.Type {
	column := schema.Of(scalarKinds[t.Kind])
	switch {
	case IsText(t):
		column = schema.Of(schema.Utf8)
	case t.Is(model.Decimal):
		column = schema.DecimalOf(t.Precision, t.Scale)
	case t.Is(model.Array):
		column = schema.ListOf(ColumnType(t.Fields[0], nullable))
	case t.Is(model.Map, model.Multiset):
		column = schema.MapOf(ColumnType(t.Fields[0], false), ColumnType(t.MapValue(), nullable && t.Is(model.Map)))
	case t.Is(model.Struct):
		column = schema.Of(schema.Struct)
		for i, field := range t.Fields {
			column.Fields = append(column.Fields, schema.Field{Name: fmt.Sprint("f", i), Type: ColumnType(field, nullable)})
		}
	}
	column.Nullable = nullable
	return column
}

// TypeOf returns the type of the values in a column of scalars or lists.
func TypeOf(column *schema.Type) model.Type {
	for kind, stored := range scalarKinds {
		if stored == column.Kind {
			return model.Type{Kind: kind, Precision: column.Precision, Scale: column.Scale}
		}
	}
	return model.Type{Kind: model.Array, Fields: []model.Type{TypeOf(column.Elem)}}
}

// Change is a row of a changelog.
type Change struct {
	Kind batch.Kind
	Row  model.Row
}

// Changes returns a changelog whose rows all have the same kind.
func Changes(kind batch.Kind, rows []model.Row) []Change {
	changes := make([]Change, len(rows))
	for i, row := range rows {
		changes[i] = Change{kind, row}
	}
	return changes
}

// Batch returns a changelog as a batch. The caller releases it.
func Batch(s *schema.Schema, changes []Change) *batch.Batch {
	b := batch.NewBuilder(s)
	for _, c := range changes {
		for i, v := range c.Row {
			appendValue(b.Column(i), v)
		}
		b.EndChange(batch.NoTime, c.Kind)
	}
	return b.Finish("", 0)
}

func appendValue(c *frame.ColumnBuilder, v model.Value) {
	switch v := v.(type) {
	case nil:
		c.AppendNull()
	case bool:
		c.AppendBool(v)
	case int64:
		c.AppendInt(v)
	case float64:
		if c.Type().Kind == schema.Float32 {
			c.AppendFloat32(float32(v))
		} else {
			c.AppendFloat64(v)
		}
	case *big.Rat:
		n := Unscaled(TypeOf(c.Type()), v)
		c.AppendDecimal(new(big.Int).Rsh(n, 64).Int64(), new(big.Int).And(n, new(big.Int).SetUint64(math.MaxUint64)).Uint64())
	case string:
		c.AppendString(v)
	case model.Binary:
		c.AppendString(string(v))
	case model.Row:
		appendParts(c, v)
	case model.Entries:
		c.AppendMap()
		for _, entry := range v {
			c.AppendEntry()
			appendValue(c.MapKey(), entry[0])
			appendValue(c.MapValue(), entry[1])
		}
	}
}

func appendParts(c *frame.ColumnBuilder, parts model.Row) {
	if c.Type().Kind == schema.List {
		c.AppendList()
		for _, item := range parts {
			appendValue(c.Child(0), item)
		}
		return
	}
	c.AppendStruct()
	for i, field := range parts {
		appendValue(c.Child(i), field)
	}
}

// RowAt returns a physical row of some columns.
func RowAt(columns []frame.Column, row int) model.Row {
	out := make(model.Row, len(columns))
	for i := range columns {
		out[i] = ValueAt(&columns[i], row)
	}
	return out
}

// ValueAt returns a value of a column. A string that is not valid UTF-8 is replaced by a description, which equals no expected value.
func ValueAt(c *frame.Column, row int) model.Value {
	if c.Null(row) {
		return nil
	}
	switch c.Type.Kind {
	case schema.Bool:
		return c.Bool(row)
	case schema.Float32, schema.Float64:
		return c.FloatAt(row)
	case schema.Decimal:
		hi, lo := c.Decimal(row)
		n := new(big.Int).Lsh(big.NewInt(hi), 64)
		return new(big.Rat).SetFrac(n.Add(n, new(big.Int).SetUint64(lo)), pow10(c.Type.Scale))
	case schema.Utf8:
		if !utf8.Valid(c.BytesAt(row)) {
			return fmt.Sprintf("invalid UTF-8: %x", c.BytesAt(row))
		}
		return string(c.BytesAt(row))
	case schema.Binary:
		return model.Binary(c.BytesAt(row))
	case schema.Struct:
		return RowAt(c.Children, row)
	case schema.List, schema.Map:
		return itemsAt(c, row)
	}
	return c.IntAt(row)
}

func itemsAt(c *frame.Column, row int) model.Value {
	items, entries := model.Row{}, model.Entries{}
	for from, to := c.Span(row); from < to; from++ {
		if c.Type.Kind == schema.Map {
			entries = append(entries, RowAt(c.Children[0].Children, from))
		} else {
			items = append(items, ValueAt(&c.Children[0], from))
		}
	}
	if c.Type.Kind == schema.Map {
		return entries
	}
	return items
}
