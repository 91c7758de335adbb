package file

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

// maxJournalEntries bounds the writers that a journal records. The least recently active writer is dropped.
const maxJournalEntries = 1024

const atLeastOnceHint = "set 'delivery' = 'at-least-once', or guarantee: at_least_once in a pipeline file"

// journal records the appends to a single file, in a hidden file next to it. It is also the file's markStore.
type journal struct {
	files   connector.Files
	path    string
	entries []*journalEntry
}

type journalEntry struct {
	Writer    string        `json:"writer"`    // see markName
	Published uint64        `json:"published"` // the last checkpoint that the file contains completely
	Append    *appendRecord `json:"append,omitempty"`
}

// appendRecord describes an append that has started.
type appendRecord struct {
	Checkpoint uint64 `json:"checkpoint"`
	Written    int    `json:"written,omitempty"` // the bytes of the transaction that earlier attempts have appended
	Offset     int64  `json:"offset"`
	// End is the size of the file when the next holder of the lock found the append interrupted.
	End *int64 `json:"end,omitempty"`
}

func (s *Sink) journal() *journal {
	dir, name := filepath.Split(s.cfg.Path)
	return &journal{files: s.cfg.Files, path: filepath.Join(dir, "."+name+".weir")}
}

func (j *journal) load() error {
	f, err := j.files.Open(j.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return j.explain(err)
	}
	defer f.Close()
	if err := json.NewDecoder(f).Decode(&j.entries); err != nil || slices.Contains(j.entries, nil) {
		return fmt.Errorf("%w: the journal %s is damaged; delete it to continue, which can repeat the last rows", connector.ErrPermanent, j.path)
	}
	return nil
}

// save replaces the journal atomically and durably. The caller holds the lock.
func (j *journal) save() error {
	f, err := j.files.OpenFile(j.path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o666)
	if err != nil {
		return j.explain(err)
	}
	if err := errors.Join(json.NewEncoder(f).Encode(j.entries), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := j.files.Rename(j.path+".new", j.path); err != nil {
		return j.explain(err)
	}
	return j.files.SyncDir(filepath.Dir(j.path))
}

func (j *journal) explain(err error) error {
	if err = lasting(err); errors.Is(err, connector.ErrPermanent) {
		return fmt.Errorf("exactly-once delivery requires the journal %s: %w; allow writes to its directory, or %s", j.path, err, atLeastOnceHint)
	}
	return err
}

// entryOf returns a writer's entry, and makes it the newest one.
func (j *journal) entryOf(w connector.WriterID) *journalEntry {
	e := &journalEntry{Writer: markName(w)}
	if i := slices.IndexFunc(j.entries, func(other *journalEntry) bool { return other.Writer == e.Writer }); i >= 0 {
		e = j.entries[i]
		j.entries = slices.Delete(j.entries, i, i+1)
	}
	j.entries = append(j.entries[max(len(j.entries)+1-maxJournalEntries, 0):], e)
	return e
}

func (e *journalEntry) interrupted() bool { return e.Append != nil && e.Append.End == nil }

func (j *journal) interrupted() bool {
	return slices.ContainsFunc(j.entries, (*journalEntry).interrupted)
}

func (j *journal) endAppends(size int64) {
	for _, e := range j.entries {
		if e.interrupted() {
			e.Append.End = &size
		}
	}
}

func (j *journal) read(_ context.Context, w connector.WriterID) (uint64, error) {
	if err := j.load(); err != nil {
		return 0, err
	}
	return j.entryOf(w).Published, nil
}

// raise does nothing, because appendOnce has recorded the checkpoint.
func (*journal) raise(context.Context, connector.WriterID, uint64) error { return nil }
