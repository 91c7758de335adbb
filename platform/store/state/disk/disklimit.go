package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/store/lsm"
)

// The thresholds leave room for what is written between two measurements.
const (
	diskCheckInterval = 500 * time.Millisecond
	spilledPercent    = 20 // see Store.maxSpilled
	softLimitPercent  = 90 // of the files that are not about to be deleted; the largest backend fails
	hardLimitPercent  = 97 // of all files; every backend that grows fails
)

// ErrDiskLimit is the failure of a backend that was stopped to keep a directory within its Limit.
var ErrDiskLimit = errors.New("the worker's disk limit is reached")

// Limit is a size limit that the file system does not enforce, such as that of a Kubernetes emptyDir. Exceeding it would
// evict the pod with all of its pipelines, so the store measures the directory periodically, and first fails the largest
// backend.
type Limit struct {
	Dir   string // contains the store's directory, and other files that count toward the limit
	Bytes int64  // 0 means no limit
	// CacheDir is a subdirectory that is not measured. FitCache adapts it to the room that all other files leave below the
	// thresholds, and returns its size. Both can be empty.
	CacheDir string
	FitCache func(room int64) int64
}

// diskLimiter fails backends before a directory exceeds its limit.
type diskLimiter struct {
	Limit
	stateDir string
	stop     chan struct{}
	running  sync.WaitGroup

	mu       sync.Mutex
	backends map[string]*limitedBackend // by the name of their directory
}

type limitedBackend struct {
	files *lsm.Dir
	bytes int64 // at the last check
}

func startDiskLimiter(limit Limit, stateDir string) *diskLimiter {
	l := &diskLimiter{Limit: limit, stateDir: stateDir, stop: make(chan struct{}), backends: map[string]*limitedBackend{}}
	if limit.Bytes > 0 {
		l.running.Go(l.run)
	}
	return l
}

func (l *diskLimiter) run() {
	ticker := time.NewTicker(diskCheckInterval)
	defer ticker.Stop()
	for {
		select {
		case <-l.stop:
			return
		case <-ticker.C:
			l.enforce(l.measure())
		}
	}
}

func (l *diskLimiter) close() {
	close(l.stop)
	l.running.Wait()
}

func (l *diskLimiter) add(dir string, files *lsm.Dir) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.backends[filepath.Base(dir)] = &limitedBackend{files: files}
}

func (l *diskLimiter) remove(dir string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.backends, filepath.Base(dir))
}

// measure returns the sizes of the backends' directories by name, and the size of all other files.
func (l *diskLimiter) measure() (sizes map[string]int64, other int64) {
	const separator = string(filepath.Separator)
	sizes = map[string]int64{}
	// The final separator makes the walk follow a directory that is a symbolic link.
	_ = filepath.WalkDir(l.Dir+separator, func(path string, entry fs.DirEntry, err error) error {
		if path == l.CacheDir {
			return fs.SkipDir
		}
		if err != nil || entry.IsDir() {
			return nil //nolint:nilerr // files are deleted concurrently
		}
		info, err := entry.Info()
		if err != nil {
			return nil //nolint:nilerr // the file was deleted concurrently
		}
		if rest, inState := strings.CutPrefix(path, l.stateDir+separator); inState {
			name, _, _ := strings.Cut(rest, separator)
			sizes[name] += info.Size()
		} else {
			other += info.Size()
		}
		return nil
	})
	if l.FitCache != nil {
		room := l.Bytes/100*softLimitPercent - other
		for _, size := range sizes {
			room -= size
		}
		other += l.FitCache(room)
	}
	return sizes, other
}

// enforce fails the backends that the thresholds select.
func (l *diskLimiter) enforce(sizes map[string]int64, other int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	total, retained := other, other
	for _, size := range sizes {
		total += size
	}
	var largest *limitedBackend
	for name, b := range l.backends {
		grew := sizes[name] > b.bytes
		if b.bytes = sizes[name]; grew && total > l.Bytes/100*hardLimitPercent {
			l.fail(b, total)
		}
		if b.files.Err() != nil {
			continue
		}
		if retained += b.bytes; largest == nil || b.bytes > largest.bytes {
			largest = b
		}
	}
	if largest != nil && retained > l.Bytes/100*softLimitPercent {
		l.fail(largest, total)
	}
}

func (l *diskLimiter) fail(b *limitedBackend, total int64) {
	b.files.Fail(fmt.Errorf("%w: the data directory uses %s of %s, and the state of this operator uses %s; raise --disk-limit (workers.cache in the Helm chart), or "+
		"distribute the state over more workers", ErrDiskLimit, memory.FormatBytes(total), memory.FormatBytes(l.Bytes), memory.FormatBytes(b.bytes)))
}
