package parquet

import (
	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	pqformat "github.com/parquet-go/parquet-go/format"
)

// acceptEmpty is a codec that decodes empty input to empty output. For a version 2 data page that contains only
// nulls, parquet-java writes no data at all but still marks the page as compressed.
type acceptEmpty struct{ compress.Codec }

// Decode implements compress.Codec.
func (c acceptEmpty) Decode(dst, src []byte) ([]byte, error) {
	if len(src) == 0 {
		return dst[:0], nil
	}
	return c.Codec.Decode(dst, src)
}

// readCodecs returns the option that selects the codecs for reading.
func readCodecs() pq.FileOption {
	var codecs []compress.Codec
	for _, id := range []pqformat.CompressionCodec{pqformat.Snappy, pqformat.Gzip, pqformat.Brotli, pqformat.Zstd, pqformat.Lz4, pqformat.Lz4Raw} {
		codecs = append(codecs, acceptEmpty{pq.LookupCompressionCodec(id)})
	}
	return pq.FileCompressionCodecs(codecs...)
}
