package all

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

// Columns can contain record metadata, whether or not the values are typed, and also in tables and changelogs.
func TestMetadataColumns(t *testing.T) {
	env := environment(t)
	in := schema.MustParse("key:utf8,n:int64,at:timestamp")
	const lines = `{"key":"a","n":1,"at":"1970-01-01T00:00:07Z"}` + "\n" + `{"key":"b","n":2,"at":"1970-01-01T00:00:07Z"}` + "\n"
	for i, c := range []struct{ sink, source, columns, want string }{
		{`{"topic":"f","key":"key"}`, `{"topic":"f","bounded":true,"metadata":{"on":"partition","k":"key"}}`, "n:int64,on:int32,k:utf8?", `[1,0,null] [2,0,null]`},
		{`{"topic":"other/r","format":"json","key":"key","metadata":{"at":"timestamp"}}`, `{"topic":"other/r","bounded":true,"metadata":{"time":"timestamp","k":"key","of":"topic"}}`,
			"n:int64,at:timestamp?,time:timestamp,k:utf8?,of:utf8", `[1,null,"1970-01-01T00:00:07Z","a","r"] [2,null,"1970-01-01T00:00:07Z","b","r"]`},
		{`{"topic":"other/r","format":"changelog-json","key":"key"}`, `{"topic":"other/r","format":"changelog-json","key":"key","bounded":true,"start":"3","metadata":{"k":"key"}}`,
			"key:utf8,k:utf8?", `["a","a"] ["b","b"]`},
	} {
		env.Stdin = strings.NewReader(lines)
		src, err := OpenSource(t.Context(), env, "file", json.RawMessage(`{"path":"-"}`), in)
		if err != nil {
			t.Fatal(err)
		}
		sink, err := OpenSink(t.Context(), env, "topic", json.RawMessage(c.sink), in, connector.SinkPlan{Guarantee: connector.ExactlyOnce})
		if err != nil {
			t.Fatal(err)
		}
		pump(t, src, sink, uint64(i+1))
		wide := schema.MustParse(c.columns)
		if src, err = OpenSource(t.Context(), env, "topic", json.RawMessage(c.source), wide); err != nil {
			t.Fatal(err)
		}
		splits, err := src.Splits(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		r, err := src.Open(t.Context(), splits[0], nil)
		if err != nil {
			t.Fatal(err)
		}
		var rows []string
		for {
			f, err := r.Next(t.Context())
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil || len(f.Rejected) > 0 {
				t.Fatal(f.Rejected, err)
			}
			if f.Batch == nil {
				continue
			}
			for i := range f.Batch.Len() {
				rows = append(rows, string(jsonformat.NewEncoder(wide).AppendValues(nil, f.Batch.Columns, f.Batch.Row(i))))
			}
			f.Batch.Release()
		}
		if got := strings.Join(rows, " "); got != c.want {
			t.Errorf("%s: %s, want %s", c.source, got, c.want)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
}

// Rows can contain their file's metadata and the values in directory names, in text formats and in table formats.
func TestFileMetadataColumns(t *testing.T) {
	root := t.TempDir()
	for _, f := range []struct{ folder, text string }{{"city=Oslo/n=1", "x\na\nb\n"}, {"city=S%C3%A3o Paulo/n=__HIVE_DEFAULT_PARTITION__", "x\nc\n"}} {
		if err := os.MkdirAll(filepath.Join(root, f.folder), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(root, f.folder, "part-0.csv"), []byte(f.text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const about = `"metadata":{"city":"folder","n":"folder","name":"file.name","size":"file.size"}}`
	wide := schema.MustParse("x:utf8,city:utf8,n:int32?,name:utf8,size:int64")
	rows := func(options string) string {
		src, err := OpenSource(t.Context(), Environment{}, "file", json.RawMessage(options), wide)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Join(readAll(t, src, wide), " ")
	}
	want := `["a","Oslo",1,"part-0.csv",6] ["b","Oslo",1,"part-0.csv",6] ["c","São Paulo",null,"part-0.csv",4]`
	if got := rows(`{"path":"` + root + `","format":"csv",` + about); got != want {
		t.Errorf("have %s\nwant %s", got, want)
	}
	// The same for a table format with one column.
	in := schema.MustParse("x:utf8")
	src, err := OpenSource(t.Context(), Environment{Stdin: strings.NewReader(`{"x":"t"}`)}, "file", json.RawMessage(`{"path":"-"}`), in)
	if err != nil {
		t.Fatal(err)
	}
	sink, err := OpenSink(t.Context(), Environment{}, "file", json.RawMessage(`{"path":"`+root+`/t/city=Rome/n=2/","format":"parquet","roll_bytes":1}`), in, connector.SinkPlan{Guarantee: connector.ExactlyOnce})
	if err != nil {
		t.Fatal(err)
	}
	pump(t, src, sink, 1)
	if got := rows(`{"path":"` + root + `/t","format":"parquet",` + about); !strings.HasPrefix(got, `["t","Rome",2,"`) || !strings.Contains(got, `.parquet",`) {
		t.Error(got)
	}
}
