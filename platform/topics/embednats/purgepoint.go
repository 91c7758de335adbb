package embednats

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/topics/embednats/filestore"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// PurgePoint returns the highest sequence, up to wanted, before which a stream can be purged safely. It is 0 if none exists.
//
// Unless NATS syncs every write, a purge within a block replaces that block with an unsynced copy, and a purge of all
// messages does the same to the stream's last sequence. A purge up to the start of a block only deletes files.
func (s *Server) PurgePoint(stream string, wanted uint64) (point uint64, err error) {
	config := s.launcher.get().JetStreamConfig()
	if config == nil || config.SyncAlways {
		return wanted, nil
	}
	dir := filepath.Join(config.StoreDir, server.DEFAULT_GLOBAL_ACCOUNT, filestore.StreamsDir, stream, filestore.BlocksDir)
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if _, ok := blockfile.Number(e.Name()); !ok {
			continue
		}
		first, err := blockfile.FirstSequence(filepath.Join(dir, e.Name()))
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, fs.ErrNotExist) {
			return 0, err
		}
		if first <= wanted {
			point = max(point, first)
		}
	}
	return point, err
}
