package mirrortarget

import (
	"cmp"
	"encoding/json"
	"fmt"
	"sync"

	"github.com/weirstream/weir/platform/record/connector"
)

// TableError is a failure that stops one table until its next Mark.
type TableError struct{ Err error }

func (e *TableError) Error() string { return connector.Plain(e.Err) }

// UnknownRows returns the error for a destination with rows whose keys the mirror lacks, so that no resync can delete them.
func UnknownRows(destination string) error {
	return &TableError{fmt.Errorf("%s contains rows that this mirror has not written; delete it and resync the table, or choose another schema", destination)}
}

// Tables is the status of a sink's tables. It is safe for concurrent use, and the zero value is empty.
type Tables struct {
	mu      sync.Mutex
	all     map[string]status
	encoded []byte // nil after a change
}

type status struct {
	ID    string `json:"id,omitempty"` // of the destination that received the last snapshot
	Stale string `json:"stale,omitempty"`
	// Partitions is the partition count with which the destination was first written, or 0.
	Partitions int `json:"partitions,omitempty"`
	// Expired is the highest checkpoint of a mirror.Expire.
	Expired uint64 `json:"expired,omitempty"`
}

func (t *Tables) get(table string) status {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.all[table]
}

func (t *Tables) update(table string, change func(*status)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.all == nil {
		t.all = map[string]status{}
	}
	s := t.all[table]
	if change(&s); s == t.all[table] {
		return
	}
	if t.all[table], t.encoded = s, nil; s == (status{}) {
		delete(t.all, table)
	}
}

// Resume records that a table is written to the destination with an ID, which can be empty.
func (t *Tables) Resume(table, id string) {
	t.update(table, func(s *status) {
		if s.ID != id {
			s.Partitions = 0
		}
		s.ID, s.Stale = id, ""
	})
}

// PinPartitions records the partition count of a table's destination unless it has one, and returns the recorded count.
func (t *Tables) PinPartitions(table string, count int) int {
	t.update(table, func(s *status) {
		s.Partitions = cmp.Or(s.Partitions, count)
		count = s.Partitions
	})
	return count
}

// Stop marks a table as stale, unless it has since been resumed with another ID.
func (t *Tables) Stop(table, id string, why error) {
	t.update(table, func(s *status) {
		if s.ID == id && s.Stale == "" {
			s.Stale = why.Error()
		}
	})
}

// IsStale reports whether a table has stopped.
func (t *Tables) IsStale(table string) bool { return t.get(table).Stale != "" }

// StaleTables implements connector.SinkHooks.StaleTables.
func (t *Tables) StaleTables() map[string]string {
	t.mu.Lock()
	defer t.mu.Unlock()
	stale := map[string]string{}
	for table, s := range t.all {
		if s.Stale != "" {
			stale[table] = s.Stale
		}
	}
	return stale
}

// Unsaved reports whether the status has changed since the last call of Save.
func (t *Tables) Unsaved() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.encoded == nil && len(t.all) > 0
}

// Save returns the status as JSON, which must not be modified.
func (t *Tables) Save() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.encoded == nil {
		t.encoded, _ = json.Marshal(t.all) // strings cannot fail
	}
	return t.encoded
}

// Load restores the result of Save.
func (t *Tables) Load(saved []byte) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.encoded = nil
	return json.Unmarshal(saved, &t.all)
}
