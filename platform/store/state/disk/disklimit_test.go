package disk

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/store/lsm"
	"github.com/weirstream/weir/platform/store/state"
)

func TestTheDiskLimitFailsAsFewBackendsAsPossible(t *testing.T) {
	dir := t.TempDir()
	l := startDiskLimiter(Limit{Dir: dir}, filepath.Join(dir, "state"))
	l.Bytes = 1000
	files := map[string]*lsm.Dir{"a": {}, "b": {}, "c": {}}
	for name, f := range files {
		l.add(name, f)
	}
	for _, step := range []struct {
		why, file string
		size      int
		failed    string
	}{
		{"there is room", "blobs/1", 200, ""},
		{"there is room", "state/a/lsm/1", 500, ""},
		{"there is room", "state/b/1", 100, ""},
		{"90% are used", "state/c/1", 100, ""},
		{"the largest backend fails, although another one grew", "state/b/2", 10, "a"},
		{"the files of a are about to be deleted", "state/b/3", 60, "a"},
		{"they still exist above 97%", "state/c/2", 10, "ac"},
	} {
		path := filepath.Join(dir, step.file)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, make([]byte, step.size), 0o600)); err != nil {
			t.Fatal(err)
		}
		l.enforce(l.measure())
		for name, f := range files {
			if errors.Is(f.Err(), ErrDiskLimit) != strings.Contains(step.failed, name) {
				t.Fatalf("%s: backend %s has the error %v", step.why, name, f.Err())
			}
		}
	}
}

func TestStateThatOutgrowsTheDiskLimitFailsOnlyItsTask(t *testing.T) {
	dir := t.TempDir()
	s, err := OpenStore(StoreOptions{Dir: filepath.Join(dir, "state"), MemoryBytes: MinMemoryBytes, Limit: Limit{Dir: dir, Bytes: 20 << 20}})
	if err != nil {
		t.Fatal(err)
	}
	options := state.Options{Descriptors: []state.Descriptor{{Name: "v", Form: state.Single}}}
	small := open(t, s, options)
	s.limiter.enforce(s.limiter.measure()) // its initial files are not growth
	large := open(t, s, options)
	if err := fillUntilFailure(t, large, 10); !errors.Is(err, ErrDiskLimit) || !strings.Contains(err.Error(), "--disk-limit") {
		t.Errorf("the large task ends with: %v", err)
	}
	if err := errors.Join(small.files.Err(), large.Close(), small.Close(), s.Close()); err != nil {
		t.Error(err)
	}
}

func TestTheCacheIsOfferedWhatOtherFilesLeave(t *testing.T) {
	dir, offered := t.TempDir(), int64(0)
	l := startDiskLimiter(Limit{Dir: dir, CacheDir: filepath.Join(dir, "cache"), FitCache: func(room int64) int64 { offered = room; return 7 }}, filepath.Join(dir, "state"))
	l.Bytes = 1000
	for file, size := range map[string]int{"cache/1": 800, "state/a/1": 300, "spill/1": 100} {
		path := filepath.Join(dir, file)
		check(errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, make([]byte, size), 0o600)))
	}
	if _, other := l.measure(); offered != 500 || other != 107 {
		t.Errorf("the cache was offered %d bytes, want 500; other files take %d, want 107", offered, other)
	}
}
