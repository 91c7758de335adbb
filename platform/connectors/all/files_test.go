package all

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestCSVFilesAreReadWithAndWithoutHeader(t *testing.T) {
	for _, c := range []struct{ content, options, want string }{
		{"n,key\n1,a\n", "", "a=1"},
		{"a,1\nb,2\n", "", "a=1 b=2"},
		{"n,1\nb,2\n", "", "n=1 b=2"}, // a value equals the name of a column
		{"x,1,a\n", `,"fields":"unused;n;key"`, "a=1"},
		{"key,unused,n\na,x,1\n", `,"fields":"unused;n;key"`, "a=1"},
		{"a,1\nb,2\n", `,"header":"yes"`, "contains none of the columns"},
		{"name,count\na,1\n", "", "contains none of the columns"}, // the first line is not a valid row
		{"a,1,\n", "", "contains none of the columns"},            // fields cannot be matched by position
	} {
		path := t.TempDir() + "/1.csv"
		if err := os.WriteFile(path, []byte(c.content), 0o600); err != nil {
			t.Fatal(err)
		}
		source, err := OpenSource(t.Context(), Environment{}, File, json.RawMessage(`{"path":"file://`+path+`"`+c.options+`}`), rows)
		if err != nil {
			t.Fatal(err)
		}
		if r, err := source.Open(t.Context(), connector.Split{ID: path}, nil); err != nil {
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("%q: got %v, want %s", c.content, err, c.want)
			}
		} else if got := strings.Join(read(t, source), " "); r.Close() != nil || got != c.want {
			t.Errorf("%q: got %s, want %s", c.content, got, c.want)
		}
	}
}

func TestRowsWithTooLongPartitionValuesAreRejected(t *testing.T) {
	dir := t.TempDir() + "/out"
	sink, err := OpenSink(t.Context(), Environment{}, File, json.RawMessage(`{"path":"file://`+dir+`","partition":"key"}`), rows, connector.SinkPlan{Guarantee: connector.AtLeastOnce})
	if err != nil {
		t.Fatal(err)
	}
	w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: "p", Sink: "s"})
	if err != nil {
		t.Fatal(err)
	}
	longest := strings.Repeat("x", 255-len("key="))
	builder := batch.NewBuilder(rows)
	for _, key := range []string{"a", longest + "x", longest, strings.Repeat("/", 84), "b"} { // a slash is escaped as 3 bytes
		builder.Column(0).AppendString(key)
		builder.Column(1).AppendInt64(1)
		builder.EndRow(batch.NoTime)
	}
	b := builder.Finish("", 0)
	defer b.Release()
	var refused *connector.Refused
	if err := w.Write(b); !errors.As(err, &refused) || len(refused.Rows) != 2 || refused.Rows[0].Row != 1 || refused.Rows[1].Row != 3 {
		t.Fatalf("got %v, want rows 1 and 3 to be refused", err)
	}
	if err := w.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadDir(dir)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	if want := []string{"key=a", "key=b", "key=" + longest}; err != nil || !slices.Equal(names, want) {
		t.Errorf("got %v, %v, want %v", names, err, want)
	}
}
