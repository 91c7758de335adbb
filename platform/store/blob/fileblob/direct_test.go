package fileblob

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"testing/iotest"
)

func TestDirectWritesStoreTheSameBytes(t *testing.T) {
	dir, data := t.TempDir(), make([]byte, 3*directBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	for _, size := range []int{0, 1, 4096, directBytes - 1, directBytes, directBytes + 1, 2*directBytes + 512, len(data)} {
		name := filepath.Join(dir, fmt.Sprint(size))
		n, err := writeFile(name, iotest.DataErrReader(bytes.NewReader(data[:size])), true)
		if got, _ := os.ReadFile(name); err != nil || n != int64(size) || !bytes.Equal(got, data[:size]) {
			t.Errorf("%d bytes: reported %d and stored %d: %v", size, n, len(got), err)
		}
		truncated := io.MultiReader(bytes.NewReader(data[:size]), iotest.ErrReader(io.ErrUnexpectedEOF))
		if _, err := writeFile(name+"-truncated", truncated, true); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("input that fails after %d bytes: got %v", size, err)
		}
	}
}

func TestAnUnalignedBlockUsesThePageCache(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "object"))
	if err != nil {
		t.Fatal(err)
	}
	data := bytes.Repeat([]byte("abc"), directBytes)[:directBytes+1]
	err = errors.Join(writeBlock(f, data[:1]), writeBlock(f, data[1:]), f.Close())
	if got, _ := os.ReadFile(f.Name()); err != nil || !bytes.Equal(got, data) {
		t.Errorf("stored %d of %d bytes: %v", len(got), len(data), err)
	}
}
