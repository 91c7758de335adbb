package file

import (
	"bytes"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/all"
)

// expandingFile returns a file of one row with a string of 2 MiB, or for JSON a zstd file with 2 MiB of rows.
func expandingFile(t *testing.T, name string) []byte {
	t.Helper()
	var file bytes.Buffer
	if name == "json" {
		w, err := zstd.NewWriter(&file, zstd.WithWindowSize(4<<20))
		if err == nil {
			_, err = io.WriteString(w, strings.Repeat(`{"n":1,"s":"`+strings.Repeat("x", 1024)+"\"}\n", 2048))
		}
		if err != nil || w.Close() != nil {
			t.Fatal("compress the file:", err)
		}
		return file.Bytes()
	}
	b := batch.NewBuilder(rowSchema)
	b.Column(0).AppendInt64(1)
	b.Column(1).AppendString(strings.Repeat("x", 2<<20))
	b.EndRow(batch.NoTime)
	w, err := all.NewTableWriter(name, &file, rowSchema, format.Options{})
	if err == nil {
		err = errors.Join(w.Write(b.Rows.Columns(), b.Len()), w.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func TestDecodersReserveTheirBuffers(t *testing.T) {
	for _, name := range []string{"parquet", "avro", "json"} {
		path := write(t, filepath.Join(t.TempDir(), "rows"), string(expandingFile(t, name)))
		for limit, fits := range map[int64]bool{1 << 20: false, 32 << 20: true} {
			job := memory.NewRoot(0).Child(memory.Query, "query", limit)
			cfg := SourceConfig{Path: path, Memory: job}
			if all.IsTable(name) {
				cfg.Rows = tableOpener(name, rowSchema, format.Options{})
			}
			r, err := sourceOf(t, "json", cfg).Open(t.Context(), connector.Split{ID: path}, nil)
			if err != nil {
				t.Fatal(err)
			}
			for err == nil {
				_, err = r.Next(t.Context())
			}
			if fits && (!errors.Is(err, io.EOF) || job.Used() < 3<<19) || !fits && !errors.As(err, new(*memory.LimitError)) {
				t.Errorf("%s with a limit of %d bytes: reserved %d bytes and ended with %v", name, limit, job.Used(), err)
			}
			if errors.Is(err, connector.ErrPermanent) || strings.Contains(err.Error(), "corrupt") {
				t.Errorf("%s: the error blames the file: %v", name, err)
			}
			if err := r.Close(); err != nil || job.Used() != 0 {
				t.Errorf("%s: %d bytes remain reserved after Close, which returned %v", name, job.Used(), err)
			}
		}
	}
}
