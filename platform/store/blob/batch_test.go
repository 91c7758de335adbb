package blob

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

// countedFile counts the reads that use the page cache.
type countedFile struct {
	*randomFile
	reads int
}

func (f *countedFile) Fill(ctx context.Context, b []byte, offset int64, wait bool) error {
	f.reads++
	return f.randomFile.Fill(ctx, b, offset, wait)
}

func writeRandomFile(t *testing.T, content []byte, synced bool) *countedFile {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err == nil {
		_, err = f.Write(content)
	}
	if err == nil && synced {
		err = f.Sync()
	}
	if err != nil {
		t.Fatal(err)
	}
	return &countedFile{randomFile: RandomFile(f).(*randomFile)}
}

func TestDirectReadsEqualPlainReads(t *testing.T) {
	r, content := rand.New(rand.NewPCG(testseed.Next(t), 0)), make([]byte, 1<<20+77)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	files := []*countedFile{writeRandomFile(t, content, true), writeRandomFile(t, content, false)}
	type read struct {
		file   *countedFile
		offset int
		into   []byte
	}
	batch := Batch{Direct: true}
	for range 40 {
		reads := make([]read, 1+r.IntN(2*maxBatchReads))
		for i := range reads {
			size := 1 + r.IntN(1<<r.IntN(18))
			// Some reads repeat an offset with another size, or cross the end of the file.
			offset := []int{r.IntN(len(content)), 4096 * r.IntN(4), len(content) - size + r.IntN(2)}[r.IntN(3)]
			reads[i] = read{files[r.IntN(2)], offset, make([]byte, size)}
			_ = batch.Fill(t.Context(), reads[i].file, reads[i].into, int64(offset))
			if r.IntN(100) == 0 && batch.Pending() {
				batch.Run()
			}
		}
		if batch.Pending() {
			batch.Run()
		}
		for _, x := range reads {
			clear(x.into)
			err := batch.Fill(t.Context(), x.file, x.into, int64(x.offset))
			if errors.Is(err, ErrPrefetching) {
				err = x.file.Fill(t.Context(), x.into, int64(x.offset), true)
			}
			end := x.offset + len(x.into)
			if (err != nil) != (end > len(content)) || err == nil && !bytes.Equal(x.into, content[x.offset:end]) {
				t.Fatalf("%d bytes at %d are wrong: %v", len(x.into), x.offset, err)
			}
		}
		batch.Reset()
	}
	if err := errors.Join(files[0].Close(), files[1].Close()); err != nil || len(idleReads) != maxDirectBatches {
		t.Errorf("%d of %d queues are idle: %v", len(idleReads), maxDirectBatches, err)
	}
}

func TestADirectReadOutlivesItsReader(t *testing.T) {
	f, batch, got := writeRandomFile(t, []byte("0123456789"), true), Batch{Direct: true}, make([]byte, 4)
	defer batch.Reset()
	first := batch.Fill(t.Context(), f, got, 3)
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if batch.Pending() {
		batch.Run()
	}
	if batch.Unsupported {
		t.Skip("this system does not support direct reads")
	}
	if err := batch.Fill(t.Context(), f, got, 3); !errors.Is(first, ErrPrefetching) || err != nil || string(got) != "3456" || f.reads > 0 {
		t.Errorf("got %q with %d reads of the page cache, and the errors %v and %v", got, f.reads, first, err)
	}
}

func TestADiskWithLargeSectorsGetsReadsOfWholePages(t *testing.T) {
	defer func(original int) { sectorBytes = original }(sectorBytes)
	sectorBytes = 1 // no disk accepts that
	f, batch, got := writeRandomFile(t, bytes.Repeat([]byte("0123456789"), 1000), true), Batch{Direct: true}, make([]byte, 4)
	defer f.Close()
	for range 2 {
		err := batch.Fill(t.Context(), f, got, 3)
		if batch.Pending() {
			batch.Run()
			err = batch.Fill(t.Context(), f, got, 3)
		}
		if batch.Reset(); err != nil || string(got) != "3456" {
			t.Fatalf("got %q: %v", got, err)
		}
		clear(got)
	}
	if f.reads > 1 && supportsDirectReads(t, f) {
		t.Errorf("%d reads used the page cache, want at most the first", f.reads)
	}
}

func supportsDirectReads(t *testing.T, f *countedFile) bool {
	batch := Batch{Direct: true, wholePages: true}
	defer batch.Reset()
	if _ = batch.Fill(t.Context(), f, make([]byte, 1), 0); batch.Pending() {
		batch.Run()
	}
	return !batch.Unsupported
}
