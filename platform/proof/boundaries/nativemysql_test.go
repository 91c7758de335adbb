package boundaries

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// The tests omit the types that the manual lists as unsupported in the binlog: spatial types and utf32.
// The mysql package tests UUID, INET4 and INET6.
func TestMySQLTypes(t *testing.T) {
	t.Parallel()
	eachSeed(t, full, func(t *testing.T, g sample.Generator) {
		db := mysql(t)
		db.run("SET sql_mode = ''") // values are rounded, clamped and truncated to fit, and zero dates are allowed
		columns := slices.Concat(mysqlNumbers(g), mysqlTimes(g), mysqlStrings(g), mysqlCharacterSets(g, db))
		json := nativeColumn{ddl: "json", noLookup: true, values: literals(`null|true|"a<\\u2028\\n😀"|{"b": [], "aa": {"": -1}}|[18446744073709551615, -9223372036854775808, 65536]`)}
		json.values = append(json.values, generatedValues(g, "mysql", double, func(v model.Value) string { return literal("[" + otherText(g, double, v) + "]") })...)
		if !mysqltest.Shared(t).Maria() {
			json.noSink = true // MySQL's JSON parser changes the last digit of some numbers
			json.values = append(json.values, "JSON_ARRAY(1.50, -0.001, DATE '2024-02-29', TIME '-12:00:00.5', TIMESTAMP '2024-02-29 12:00:00', x'ff00')")
		}
		checkNativeTypes(t, g, db, append(columns, json))
	})
}

// mysqlValues returns generated values as literals.
func mysqlValues(g sample.Generator, t model.Type) []string {
	return generatedValues(g, "mysql", t, func(v model.Value) string {
		switch v.(type) {
		case string:
			return fmt.Sprintf("_utf8mb4 x'%x'", v)
		case model.Binary:
			return fmt.Sprintf("x'%x'", v)
		}
		if t.Is(model.Float) {
			return literal(model.Text(v))
		}
		return literal(sample.Text(t, v))
	})
}

func mysqlNumbers(g sample.Generator) (columns []nativeColumn) {
	integers := append(mysqlValues(g, bigint), fmt.Sprint(uint64(math.MaxUint64)))
	for _, name := range []string{"tinyint", "smallint", "mediumint", "int", "bigint"} {
		columns = append(columns, nativeColumn{ddl: name, values: integers}, nativeColumn{ddl: name + sample.Pick(g, " unsigned", " zerofill"), values: integers})
	}
	for _, bits := range []int{1, 2 + g.IntN(62), 64} {
		columns = append(columns, nativeColumn{ddl: fmt.Sprintf("bit(%d)", bits), values: []string{"0", "1", "49", "256", "~0", fmt.Sprint(g.Uint64())}, output: "%s + 0"})
	}
	decimal, scale := decimalType(38, g.IntN(31)), 1+g.IntN(6)
	for _, ddl := range []string{decimal.String(), "decimal(65, 30)", fmt.Sprintf("decimal(%d, %d) zerofill", scale+g.IntN(20), scale)} {
		columns = append(columns, nativeColumn{ddl: ddl, values: mysqlValues(g, decimal)})
	}
	return append(columns,
		nativeColumn{ddl: "boolean", values: literals("0|1|2|-1")},
		nativeColumn{ddl: "float", values: mysqlValues(g, model.Of(model.Float)), output: "%s * 1e0"},
		// With more digits, the greatest value would be stored as a power of ten, which is out of range.
		nativeColumn{ddl: fmt.Sprintf("float(7, %d)", scale), values: mysqlValues(g, double), output: "%s * 1e0"},
		nativeColumn{ddl: "double", values: mysqlValues(g, double)},
		nativeColumn{ddl: fmt.Sprintf("double(%d, %d)", scale+8, scale), values: mysqlValues(g, double)})
}

func mysqlTimes(g sample.Generator) []nativeColumn {
	timestamps := append(mysqlValues(g, model.Type{Kind: model.Timestamp, Precision: 6}), literals("0000-00-00|2024-00-00|2038-01-19 03:14:07")...)
	times := append(mysqlValues(g, model.Type{Kind: model.Time, Precision: 6}), literals("-838:59:59|838:59:59|24:00:00|-00:00:00.5|-00:00:01.000001|-12:34:56.78")...)
	columns := []nativeColumn{{ddl: "date", values: timestamps}, {ddl: "year", values: []string{"0", "1901", "2000", "2155"}}}
	for _, precision := range []int{0, 1 + g.IntN(5), 6} {
		columns = append(columns,
			nativeColumn{ddl: fmt.Sprintf("datetime(%d)", precision), values: timestamps},
			nativeColumn{ddl: fmt.Sprintf("timestamp(%d) NULL", precision), values: timestamps},
			nativeColumn{ddl: fmt.Sprintf("time(%d)", precision), values: times})
	}
	return columns
}

func mysqlStrings(g sample.Generator) (columns []nativeColumn) {
	for _, ddl := range []string{"char(3)", "char(100)", "varchar(3)", "varchar(300)", "tinytext", "text", "mediumtext", "longtext"} {
		columns = append(columns, nativeColumn{ddl: ddl, values: mysqlValues(g, text)})
	}
	for _, ddl := range []string{"binary(3)", "binary(255)", "varbinary(3)", "tinyblob", "blob", "mediumblob", "longblob"} {
		columns = append(columns, nativeColumn{ddl: ddl, values: mysqlValues(g, model.Of(model.Bytes))})
	}
	surrogates := []string{"_ucs2 x'00e9feff'", "_ucs2 x'd800'", "_ucs2 x'd83dde00'"}
	columns = append(columns, nativeColumn{ddl: "varchar(3) CHARACTER SET ucs2", values: surrogates, noLookup: true})
	labels := literals(`b|a|it's|\\|é|2|x y|NULL|(|)`)
	return append(columns,
		nativeColumn{ddl: "enum(" + strings.Join(labels, ", ") + ", '', 'a,b')", values: append(labels, "''", "'a,b'")},
		nativeColumn{ddl: "set(" + strings.Join(labels, ", ") + ")", values: append(labels, "0", "1023", fmt.Sprint(g.IntN(1024)))})
}

// mysqlCharacterSets returns columns in some character sets, with converted strings and with arbitrary bytes.
func mysqlCharacterSets(g sample.Generator, db database) (columns []nativeColumn) {
	for _, maxBytes := range []string{"= 1", "> 1"} {
		names := db.run("SELECT character_set_name FROM information_schema.character_sets WHERE character_set_name NOT IN ('binary', 'utf32') AND maxlen " + maxBytes + " ORDER BY 1")
		name := *sample.Pick(g, names...)[0]
		values := []string{`_utf8mb4 'a\\~¥‾€é Ωжאกｱ日本語한〜①😀𠀀'`}
		for range 100 {
			character := fmt.Sprintf("CONVERT(x'%02x%02x' USING %s)", sample.Pick(g, g.IntN(0x100), 0x81+g.IntN(0x7e)), g.IntN(0x100), name)
			values = append(values, character, fmt.Sprintf("_utf8mb4 x'%x'", string(rune(sample.Pick(g, 0x80+g.IntN(0x500), 0x2000+g.IntN(0x8000))))))
		}
		// Several byte sequences can have the same character, and some have none.
		columns = append(columns, nativeColumn{ddl: sample.Pick(g, "char(30)", "varchar(30)", "text") + " CHARACTER SET " + name, values: values, noLookup: true, noSink: true})
	}
	return columns
}

// mysqlSingleBytes stores arbitrary bytes in each single-byte character set.
func mysqlSingleBytes(t *testing.T, g sample.Generator) {
	db := mysql(t)
	db.run("SET sql_mode = ''")
	names := db.run("SELECT character_set_name FROM information_schema.character_sets WHERE character_set_name <> 'binary' AND maxlen = 1 ORDER BY 1")
	checkNativeTypes(t, g, db, mapSlice(names, func(_ int, name []*string) nativeColumn {
		values := mapSlice(make([]bool, 4), func(int, bool) string { return fmt.Sprintf("x'%016x'", g.Uint64()) })
		return nativeColumn{ddl: "text CHARACTER SET " + *name[0], values: values, noLookup: true, noSink: true}
	}))
}
