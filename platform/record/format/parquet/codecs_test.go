package parquet

import (
	"bytes"
	"errors"
	"testing"

	pq "github.com/parquet-go/parquet-go"
	pqformat "github.com/parquet-go/parquet-go/format"
)

func TestAPageIsNotDecompressedBeyondTheLimit(t *testing.T) {
	const limit = 1 << 20
	for _, id := range []pqformat.CompressionCodec{pqformat.Gzip, pqformat.Brotli, pqformat.Zstd} {
		codec := newPageCodec(pq.LookupCompressionCodec(id), limit)
		for size, want := range map[int]error{limit: nil, 2 * limit: errPageSize} {
			page := bytes.Repeat([]byte("x"), size)
			packed, err := codec.Encode(nil, page)
			if err != nil {
				t.Fatal(err)
			}
			got, err := codec.Decode(make([]byte, 100), packed) // the header understates the size
			if !errors.Is(err, want) || want == nil && !bytes.Equal(got, page) {
				t.Errorf("%s, %d bytes: got %d bytes and %v, want %v", id, size, len(got), err, want)
			}
		}
	}
}
