package cli

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"

	formats "github.com/weirstream/weir/platform/record/format/all"
)

// open reads a file or, for -, standard input. Compressed input is known by
// its first bytes, whatever the name. The rows of tables, such as a container of
// Avro, come as lines of JSON.
func (a *app) open(path string) (io.ReadCloser, error) { return a.openCounted(path, nil) }

// openCounted also counts the bytes of the file as they are read, before they
// are decompressed.
func (a *app) openCounted(path string, read *atomic.Uint64) (io.ReadCloser, error) {
	var closers []io.Closer
	in := a.env.Stdin
	if path != "-" {
		f, err := openFile(path)
		if err != nil {
			return nil, err
		}
		closers = append(closers, f)
		in = f
		lines, err := formats.Lines(f)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("%s: %w", path, err), f.Close())
		}
		if lines != nil { // whatever reads it goes by the name
			in, path = lines, path+".jsonl"
		}
	}
	if read != nil {
		in = &counted{in, read}
	}
	b := bufio.NewReaderSize(in, inputBuffer)
	if magic, err := b.Peek(4); err == nil && bytes.Equal(magic, []byte{0x28, 0xb5, 0x2f, 0xfd}) {
		z, err := zstd.NewReader(b)
		if err != nil {
			return nil, err
		}
		unpacked := z.IOReadCloser()
		return &input{unpacked, path, append(closers, unpacked)}, nil
	}
	if magic, err := b.Peek(2); err == nil && bytes.Equal(magic, []byte{0x1f, 0x8b}) {
		z, err := gzip.NewReader(b)
		if err != nil {
			for _, c := range closers {
				err = errors.Join(err, c.Close())
			}
			return nil, err
		}
		closers = append(closers, z)
		return &input{z, path, closers}, nil
	}
	return &input{b, path, closers}, nil
}

// checkFile returns an error if a path does not exist or is a directory.
func checkFile(path string) error {
	info, err := os.Stat(path)
	if err == nil && info.IsDir() {
		return directoryError(path)
	}
	return err
}

// openFile is os.Open for a path that must not be a directory.
func openFile(path string) (*os.File, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return nil, directoryError(path)
	}
	return os.Open(path)
}

func directoryError(path string) error {
	return fail(ExitFailure, fmt.Errorf("%s is a directory", path), "specify a file")
}

// inputBuffer is how much is read at once.
const inputBuffer = 256 << 10

type counted struct {
	io.Reader
	read *atomic.Uint64
}

func (c *counted) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	c.read.Add(uint64(n))
	return n, err
}

// input is a reader with everything that has to be closed after it.
type input struct {
	io.Reader
	name    string
	closers []io.Closer
}

// Name gives the file's path, by which a reader may tell its format.
func (i *input) Name() string { return i.name }

func (i *input) Close() error {
	var err error
	for _, c := range slices.Backward(i.closers) {
		err = errors.Join(err, c.Close())
	}
	return err
}

func sortedKeys[V any](m map[string]V) []string {
	return slices.Sorted(maps.Keys(m))
}
