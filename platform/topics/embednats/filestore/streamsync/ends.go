package streamsync

import (
	"bytes"
	"os"
	"path/filepath"
	"time"

	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
)

const (
	// maxEndsGrowth is how many bytes are appended to the file of the ends before it is replaced.
	maxEndsGrowth = 1 << 20
	// endsSyncInterval limits the syncs of that file. A power failure leaves older ends, which cause no false report.
	endsSyncInterval = time.Second
)

// endLog writes storecheck.EndsFile.
type endLog struct {
	dir      string
	file     *os.File                  // nil if the file must be replaced
	ends     map[string]storecheck.End // by stream
	entries  []byte                    // that have not been written
	appended int
	unsynced bool
	syncAt   time.Time
}

func newEndLog(storeDir string) endLog {
	return endLog{dir: storeDir, ends: map[string]storecheck.End{}}
}

// set records the end of a stream's directory, which must be durable before the next commit. The zero value removes it.
func (l *endLog) set(dir string, e storecheck.End) {
	name := filepath.Base(dir)
	before := l.ends[name]
	if before == e {
		return
	}
	if l.ends[name], l.entries = e, storecheck.AppendEnd(l.entries, name, e); e.Size == 0 {
		delete(l.ends, name)
	}
	if e.Size == 0 || e.Block < before.Block { // the stream was deleted, and its old end would look like a loss
		l.syncAt = time.Time{}
	}
}

// commit writes the changes. After an error, the file is removed, because it may list a deleted stream.
func (l *endLog) commit() (err error) {
	switch {
	case len(l.entries) == 0 && (l.file != nil || len(l.ends) == 0):
	case l.file == nil || l.appended > maxEndsGrowth:
		err = l.replace()
	default:
		_, err = l.file.Write(l.entries)
		l.appended, l.unsynced = l.appended+len(l.entries), true
	}
	if l.entries = l.entries[:0]; err == nil && l.unsynced && time.Now().After(l.syncAt) {
		err, l.unsynced, l.syncAt = l.file.Sync(), false, time.Now().Add(endsSyncInterval)
	}
	if err != nil {
		return l.remove()
	}
	return nil
}

func (l *endLog) replace() (err error) {
	l.close()
	var all []byte
	for name, e := range l.ends {
		all = storecheck.AppendEnd(all, name, e)
	}
	path := storecheck.EndsPath(l.dir)
	if err = durable.Replace(path, bytes.NewReader(all), 0o600); err == nil {
		l.file, err = os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	}
	return err
}

// close makes the next commit replace the file.
func (l *endLog) close() {
	if l.file != nil {
		_ = l.file.Close() // the file is replaced or removed next
	}
	l.file, l.appended, l.unsynced = nil, 0, false
}

func (l *endLog) remove() error {
	l.close()
	return storecheck.RemoveEnds(l.dir)
}

// RemoveEnds removes the file of the ends, which an inventory has replaced. Run must have returned.
func (s *Syncer) RemoveEnds() error { return s.ends.remove() }
