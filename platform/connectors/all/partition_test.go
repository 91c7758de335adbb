package all

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/file"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

// Rows are partitioned into directories by their columns, and are read back with these columns. One checkpoint has open
// files, and another is published twice.
func TestPartitionedDirectories(t *testing.T) {
	wide := schema.MustParse("city:utf8?,x:int64,day:date32")
	rows := func(lines ...string) *batch.Batch {
		d, err := jsonformat.NewDecoder(wide, format.Options{})
		if err != nil {
			t.Fatal(err)
		}
		b := batch.NewBuilder(wide)
		for _, l := range lines {
			if err := d.Decode(b, &format.Record{Value: []byte(l)}); err != nil {
				t.Fatal(err)
			}
			b.EndRow(batch.NoTime)
		}
		return b.Finish("", 0)
	}
	for _, name := range []string{"csv", "parquet"} {
		root := t.TempDir()
		sink, err := OpenSink(t.Context(), Environment{}, "file", json.RawMessage(`{"path":"`+root+`/","format":"`+name+`","partition":"day;city","roll_interval":"1h"}`), wide, connector.SinkPlan{Guarantee: connector.ExactlyOnce})
		if err != nil {
			t.Fatal(err)
		}
		id := connector.WriterID{Pipeline: "p", Sink: "s"}
		var state []byte
		for checkpoint, lines := range [][]string{
			{`{"city":"Oslo","x":1,"day":"2026-01-01"}`, `{"city":"a/b=c","x":2,"day":"2026-01-01"}`, `{"city":"Oslo","x":3,"day":"2026-01-02"}`}, {`{"city":null,"x":4,"day":"2026-01-01"}`, `{"city":"Oslo","x":5,"day":"2026-01-01"}`},
		} {
			w, err := sink.Open(t.Context(), id)
			if err != nil {
				t.Fatal(err)
			}
			if state != nil {
				if err := w.Restore(state); err != nil {
					t.Fatal(err)
				}
			}
			b := rows(lines...)
			if err := w.Write(b); err != nil {
				t.Fatal(err)
			}
			b.Release()
			if checkpoint == 1 {
				connector.WriterHooksOf(w).Finish()
			}
			tx, err := w.Prepare(t.Context(), uint64(checkpoint+1))
			if err != nil || len(tx.Chunks) != 4*checkpoint {
				t.Fatalf("%d files, %v", len(tx.Chunks), err)
			}
			state = w.State()
			for range 2 {
				if err := sink.Publish(t.Context(), tx); err != nil {
					t.Fatal(err)
				}
			}
		}
		if len(state) > 0 {
			t.Errorf("%d bytes are left of closed files", len(state))
		}
		var files []string
		err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if !d.IsDir() {
				files = append(files, strings.TrimPrefix(filepath.Dir(path), root))
			}
			return err
		})
		if want := []string{"/day=2026-01-01/city=Oslo", "/day=2026-01-01/city=__DEFAULT_PARTITION__", "/day=2026-01-01/city=a%2Fb%3Dc", "/day=2026-01-02/city=Oslo"}; err != nil || !slices.Equal(files, want) {
			t.Errorf("there are %v (%v), want %v", files, err, want)
		}
		behind := schema.MustParse("x:int64,city:utf8?,day:date32")
		src, err := OpenSource(t.Context(), Environment{}, "file", json.RawMessage(`{"path":"`+root+`","format":"`+name+`","metadata":{"city":"folder","day":"folder"}}`), behind)
		if err != nil {
			t.Fatal(err)
		}
		want := []string{`[1,"Oslo","2026-01-01"]`, `[2,"a/b=c","2026-01-01"]`, `[3,"Oslo","2026-01-02"]`, `[4,null,"2026-01-01"]`, `[5,"Oslo","2026-01-01"]`}
		if got := slices.Sorted(slices.Values(readAll(t, src, behind))); !slices.Equal(got, want) {
			t.Errorf("%s: have %v, want %v", name, got, want)
		}
	}
	for with, why := range map[string]string{`"path":"x.csv","partition":"city"`: "end the path with /", `"path":"x/","partition":"town"`: `column "town" not found`, `"path":"x/","partition":"city;x;day"`: "cannot use all columns as partition columns"} {
		v, err := file.Connector.Sink.Spec.Read(json.RawMessage("{" + with + "}"))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := file.Connector.Sink.About(v, wide); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v", with, err)
		}
	}
}

// readAll returns the rows of a source as JSON arrays.
func readAll(t *testing.T, src connector.Source, columns *schema.Schema) (all []string) {
	t.Helper()
	splits, err := src.Splits(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, split := range splits {
		r, err := src.Open(t.Context(), split, nil)
		if err != nil {
			t.Fatal(err)
		}
		for {
			f, err := r.Next(t.Context())
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil || len(f.Rejected) > 0 {
				t.Fatal(f.Rejected, err)
			}
			for i := range f.Batch.Len() {
				all = append(all, string(jsonformat.NewEncoder(columns).AppendValues(nil, f.Batch.Columns, f.Batch.Row(i))))
			}
			f.Batch.Release()
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
	return all
}
