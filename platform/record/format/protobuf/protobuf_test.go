package protobuf

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	stdjson "encoding/json"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

const orderSchema = `syntax = "proto3";
package shop;
import "google/protobuf/timestamp.proto";
import "google/protobuf/wrappers.proto";

enum State { NEW = 0; PAID = 1; SENT = 2; }

message Order {
  message Line { string sku = 1; optional int32 n = 2; }
  int64 id = 1;
  sint32 change = 2;
  uint64 big = 3;
  fixed32 f32 = 4;
  sfixed64 f64 = 5;
  float ratio = 6;
  double score = 7;
  bool paid = 8;
  string note = 9;
  optional string remark = 10;
  bytes raw = 11;
  State state = 12;
  repeated Line lines = 13;
  repeated int32 packed = 14;
  repeated int32 loose = 15 [packed = false];
  repeated State states = 16;
  map<string, int64> tags = 17;
  map<int32, Line> by_number = 18;
  google.protobuf.Timestamp at = 19;
  google.protobuf.Int64Value maybe = 20;
  oneof way { string street = 21; Line parcel = 22; int64 shelf = 23; }
  Line first = 200;
}
message Other { int32 id = 1; }
`

const orderColumns = "id:int64,change:int32,big:decimal(20,0),f32:int64,f64:int64,ratio:float64,score:float64,paid:bool,note:utf8,remark:utf8?,raw:binary,state:utf8," +
	"lines:list<struct<sku:utf8,n:int32?>>,packed:list<int64>,loose:list<int32>,states:list<utf8>,tags:map<utf8,int64>,by_number:map<int32,struct<sku:utf8>>," +
	"at:timestamp?,maybe:int64?,street:utf8?,parcel:struct<n:int64?>?,first:struct<sku:utf8>?,more:utf8?"

// orders are messages in Protobuf text format, with their expected rows written by hand.
var orders = []struct{ message, row string }{
	{`id: -5 change: -3 big: 18446744073709551615 f32: 4294967295 f64: -9 ratio: 0.5 score: -1e300 paid: true note: "nöte" remark: "" raw: "\000\377" state: SENT
		lines { sku: "p" n: 0 } lines { } packed: 1 packed: -1 loose: 7 loose: 8 states: PAID states: 9 tags { key: "k" value: 3 } by_number { key: 4 value { sku: "x" } }
		at { seconds: -1 nanos: 999999999 } maybe { } parcel { n: 2 } first { }`,
		`{"id":-5,"change":-3,"big":18446744073709551615,"f32":4294967295,"f64":-9,"ratio":0.5,"score":-1e+300,"paid":true,"note":"nöte","remark":"","raw":"AP8=","state":"SENT",` +
			`"lines":[{"sku":"p","n":0},{"sku":"","n":null}],"packed":[1,-1],"loose":[7,8],"states":["PAID","9"],"tags":{"k":3},"by_number":{"4":{"sku":"x"}},` +
			`"at":"1969-12-31T23:59:59.999999Z","maybe":0,"street":null,"parcel":{"n":2},"first":{"sku":""},"more":null}`},
	{``, `{"id":0,"change":0,"big":0,"f32":0,"f64":0,"ratio":0,"score":0,"paid":false,"note":"","remark":null,"raw":"","state":"NEW","lines":[],"packed":[],"loose":[],"states":[],"tags":{},"by_number":{},` +
		`"at":null,"maybe":null,"street":null,"parcel":null,"first":null,"more":null}`},
}

func descriptor(t testing.TB, text, name string) protoreflect.MessageDescriptor {
	t.Helper()
	f, err := ParseSchema(text)
	if err != nil {
		t.Fatal(err)
	}
	m, err := find(f, name)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// encoded returns a message as the official Protobuf library encodes it.
func encoded(t testing.TB, d protoreflect.MessageDescriptor, text string) []byte {
	t.Helper()
	m := dynamicpb.NewMessage(d)
	if err := prototext.Unmarshal([]byte(text), m); err != nil {
		t.Fatal(err)
	}
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func decoder(t testing.TB, columns string, o format.Options, framed bool) (*Decoder, *batch.Builder) {
	t.Helper()
	s := schema.MustParse(columns)
	d, err := NewDecoder(s, o, framed)
	if err != nil {
		t.Fatal(err)
	}
	return d, batch.NewBuilder(s)
}

// row decodes one record and returns its row or the error.
func row(d *Decoder, b *batch.Builder, record []byte) string {
	b.Reset()
	if err := d.Decode(b, &format.Record{Value: record}); err != nil {
		return err.Error()
	}
	b.EndRow(batch.NoTime)
	return string(json.NewEncoder(b.Schema()).Append(nil, b.Rows.Columns(), 0))
}

func TestMessagesOfEveryTypeBecomeRows(t *testing.T) {
	m := descriptor(t, orderSchema, "Order")
	for _, framed := range []bool{false, true} {
		o := format.Options{Schema: orderSchema, Message: "com.example.Shop$Order"}
		head := []byte{}
		if framed {
			o = format.Options{Schemas: known{7: orderSchema}}
			head = []byte{0, 0, 0, 0, 7, 0}
		}
		d, b := decoder(t, orderColumns, o, framed)
		for _, c := range orders {
			record := append(head[:len(head):len(head)], encoded(t, m, c.message)...)
			if got := row(d, b, record); got != c.row {
				t.Errorf("have %s\nwant %s", got, c.row)
			}
			for n := range record { // a record truncated at any point is rejected or is a shorter message
				row(d, b, record[:n])
			}
		}
	}
}

// known is a registry.
type known map[int32]string

func (k known) Find(id int32) (format.Schema, error) {
	return format.Schema{ID: id, Kind: "PROTOBUF", Text: k[id]}, nil
}

func TestAFrameIdentifiesAMessageByItsIndexes(t *testing.T) {
	d, b := decoder(t, "sku:utf8?,id:int32?", format.Options{Schemas: known{7: orderSchema}}, true)
	for record, want := range map[string]string{
		"0000000007" + "040000" + "0a0170": `{"sku":"p","id":null}`, // the first message nested in the first message
		"0000000007" + "0202" + "0805":     `{"sku":null,"id":5}`,
		"0000000007" + "0208" + "0805":     `cannot use schema 7: the Protobuf schema defines no message type at index [4] (byte 0)`,
		"0805":                             errFrame.Error(),
	} {
		text, err := hex.DecodeString(record)
		if err != nil {
			t.Fatal(err)
		}
		if got := row(d, b, text); got != want {
			t.Errorf("%s: have %s, want %s", record, got, want)
		}
	}
}

const oldSchema = `syntax = "proto2";
enum Size { SMALL = 3; LARGE = 4; }
message Old {
  required int32 id = 1;
  optional string note = 2 [default = "none"];
  optional Size size = 3;
  optional Old next = 4;
  repeated group G = 5 { optional int32 a = 1; }
}`

func TestPresenceAndDefaultsOfProto2(t *testing.T) {
	o := format.Options{Schema: oldSchema}
	d, b := decoder(t, "id:int32,note:utf8?,size:utf8?", o, false)
	if got, want := row(d, b, []byte{8, 1, 0x2b, 8, 1, 0x2c}), `{"id":1,"note":null,"size":null}`; got != want {
		t.Errorf("have %s, want %s", got, want)
	}
	d, b = decoder(t, "id:int32,note:utf8,size:utf8", o, false)
	if got, want := row(d, b, []byte{8, 1}), `{"id":1,"note":"none","size":"SMALL"}`; got != want {
		t.Errorf("have %s, want %s", got, want)
	}
}

func TestMismatchesAreRejectedWithTheirCause(t *testing.T) {
	for _, c := range []struct{ columns, schema, message, why string }{
		{"id:int64", "", "", "set the schema option to the text of the .proto file"},
		{"id:int64", orderSchema, "", "set the message option to one of shop.Order, shop.Order.Line, shop.Other"},
		{"id:int64", orderSchema, "Ordr", `message "Ordr" not found`},
		{"id:int64", "message", "", "schema.proto:1:"},
		{"id:utf8", orderSchema, "Order", `column "id": the Protobuf type int64 cannot be read as STRING`},
		{"idd:int64", orderSchema, "Order", `did you mean "id"?`},
		{"id:timestamp", orderSchema, "Order", "set time_unit"},
		{"lines:int32", orderSchema, "Order", "a repeated field cannot be read"},
		{"G:list<struct<a:int32>>", oldSchema, "", "no such field"},
		{"g:list<struct<a:int32>>", oldSchema, "", "the Protobuf type Old.G"},
	} {
		_, err := NewDecoder(schema.MustParse(c.columns), format.Options{Schema: c.schema, Message: c.message}, false)
		if err == nil || !strings.Contains(err.Error(), c.why) {
			t.Errorf("%s: %v, want %s", c.columns, err, c.why)
		}
	}
	d, b := decoder(t, "id:int32,note:utf8", format.Options{Schema: orderSchema, Message: "Order"}, false)
	for record, want := range map[string]string{
		"0d01000000":           `column "id": field 1 has an unexpected wire type: the record may contain a message of a different type (byte 1)`,
		"08ffffffffffffffff7f": `column "id": the number is out of range for int32 (byte 1)`,
		"4a01ff":               `column "note": the string is not valid UTF-8 (byte 0)`,
		"4a05":                 `column "note": the message is truncated or has a different type (byte 1)`,
	} {
		text, err := hex.DecodeString(record)
		if err != nil {
			t.Fatal(err)
		}
		if got := row(d, b, text); got != want {
			t.Errorf("%s: have %s\nwant %s", record, got, want)
		}
	}
}

func TestTheLibraryReadsEncodedMessages(t *testing.T) {
	m := descriptor(t, orderSchema, "Order")
	columns := "id:int64,change:int32,f64:int64,ratio:float32,score:float64,paid:bool,note:utf8,remark:utf8?,raw:binary,state:int32," +
		"lines:list<struct<sku:utf8,n:int32?>>,packed:list<int32>,loose:list<int32>,tags:map<utf8,int64>,by_number:map<int32,struct<sku:utf8>>,at:timestamp?,maybe:int64?,parcel:struct<n:int32?>?"
	s := schema.MustParse(columns)
	long := strings.Repeat("long ", 60)
	lines := []string{
		`{"id":-5,"change":-3,"f64":-9,"ratio":0.5,"score":-1e300,"paid":true,"note":"` + long + `","remark":"","raw":"AP8=","state":2,"lines":[{"sku":"` + long + `","n":0},{"sku":"","n":null}],` +
			`"packed":[1,-1],"loose":[7,8],"tags":{"k":3},"by_number":{"4":{"sku":"x"}},"at":"1969-12-31T23:59:59.999999Z","maybe":0,"parcel":{"n":2}}`,
		`{"id":0,"change":0,"f64":0,"ratio":0,"score":0,"paid":false,"note":"","raw":"","state":0,"lines":[],"packed":[],"loose":[],"tags":{},"by_number":{}}`,
	}
	want := []string{
		`id: -5 change: -3 f64: -9 ratio: 0.5 score: -1e300 paid: true note: "` + long + `" remark: "" raw: "\000\377" state: SENT lines { sku: "` + long + `" n: 0 } lines { } packed: 1 packed: -1
			loose: 7 loose: 8 tags { key: "k" value: 3 } by_number { key: 4 value { sku: "x" } } at { seconds: -1 nanos: 999999000 } maybe { } parcel { n: 2 }`, ``,
	}
	e, err := NewEncoder(s, format.Options{Schema: orderSchema, Message: "Order", SchemaID: 258}, true)
	if err != nil {
		t.Fatal(err)
	}
	rows, err := json.NewDecoder(s, format.Options{})
	if err != nil {
		t.Fatal(err)
	}
	b := batch.NewBuilder(s)
	for i, line := range lines {
		if err := rows.Decode(b, &format.Record{Value: []byte(line)}); err != nil {
			t.Fatal(err)
		}
		b.EndRow(batch.NoTime)
		got := e.Append(nil, b.Rows.Columns(), i)
		if !bytes.HasPrefix(got, []byte{0, 0, 0, 1, 2, 0}) {
			t.Fatalf("it begins with %x", got[:6])
		}
		have := dynamicpb.NewMessage(m)
		if err := proto.Unmarshal(got[6:], have); err != nil {
			t.Fatal(err)
		}
		again, err := proto.MarshalOptions{Deterministic: true}.Marshal(have)
		if err != nil || !bytes.Equal(again, encoded(t, m, want[i])) {
			t.Errorf("have %s\nwant %s", have, want[i])
		}
	}
	for columns, why := range map[string]string{"big:float64": "the field has type uint64", "state:bool": "the field has type enum", "x:int32": "no field with that name"} {
		if _, err := NewEncoder(schema.MustParse(columns), format.Options{Schema: orderSchema, Message: "Order"}, false); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v, want %s", columns, err, why)
		}
	}
}

func TestADescriptorSetIsAcceptedAsASchema(t *testing.T) {
	f, err := ParseSchema(orderSchema)
	if err != nil {
		t.Fatal(err)
	}
	set := &descriptorpb.FileDescriptorSet{}
	for i := range f.Imports().Len() {
		set.File = append(set.File, protodesc.ToFileDescriptorProto(f.Imports().Get(i).FileDescriptor))
	}
	set.File = append(set.File, protodesc.ToFileDescriptorProto(f))
	b, err := proto.Marshal(set)
	if err != nil {
		t.Fatal(err)
	}
	d, rows := decoder(t, "id:int64", format.Options{Schema: base64.StdEncoding.EncodeToString(b), Message: "shop.Other"}, false)
	if got := row(d, rows, []byte{8, 0x96, 1}); got != `{"id":150}` {
		t.Error(got)
	}
}

const fuzzSchema = `syntax = "proto3";
message F {
  message In { int64 x = 1; optional string y = 2; In in = 3; repeated sint32 l = 4; }
  int64 a = 1; optional int32 b = 2; string s = 3; repeated int32 l = 4; In in = 5; repeated In ins = 6; double d = 7;
  oneof o { int64 one = 8; In two = 9; string three = 10; }
}`

// FuzzDecodeAgreesWithTheLibrary compares decoded messages with the official Protobuf library, including messages with duplicate fields, as
// after merging.
func FuzzDecodeAgreesWithTheLibrary(f *testing.F) {
	m := descriptor(f, fuzzSchema, "F")
	for _, text := range []string{
		`a: 1 b: 2 s: "x" l: 1 l: 2 in { x: 1 y: "y" in { x: 3 } } ins { l: -1 } ins { } d: 1.5 one: 3`, `two { x: 1 }`, `three: "t"`,
	} {
		b := encoded(f, m, text)
		f.Add(b)
		f.Add(append(b, b...))
		f.Add(append(b, encoded(f, m, `one: 4 in { y: "z" } a: 9`)...))
	}
	in := "struct<x:int64,y:utf8?,in:struct<x:int64,l:list<int32>>?,l:list<int64>>"
	s := schema.MustParse("a:int64,b:int32?,s:utf8,l:list<int32>,in:" + in + "?,ins:list<" + in + ">,d:float64,one:int64?,two:" + in + "?")
	d, err := NewDecoder(s, format.Options{Schema: fuzzSchema}, false)
	if err != nil {
		f.Fatal(err)
	}
	b := batch.NewBuilder(s)
	f.Fuzz(func(t *testing.T, record []byte) {
		b.Reset()
		if err := d.Decode(b, &format.Record{Value: record}); err != nil {
			for i := range s.Fields {
				if b.Column(i).Len() != 0 {
					t.Fatalf("after %v a column holds a value", err)
				}
			}
			return // the library skips fields whose values have another type
		}
		b.EndRow(batch.NoTime)
		want := dynamicpb.NewMessage(m)
		if err := proto.Unmarshal(record, want); err != nil {
			if d.careful || strings.Contains(err.Error(), "UTF-8") {
				return // in a field that has no column, or that a later field has replaced
			}
			t.Fatalf("%x was decoded, but the library refuses it: %v", record, err)
		}
		var got any
		if err := stdjson.Unmarshal(json.NewEncoder(s).Append(nil, b.Rows.Columns(), 0), &got); err != nil {
			t.Fatal(err)
		}
		if wanted := model(want, s.Fields); !reflect.DeepEqual(got, wanted) {
			t.Fatalf("%x\ndecoded as %v\nwant       %v", record, got, wanted)
		}
	})
}

// model returns the expected value of a message, in the form of decoded JSON.
func model(m protoreflect.Message, columns []schema.Field) any {
	out := map[string]any{}
	value := func(v protoreflect.Value, t *schema.Type) any {
		switch x := v.Interface().(type) {
		case protoreflect.Message:
			return model(x, t.Fields)
		case int32:
			return float64(x)
		case int64:
			return float64(x)
		case float64:
			if math.IsNaN(x) || math.IsInf(x, 0) {
				return nil
			}
			return x
		default:
			return v.Interface()
		}
	}
	for i := range columns {
		c := &columns[i]
		f := m.Descriptor().Fields().ByName(protoreflect.Name(c.Name))
		switch {
		case f.IsList():
			list := []any{}
			for i := range m.Get(f).List().Len() {
				list = append(list, value(m.Get(f).List().Get(i), c.Type.Elem))
			}
			out[c.Name] = list
		case f.HasPresence() && !m.Has(f):
			out[c.Name] = nil
		default:
			out[c.Name] = value(m.Get(f), &c.Type)
		}
	}
	return out
}

// FuzzParseSchema uses arbitrary text as a schema, with an arbitrary frame.
func FuzzParseSchema(f *testing.F) {
	f.Add(orderSchema, []byte{0, 0, 0, 0, 7, 4, 0, 0, 10, 1, 'p'})
	f.Add(oldSchema, []byte{0, 0, 0, 0, 7, 0})
	f.Add("CgA=", []byte{0, 0, 0, 0, 7, 1})
	s := schema.MustParse("id:int64?,sku:utf8?,note:utf8?")
	f.Fuzz(func(t *testing.T, text string, record []byte) {
		if len(text) > 4<<10 {
			return
		}
		d, err := NewDecoder(s, format.Options{Schemas: known{7: text}}, true)
		if err != nil {
			t.Fatal(err)
		}
		b := batch.NewBuilder(s)
		if d.Decode(b, &format.Record{Value: record}) == nil {
			b.EndRow(batch.NoTime)
		}
		b.Finish("", 0).Release()
	})
}

func TestDecodingAndEncodingAllocateNothingPerRecord(t *testing.T) {
	columns := strings.NewReplacer("big:decimal(20,0),f32:int64,", "", "ratio:float64", "ratio:float32", "state:utf8", "state:int32", "packed:list<int64>", "packed:list<int32>", ",states:list<utf8>", "", ",more:utf8?", "", "n:int64?", "n:int32?").Replace(orderColumns)
	o := format.Options{Schema: orderSchema, Message: "Order"}
	d, b := decoder(t, columns, o, false)
	e, err := NewEncoder(b.Schema(), o, false)
	if err != nil {
		t.Fatal(err)
	}
	rec := &format.Record{Value: encoded(t, descriptor(t, orderSchema, "Order"), orders[0].message)}
	var out []byte
	per := testing.AllocsPerRun(100, func() {
		b.Reset()
		for range 100 {
			if err := d.Decode(b, rec); err != nil {
				t.Fatal(err)
			}
			b.EndRow(batch.NoTime)
		}
		out = out[:0]
		for i, cols := 0, b.Rows.Columns(); i < 100; i++ {
			out = e.Append(out, cols, i)
		}
	})
	if per >= 1 {
		t.Errorf("%v allocations a hundred records", per)
	}
}

// BenchmarkDecodeFlights reads the rows of json's benchmark of the same name.
func BenchmarkDecodeFlights(b *testing.B) {
	const text = `syntax = "proto3"; message Flight { int64 departure = 1; string origin = 2; string destination = 3; int32 delay = 4; int32 distance = 5; }`
	d, builder := decoder(b, "departure:timestamp,origin:utf8,destination:utf8,delay:int32,distance:int32", format.Options{Schema: text, TimeUnit: format.Micros}, false)
	var records [][]byte
	for i := range 1024 {
		records = append(records, encoded(b, descriptor(b, text, ""), fmt.Sprintf(`departure: %d origin: "DT%c" destination: "LA%c" delay: %d distance: %d`, 978307200_000000+i*60_000000, 'A'+i%26, 'A'+i%25, i%200-20, 100+i%3000)))
	}
	b.ReportAllocs()
	for b.Loop() {
		builder.Reset()
		for _, r := range records {
			if err := d.Decode(builder, &format.Record{Value: r}); err != nil {
				b.Fatal(err)
			}
			builder.EndRow(batch.NoTime)
		}
	}
	b.ReportMetric(float64(b.N)*float64(len(records))/b.Elapsed().Seconds(), "records/s")
}
