package jsonschema

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

const (
	header  = "\x00\x00\x00\x00\x07"
	millis  = `{"type":"integer","title":"org.apache.kafka.connect.data.Timestamp","connect.type":"int64"}`
	money   = `{"type":"number","title":"org.apache.kafka.connect.data.Decimal","connect.type":"bytes","connect.parameters":{"scale":"2","connect.decimal.precision":"5"}}`
	payment = `{"oneOf":[{"$ref":"card.json"},{"title":"Cash","type":"object","properties":{"n":{"type":"integer"}},"required":["n"]}]}`
	both    = "struct<card:struct<no:utf8?>?,Cash:struct<n:int64?>?>"
)

var references = []format.Needed{{Name: "card.json", Text: `{"type":"object","properties":{"no":{"$ref":"#/definitions/no"}},"required":["no"],"definitions":{"no":{"type":"string"}}}`}}

// oneSchema is a registry that returns the same schema for every ID.
type oneSchema string

func (s oneSchema) Find(id int32) (format.Schema, error) {
	return format.Schema{ID: id, Kind: Kind, Text: string(s), Needed: references}, nil
}

func withProperty(of string) string { return `{"type":"object","properties":{"v":` + of + `}}` }

// read returns the row of a record as JSON, or the error.
func read(text string, columns *schema.Schema, record string) string {
	b := batch.NewBuilder(columns)
	d, _ := NewDecoder(columns, format.Options{Schemas: oneSchema(text)})
	if err := d.Decode(b, &format.Record{Value: []byte(record)}); err != nil {
		return err.Error()
	}
	b.EndRow(batch.NoTime)
	return string(json.NewEncoder(columns).Append(nil, b.Rows.Columns(), 0))
}

// write returns the record of a row, or the error.
func write(text string, columns *schema.Schema, row string) string {
	b := batch.NewBuilder(columns)
	d, _ := json.NewDecoder(columns, format.Options{})
	if err := d.Decode(b, &format.Record{Value: []byte(row)}); err != nil {
		return err.Error()
	}
	b.EndRow(batch.NoTime)
	e, err := NewEncoder(columns, format.Options{Schema: text, References: references, SchemaID: 7})
	if err == nil {
		err = e.Check(b.Rows.Columns(), 0)
	}
	if err != nil {
		return err.Error()
	}
	return string(e.Append(nil, b.Rows.Columns(), 0))
}

var mappings = []struct{ schema, column, record, row string }{
	{`{"type":["null","integer"]}`, "int64", `null`, `null`},
	{`{"anyOf":[{"type":"null"},{"type":"string","format":"date"}]}`, "date32", `"2024-02-29"`, `"2024-02-29"`},
	{`{"type":"string","format":"date-time"}`, "timestamp", `"2024-02-29T01:02:03.5Z"`, `"2024-02-29T01:02:03.5Z"`},
	{`{"oneOf":[{"type":"null"},` + millis + `]}`, "timestamp", `-1`, `"1969-12-31T23:59:59.999Z"`},
	{`{"type":"integer","title":"org.apache.kafka.connect.data.Date"}`, "date32", `31`, `"1970-02-01"`},
	{`{"type":"integer","title":"org.apache.kafka.connect.data.Time"}`, "time", `61001`, `"00:01:01.001"`},
	{`{"type":"string","connect.type":"bytes"}`, "binary", `"AQ=="`, `"AQ=="`},
	{money, "decimal(5,2)", `1.50`, `1.50`},
	{`{"enum":["a","b",null]}`, "utf8", `"a"`, `"a"`},
	{`{"oneOf":[{"const":"a"},{"const":"b"}]}`, "utf8", `"b"`, `"b"`},
	{`{"anyOf":[{"type":"integer"},{"type":"number"}]}`, "float64", `1.5`, `1.5`},
	{`{"type":"array","items":` + millis + `}`, "list<timestamp?>", `[1000]`, `["1970-01-01T00:00:01Z"]`},
	{`{"type":"object","additionalProperties":{"type":"integer","connect.type":"int8"}}`, "map<utf8,int8?>", `{"a":1}`, `{"a":1}`},
	{`{"properties":{"a":{"type":"boolean","connect.index":1},"b":{"type":"number","connect.index":0}}}`, "struct<b:float64?,a:bool?>", `{"a":true}`, `{"b":null,"a":true}`},
	{`{"allOf":[{"$ref":"card.json"},{"properties":{"z":{"const":1},"a":{"const":2}}}]}`, "struct<no:utf8?,z:int64?,a:int64?>", `{"no":"1","a":2}`, `{"no":"1","z":null,"a":2}`},
	{`{"properties":{"id":{"const":1}},` + payment[1:], "struct<id:int64?,no:utf8?,n:int64?>", `{"id":1,"n":2}`, `{"id":1,"no":null,"n":2}`},
	{payment, both, `{"n":1}`, `{"card":null,"Cash":{"n":1}}`},
	{`{"type":["string","integer"]}`, "struct<integer:int64?,string:utf8?>", `"1"`, `{"integer":null,"string":"1"}`},
	{`{}`, "utf8", `"1"`, `"\"1\""`},
	{`{"$ref":"#"}`, "utf8", `{"v":{}}`, `"{\"v\":{}}"`},
}

func TestSchemasAreInferredReadAndWritten(t *testing.T) {
	for _, head := range []string{`{`, `{"$schema":"https://json-schema.org/draft/2020-12/schema","$id":"https://example.invalid/a/b.json",`} {
		for _, c := range mappings {
			text, record, row := head+withProperty(c.schema)[1:], header+`{"v":`+c.record+`}`, `{"v":`+c.row+`}`
			columns, err := Columns(format.Schema{Text: text, Needed: references})
			if err != nil || columns.String() != "v:"+c.column+"?" {
				t.Errorf("%s: inferred %v with error %v", text, columns, err)
				continue
			}
			if gotRow, gotRecord := read(text, columns, record), write(text, columns, row); gotRow != row || gotRecord != record {
				t.Errorf("%s: read %s and wrote %q", text, gotRow, gotRecord)
			}
			derived, _ := SchemaOf(columns)
			if got := read(derived, columns, write(derived, columns, row)); got != row {
				t.Errorf("%s: %s became %s", derived, row, got)
			}
		}
	}
}

func TestRecordsAreConvertedOrRejected(t *testing.T) {
	for _, c := range []struct{ schema, column, value, want string }{
		{money, "decimal(5,2)", `"/38="`, `-1.29}`},
		{money, "decimal(5,2)", `1.234`, `column "v": 1.234 does not fit`},
		{millis, "int64", `5`, `5}`},
		{millis, "timestamp", `9223372036854775807`, "does not fit"},
		{`{"type":"string","format":"date-time"}`, "datetime", `"2024-01-01T01:00:00+01:00"`, `"2024-01-01T00:00:00"`},
		{`{"type":"string","pattern":"(?!a)"}`, "utf8", `"b"`, `"b"`},
		{`{"$ref":"card.json"}`, both, `{"no":"1"}`, `{"card":{"no":"1"},"Cash":null}`},
		{payment, both, `{}`, "matches 0"},
		{payment, both, `{"no":"1","n":1}`, "matches 2"},
		{payment, "struct<card:struct<no:utf8?>?>", `{"n":1}`, "no field for branch Cash"},
		{payment, "struct<no:utf8?,n:int32?>", `{"n":1}`, `{"no":null,"n":1}`},
		{payment, both, `{"n":1e999999}`, "out of range"},
		{`{}`, "utf8", strings.Repeat("[", 200) + strings.Repeat("]", 200), "levels deep"},
	} {
		if got := read(withProperty(c.schema), schema.MustParse("v:"+c.column), header+`{"v":`+c.value+`}`); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestRowsThatDoNotFitAreRejected(t *testing.T) {
	for _, c := range []struct{ schema, column, value, want string }{
		{`{"enum":["a","b"]}`, "utf8", `"c"`, "JSON Schema: at '/v': value must be one of"},
		{`{"type":"integer","connect.type":"int8"}`, "int64", `128`, "does not fit"},
		{`{"type":"number"}`, "float64", `"NaN"`, "not a JSON number"},
		{`{"type":"number"}`, "utf8", `"1"`, "requires DOUBLE"},
		{`{"type":"string","pattern":"(?!a)"}`, "utf8", `"b"`, "RE2"},
		{`{"$ref":"card.json"}`, "struct<no:utf8?>", `{}`, "got null, want string"},
		{`{"$ref":"card.json"}`, "struct<x:utf8?>", `{}`, `requires property "v.no"`},
		{`{}`, "utf8", `"1,\"x\":2"`, "expected JSON text"},
		{money, "decimal(9,3)", `1.001`, "does not fit"},
		{millis, "timestamp", `"2024-01-01T00:00:00.0001Z"`, "more precise"},
		{payment, both, `{"card":{"no":"1"},"Cash":{"n":1}}`, "both have a value"},
	} {
		if got := write(withProperty(c.schema), schema.MustParse("v:"+c.column), `{"v":`+c.value+`}`); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestRemoteReferencesAreNeverFetched(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a schema was fetched") }))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "a.json")
	if err := os.WriteFile(file, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{`{"$ref":"` + server.URL + `"}`, `{"$schema":"` + server.URL + `"}`, `{"$ref":"file://` + filepath.ToSlash(file) + `"}`} {
		if _, err := Columns(format.Schema{Text: text}); !strings.Contains(fmt.Sprint(err), "never fetched") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestDeepAndMultiplyingSchemasAreLimited(t *testing.T) {
	for level, want := range map[string]string{
		`{"allOf":[NEXT,NEXT]}`:                       "steps",
		`{"oneOf":[NEXT,NEXT]}`:                       "too complex",
		`{"properties":{"a":NEXT,"b":NEXT,"c":NEXT}}`: "too complex",
		`{"properties":{"a":NEXT}}`:                   "expected struct",
		`{"additionalProperties":NEXT}`:               "expected map",
	} {
		text := `{"properties":{"v":{"$ref":"#/definitions/0"}},"definitions":{"60":{"type":"integer"}`
		for i := range 60 {
			text += fmt.Sprintf(`,"%d":%s`, i, strings.ReplaceAll(level, "NEXT", fmt.Sprintf(`{"$ref":"#/definitions/%d"}`, i+1)))
		}
		columns, err := Columns(format.Schema{Text: text + "}}"})
		got := fmt.Sprint(err)
		if err == nil {
			got = write(text+"}}", columns, `{"v":1}`)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s", level, got)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, c := range mappings {
		f.Add(withProperty(c.schema), header+`{"v":`+c.record+`}`)
	}
	f.Fuzz(func(t *testing.T, text, record string) {
		columns, err := Columns(format.Schema{Text: text, Needed: references})
		if err != nil {
			columns = schema.MustParse("v:" + both)
		}
		b := batch.NewBuilder(columns)
		d, _ := NewDecoder(columns, format.Options{Schemas: oneSchema(text)})
		if err := d.Decode(b, &format.Record{Value: []byte(record)}); err == nil {
			write(text, columns, read(text, columns, record))
		} else if b.Column(0).Len() != 0 {
			t.Errorf("a value remains after the error %v", err)
		}
	})
}

func TestExactNumbersRejectsRoundedIntegers(t *testing.T) {
	columns := schema.MustParse("v:float64?")
	for value, rounded := range map[string]bool{"9007199254740992": false, "9007199254740993": true, "0.1": false} {
		for _, exact := range []bool{false, true} {
			d, _ := NewDecoder(columns, format.Options{Schemas: oneSchema(withProperty(`{"type":"number"}`)), ExactNumbers: exact})
			err := d.Decode(batch.NewBuilder(columns), &format.Record{Value: []byte(header + `{"v":` + value + `}`)})
			if (err != nil) != (exact && rounded) {
				t.Errorf("%s with exact_numbers=%t: got error %v", value, exact, err)
			}
		}
	}
}
