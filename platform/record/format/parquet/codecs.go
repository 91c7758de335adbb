package parquet

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	pqformat "github.com/parquet-go/parquet-go/format"

	"github.com/weirstream/weir/platform/base/maxprocs"
)

// maxPageBytes limits a decompressed page for which no memory is reserved, because its header understates its size or the
// reader has no budget.
const maxPageBytes = 128 << 20

var errPageSize = fmt.Errorf("a decompressed page exceeds the limit of %d MiB; write the file with smaller pages", maxPageBytes>>20)

// pageCodec is a codec that limits the size of its output, whatever the page header declares.
type pageCodec struct {
	compress.Codec
	limit int
	zstd  func() (*zstd.Decoder, error)
}

func newPageCodec(c compress.Codec, limit int) pageCodec {
	return pageCodec{c, limit, sync.OnceValues(func() (*zstd.Decoder, error) {
		return zstd.NewReader(nil, zstd.WithDecoderConcurrency(maxprocs.Available()), zstd.WithDecoderMaxMemory(uint64(limit)))
	})}
}

// Decode implements compress.Codec. The length of dst is the declared size.
func (c pageCodec) Decode(dst, src []byte) ([]byte, error) {
	switch id := c.CompressionCodec(); {
	case len(src) == 0: // parquet-java marks a version 2 page of only nulls as compressed, but writes no data
		return dst[:0], nil
	case len(dst) > c.limit:
		return nil, errPageSize
	case id == pqformat.Zstd:
		d, err := c.zstd()
		if err != nil {
			return nil, err
		}
		if dst, err = d.DecodeAll(src, dst[:0]); errors.Is(err, zstd.ErrDecoderSizeExceeded) || errors.Is(err, zstd.ErrWindowSizeExceeded) {
			err = errPageSize
		}
		return dst, err
	case id == pqformat.Gzip:
		r, err := gzip.NewReader(bytes.NewReader(src))
		if err != nil {
			return nil, err
		}
		return c.readAll(dst, r)
	case id == pqformat.Brotli:
		return c.readAll(dst, brotli.NewReader(bytes.NewReader(src)))
	}
	return c.Codec.Decode(dst, src) // Snappy and LZ4 expand their input at most 255 times
}

// readAll fills dst, and extends it if r has more.
func (c pageCodec) readAll(dst []byte, r io.Reader) ([]byte, error) {
	for n := 0; ; {
		into, extra := dst[n:], [1]byte{}
		if len(into) == 0 {
			into = extra[:]
		}
		read, err := r.Read(into)
		if n == len(dst) && read > 0 {
			if n >= c.limit {
				return nil, errPageSize
			}
			dst = append(append(dst, extra[0]), make([]byte, min(n, c.limit-n-1))...)
		}
		if n += read; errors.Is(err, io.EOF) {
			return dst[:n], nil
		} else if err != nil {
			return nil, err
		}
	}
}

// pageCodecs returns the codecs that all files share.
var pageCodecs = sync.OnceValue(func() (codecs []pageCodec) {
	for _, id := range []pqformat.CompressionCodec{pqformat.Snappy, pqformat.Gzip, pqformat.Brotli, pqformat.Zstd, pqformat.Lz4, pqformat.Lz4Raw} {
		codecs = append(codecs, newPageCodec(pq.LookupCompressionCodec(id), maxPageBytes))
	}
	return codecs
})

// codecs returns the option that selects the codecs for reading a table.
func (t *Table) codecs() pq.FileOption {
	var codecs []compress.Codec
	for _, c := range pageCodecs() {
		codecs = append(codecs, reservingCodec{c, t})
	}
	return pq.FileCompressionCodecs(codecs...)
}
