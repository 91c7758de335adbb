package boundaries

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/big"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	registryclient "github.com/weirstream/weir/platform/connectors/shared/registry"
	"github.com/weirstream/weir/platform/connectors/shared/registry/registrytest"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/format"
)

func avroLong(n int64) string    { return string(binary.AppendVarint(nil, n)) }
func avroString(s string) string { return avroLong(int64(len(s))) + s }
func avroDouble(f float64) string {
	return string(binary.LittleEndian.AppendUint64(nil, math.Float64bits(f)))
}
func avroFloat(f float32) string {
	return string(binary.LittleEndian.AppendUint32(nil, math.Float32bits(f)))
}

// evolved is a type in a writer's and a reader's schema, with one value. The specification determines the expected values.
type evolved struct {
	writer, reader any
	column         string // in the syntax of package schema
	data           string
	want           model.Value // contains errUnreadable if the record is a dead letter

	defaultJSON any
	defaultWant model.Value
}

var errUnreadable = errors.New("the column cannot hold the branch of the union")

type avroEvolver struct {
	avroGenerator
	inferable bool // the reader's unions have a column type
}

func (g *avroEvolver) leaf() evolved {
	n := int64(int32(g.Uint32()) >> g.IntN(32))
	logical := func(base, name string) object { return object{"type": base, "logicalType": name} }
	decimal := func(precision, scale int) object {
		return object{"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": scale}
	}
	connect := func(base, name string) object {
		return object{"type": base, "connect.name": "io.debezium.time." + name}
	}
	same := func(t any, column, data string, want, defaultJSON, defaultWant any) evolved {
		return evolved{t, t, column, data, want, defaultJSON, defaultWant}
	}
	unscaled := avroString(string(binary.BigEndian.AppendUint32(nil, uint32(n))))
	return sample.Pick(g.Generator, g.enum(), g.enum(), g.enum(), g.enum(),
		evolved{"int", "long", "int64", avroLong(n), n, int64(math.MaxInt64), int64(math.MaxInt64)},
		evolved{"long", "double", "float64", avroLong(n), float64(n), 1, 1.0},
		evolved{"float", "double", "float64", avroFloat(0.1), float64(float32(0.1)), 0.1, 0.1},
		evolved{"string", "bytes", "binary", avroString("é"), model.Binary("é"), "\u00ff\x00", model.Binary("\xff\x00")},
		evolved{"bytes", "string", "utf8", avroString("é"), "é", "${a}'", "${a}'"},
		evolved{logical("long", "timestamp-millis"), logical("long", "timestamp-micros"), "timestamp", avroLong(n), n * 1000, 5, int64(5)},
		evolved{decimal(12, 2), decimal(20, 4), "decimal(20,4)", unscaled, big.NewRat(n, 100), "\u00ff", big.NewRat(-1, 10000)},
		same(decimal(50, 1), "utf8", unscaled, big.NewRat(n, 10).FloatString(1), "\x01", "0.1"),
		same(logical("long", "timestamp-nanos"), "timestamp", avroLong(n*1000+999), n, -1, int64(-1)),
		same(logical("long", "unknown"), "int64", avroLong(n), n, 0, int64(0)),
		same(connect("int", "Date"), "date32", avroLong(n%9999), n%9999, 1, int64(1)),
		same(connect("long", "Timestamp"), "datetime", avroLong(n), n*1000, 1, int64(1000)),
		same(connect("long", "NanoTimestamp"), "datetime", avroLong(n*1000), n, 1000, int64(1)),
		same(object{"type": "fixed", "name": g.name(), "size": 2}, "binary", "\x00\xff", model.Binary("\x00\xff"), "ab", model.Binary("ab")),
		same("boolean", "bool", "\x01", true, false, false),
		same("null", "utf8", "", nil, nil, nil),
		same([]any{"int", "long"}, "int64", avroLong(int64(g.IntN(2)))+avroLong(n), n, 1, int64(1)),
		same([]any{"double", "null", "long", "int"}, "float64", avroLong(int64(2+g.IntN(2)))+avroLong(n), float64(n), 0.5, 0.5),
		same([]any{"float", "double"}, "float64", avroLong(1)+avroDouble(0.1), 0.1, 0.5, 0.5))
}

func (g *avroEvolver) enum() evolved {
	written, read := shuffled(g.Generator, "A", "B", "C", "D"), shuffled(g.Generator, "A", "B", "C", "E")[:2]
	writer := object{"type": "enum", "name": g.name(), "symbols": written}
	reader, i := object{"type": "enum", "name": writer["name"], "symbols": read}, g.IntN(len(written))
	want := written[i]
	if g.OneIn(3) {
		reader["name"], reader["aliases"] = g.name(), []any{writer["name"]}
	}
	if g.OneIn(2) {
		if reader["default"] = read[1]; !slices.Contains(read, want) {
			want = read[1]
		}
	}
	return evolved{writer, reader, "utf8", avroLong(int64(i)), want, read[0], read[0]}
}

func (g *avroEvolver) anyType(depth int) evolved {
	var e evolved
	switch n := g.IntN(6); {
	case depth == 0 || n < 3:
		e = g.leaf()
	case n == 3:
		e = g.record(depth - 1)
	default:
		e = g.repeated(g.anyType(depth-1), n == 4)
	}
	if _, isUnion := e.writer.([]any); isUnion || e.writer == "null" || g.OneIn(2) {
		return e
	}
	other := object{"type": "fixed", "name": g.name(), "size": 1}
	if e.column == "binary" || e.column == "bool" {
		other = object{"type": "array", "items": "int"}
	}
	e.writer, e.reader = []any{"null", other, e.writer}, []any{e.reader, "null", other}[:2+g.IntN(2)]
	if g.inferable {
		e.reader = e.reader.([]any)[:2]
	}
	switch g.IntN(10) {
	case 0:
		e.data, e.want = avroLong(0), nil
	case 1:
		e.data, e.want = avroLong(1)+"\x00", errUnreadable
	default:
		e.data = avroLong(2) + e.data
	}
	return e
}

// repeated returns an array or a map with two blocks, of which the second has its size.
func (g *avroEvolver) repeated(e evolved, isArray bool) evolved {
	blocks := func(first, second string) string {
		return avroLong(1) + first + avroLong(-1) + avroString(second) + avroLong(0)
	}
	if isArray {
		return evolved{
			object{"type": "array", "items": e.writer}, object{"type": "array", "items": e.reader}, "list<" + e.column + "?>",
			blocks(e.data, e.data), model.Row{e.want, e.want}, []any{e.defaultJSON}, model.Row{e.defaultWant},
		}
	}
	return evolved{
		object{"type": "map", "values": e.writer}, object{"type": "map", "values": e.reader}, "map<utf8," + e.column + "?>",
		blocks(avroString("a")+e.data, avroString("")+e.data), model.Entries{{"a", e.want}, {"", e.want}}, object{"k": e.defaultJSON}, model.Entries{{"k", e.defaultWant}},
	}
}

func (g *avroEvolver) record(depth int) evolved {
	type writtenField struct {
		field object
		data  string
	}
	var read []object
	var columns []string
	var want, defaultWant model.Row
	unused := g.anyType(depth)
	written, defaults := []writtenField{{object{"name": "unused", "type": unused.writer}, unused.data}}, object{}
	for i := range 1 + g.IntN(4) {
		e, name := g.anyType(depth), fmt.Sprint("f", i)
		r, w := object{"name": name, "type": e.reader, "default": e.defaultJSON}, object{"name": name, "type": e.writer}
		switch g.IntN(8) {
		case 0: // the reader is newer
			w["name"], r["aliases"] = "former_"+name, []string{"other", "former_" + name}
		case 1: // the writer is newer
			w["name"], w["aliases"] = "later_"+name, []string{name}
		case 2:
			w, e.want = nil, e.defaultWant
		case 3: // a field with the same name takes precedence over an alias
			w, e.want, r["aliases"] = nil, e.defaultWant, []string{"f0"}
		case 4:
			if !g.inferable { // an inferred column is NOT NULL
				w, e.want = nil, nil
				delete(r, "default")
			}
		}
		if w != nil {
			written = append(written, writtenField{w, e.data})
		}
		read, columns, defaults[name] = append(read, r), append(columns, name+":"+e.column+"?"), e.defaultJSON
		want, defaultWant = append(want, e.want), append(defaultWant, e.defaultWant)
	}
	written = shuffled(g.Generator, written...)
	reader := object{"type": "record", "name": g.name(), "fields": read}
	writer := object{"type": "record", "name": reader["name"], "fields": mapSlice(written, func(_ int, w writtenField) object { return w.field })}
	data := strings.Join(mapSlice(written, func(_ int, w writtenField) string { return w.data }), "")
	return evolved{writer, reader, "struct<" + strings.Join(columns, ",") + ">", data, want, defaults, defaultWant}
}

// register adds an Avro record to a registry. The named types of its fields can become referenced subjects.
func register(g sample.Generator, r *registrytest.Server, subject string, record any) int {
	var references []registrytest.Reference
	top := maps.Clone(record.(object))
	top["fields"] = mapSlice(top["fields"].([]object), func(_ int, field object) object {
		if named, _ := field["type"].(object); named["name"] != nil && g.OneIn(2) {
			references = append(references, registrytest.Reference{Name: named["name"].(string), Subject: uniqueName(), Version: 1})
			r.Add(references[len(references)-1].Subject, registrytest.Schema{Text: schemaText(named)})
			field = maps.Clone(field)
			field["type"] = named["name"]
		}
		return field
	})
	// The test registry identifies a schema by its text alone.
	top["doc"] = uniqueName()
	return r.Add(subject, registrytest.Schema{Text: schemaText(top), Needed: references})
}

// decodeRegistered decodes records as a Kafka source would. Without columns, it infers them from the subject rows-value.
func decodeRegistered(t *testing.T, r *registrytest.Server, o options, columns *schema.Schema, records ...[]byte) outcome {
	e := endpoint{kind: "kafka", options: o}.with(options{"brokers": strings.TrimPrefix(r.URL, "http://"), "topic": "rows", "registry": r.URL})
	if columns == nil {
		e, columns = e.describe(t)
	}
	client := must(registryclient.New(registryclient.Config{Dial: new(net.Dialer).DialContext, URL: r.URL}))
	defer client.Close()
	return decodeRecords(o["format"], format.Options{Schema: e.options["schema"], Message: e.options["message"], Schemas: client}, columns, records)
}

func avroContainer(s any, records ...string) []byte {
	const sync = "0123456789abcdef"
	file := "Obj\x01" + avroLong(1) + avroString("avro.schema") + avroString(schemaText(s)) + avroLong(0) + sync
	for _, record := range records {
		file += avroLong(1) + avroString(record) + sync
	}
	return []byte(file)
}

// avroEvolution reads a record with another version of its schema, which is declared or inferred.
func avroEvolution(t *testing.T, g sample.Generator) {
	inferred := g.OneIn(2)
	e := (&avroEvolver{avroGenerator{Generator: g}, inferred}).record(2)
	want, rejected := []model.Row{e.want.(model.Row)}, 0
	if strings.Contains(model.Text(e.want), errUnreadable.Error()) {
		want, rejected = nil, 1
	}
	o := options{"format": sample.Pick(g, "avro", "avro-confluent", "debezium-avro-confluent")}
	var columns *schema.Schema
	if !inferred {
		columns, o["schema"] = must(schema.New(must(schema.ParseType(e.column)).Fields...)), schemaText(e.reader)
	}
	input := fmt.Sprintf("%s, inferred %t, %q\nwriter %s\nreader %s", o["format"], inferred, e.data, schemaText(e.writer), schemaText(e.reader))
	if o["format"] == "avro" {
		source := directory(t, o, map[string][]byte{"1": avroContainer(e.writer, e.data), "2": avroContainer(e.reader), "3": nil})
		if inferred {
			source, columns = source.describe(t)
		}
		source.read(t, columns, untilEnd).expect(t, input, want, rejected)
		return
	}
	if o["format"] == "debezium-avro-confluent" {
		e.writer, e.reader, e.data = avroEnvelope(e.writer), avroEnvelope(e.reader), avroLong(0)+avroLong(1)+e.data+avroString("c")
	}
	r := registrytest.Start(t)
	record := []byte(confluentHeader(register(g, r, "rows-value", e.writer)) + e.data)
	register(g, r, "rows-value", e.reader)
	unknown := []byte(confluentHeader(1) + e.data)
	invalid := sample.Pick(g, record[:1+g.IntN(len(record)-1)], append(slices.Clone(record), 0), unknown, []byte(`{"f0": 1}`))
	decodeRegistered(t, r, o, columns, invalid, record).expect(t, input, want, rejected+1)
}
