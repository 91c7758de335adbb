package raftmeta

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
)

// Each of the first two pages of a bbolt file describes a transaction. The checksum is FNV-1a of the fields after the header.
//
//	| page header 16 | magic 4 | version 4 | page size 4 | flags 4 | root 16 | free list 8 | pages 8 | transaction 8 | checksum 8 |
const (
	metaStart    = 16
	metaPageSize = metaStart + 8
	metaPages    = metaStart + 40
	metaChecksum = metaStart + 56
)

// checkDatabaseFile detects the damage that bbolt ignores. It would replace a missing or empty file with a new database, and
// return to the previous transaction if the description of the last one is corrupt.
func checkDatabaseFile(path string) error {
	f, err := os.Open(path)
	var info fs.FileInfo
	if err == nil {
		defer f.Close()
		info, err = f.Stat()
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if _, err := os.Stat(filepath.Join(filepath.Dir(path), "snapshots")); err != nil { // it is created after the database
		return nil //nolint:nilerr // the first start has not finished
	}
	if info == nil {
		return fmt.Errorf("%w: the file is missing; restore a backup", ErrDamaged)
	}
	var meta [metaChecksum + 8]byte
	for page := range int64(2) {
		pageSize := int64(binary.NativeEndian.Uint32(meta[metaPageSize:]))
		_, err := f.ReadAt(meta[:], page*pageSize)
		sum := fnv.New64a()
		if sum.Write(meta[metaStart:metaChecksum]); err != nil || sum.Sum64() != binary.NativeEndian.Uint64(meta[metaChecksum:]) {
			return errors.Join(fmt.Errorf("%w: page %d is corrupt; restore a backup", ErrDamaged, page), err)
		}
		if size := binary.NativeEndian.Uint64(meta[metaPages:]) * uint64(binary.NativeEndian.Uint32(meta[metaPageSize:])); uint64(info.Size()) < size {
			return fmt.Errorf("%w: the file is truncated to %d of %d bytes; restore a backup", ErrDamaged, info.Size(), size)
		}
	}
	return nil
}

// catchCorruption returns an error if read panics, as bbolt does on a corrupt or unreadable page.
func catchCorruption(read func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%w: %v; restore a backup", ErrDamaged, cause)
		}
	}()
	return read()
}

// Verify reads the node's Raft log and its newest snapshot from their files, and checks them as a restart would.
func (n *Node) Verify() error {
	if err := n.store.verifyFiles(filepath.Join(n.options.DataDir, "raft.journal")); err != nil {
		return fmt.Errorf("the Raft log in %s: %w", n.options.DataDir, err)
	}
	for {
		list, err := n.images.List()
		if err != nil || len(list) == 0 {
			return err
		}
		_, r, err := n.images.Open(list[0].ID) // verifies the checksum
		if err == nil {
			return r.Close()
		}
		if now, _ := n.images.List(); !errors.Is(err, fs.ErrNotExist) || len(now) == 0 || now[0].ID == list[0].ID { // otherwise it was replaced
			return fmt.Errorf("snapshot %s in %s: %w: %w", list[0].ID, n.options.DataDir, ErrDamaged, err)
		}
	}
}

func (s *logStore) verifyFiles(journal string) error {
	s.writing.Lock()
	logs, err := readJournal(journal)
	if err == nil && len(logs) < len(s.recent) {
		err = fmt.Errorf("%w: %s has %d of %d entries", ErrDamaged, journal, len(logs), len(s.recent))
	}
	s.writing.Unlock()
	if err != nil {
		return err
	}
	tx, err := s.db.Begin(true) // excludes writers
	if err != nil {
		return err
	}
	if err := errors.Join(checkDatabaseFile(s.path), tx.Rollback()); err != nil {
		return err
	}
	return catchCorruption(func() error {
		_, err := s.scan()
		return err
	})
}
