package boundaries

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// shape selects the tables that are sent across a boundary.
type shape int

const (
	// single is a table for each type, once nullable and once NOT NULL.
	single shape = 1 << iota
	// wide is one table with all types, for boundaries where a table is expensive.
	wide
	// keys is a table for each scalar type, whose values are distinct and not NULL.
	keys
	// narrowed is a table for each of the narrowings.
	narrowed
)

// table has the columns c0, c1 and so on. The column c0 is the index of the row. Only one other value of a row is set,
// so that a rejection can be attributed to it.
type table struct {
	// name is that of the boundary, followed by "nullable", "required" or a narrowing such as BIGINT>INT.
	name string
	// weir and outside are the column types on each side of the boundary, and sent are those of the rows.
	weir, outside, sent []model.Type
	nullable, narrowed  bool
	names               []string // of the columns on Weir's side, unless they are c0, c1 and so on
	rows                []model.Row
	column              []int // by row, the column that is set
}

func decimalType(precision, scale int) model.Type {
	return model.Type{Kind: model.Decimal, Precision: precision, Scale: scale}
}

var bigint, double, text = model.Of(model.BigInt), model.Of(model.Double), model.Of(model.String)

// narrowings are pairs of the sender's type and a receiver's type that cannot hold all of its values.
var narrowings = [][2]model.Type{
	{bigint, model.Of(model.TinyInt)}, {bigint, model.Of(model.Int)}, {bigint, decimalType(10, 2)}, {bigint, double},
	{decimalType(38, 2), decimalType(10, 2)}, {decimalType(38, 0), bigint}, {decimalType(12, 4), decimalType(12, 2)},
	{double, model.Of(model.Float)}, {double, bigint}, {bigint, {Kind: model.Timestamp, Precision: 6}}, {model.Of(model.Bytes), text}, {text, {Kind: model.Varchar, Precision: 3}},
}

func (b boundary) writes() bool {
	return strings.HasPrefix(b.name, "write ") || strings.HasPrefix(b.name, "key ")
}

func (b boundary) tables(g sample.Generator) (tables []*table) {
	add := func(variant string, types ...model.Type) *table {
		tb := &table{name: b.name + " " + variant, nullable: variant != "required", sent: append([]model.Type{bigint}, types...)}
		tb.weir, tb.outside = tb.sent, tb.sent
		tb.fill(g, b)
		tables = append(tables, tb)
		return tb
	}
	if b.shapes&wide != 0 {
		add("nullable", columnTypes(g, b.name+" nullable")...)
	}
	for _, variant := range []string{"nullable", "required"} {
		for _, t := range columnTypes(g, b.name+" "+variant) {
			if b.shapes&single != 0 || b.shapes&keys != 0 && variant == "required" && !sample.IsNested(t) {
				add(variant, t)
			}
		}
	}
	for _, n := range narrowings {
		if b.shapes&narrowed == 0 || limits.exclude(b.name, n[0]) || limits.exclude(b.name, n[1]) || b.writes() && n[1].Is(model.Timestamp) {
			continue
		}
		tb := add(n[0].String()+">"+n[1].String(), n[0])
		if tb.narrowed = true; b.writes() {
			tb.outside = []model.Type{bigint, n[1]}
		} else {
			tb.weir = []model.Type{bigint, n[1]}
		}
	}
	return tables
}

// columnTypes returns a type of each kind, and a nested type that contains that kind, unless the limits exclude them.
func columnTypes(g sample.Generator, name string) (types []model.Type) {
	const attempts = 20
	for _, kind := range model.Kinds {
		for _, depth := range []int{0, sample.Pick(g, 1, 1, 2)} {
			for range attempts {
				t := g.Type(kind)
				for range depth {
					t = g.Nest(t)
				}
				if !limits.exclude(name, t) {
					types = append(types, t)
					break
				}
			}
		}
	}
	return types
}

func (tb *table) fill(g sample.Generator, b boundary) {
	for column := 1; column < len(tb.sent); column++ {
		values := g.Values(tb.sent[column], tb.nullable)
		if !b.writes() { // the other system cannot store these values either
			values = slices.DeleteFunc(values, func(v model.Value) bool { return limits.cover(tb.name, tb.sent[column], v) })
		}
		if b.shapes&keys != 0 { // the other values would not be distinct keys
			values = slices.DeleteFunc(values, func(v model.Value) bool {
				return isNegativeZero(tb.sent[column], v) || knownFaults.cover(tb.name, tb.sent[column], v)
			})
		}
		g.Shuffle(len(values), func(i, j int) { values[i], values[j] = values[j], values[i] })
		for _, v := range values {
			row := make(model.Row, len(tb.sent))
			row[0], row[column] = int64(len(tb.rows)), v
			tb.rows, tb.column = append(tb.rows, row), append(tb.column, column)
		}
	}
}

// denseTable returns a table of random nullable types in which all values of a row are set. Its values cross the
// boundary with the given name exactly. The first types can be specified.
func denseTable(g sample.Generator, name string, columns, rows int, first ...model.Type) *table {
	tb := &table{name: name + " nullable", nullable: true, sent: append([]model.Type{bigint}, first...)}
	for len(tb.sent) <= columns {
		t := g.Type(sample.Pick(g, model.Kinds...))
		if g.OneIn(4) {
			t = g.Nest(t)
		}
		if !limits.exclude(tb.name, t) && !sample.AnyType(t, isVariant) {
			tb.sent = append(tb.sent, t)
		}
	}
	tb.weir, tb.outside = tb.sent, tb.sent
	for id := range rows {
		tb.rows = append(tb.rows, model.Row{int64(id)})
	}
	for _, t := range tb.sent[1:] {
		values := slices.DeleteFunc(g.Values(t, true), func(v model.Value) bool {
			return v != nil && (limits.cover(tb.name, t, v) || knownFaults.cover(tb.name, t, v) || sample.AnyValue(t, v, isNegativeZero))
		})
		for id := range rows {
			tb.rows[id] = append(tb.rows[id], sample.Pick(g, values...))
		}
	}
	return tb
}

// pick returns some columns of rows.
func pick(rows []model.Row, columns ...int) []model.Row {
	return mapSlice(rows, func(_ int, row model.Row) model.Row { return row.Pick(columns) })
}

func shuffled[T any](g sample.Generator, items ...T) []T {
	return mapSlice(g.Perm(len(items)), func(_, i int) T { return items[i] })
}

func columnName(i int) string { return fmt.Sprint("c", i) }

// schema returns the columns on Weir's side.
func (tb *table) schema() *schema.Schema {
	fields := make([]schema.Field, len(tb.weir))
	for i, t := range tb.weir {
		fields[i] = schema.Field{Name: columnName(i), Type: sample.ColumnType(t, tb.nullable && i > 0)}
		if tb.names != nil {
			fields[i].Name = tb.names[i]
		}
	}
	return must(schema.New(fields...))
}

// withRepeatedKey returns the entries of a map, sometimes after an entry that a later one with the same key replaces.
func withRepeatedKey(g sample.Generator, entries model.Entries) model.Entries {
	if len(entries) < 2 || g.OneIn(2) {
		return entries
	}
	return append(model.Entries{{entries[1][0], entries[0][1]}}, entries...)
}

func mapSlice[From, To any](items []From, convert func(int, From) To) []To {
	out := make([]To, len(items))
	for i, item := range items {
		out[i] = convert(i, item)
	}
	return out
}
