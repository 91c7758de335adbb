package streamsync

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/raftmeta/journal"
)

var journalName = lazyregexp.New(`^` + journalPrefix + `[0-9a-f]{16}$`)

// blockAppend is an entry of the stream journal.
type blockAppend struct {
	offset int64
	data   []byte
}

// ReplayJournal restores the messages that blocks have lost in a power failure, and removes the journal. It must run
// before JetStream opens the streams.
func ReplayJournal(dir string, log *slog.Logger) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var files []string
	appends := map[string][]blockAppend{}
	for _, e := range entries {
		if !journalName.MatchString(e.Name()) {
			continue
		}
		path := filepath.Join(dir, e.Name())
		records, err := journal.Read(path)
		if errors.Is(err, journal.ErrDamaged) {
			// The blocks are usually complete. Otherwise, sources and sinks detect the rollback of their streams.
			log.Error("the stream journal is damaged; after a power failure, topics can lack their last records", "error", err)
		} else if err != nil {
			return err
		}
		for _, record := range records {
			collectAppends(appends, record)
		}
		files = append(files, path)
	}
	for name, list := range appends {
		if err := repairBlock(filepath.Join(dir, name), list); err != nil {
			return fmt.Errorf("restore %s: %w", name, err)
		}
	}
	for _, path := range files {
		if err := journal.NewWriter(path).Remove(); err != nil {
			return err
		}
	}
	return nil
}

func collectAppends(appends map[string][]blockAppend, b []byte) {
	const header = 14
	for len(b) >= header {
		nameEnd := header + int64(binary.LittleEndian.Uint16(b))
		end := nameEnd + int64(binary.LittleEndian.Uint32(b[2:]))
		if end > int64(len(b)) {
			return
		}
		if name := string(b[header:nameEnd]); end-nameEnd > anchorBytes && isJournaled(name) {
			appends[name] = append(appends[name], blockAppend{int64(binary.LittleEndian.Uint64(b[6:])), b[nameEnd:end]})
		} else {
			delete(appends, name)
		}
		b = b[end:]
	}
}

// isJournaled reports whether a path, relative to the journal's directory, is within the parent of that directory.
// Release 0.4 has also stored appends to the write-ahead log of the object store here.
func isJournaled(name string) bool { return filepath.IsLocal(strings.TrimPrefix(name, "../")) }

// repairBlock fills in the bytes that are missing or zero. Any other difference means that the block has been replaced.
func repairBlock(path string, appends []blockAppend) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // its directory entry was durable, so it has been deleted
	}
	if err != nil {
		return err
	}
	defer f.Close()
	for _, a := range appends {
		found := make([]byte, len(a.data))
		n, err := f.ReadAt(found, a.offset)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if !a.completes(found[:n]) {
			continue
		}
		if _, err := f.WriteAt(a.data, a.offset); err != nil {
			return err
		}
	}
	return File(path)
}

// completes reports whether found is an incomplete copy of the entry.
func (a blockAppend) completes(found []byte) bool {
	for i, b := range found {
		if b != 0 && b != a.data[i] {
			return false
		}
	}
	return bytes.HasPrefix(found, a.data[:anchorBytes]) && !bytes.Equal(found, a.data)
}
