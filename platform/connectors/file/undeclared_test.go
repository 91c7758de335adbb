package file

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

func TestAnUndeclaredPartitionColumnIsReported(t *testing.T) {
	var avro bytes.Buffer
	stored := schema.MustParse("id:int64")
	row := batch.NewBuilder(stored)
	row.Column(0).AppendInt64(1)
	w, err := formats.NewTableWriter("avro", &avro, stored, format.Options{})
	if err != nil || w.Write(row.Rows.Columns(), 1) != nil || w.Close() != nil {
		t.Fatal("cannot write the Avro file", err)
	}
	for _, c := range []struct {
		path, content string
		warns         bool
	}{
		{"p=a/x.avro", avro.String(), true},
		{"p=a/x.csv", "id\n1\n", true},
		{"p=a/x.json", `{"id":1}`, true},
		{"p=a/x.json", `{"id":1,"p":"a"}`, false},
		{"p=__HIVE_DEFAULT_PARTITION__/x.json", `{"id":1}`, false},
		{"p/q=a/x.json", `{"id":1}`, false},
	} {
		path := filepath.Join(t.TempDir(), c.path)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		v, err := sourceSpec.Read([]byte(`{"path":"` + filepath.ToSlash(write(t, path, c.content)) + `"}`))
		if err != nil {
			t.Fatal(err)
		}
		s, err := openSource(t.Context(), connector.Env{}, v, schema.MustParse("id:int64,p:utf8?"))
		if err != nil {
			t.Fatal(err)
		}
		r, err := s.Open(t.Context(), connector.Split{ID: path}, nil)
		if err != nil {
			t.Fatal(err)
		}
		f, err := r.Next(t.Context())
		if _ = r.Close(); err != nil || f.Batch == nil || strings.Contains(f.Warning, "PARTITIONED BY (p)") != c.warns {
			t.Errorf("%s with %.20q: warning %q, error %v", c.path, c.content, f.Warning, err)
		}
		s.(*Source).cfg.Text.Said.CheckNames = true
		if r, err = s.Open(t.Context(), connector.Split{ID: path}, nil); err != nil {
			t.Fatal(err)
		}
		f, err = r.Next(t.Context())
		fails := f.Batch == nil && len(f.Rejected) == 1 && f.Rejected[0].Fatal && strings.Contains(f.Rejected[0].Reason, "PARTITIONED BY (p)")
		if _ = r.Close(); err != nil || fails != c.warns {
			t.Errorf("%s with %.20q and check_names: rejected %v, error %v", c.path, c.content, f.Rejected, err)
		}
	}
}
