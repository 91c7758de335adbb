package embednats

import "github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"

// PurgePoint returns the highest sequence, up to wanted, before which a stream can be purged safely. It is 0 if none exists.
//
// Unless NATS syncs every write, a purge within a block replaces that block with an unsynced copy, and a purge of all
// messages does the same to the stream's last sequence. A purge up to the start of a block only deletes files.
func (s *Server) PurgePoint(stream string, wanted uint64) (point uint64, err error) {
	config := s.launcher.get().JetStreamConfig()
	if config == nil || config.SyncAlways {
		return wanted, nil
	}
	return storecheck.Stream(s.guard.dir, stream).BlockStart(wanted)
}
