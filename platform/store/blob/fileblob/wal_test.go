package fileblob

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/blobtest"
	"github.com/weirstream/weir/platform/store/blob/wal"
)

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// loggingStore treats every object as short-lived.
type loggingStore struct{ *Store }

func (s loggingStore) Put(ctx context.Context, name string, r io.Reader) (blob.Info, error) {
	return s.Store.Put(blob.ShortLived(ctx), name, r)
}

func openLogging(t *testing.T, dir string) loggingStore {
	s := open(t, dir)
	_, err := s.AcquireWAL()
	succeed(t, err)
	return loggingStore{s}
}

func logFiles(t *testing.T, s loggingStore) []string {
	files, err := filepath.Glob(filepath.Join(s.root, walDir, "*"))
	succeed(t, err)
	return files
}

func checkObjects(t *testing.T, s blob.Store, prefix string, want map[string]string) {
	t.Helper()
	var listed []string
	for info, err := range s.List(t.Context(), prefix) {
		succeed(t, err)
		data, err := blob.ReadRange(t.Context(), s, info.Name, 0, -1)
		succeed(t, err)
		if listed = append(listed, info.Name); string(data) != want[info.Name] || info.SizeBytes != int64(len(data)) {
			t.Fatalf("%+v has %d bytes, want %d", info, len(data), len(want[info.Name]))
		}
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(want)), func(name string) bool { return !strings.HasPrefix(name, prefix) })
	if !slices.Equal(listed, names) {
		t.Fatalf("listed %v, want %v", listed, names)
	}
}

func TestShortLivedObjectsFollowTheStoreContract(t *testing.T) {
	blobtest.RunFlat(t, func(t *testing.T) blob.Store { return openLogging(t, t.TempDir()) })
}

func TestTheWriterAndAReaderOfTheLogMatchAMap(t *testing.T) {
	r, want := rand.New(rand.NewPCG(testseed.Next(t), 0)), map[string]string{}
	writer := openLogging(t, t.TempDir())
	reader := open(t, writer.root)
	if _, err := reader.AcquireWAL(); err == nil {
		t.Fatal("the log has two writers")
	}
	for step := range 600 {
		name := fmt.Sprintf("%s/%d", []string{"a", "a-b", "b/c"}[r.IntN(3)], r.IntN(6))
		switch choice := r.IntN(40); {
		case choice < 18:
			data := strings.Repeat(string(rune('a'+step%26)), []int{0, 1, 100, 5000, wal.MaxObjectBytes + r.IntN(3)}[r.IntN(5)])
			_, err := writer.Put(t.Context(), name, strings.NewReader(data))
			if _, exists := want[name]; !exists {
				succeed(t, err)
				want[name] = data
			} else if !errors.Is(err, blob.ErrExists) {
				t.Fatalf("step %d: a second put returned %v", step, err)
			}
		case choice < 30:
			succeed(t, writer.Delete(t.Context(), name))
			delete(want, name)
		case choice < 39:
			succeed(t, writer.wal.Maintain())
		default: // the copy is what a killed process leaves
			dir := t.TempDir()
			succeed(t, errors.Join(os.CopyFS(dir, os.DirFS(writer.root)), writer.Close(), reader.Close()))
			writer, reader = openLogging(t, dir), open(t, dir)
		}
		checkObjects(t, []blob.Store{writer, reader}[r.IntN(2)], name[:r.IntN(len(name)+1)], want)
	}
	succeed(t, writer.Close())
	if files := logFiles(t, writer); len(files) > 0 {
		t.Errorf("Close left %v", files)
	}
	checkObjects(t, reader, "", want)
}

func TestObjectsStayVisibleWhileTheyAreMoved(t *testing.T) {
	writer, want := openLogging(t, t.TempDir()), map[string]string{}
	reader := open(t, writer.root)
	for i := range 60 {
		name := fmt.Sprint("kept/", i)
		want[name] = name
		succeed(t, errors.Join(blob.PutContent(t.Context(), writer, name, []byte(name)), blob.PutContent(t.Context(), writer, fmt.Sprint("deleted/", i), nil)))
	}
	var maintenance sync.WaitGroup
	defer maintenance.Wait()
	maintenance.Go(func() {
		for writer.wal.Len() > 0 {
			if err := writer.wal.Maintain(); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for i := range 60 {
		succeed(t, writer.Delete(t.Context(), fmt.Sprint("deleted/", i)))
	}
	for writer.wal.Len() > 0 && !t.Failed() {
		checkObjects(t, writer, "", want)
		checkObjects(t, reader, "", want)
	}
	checkObjects(t, reader, "", want)
}

func TestADamagedRecordCostsOneObject(t *testing.T) {
	writer := openLogging(t, t.TempDir())
	for _, name := range []string{"a", "b", "c"} {
		succeed(t, blob.PutContent(t.Context(), writer, name, []byte(name)))
	}
	path := logFiles(t, writer)[0]
	intact, err := os.ReadFile(path)
	succeed(t, err)
	for i := range intact {
		damaged, want := bytes.Clone(intact), map[string]string{"a": "a", "b": "b", "c": "c"}
		damaged[i] ^= 4
		succeed(t, os.WriteFile(path, damaged, 0o644))
		delete(want, string(rune('a'+3*i/len(intact))))
		reader := open(t, writer.root)
		checkObjects(t, reader, "", want)
		succeed(t, reader.Close())
	}
}

func TestObjectsAreNotAcknowledgedInADeletedLog(t *testing.T) {
	writer := openLogging(t, t.TempDir())
	succeed(t, blob.PutContent(t.Context(), writer, "lost", nil))
	succeed(t, os.RemoveAll(filepath.Join(writer.root, walDir)))
	succeed(t, blob.PutContent(t.Context(), writer, "a", []byte("a")))
	checkObjects(t, open(t, writer.root), "", map[string]string{"a": "a"})
	succeed(t, writer.Close())
}

func TestAFailedMoveKeepsTheObjectInTheLog(t *testing.T) {
	writer := openLogging(t, t.TempDir())
	succeed(t, blob.PutContent(t.Context(), writer, "a", []byte("a")))
	writer.write = func(string, io.Reader, bool) (int64, error) { return 0, blob.ErrFull }
	if err := writer.Close(); !errors.Is(err, blob.ErrFull) {
		t.Errorf("Close returned %v", err)
	}
	checkObjects(t, openLogging(t, writer.root), "", map[string]string{"a": "a"})
}

func TestTheWriterFindsRecordsThatWereRestoredAfterAnEarlierRead(t *testing.T) {
	crashed := openLogging(t, t.TempDir())
	want := map[string]string{"p/a": "first", "p/b": "second"}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		succeed(t, blob.PutContent(t.Context(), crashed, name, []byte(want[name])))
	}
	original, restarted := logFiles(t, crashed)[0], open(t, t.TempDir())
	data, err := os.ReadFile(original)
	succeed(t, err)
	path := filepath.Join(restarted.root, walDir, filepath.Base(original))
	succeed(t, os.Mkdir(filepath.Dir(path), 0o700))
	succeed(t, os.WriteFile(path, bytes.Replace(data, []byte("first"), make([]byte, 5), 1), 0o600))
	checkObjects(t, restarted, "p/", map[string]string{"p/b": "second"})

	succeed(t, os.WriteFile(path, data, 0o600))
	_, err = restarted.AcquireWAL()
	succeed(t, err)
	checkObjects(t, restarted, "p/", want)
}
