//go:build !light

package all

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

func firstRow(b *batch.Builder) string {
	return string(json.NewEncoder(b.Rows.Schema()).Append(nil, b.Rows.Columns(), 0))
}

func TestARepeatedMapKeyHasItsLastValue(t *testing.T) {
	const message = `syntax = "proto3"; message M { `
	for _, c := range []struct{ format, schema, key, record, want string }{
		{"protobuf", message + "map<string,int32> m = 1; }", "utf8", "\n\x05\n\x01k\x10\x01\n\x05\n\x01k\x10\x02", `"k":2`},
		{"protobuf", message + "map<bool,int32> m = 1; }", "bool", "\n\x04\x08\x00\x10\x01\n\x04\x08\x01\x10\x05\n\x02\x10\x02", `"false":2,"true":5`},
		{"avro", "", "utf8", "\x04\x02k\x02\x02j\x0a\x02\x02k\x04\x00", `"k":2,"j":5`},
		{"json", "", "decimal(2,1)", `{"m":{"1":1,"1.0":2}}`, `"1.0":2`},
	} {
		columns := schema.MustParse("m:map<" + c.key + ",int32>")
		b := batch.NewBuilder(columns)
		d, err := NewDecoder(c.format, columns, format.Options{Schema: c.schema})
		if err == nil {
			err = d.Decode(b, &format.Record{Value: []byte(c.record)})
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := firstRow(b); got != `{"m":{`+c.want+`}}` {
			t.Errorf("%s: got %s, want the entries %s", c.format, got, c.want)
		}
	}
}

func TestAnotherMemberOfAOneofClearsAMap(t *testing.T) {
	const proto = `syntax = "proto3"; message M { message A { map<int32,int32> m = 1; } oneof o { A a = 1; int32 b = 2; } }`
	columns := schema.MustParse("a:struct<m:map<int32,int32>>?")
	b := batch.NewBuilder(columns)
	d, err := NewDecoder("protobuf", columns, format.Options{Schema: proto})
	if err == nil {
		err = d.Decode(b, &format.Record{Value: []byte("\n\x04\n\x02\x08\x01" + "\x10\x07" + "\n\x04\n\x02\x08\x02")})
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, want := firstRow(b), `{"a":{"m":{"2":0}}}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAParquetMapHasUniqueKeys(t *testing.T) {
	written := frame.NewBuilder(schema.MustParse("m:map<utf8,int32>"))
	m := written.Column(0)
	m.AppendMap()
	for value := range int32(3) {
		m.AppendEntry()
		m.MapKey().AppendString("k")
		m.MapValue().AppendInt32(value)
	}
	columns := written.Schema()
	rows, err := tableWith(t, "parquet", written).Rows(columns, format.Options{}, format.Place{})
	if err != nil {
		t.Fatal(err)
	}
	b := batch.NewBuilder(columns)
	if err := rows.Read(b, 1, func(bad format.BadRow) { t.Fatal(bad.Why) }); err != nil && !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	if got, want := firstRow(b), `{"m":{"k":2}}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// tableWith writes rows to a file in a format, and opens that file.
func tableWith(t *testing.T, name string, rows *frame.Builder) format.Table {
	t.Helper()
	var file bytes.Buffer
	w, err := NewTableWriter(name, &file, rows.Schema(), format.Options{})
	if err == nil {
		err = errors.Join(w.Write(rows.Columns(), rows.Rows()), w.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	table, err := OpenTable(name, bytes.NewReader(file.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	return table
}
