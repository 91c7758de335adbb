package embednats

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/backoff"
)

// CheckpointStreamPrefix starts the stream name of a checkpoint log.
const CheckpointStreamPrefix = "WEIR+checkpoints-"

const (
	// The intervals between searches, before and after a checkpoint log has been found.
	firstLogSearch = time.Second
	laterLogSearch = 10 * time.Second
)

// keepLogsWriteThrough makes the file system sync each write to the replica of a checkpoint log, until ctx ends.
//
// JetStream deletes an emptied block without syncing the next one, which then has the only record of the stream's last
// sequence. After a power cut, the replica is behind its own Raft snapshot and waits for a leader. If that happens to
// two replicas, the stream may never have a leader again. See ADR 184.
func keepLogsWriteThrough(ctx context.Context, storeDir string, log *slog.Logger) {
	for warned := false; ; {
		found, err := markLogsWriteThrough(storeDir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !warned {
			warned = true
			log.Warn("cannot enable synchronous writes for the checkpoint log; a power cut of all servers can leave it without a leader", "error", err)
		}
		delay := firstLogSearch
		if found {
			delay = laterLogSearch
		}
		if !backoff.Sleep(ctx, delay) {
			return
		}
	}
}

// markLogsWriteThrough marks each directory before it lists the entries, because new entries inherit the attribute.
func markLogsWriteThrough(storeDir string) (found bool, err error) {
	dir := filepath.Join(storeDir, server.JetStreamStoreDir, server.DEFAULT_GLOBAL_ACCOUNT, "streams")
	streams, err := os.ReadDir(dir)
	for _, stream := range streams {
		if !strings.HasPrefix(stream.Name(), CheckpointStreamPrefix) {
			continue
		}
		found = true
		err = errors.Join(err, filepath.WalkDir(filepath.Join(dir, stream.Name()), func(path string, _ fs.DirEntry, err error) error {
			if err == nil {
				err = setWriteThrough(path)
			}
			if errors.Is(err, fs.ErrNotExist) { // JetStream has just deleted it
				return nil
			}
			return err
		}))
	}
	return found, err
}
