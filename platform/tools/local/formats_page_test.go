package local

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

// example matches the SQL and YAML code blocks of a page.
var example = regexp.MustCompile("(?s)```(sql|yaml)\n(.*?)```")

// The examples in docs/connectors/formats.md run against files in the formats that they describe.
func TestFormatsPageExamplesRun(t *testing.T) {
	page, err := os.ReadFile("../../../docs/connectors/formats.md")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	clicks := schema.MustParse("user:int64,city:utf8,amount:int32,at:timestamp")
	for _, name := range []string{"clicks.avro", "clicks/one.parquet"} {
		b := batch.NewBuilder(clicks)
		for i, city := range []string{"Oslo", "Rome", "Oslo"} {
			b.Column(0).AppendInt64(int64(i))
			b.Column(1).AppendString(city)
			b.Column(2).AppendInt32(int32(i))
			b.Column(3).AppendInt64(0)
			b.EndRow(batch.NoTime)
		}
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		f, err := os.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		w, err := formats.NewTableWriter(strings.TrimPrefix(filepath.Ext(name), "."), f, clicks, format.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if err := w.Write(b.Rows.Columns(), b.Len()); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
	ran := 0
	for _, m := range example.FindAllStringSubmatch(string(page), -1) {
		kind, text := m[1], m[2]
		if kind == "sql" && !strings.Contains(text, "INSERT INTO") {
			continue // only a table definition
		}
		want := []string{`{"city":"Oslo","n":2}`, `{"city":"Rome","n":1}`}
		o := Options{Pipeline: "example." + kind, Inputs: map[string]Input{}}
		if kind == "yaml" {
			o.Inputs["clicks"] = lines(`{"user":1,"city":"Oslo","at":"2026-01-01T00:00:00Z"}` + "\n")
			want = []string{`{"city":"Oslo","at":"2026-01-01T00:00:00Z"}`}
		}
		var got []string
		o.Write = func(_ string, line []byte) error {
			got = append(got, string(line))
			return nil
		}
		if err := os.WriteFile(o.Pipeline, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := Run(t.Context(), o); err != nil {
			t.Errorf("%s\n%v", text, err)
			continue
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%s\nhave %v\nwant %v", text, got, want)
		}
		ran++
	}
	if ran != 4 {
		t.Errorf("%d examples ran, want 4", ran)
	}
}
