package protobuf

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/durationpb"
)

const wellKnownSchema = `syntax = "proto3"; package google.protobuf;
import "google/protobuf/duration.proto"; import "google/protobuf/struct.proto"; import "google/protobuf/empty.proto";
import "google/protobuf/field_mask.proto"; import "google/protobuf/any.proto"; import "google/protobuf/wrappers.proto";
import "google/protobuf/timestamp.proto"; import "google/type/date.proto"; import "google/type/timeofday.proto";
import "confluent/meta.proto"; import "confluent/type/decimal.proto";
message M {
  Duration took = 1; google.type.Date day = 2; google.type.TimeOfDay clock = 3; FieldMask mask = 4;
  confluent.type.Decimal price = 5 [(confluent.field_meta) = {params: [{key: "precision", value: "5"}, {key: "scale", value: "2"}]}];
  Struct object = 6; map<string, Value> values = 7; ListValue list = 8; Empty empty = 9; Any any = 10;
  UInt32Value small = 11; UInt64Value big = 12; repeated Timestamp times = 13; optional NullValue nothing = 14;
}`

const (
	commonColumns = "object:utf8?,values:map<utf8,utf8?>?,list:utf8?,empty:bool?,any:struct<type_url:utf8?,value:binary?>?," +
		"small:int64?,big:decimal(20,0)?,times:list<timestamp?>?,nothing:utf8?"
	wellKnownColumns = "took:decimal(21,9)?,day:date32?,clock:time?,mask:list<utf8?>?,price:decimal(5,2)?," + commonColumns
	releasedColumns  = "took:struct<seconds:int64?,nanos:int32?>?,day:struct<year:int32?,month:int32?,day:int32?>?," +
		"clock:struct<hours:int32?,minutes:int32?,seconds:int32?,nanos:int32?>?,mask:struct<paths:list<utf8?>?>?," +
		"price:struct<value:binary?,precision:int64?,scale:int32?>?," + commonColumns
)

func TestWellKnownTypesThatWereRowsAreOptIn(t *testing.T) {
	set, _, err := ReaderSchema(format.Schema{Text: wellKnownSchema + "// $"})
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{wellKnownSchema, set} {
		for optIn, want := range map[bool]string{true: wellKnownColumns, false: releasedColumns} {
			if got, err := Columns(format.Schema{Text: text}, format.Options{WellKnownTypes: optIn}); fmt.Sprint(got) != want {
				t.Errorf("got %v and error %v, want %s", got, err, want)
			}
			wellKnownEncoder(t, want)
		}
	}
}

// wellKnownEncoder returns a function that encodes a row in JSON.
func wellKnownEncoder(t testing.TB, columns string) func(row string) ([]byte, error) {
	t.Helper()
	s := schema.MustParse(columns)
	e, err := NewEncoder(s, format.Options{Schema: wellKnownSchema}, false)
	if err != nil {
		t.Fatal(err)
	}
	return func(row string) ([]byte, error) {
		b := batch.NewBuilder(s)
		d, _ := json.NewDecoder(s, format.Options{})
		if err := d.Decode(b, &format.Record{Value: []byte(row)}); err != nil {
			return nil, err
		}
		b.EndRow(batch.NoTime)
		return e.Append([]byte{}, b.Rows.Columns(), 0), e.Check(b.Rows.Columns(), 0)
	}
}

func TestWellKnownTypesAgreeWithTheLibrary(t *testing.T) {
	cases := map[string]string{
		`took{seconds:-315576000000 nanos:-999999999}`: `"took":-315576000000.999999999`,
		`mask{paths:"a.b" paths:"c"}`:                  `"mask":["a.b","c"]`,
		`mask{}`:                                       `"mask":[]`,
		`price{value:"\xff\x7f" precision:5 scale:2}`:  `"price":-1.29`,
		`object{fields{key:"b" value{number_value:1}} fields{key:"a" value{null_value:0}}}`: `"object":"{\"a\":null,\"b\":1}"`,
		`values{key:"k" value{string_value:"<"}}`:                                           `"values":{"k":"\"<\""}`,
		`list{values{bool_value:true}} empty{}`:                                             `"list":"[true]","empty":true`,
		`any{type_url:"x/Y" value:"\x01"}`:                                                  `"any":{"type_url":"x/Y","value":"AQ=="}`,
		`small{} big{value:18446744073709551615}`:                                           `"small":0,"big":18446744073709551615`,
		`times{seconds:1} nothing:NULL_VALUE`:                                               `"times":["1970-01-01T00:00:01Z"],"nothing":"NULL_VALUE"`,
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		nanos, at := int64(random.Uint64())>>random.IntN(64), time.UnixMicro(random.Int64N(3e17)-6e16).UTC()
		message := fmt.Sprintf("took{%v} day{year:%d month:%d day:%d} clock{hours:%d minutes:%d seconds:%d nanos:%d}",
			durationpb.New(time.Duration(nanos)), at.Year(), at.Month(), at.Day(), at.Hour(), at.Minute(), at.Second(), at.Nanosecond())
		cases[message] = `"took":` + big.NewRat(nanos, 1e9).FloatString(9) + at.Format(`,"day":"2006-01-02","clock":"15:04:05.999999"`)
	}
	m, encode := descriptor(t, wellKnownSchema, "M"), wellKnownEncoder(t, wellKnownColumns)
	d, b := decoder(t, wellKnownColumns, format.Options{Schema: wellKnownSchema}, false)
	for message, members := range cases {
		record := encoded(t, m, message)
		if got := row(d, b, record); !strings.Contains(got, members) {
			t.Errorf("%s: got %s, want %s", message, got, members)
		}
		own, err := encode("{" + members + "}")
		got, want := dynamicpb.NewMessage(m), dynamicpb.NewMessage(m)
		if err != nil || proto.Unmarshal(own, got) != nil || proto.Unmarshal(record, want) != nil || !proto.Equal(got, want) {
			t.Errorf("%s: wrote %v with error %v", message, got, err)
		}
	}
}

func TestWellKnownValuesThatDoNotFitAreRejected(t *testing.T) {
	m := descriptor(t, wellKnownSchema, "M")
	d, b := decoder(t, wellKnownColumns, format.Options{Schema: wellKnownSchema}, false)
	for message, want := range map[string]string{
		`took{seconds:1 nanos:-1}`:       "invalid duration",
		`day{month:2 day:3}`:             "partial dates",
		`day{year:2023 month:2 day:29}`:  "invalid date",
		`clock{hours:24}`:                "out of range",
		`price{value:"\x01" scale:3}`:    `column "price": 0.001`,
		`price{value:"\x01" scale:-3}`:   `column "price": 1000`,
		`list{values{number_value:nan}}`: "cannot convert",
		"list{" + strings.Repeat("values{list_value{", 200) + strings.Repeat("}", 401): "recursion",
	} {
		if got := row(d, b, encoded(t, m, message)); !strings.Contains(got, want) {
			t.Errorf("%.50s: got %s, want %s", message, got, want)
		}
	}
	encode := wellKnownEncoder(t, "took:decimal(30,10)?,price:decimal(9,3)?,"+commonColumns)
	for members, want := range map[string]string{
		`"took":0.0000000001`: "Duration", `"took":315576000001`: "Duration", `"price":0.001`: "DECIMAL(5, 2)", `"object":"[]"`: "invalid JSON",
		`"values":{"k":"9007199254740993"}`: "would round", `"empty":false`: "FALSE", `"small":4294967296`: "uint32", `"big":-1`: "uint64",
		`"times":[null]`: "nulls", `"nothing":"x"`: "enum",
	} {
		if _, err := encode("{" + members + "}"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", members, err, want)
		}
	}
}

func FuzzWellKnownTypesRoundTrip(f *testing.F) {
	f.Add(encoded(f, descriptor(f, wellKnownSchema, "M"), `took{seconds:1} day{year:1 month:1 day:1} clock{} mask{paths:"a"} price{value:"a"} list{values{number_value:1}} empty{}`))
	d, b := decoder(f, wellKnownColumns, format.Options{Schema: wellKnownSchema}, false)
	encode := wellKnownEncoder(f, wellKnownColumns)
	f.Fuzz(func(t *testing.T, record []byte) {
		first := row(d, b, record)
		if again, err := encode(first); err == nil && row(d, b, again) != first {
			t.Errorf("%s became %s", first, row(d, b, again))
		}
	})
}
