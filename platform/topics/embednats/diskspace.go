package embednats

import (
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/diskspace"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// The disk space that streams leave free unless a storage limit is configured. The catalog and checkpoints are written
// to the same disk, and no pipeline can make progress without them.
const (
	reservePart  = 10 // a tenth of the disk,
	reserveBytes = 20 << 30
)

// room returns the storage limit of the streams: their current size plus the free space, minus the reserve. It returns 0 if
// that is unknown, which leaves the limit to JetStream.
func room(storeDir string) int64 {
	total, free := diskspace.Of(storeDir)
	if total == 0 {
		return 0
	}
	return storageLimit(total, taken(storeDir)+free)
}

// storageLimit returns how much of the available space streams can use. The reserve is at most half of that space, so
// that a server also works on a large disk that other files have almost filled.
func storageLimit(total, available int64) int64 {
	return max(available-min(total/reservePart, reserveBytes, available/2), 1)
}

// taken returns the total size of all message blocks.
func taken(storeDir string) (bytes int64) {
	// A directory that changes concurrently or does not exist yet only makes the result less exact.
	_ = filepath.WalkDir(filepath.Join(storeDir, server.JetStreamStoreDir), func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil //nolint:nilerr // see above
		}
		if _, block := blockfile.Number(d.Name()); block {
			if info, err := d.Info(); err == nil {
				bytes += info.Size()
			}
		}
		return nil
	})
	return bytes
}

// Space returns the storage that streams use, and its limit.
func (s *Server) Space() (used, limit int64) { return s.recovery.space() }

func (r *recovery) space() (used, limit int64) {
	info, err := r.guard.launcher.get().Jsz(nil)
	if err != nil || info.Disabled {
		return 0, 0
	}
	return int64(info.Store), info.Config.MaxStore
}

// full returns a message if the streams have reached their storage limit, and otherwise an empty string.
func (r *recovery) full() string {
	used, limit := r.space()
	if limit == 0 || used < limit {
		return ""
	}
	return fmt.Sprintf("topics have reached their storage limit of %d MiB on this disk and are rejecting messages", used>>20)
}

// roomier reports whether more space has become available for full streams.
func (r *recovery) roomier() bool {
	if r.guard.options.MaxStoreBytes > 0 || r.full() == "" {
		return false
	}
	used, limit := r.space()
	return room(r.guard.dir) > max(used, limit)+probeBytes
}
