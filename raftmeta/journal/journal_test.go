package journal

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

var sample = [][]byte{[]byte("first"), {}, bytes.Repeat([]byte{7}, pageBytes), []byte("last")}

// written returns the file of the sample, and the end of each record.
func written(t testing.TB) (file []byte, ends []int) {
	w := NewWriter(filepath.Join(t.TempDir(), "journal"))
	defer w.Close()
	if err := errors.Join(w.Append([]byte("removed")), w.Remove()); err != nil {
		t.Fatal(err)
	}
	for _, record := range sample {
		if err := w.Append(record); err != nil {
			t.Fatal(err)
		}
		ends = append(ends, int(w.Size()))
	}
	file, err := os.ReadFile(w.path)
	if err != nil {
		t.Fatal(err)
	}
	return file, ends
}

func TestAnInterruptedAppendKeepsTheEarlierRecords(t *testing.T) {
	file, ends := written(t)
	for size := range len(file) + 1 {
		complete, _ := slices.BinarySearch(ends, size+1)
		if got, err := parse(file[:size]); err != nil || !slices.EqualFunc(got, sample[:complete], bytes.Equal) {
			t.Fatalf("%d bytes: %d records and %v, want %d", size, len(got), err, complete)
		}
	}
}

func TestDamageBeforeTheLastRecordIsReported(t *testing.T) {
	file, ends := written(t)
	for at := range ends[3] {
		file[at] ^= 1
		if got, err := parse(file); errors.Is(err, ErrDamaged) != (at < ends[2]) || len(got) > 3 {
			t.Fatalf("byte %d: %d records and %v", at, len(got), err)
		}
		file[at] ^= 1
	}
}

func FuzzParse(f *testing.F) {
	file, _ := written(f)
	f.Add(file)
	f.Fuzz(func(t *testing.T, b []byte) {
		if records, _ := parse(b); len(slices.Concat(records...))+headerBytes*len(records) > len(b) {
			t.Error("the records are larger than the file")
		}
	})
}
