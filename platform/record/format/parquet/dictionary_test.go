package parquet

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	pq "github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

func TestLongUniqueStringsDoNotOverfillADictionary(t *testing.T) {
	const rows, length = 600, 10_000
	s := schema.MustParse("text:utf8,texts:list<utf8?>?")
	d, err := json.NewDecoder(s, format.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, rowsPerWrite := range []int{1, 50, rows} {
		var file bytes.Buffer
		var want []string
		w, err := NewWriter(&file, s, format.Options{})
		if err != nil {
			t.Fatal(err)
		}
		for i := 0; i < rows; i += rowsPerWrite {
			b := batch.NewBuilder(s)
			for k := i; k < i+rowsPerWrite; k++ {
				want = append(want, fmt.Sprintf(`{"text":"%[1]d%[2]s","texts":["a%[1]d%[2]s",null,"b%[1]d%[2]s"]}`, k, strings.Repeat("x", length)))
				err = errors.Join(err, d.Decode(b, &format.Record{Value: []byte(want[k])}))
				b.EndRow(batch.NoTime)
			}
			err = errors.Join(err, w.Write(b.Rows.Columns(), b.Len()))
		}
		if err := errors.Join(err, w.Close()); err != nil {
			t.Fatal(err)
		}
		same(t, "the file", read(t, table(t, file.Bytes()), s.String(), true), want)
		written, err := pq.OpenFile(bytes.NewReader(file.Bytes()), int64(file.Len()))
		if err != nil {
			t.Fatal(err)
		}
		for _, chunk := range written.RowGroups()[0].ColumnChunks() {
			pages := chunk.Pages()
			page, err := pages.ReadPage()
			if err := errors.Join(err, pages.Close()); err != nil {
				t.Fatal(err)
			}
			if size := page.Dictionary().Size(); size > 2*maxDictionary+3*length {
				t.Errorf("%d rows per write: the dictionary of column %d has %d bytes", rowsPerWrite, chunk.Column(), size)
			}
		}
	}
}
