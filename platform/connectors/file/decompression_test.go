package file

import (
	"bytes"
	"os"
	"testing"
)

func FuzzCompressedTextIsReadAtAnyOffset(f *testing.F) {
	f.Add([]byte("one\ntwo\n"), []byte{4, 0, 7, 9})
	f.Fuzz(func(t *testing.T, plain, offsets []byte) {
		for _, c := range []Compression{Gzip, Zstd} {
			packed, err := c.pack(append(bytes.Clone(plain), '\n'))
			if err != nil {
				t.Fatal(err)
			}
			file, err := os.Open(write(t, t.TempDir()+"/a", string(packed)))
			if err != nil {
				t.Fatal(err)
			}
			defer file.Close()
			text, model := new(Source).textOf(file), bytes.NewReader(append(bytes.Clone(plain), '\n'))
			defer text.close()
			for _, offset := range offsets {
				got, want := make([]byte, 3), make([]byte, 3)
				n, _ := text.ReadAt(got, int64(offset))
				if m, _ := model.ReadAt(want, int64(offset)); !bytes.Equal(got[:n], want[:m]) {
					t.Errorf("%s at %d: got %q, want %q", c, offset, got[:n], want[:m])
				}
			}
		}
	})
}
