package streamsync

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/raftmeta/journal"
)

// Limits of the stream journal. Blocks whose changes exceed them are synced directly.
const (
	maxAppendBytes = 32 << 10 // per block and round
	maxRoundBytes  = 4 << 20
	// A journal file is replaced at this size or age. It can grow to twice the size while the previous one is flushed.
	rotateBytes = 16 << 20
	rotateAfter = 30 * time.Second
)

const (
	journalPrefix = "journal-"
	// anchorBytes is the size of the checksum with which every message in a block ends.
	anchorBytes = 8
)

// streamJournal makes the small appends of all streams durable with one sync. See docs/internals/commits.md.
//
// A record contains the entries of one round: | name length 2 | data length 4 | offset 8 | name of the block | data |.
// The data starts with the last anchorBytes that were already durable. An entry without data cancels the block's earlier
// entries, because the block has been synced and JetStream may rewrite it.
type streamJournal struct {
	dir     string
	enabled func() bool
	sync    func(path string) error

	record   []byte   // of this round
	appended []string // the blocks that have data in record

	sequence          uint64
	current, previous *journalFile // either can be nil
	flushed           chan error   // not nil while previous is being flushed
}

type journalFile struct {
	*journal.Writer
	blocks   map[string]bool // that have entries
	rotateAt time.Time
}

// accepts reports whether this round can add an entry of that size.
func (j *streamJournal) accepts(bytes int64) bool {
	return j.enabled != nil && bytes <= maxAppendBytes && len(j.record) < maxRoundBytes &&
		(j.current == nil || j.current.Size() < 2*rotateBytes) && j.enabled()
}

func (j *streamJournal) add(block string, offset int64, data []byte) {
	name := strings.TrimPrefix(block, strings.TrimSuffix(j.dir, "/")+"/")
	b := binary.LittleEndian.AppendUint16(j.record, uint16(len(name)))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(data)))
	b = binary.LittleEndian.AppendUint64(b, uint64(offset))
	if j.record = append(append(b, name...), data...); len(data) > 0 {
		j.appended = append(j.appended, block)
	}
}

// cancel is called for each file that this round has synced.
func (j *streamJournal) cancel(path string) {
	for _, f := range [...]*journalFile{j.current, j.previous} {
		if f != nil && f.blocks[path] {
			delete(f.blocks, path)
			j.add(path, 0, nil)
		}
	}
}

// commit makes the round's entries durable. If it cannot, it returns the blocks that must be synced instead.
func (j *streamJournal) commit() (unsynced []string) {
	if len(j.record) == 0 {
		return nil
	}
	if j.current == nil {
		j.sequence++
		path := filepath.Join(j.dir, fmt.Sprintf("%s%016x", journalPrefix, j.sequence))
		j.current = &journalFile{journal.NewWriter(path), map[string]bool{}, time.Now().Add(rotateAfter)}
	}
	for _, block := range j.appended {
		j.current.blocks[block] = true
	}
	if j.current.Append(j.record) != nil {
		unsynced, j.current.rotateAt = slices.Clone(j.appended), time.Time{}
	}
	j.record, j.appended = j.record[:0], j.appended[:0]
	return unsynced
}

// rotate flushes the current file in the background if it is due. It returns the error of a flush, and retries that later.
func (j *streamJournal) rotate() error {
	if j.flushed != nil {
		if len(j.flushed) == 0 {
			return nil
		}
		return j.awaitFlush()
	}
	if f := cmp.Or(j.previous, j.current); f != nil && (time.Now().After(f.rotateAt) || f == j.current && f.Size() >= rotateBytes) {
		j.startFlush()
	}
	return nil
}

// startFlush syncs the blocks of the oldest file, one at a time to leave the disk to the rounds, and removes the file.
func (j *streamJournal) startFlush() {
	if j.previous == nil {
		j.previous, j.current = j.current, nil
	}
	file, blocks, done := j.previous.Writer, slices.Collect(maps.Keys(j.previous.blocks)), make(chan error, 1)
	j.flushed = done
	go func() {
		for _, block := range blocks {
			if err := j.sync(block); err != nil {
				done <- fmt.Errorf("sync %s: %w", block, err)
				return
			}
		}
		done <- file.Remove()
	}()
}

func (j *streamJournal) awaitFlush() error {
	err := <-j.flushed
	if j.flushed, j.previous.rotateAt = nil, time.Now().Add(repeatAfter); err == nil {
		j.previous = nil
	}
	return err
}

// close flushes all files, unless a sync has failed. Files that remain are replayed at the next start.
func (j *streamJournal) close(failure error) (err error) {
	if j.flushed != nil {
		err = j.awaitFlush()
	}
	for errors.Join(failure, err) == nil && cmp.Or(j.previous, j.current) != nil {
		j.startFlush()
		err = j.awaitFlush()
	}
	for _, f := range [...]*journalFile{j.current, j.previous} {
		if f != nil {
			f.Close()
		}
	}
	return err
}
