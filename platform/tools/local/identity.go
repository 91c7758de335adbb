package local

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
)

// maxRecordedRuns limits the concurrent runs of one script whose identities are recorded.
const maxRecordedRuns = 64

// runIdentity is the pipeline UID under which a run creates external resources, such as replication slots. It is
// random, so that concurrent runs cannot drop each other's resources.
//
// A run that is killed leaves its resources behind. The UID is therefore recorded in a locked file until they are
// released. The next run of the script finds the file unlocked, takes over the UID, and replaces the resources.
type runIdentity struct {
	script string
	leaked atomic.Bool // a resource could not be released

	once  sync.Once
	value string
	file  *os.File // nil if the UID is not recorded
}

// uid returns the UID, which is allocated at the first call.
func (r *runIdentity) uid() string {
	r.once.Do(func() {
		r.value = localUID + "-" + rand.Text()
		if r.file = lockRunFile(r.script); r.file == nil {
			return
		}
		if earlier, err := io.ReadAll(r.file); err == nil && len(earlier) > 0 {
			r.value = string(earlier)
		} else {
			_, _ = r.file.WriteString(r.value) // the run works without the record
		}
	})
	return r.value
}

// release must be called after all sources have been closed.
func (r *runIdentity) release() {
	if r.file == nil {
		return
	}
	if !r.leaked.Load() {
		_ = r.file.Truncate(0) // otherwise the next run reuses the UID, which is harmless
	}
	_ = r.file.Close()
}

// lockRunFile locks a file of a script that no other run has locked, preferably that of a killed run. It returns nil
// if that is impossible.
func lockRunFile(script string) *os.File {
	caches, err := os.UserCacheDir()
	if err != nil {
		return nil
	}
	dir := filepath.Join(caches, "weir", "runs")
	if script, err = filepath.Abs(script); err != nil || os.MkdirAll(dir, 0o700) != nil {
		return nil
	}
	host, _ := os.Hostname() // hosts can share a directory without sharing its locks
	digest := sha256.Sum256([]byte(host + "\n" + script))
	for _, abandoned := range []bool{true, false} {
		for n := range maxRecordedRuns {
			name := filepath.Join(dir, fmt.Sprintf("%x-%d", digest[:8], n))
			if info, err := os.Stat(name); abandoned && (err != nil || info.Size() == 0) {
				continue
			}
			f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
			if err != nil {
				return nil
			}
			if syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil {
				return f
			}
			_ = f.Close()
		}
	}
	return nil
}
