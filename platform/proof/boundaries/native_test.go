package boundaries

import (
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// nativeColumn is a column of one of a database's own types.
type nativeColumn struct {
	ddl    string
	values []string // SQL expressions
	// output formats the expression that prints a value, unless that is the column itself.
	output string
	// noLookup is set if the type has no equality, and noSink if its text does not identify a value.
	noLookup, noSink bool
}

// nativeTable has a column for each native type. As in a table, a row has its index in c0 and only one other value.
type nativeTable struct {
	database
	columns []nativeColumn // the first is c0
	column  []int          // by row

	inferred endpoint
	schema   *schema.Schema
	want     []model.Value // by row; an error if the inferred type cannot hold the value
}

// checkNativeTypes compares the snapshot, the log, a scan and a lookup with the text that the database prints.
func checkNativeTypes(t *testing.T, g sample.Generator, db database, columns []nativeColumn) {
	name := uniqueName()
	n := &nativeTable{database: db, columns: append([]nativeColumn{{ddl: "bigint PRIMARY KEY"}}, columns...)}
	n.endpoint = db.with(options{"table": name})
	n.create(name)
	n.create(name + "_copy")
	n.fill(name)
	n.infer(t)
	n.want = n.printed(name)

	redeclared := n.redeclared(g)
	scanned, rescanned := n.read(t, n.schema, untilEnd), n.read(t, redeclared, untilEnd)
	n.compare(t, "scan", scanned)
	ids := mapSlice(n.column, func(id, _ int) model.Row { return model.Row{int64(id)} })
	found, _ := n.lookUp(t, n.schema, 0, ids)
	n.compare(t, "lookup", found)
	n.checkLookupKeys(t, scanned.rows)
	n.checkSink(t, name+"_copy", scanned.rows)

	n.checkPrimaryKeys(t, g)

	log, otherLog := must(n.inferred.open(t, n.schema)), must(n.cdc().open(t, redeclared))
	for _, step := range [][]string{
		{"snapshot"},
		{"update", "UPDATE %s SET version = 1"}, // large values are unchanged, so PostgreSQL does not log them
		{"insert", "CREATE TABLE %s_rows AS SELECT * FROM %[1]s", "DELETE FROM %s", "INSERT INTO %s SELECT * FROM %[1]s_rows"},
	} {
		for _, statement := range step[1:] {
			n.run(fmt.Sprintf(statement, name))
		}
		n.compare(t, step[0], log.read(t, len(n.column)))
		n.compareRedeclared(t, step[0], redeclared, rescanned, otherLog.read(t, len(n.column)))
	}
}

func (n *nativeTable) create(name string) {
	n.run(fmt.Sprintf("CREATE TABLE %s (%s, version int)", name, strings.Join(mapSlice(n.columns, func(i int, c nativeColumn) string { return columnName(i) + " " + c.ddl }), ", ")))
}

func (n *nativeTable) fill(name string) {
	for i, c := range n.columns[1:] {
		rows := mapSlice(c.values, func(_ int, value string) string {
			n.column = append(n.column, i+1)
			return fmt.Sprintf("(%d, %s)", len(n.column)-1, value)
		})
		n.run(fmt.Sprintf("INSERT INTO %s (c0, c%d) VALUES %s", name, i+1, strings.Join(rows, ", ")))
	}
}

func (n *nativeTable) infer(t *testing.T) {
	n.inferred, n.schema = n.cdc().describe(t)
	n.schema = must(schema.New(n.schema.Fields[:len(n.columns)]...))
}

// cdc returns the CDC source of a table whose key is c0.
func (e endpoint) cdc() endpoint {
	e.kind += "-cdc"
	return e.with(options{"key": "c0"})
}

// redeclared returns the columns with other types than the inferred ones.
func (n *nativeTable) redeclared(g sample.Generator) *schema.Schema {
	others := map[model.Kind][]model.Type{
		model.SmallInt: {double, decimalType(5, 2)}, model.Int: {model.Of(model.TinyInt), model.Of(model.Float)}, model.BigInt: {model.Of(model.Int), double},
		model.Decimal: {double, decimalType(38, 4), bigint}, model.Float: {double}, model.Double: {model.Of(model.Float)},
		model.Timestamp: {model.Of(model.TimestampLTZ)}, model.TimestampLTZ: {model.Of(model.Timestamp)},
	}
	return must(schema.New(mapSlice(n.schema.Fields, func(i int, f schema.Field) schema.Field {
		if i > 0 {
			f.Type = sample.ColumnType(sample.Pick(g, append(others[n.typeOf(i).Kind], text)...), true)
		}
		return f
	})...))
}

func (n *nativeTable) typeOf(column int) model.Type {
	return sample.TypeOf(&n.schema.Fields[column].Type)
}

// printed returns the value of each row in a table, from the text that the database prints.
func (n *nativeTable) printed(name string) []model.Value {
	outputs := mapSlice(n.columns, func(i int, c nativeColumn) string {
		if c.output != "" {
			return fmt.Sprintf(c.output, columnName(i))
		}
		return n.output(n.typeOf(i), columnName(i))
	})
	values := make([]model.Value, len(n.column))
	for _, texts := range n.run("SELECT " + strings.Join(outputs, ", ") + " FROM " + name) {
		id := must(json.Number(*texts[0]).Int64())
		if column := n.column[id]; texts[column] != nil {
			values[id] = n.parse(n.typeOf(column), *texts[column])
		}
	}
	return values
}

// doesNotFit reports whether a value is outside its type, like an infinite date.
func doesNotFit(t model.Type, v model.Value) bool {
	_, invalid := v.(error)
	r, isDecimal := v.(*big.Rat)
	return invalid || sample.IsText(t) && !utf8.Valid(bytesOf(v)) || isDecimal && sample.Overflows(t, r)
}

func (n *nativeTable) byID(t *testing.T, channel string, out outcome) map[int]model.Value {
	if out.err != nil || len(out.rows)+len(out.rejected) != len(n.column) {
		t.Fatalf("%s: of %d rows, %d arrived and %d were rejected: %v", channel, len(n.column), len(out.rows), len(out.rejected), out.err)
	}
	values := map[int]model.Value{}
	for _, row := range out.rows {
		values[int(row[0].(int64))] = row[n.column[row[0].(int64)]]
	}
	return values
}

func (n *nativeTable) compare(t *testing.T, channel string, out outcome) {
	values := n.byID(t, channel, out)
	for id, want := range n.want {
		got, arrived := values[id]
		typ, ddl := n.typeOf(n.column[id]), n.columns[n.column[id]].ddl
		switch {
		case !arrived && !sample.AnyValue(typ, want, doesNotFit):
			reasons := slices.DeleteFunc(slices.Clone(out.rejected), func(reason string) bool { return !strings.Contains(reason, columnName(n.column[id])) })
			t.Errorf("%s: %s %.100s was rejected: %.300q", channel, ddl, model.Text(want), distinct(reasons))
		case arrived && model.Text(got) != model.Text(want) && !knownFaults.cover("native "+ddl, typ, want):
			t.Errorf("%s: %s %.150s arrived as %.150s", channel, ddl, model.Text(want), model.Text(got))
		}
	}
}

// compareRedeclared checks that columns with other types have the same values in a scan and in a CDC source.
func (n *nativeTable) compareRedeclared(t *testing.T, channel string, s *schema.Schema, scanned, captured outcome) {
	want, got := n.byID(t, "scan", scanned), n.byID(t, channel, captured)
	for id, column := range n.column {
		if model.Text(got[id]) != model.Text(want[id]) {
			t.Errorf("%s: %s as %s is %.150s, but %.150s in a scan", channel, n.columns[column].ddl, s.Fields[column].Type, model.Text(got[id]), model.Text(want[id]))
		}
	}
}

// literals quotes texts that are separated by |.
func literals(texts string) []string {
	return mapSlice(strings.Split(texts, "|"), func(_ int, text string) string { return literal(text) })
}

func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// generatedValues returns the values of a type that a database can store, as SQL.
func generatedValues(g sample.Generator, kind string, t model.Type, sql func(model.Value) string) []string {
	values := slices.DeleteFunc(g.Values(t, false), func(v model.Value) bool { return limits.cover(kind, t, v) })
	if t.Is(model.Float, model.Double) { // few values are printed in an unusual way
		for range 200 {
			if v := g.Random(t); !isNotFinite(t, v) {
				values = append(values, v)
			}
		}
	}
	return mapSlice(values, func(_ int, v model.Value) string { return sql(v) })
}
