package parquet

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
)

func TestAPageIsMeasuredBeforeItIsDecoded(t *testing.T) {
	type row struct {
		S string `parquet:"s,optional,delta"`
	}
	const count, length = 100, 10_000
	for _, version := range []int{1, 2} {
		for _, codec := range []compress.Codec{&pq.Uncompressed, &pq.Zstd} {
			var file bytes.Buffer
			values := slices.Repeat([]row{{strings.Repeat("x", length)}}, count)
			if err := pq.Write(&file, values, pq.DataPageVersion(version), pq.Compression(codec), pq.PageBufferSize(2*count*length)); err != nil {
				t.Fatal(err)
			}
			table, err := ReadTable(bytes.NewReader(file.Bytes()))
			if err != nil {
				t.Fatal(err)
			}
			got, err := (&rows{file: table.file}).largestPage(table.file.Root().Column("s"))
			if want := int64(count * (length + bytesPerValue)); err != nil || got != want {
				t.Errorf("version %d, %s: got %d, %v; want %d", version, codec, got, err, want)
			}
		}
	}
}
