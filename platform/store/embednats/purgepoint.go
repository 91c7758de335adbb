package embednats

import (
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/nats-io/nats-server/v2/server"
)

// PurgePoint returns the highest sequence, up to wanted, before which a stream can be purged safely. It is 0 if none exists.
//
// Unless NATS syncs every write, a purge within a block replaces that block with an unsynced copy, and a purge of all
// messages does the same to the stream's last sequence. A purge up to the start of a block only deletes files.
func (s *Server) PurgePoint(stream string, wanted uint64) (point uint64, err error) {
	config := s.server.JetStreamConfig()
	if config == nil || config.SyncAlways {
		return wanted, nil
	}
	dir := filepath.Join(config.StoreDir, server.DEFAULT_GLOBAL_ACCOUNT, "streams", stream, "msgs")
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".blk" {
			continue
		}
		first, err := firstSequence(filepath.Join(dir, e.Name()))
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, fs.ErrNotExist) {
			return 0, err
		}
		if first <= wanted { // the flag of a tombstone makes its sequence too high
			point = max(point, first)
		}
	}
	return point, err
}

// firstSequence reads the start of a block: | length 4 | sequence 8 |.
func firstSequence(block string) (uint64, error) {
	f, err := os.Open(block)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	var sequence [8]byte
	if _, err := f.ReadAt(sequence[:], 4); err != nil {
		return 0, err
	}
	return binary.LittleEndian.Uint64(sequence[:]), nil
}
