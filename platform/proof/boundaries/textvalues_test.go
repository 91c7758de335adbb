package boundaries

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/big"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/format"
)

// nearMisses are texts that resemble a value of each kind, separated by |.
var nearMisses = map[model.Kind]string{
	model.Boolean: "2|tru|-1", model.TinyInt: "128|-129", model.SmallInt: "32768", model.Int: "2147483648|1_0|0x10|--1|1 2|1e|-|١",
	model.BigInt: "9223372036854775808|18446744073709551617|1e19|1e99999999999", model.Float: "1e39|1.2.3", model.Double: "1e309|1_0|.|e5|1,5",
	model.Decimal: "1e38|NaN|Infinity|1.2.3|.|1e|1e4294967296", model.Bytes: "a|a===|!!!!",
	model.Date: "2023-02-29|2024-13-01|2024-00-10|2024-04-31|24-01-01|01/02/2024|2024-01-01x", model.Time: "25:00:00|12:60:00|12:00:61|-01:00:00|12",
	model.Timestamp:    "2023-02-29 00:00:00|2024-01-01 25:00:00|2024-01-01 12:00:00x|1700000000",
	model.TimestampLTZ: "2024-01-01T12:00:00+25:00|2024-01-01T12:00:00+01:60|2024-02-30T12:00:00Z|1700000000",
}

// textValues checks the conversions of JSON and CSV that depend on options, and that invalid values are never read.
func textValues(t *testing.T, g sample.Generator) {
	// check expects a value, or a dead letter if want is empty.
	check := func(name string, o format.Options, typ model.Type, field string, want ...model.Value) {
		record := map[string]string{"csv": `1,%s`, "json": `{"c0":1,"c1":%s}`}[name]
		s := (&table{weir: []model.Type{bigint, typ}, nullable: true}).schema()
		rows := mapSlice(want, func(_ int, v model.Value) model.Row { return model.Row{int64(1), v} })
		decodeRecords(name, o, s, [][]byte{fmt.Appendf(nil, record, field)}).expect(t, fmt.Sprintf("%s %s %s %+v", name, typ, field, o), rows, 1-len(want))
	}
	for _, name := range []string{"json", "csv"} {
		for _, kind := range model.Kinds {
			for text := range strings.FieldsFuncSeq(nearMisses[kind], func(r rune) bool { return r == '|' }) {
				check(name, format.Options{}, g.Type(kind), `"`+text+`"`)
				check(name, format.Options{Lenient: true}, g.Type(kind), `"`+text+`"`, nil)
			}
			if typ := g.Type(kind); nearMisses[kind] != "" && kind != model.Bytes {
				v := g.Random(typ)
				check(name, format.Options{Lenient: true}, typ, model.JSON(typ, v), v)
				check(name, format.Options{Null: "NA", NullGiven: true}, typ, `"NA"`, nil)
			}
		}
		for unit, digits := range map[format.Unit]int64{format.Seconds: 1e6, format.Millis: 1e3, format.Micros: 1} {
			micros := g.Random(model.Type{Kind: model.TimestampLTZ, Precision: 6})
			check(name, format.Options{TimeUnit: unit}, model.Of(model.TimestampLTZ), big.NewRat(micros.(int64), digits).FloatString(6), micros)
			check(name, format.Options{TimeUnit: unit}, model.Of(model.TimestampLTZ), "1e19")
		}
		nanos := int64(g.Uint64())
		check(name, format.Options{TimeUnit: format.Nanos}, model.Of(model.TimestampLTZ), fmt.Sprint(nanos), new(big.Int).Div(big.NewInt(nanos), big.NewInt(1000)).Int64())

		narrow, wide := decimalType(10, 2), decimalType(13, 5)
		for _, v := range append(g.Values(wide, false), big.NewRat(-5, 1000), big.NewRat(1005, 1000)) {
			if rounded, _ := new(big.Rat).SetString(v.(*big.Rat).FloatString(narrow.Scale)); sample.Overflows(narrow, rounded) {
				check(name, format.Options{}, narrow, otherText(g, wide, v))
			} else {
				check(name, format.Options{}, narrow, sample.Pick(g, sample.Text(wide, v), otherText(g, wide, v)), rounded)
			}
		}
		n := g.IntN(1000)
		check(name, format.Options{Lenient: true}, bigint, fmt.Sprintf(sample.Pick(g, `" %d"`, `"+%d"`, `"00%d"`), n), int64(n))
		check(name, format.Options{Lenient: true}, model.Of(model.Boolean), sample.Pick(g, `"true"`, `"TRUE"`), true)
	}
	check("json", format.Options{Lenient: true}, bigint, "-7.9", int64(-7))
	check("csv", format.Options{Lenient: true}, model.Of(model.Date), "1970-1-2", int64(1))
	for _, text := range []string{"0.123", "1.23", "1.2345", "1234.567", "1,2,3"} {
		check("csv", format.Options{Decimal: ","}, double, `"`+text+`"`)
	}
	tb := denseTable(g, "write json", 1, 1, g.Nest(g.Type(sample.Pick(g, model.Kinds[:12]...))))
	if v := tb.rows[0][1]; v != nil {
		written := jsonWriter{Generator: g}.value(tb.weir[1], v)
		var compact bytes.Buffer
		noError(t, json.Compact(&compact, []byte(written)))
		check("json", format.Options{AnyText: true}, text, written, compact.String())
		check("json", format.Options{}, text, written)
	}
}

// unescaped returns a codec that writes the name c1 without escape sequences.
func unescaped(create newCodec) newCodec {
	return func(g sample.Generator, tb *table, weirWrites bool) codec {
		c := create(g, tb, weirWrites)
		encode := c.encode
		c.encode = func(row model.Row) []byte { return bytes.ReplaceAll(encode(row), []byte(`\u0063\u0031`), []byte("c1")) }
		return c
	}
}

// misnamedFields checks that a column which is NULL because of its spelling causes a warning, and that others do not.
func misnamedFields(t *testing.T, g sample.Generator) {
	for _, name := range []string{"c1", sample.Pick(g, "C_1", "c_1")} {
		tb := denseTable(g, "write protobuf", 1, 0, text)
		tb.rows = []model.Row{{int64(0), "a"}}
		written := tb.schema()
		tb.names = []string{"c0", name}
		check := func(source string, out outcome) {
			if out.err != nil || len(out.rows) != 1 || (out.rows[0][1] == nil) != (len(out.warnings) > 0) {
				t.Errorf("%s: the column %s has the rows %v and the warnings %q: %v", source, name, out.rows, out.warnings, out.err)
			}
		}
		for _, create := range []newCodec{jsonCodec, debeziumCodec, avroCodec("avro"), protobufCodec("protobuf"), envelopeCodec("maxwell-json", `{"type":"insert","data":%s}`)} {
			c := unescaped(create)(g, tb, true)
			check(c.format, decodeRecords(c.format, c.options, tb.schema(), c.encodeAll(tb)))
		}
		check("topic", consume(weirTopic, unescaped(jsonCodec))(t, g, tb))
		for _, format := range []string{"json", "csv", "avro", "parquet"} {
			e := directory(t, options{"format": format}, nil)
			noError(t, e.append(t, written, tb.rows).err)
			check(format+" file", e.read(t, tb.schema(), untilEnd))
		}
	}
}
