package avro

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
)

func TestLargeRecordsAreReadInBoundedBatches(t *testing.T) {
	s := schema.MustParse("text:utf8")
	in := batch.NewBuilder(s)
	for _, size := range []int{1 << 20, 1 << 20, 1 << 20, maxRecordBytes + 1, 1 << 20, 1 << 20} {
		in.Column(0).AppendString(strings.Repeat("x", size))
		in.EndRow(batch.NoTime)
	}
	var file bytes.Buffer
	w, err := NewWriter(&file, s, format.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(w.Write(in.Rows.Columns(), in.Len()), w.Close()); err != nil {
		t.Fatal(err)
	}
	c, err := ReadContainer(bytes.NewReader(file.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	r, err := c.Rows(s, format.Options{}, format.Place{})
	out, rows, rejected := batch.NewBuilder(s), 0, ""
	for err == nil {
		out.Reset()
		err = r.Read(out, 512, func(bad format.BadRow) { rejected += bad.Why.Error() })
		if rows += out.Len(); out.Len() > 2 {
			t.Errorf("a batch has %d rows of 1 MiB", out.Len())
		}
	}
	if !errors.Is(err, io.EOF) || rows != 5 || !strings.Contains(rejected, "limit of 16 MiB") {
		t.Errorf("read %d rows, rejected %q, and ended with %v", rows, rejected, err)
	}
}
