package file

import (
	"bytes"
	"fmt"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// Compression is the compression of line-based files. Readers detect it from the first bytes.
type Compression string

// The compression formats.
const (
	Plain Compression = ""
	Gzip  Compression = "gzip"
	Zstd  Compression = "zstd"
)

func (c Compression) suffix() string {
	return map[Compression]string{Gzip: ".gz", Zstd: ".zst"}[c]
}

// pack returns the compressed content of a file.
func (c Compression) pack(text []byte) ([]byte, error) {
	switch c {
	case Plain:
		return text, nil
	case Gzip:
		var out bytes.Buffer
		z := gzip.NewWriter(&out)
		if _, err := z.Write(text); err != nil {
			return nil, err
		}
		err := z.Close()
		return out.Bytes(), err
	case Zstd:
		z, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
		if err != nil {
			return nil, err
		}
		defer z.Close()
		return z.EncodeAll(text, nil), nil
	}
	return nil, fmt.Errorf("unknown compression %q", c)
}
