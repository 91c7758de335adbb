package file

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

func TestColumnsAreInferredFromTheLastFile(t *testing.T) {
	for _, name := range []string{"avro", "parquet"} {
		if !formats.IsTable(name) {
			continue // the build tag light omits it
		}
		dir := t.TempDir()
		for file, columns := range map[string]string{"part-1": "id:int64", "part-2": "id:int64,price:decimal(10,2)?,tags:list<utf8>"} {
			var out bytes.Buffer
			w, err := formats.NewTableWriter(name, &out, schema.MustParse(columns), format.Options{})
			if err == nil {
				err = w.Close()
			}
			if err == nil {
				err = os.WriteFile(filepath.Join(dir, file+"."+name), out.Bytes(), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if err := os.WriteFile(filepath.Join(dir, "part-3."+name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		options, err := json.Marshal(map[string]string{"path": dir, "format": name})
		if err != nil {
			t.Fatal(err)
		}
		v, err := sourceSpec.Read(options)
		if err != nil {
			t.Fatal(err)
		}
		d, err := inferColumns(t.Context(), connector.Env{}, v)
		if want := "id:int64?,price:decimal(10,2)?,tags:list<utf8>?"; err != nil || d.Columns.String() != want {
			t.Errorf("%s: got %v and error %v, want %s", name, d.Columns, err, want)
		}
	}
}

func TestTheDefaultsOfTheLastAvroFileBecomeTheReaderSchema(t *testing.T) {
	for field, used := range map[string]bool{`"type":"string","default":"eu"`: true, `"type":"string","aliases":["r"]`: true, `"type":["null","string"],"default":null`: false} {
		text, path := `{"type":"record","name":"R","fields":[{"name":"region",`+field+`}]}`, filepath.Join(t.TempDir(), "f.avro")
		var out bytes.Buffer
		w, err := formats.NewTableWriter("avro", &out, schema.MustParse("region:utf8"), format.Options{Schema: text})
		if err != nil {
			t.Fatal(err)
		}
		v, err := sourceSpec.Read(fmt.Appendf(nil, `{"path":%q}`, path))
		if err := errors.Join(err, w.Close(), os.WriteFile(path, out.Bytes(), 0o600)); err != nil {
			t.Fatal(err)
		}
		if d, err := inferColumns(t.Context(), connector.Env{}, v); err != nil || (d.Options["schema"] == text) != used {
			t.Errorf("%s: got the options %v and error %v", field, d.Options, err)
		}
	}
}

func TestAFileOfZeroBytesHasNoRows(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "empty.avro"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	open := tableOpener("avro", schema.MustParse("id:int64"), format.Options{})
	rows, err := open(f, format.Place{}, nil)
	if err == nil {
		err = rows.Read(nil, 1, nil)
	}
	if !errors.Is(err, io.EOF) {
		t.Errorf("got %v, want the end of the file", err)
	}
	if _, err := open(f, format.Place{Row: 1, Rows: 1}, nil); err == nil {
		t.Error("a file that was truncated after the checkpoint is accepted")
	}
}
