package raftmeta

import (
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/raftmeta/journal"
)

// maxJournalBytes is the size at which the journal's entries are moved to the database.
const maxJournalBytes = 512 << 10

// logStore keeps the newest Raft log entries in a journal, because a bbolt transaction takes two syncs and writes about
// five pages. A journal record contains the entries of one call, each as | index 8 | length 4 | record of store |.
type logStore struct {
	*store
	// useJournal is false until the entry that upgrades an outdated catalog is in the database. A release that does not
	// read the journal then stops at that entry, instead of missing the newest ones.
	useJournal func() bool

	writing sync.Mutex // guards the next two fields, and is held to change recent
	journal *journal.Writer
	exists  bool // the journal's file may exist

	mu     sync.RWMutex
	recent []*raft.Log // the entries of the journal, with consecutive indexes
}

// openLogStore moves the entries that a crash has left in the journal to the database.
func openLogStore(dir string, useJournal func() bool) (*logStore, error) {
	db, err := openStore(filepath.Join(dir, "raft.db"))
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, "raft.journal")
	s := &logStore{store: db, useJournal: useJournal, journal: journal.NewWriter(path), exists: true}
	if s.recent, err = readJournal(path); err == nil {
		recovered := len(s.recent) > 0
		if err = s.flush(); err == nil && recovered {
			err = db.verify()
		}
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("cannot open the Raft log in %s: %w", dir, err), db.Close())
	}
	return s, nil
}

const journalEntryHeader = 12

func readJournal(path string) (logs []*raft.Log, err error) {
	records, err := journal.Read(path)
	if errors.Is(err, journal.ErrDamaged) {
		return nil, fmt.Errorf("%w: %w; restore a backup", ErrDamaged, err)
	}
	for _, b := range records {
		for len(b) >= journalEntryHeader {
			end, log := min(journalEntryHeader+int(binary.LittleEndian.Uint32(b[8:])), len(b)), new(raft.Log)
			if err := decodeRecord(binary.LittleEndian.Uint64(b), b[journalEntryHeader:end], log); err != nil {
				return nil, err
			}
			logs, b = append(logs, log), b[end:]
		}
	}
	return logs, err
}

// flush moves the journal's entries to the database. It precedes every other change of the database's log, so repeating
// it after a crash is harmless.
func (s *logStore) flush() error {
	if len(s.recent) > 0 {
		if err := s.store.StoreLogs(s.recent); err != nil {
			return err
		}
		s.mu.Lock()
		s.recent = nil
		s.mu.Unlock()
	}
	if !s.exists {
		return nil
	}
	err := s.journal.Remove()
	s.exists = err != nil
	return err
}

// StoreLog implements raft.LogStore.
func (s *logStore) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore. On a full disk, the database can still have free pages.
func (s *logStore) StoreLogs(logs []*raft.Log) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.useJournal() && s.append(logs) {
		return nil
	}
	if err := s.flush(); err != nil {
		return err
	}
	return s.store.StoreLogs(logs)
}

// append reports whether it has stored the entries in the journal.
func (s *logStore) append(logs []*raft.Log) bool {
	var b []byte
	recent := s.recent
	for _, log := range logs {
		if n := len(recent); n > 0 && recent[n-1].Index+1 != log.Index {
			return false
		}
		record := encodeRecord(log)
		b = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(b, log.Index), uint32(len(record)))
		b, recent = append(b, record...), append(recent, new(*log))
	}
	if s.journal.Size()+int64(len(b)) > maxJournalBytes {
		return false
	}
	if s.exists = true; s.journal.Append(b) != nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recent = recent
	return true
}

// journaled must be called before the database is read, because entries move there.
func (s *logStore) journaled() []*raft.Log {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.recent
}

// FirstIndex implements raft.LogStore.
func (s *logStore) FirstIndex() (uint64, error) {
	recent := s.journaled()
	first, err := s.store.FirstIndex()
	if first == 0 && len(recent) > 0 {
		first = recent[0].Index
	}
	return first, err
}

// LastIndex implements raft.LogStore.
func (s *logStore) LastIndex() (uint64, error) {
	if recent := s.journaled(); len(recent) > 0 {
		return recent[len(recent)-1].Index, nil
	}
	return s.store.LastIndex()
}

// GetLog implements raft.LogStore.
func (s *logStore) GetLog(index uint64, log *raft.Log) error {
	if recent := s.journaled(); len(recent) > 0 && index >= recent[0].Index && index <= recent[len(recent)-1].Index {
		*log = *recent[index-recent[0].Index]
		return nil
	}
	return s.store.GetLog(index, log)
}

// DeleteRange implements raft.LogStore.
func (s *logStore) DeleteRange(first, last uint64) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if err := s.flush(); err != nil {
		return err
	}
	return s.store.DeleteRange(first, last)
}

// Close leaves all entries in the database.
func (s *logStore) Close() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	defer s.journal.Close()
	return errors.Join(s.flush(), s.store.Close())
}
