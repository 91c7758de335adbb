package file

import (
	"bytes"
	"errors"
	"io"
	"math"
	"os"

	"github.com/klauspost/compress/gzip"

	"github.com/weirstream/weir/platform/base/memory"
)

func compressionOf(f io.ReaderAt) Compression {
	head := make([]byte, len(zstdMagic))
	_, _ = f.ReadAt(head, 0) // the file can be shorter
	switch {
	case bytes.HasPrefix(head, gzipMagic):
		return Gzip
	case bytes.Equal(head, zstdMagic):
		return Zstd
	}
	return Plain
}

// decompress returns the text of a file. Closing it does not close the file.
func decompress(c Compression, in io.Reader, account *memory.Account) (io.ReadCloser, error) {
	switch c {
	case Gzip:
		return gzip.NewReader(in)
	case Zstd:
		z, err := newZstdReader(in, account)
		return zstdText{z}, err
	default:
		return io.NopCloser(in), nil
	}
}

type zstdText struct{ *zstdReader }

// Close implements io.Closer.
func (z zstdText) Close() error {
	z.zstdReader.Close()
	return nil
}

// fileText provides random access to the decompressed contents of a file. To read backward, it decompresses the file again.
type fileText struct {
	file        *os.File
	compression Compression
	memory      *memory.Account
	in          io.ReadCloser // nil before the first read
	offset      int64         // of in
}

func (s *Source) textOf(f *os.File) *fileText {
	return &fileText{file: f, compression: compressionOf(f), memory: s.cfg.Memory}
}

// ReadAt implements io.ReaderAt.
func (t *fileText) ReadAt(p []byte, offset int64) (int, error) {
	if t.compression == Plain {
		return t.file.ReadAt(p, offset)
	}
	if t.in == nil || offset < t.offset {
		if err := t.rewind(); err != nil {
			return 0, err
		}
	}
	skipped, err := io.CopyN(io.Discard, t.in, offset-t.offset)
	if t.offset += skipped; err != nil {
		return 0, err
	}
	n, err := io.ReadFull(t.in, p)
	if t.offset += int64(n); errors.Is(err, io.ErrUnexpectedEOF) {
		err = io.EOF
	}
	return n, err
}

func (t *fileText) rewind() error {
	t.close()
	in, err := decompress(t.compression, io.NewSectionReader(t.file, 0, math.MaxInt64), t.memory)
	if err == nil {
		t.in, t.offset = in, 0
	}
	return err
}

func (t *fileText) close() {
	if t.in != nil {
		_ = t.in.Close() // nothing was written
	}
	t.in = nil
}
