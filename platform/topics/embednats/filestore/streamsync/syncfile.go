package streamsync

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// ErrSyncFailed marks a failed fsync. The kernel then regards the pages as written, so a second fsync would succeed
// without writing them. The server therefore confirms nothing after it.
var ErrSyncFailed = errors.New("the disk did not store messages that the embedded NATS server had accepted")

// File syncs a file or a directory, if it still exists.
func File(path string) error {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Sync(); err != nil && !errors.Is(err, syscall.EINVAL) { // EINVAL: the file system cannot sync directories
		// The next process has to read what is on the disk, instead of cached pages that will never reach it.
		return errors.Join(fmt.Errorf("%w: %w", ErrSyncFailed, err), DropCache(f))
	}
	return nil
}
