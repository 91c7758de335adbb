package mirrorsink

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// The values of tableState.Snapshot.
const (
	filling  = "filling"  // the table was empty at Mark, so there is nothing to sweep
	tracking = "tracking" // keys are recorded in KeyTable
)

// tableState is a row of StateTable.
type tableState struct {
	// Writer has received the last Mark. Column IDs are comparable only within one writer.
	Writer string `json:"writer"`
	binding
	Constraints sourceConstraints `json:"constraints,omitzero"`
	Intent      *intent           `json:"intent,omitempty"`
	Snapshot    string            `json:"snapshot,omitempty"`
	Dropped     bool              `json:"dropped,omitempty"` // at the source
	Stopped     string            `json:"stopped,omitempty"` // why events are skipped until the next Mark
	Warning     string            `json:"warning,omitempty"` // why the table differs from the source although it is written
	Rejects     string            `json:"rejects,omitempty"` // the table of another writer, if the row only records a rejection
}

// binding relates a destination table to its source. It is valid only while the table has the same Layout.Identity.
type binding struct {
	Identity string          `json:"identity,omitempty"`
	Owned    bool            `json:"owned,omitempty"` // Weir created the table
	Columns  []mirror.Column `json:"columns,omitempty"`
	Key      []string        `json:"key,omitempty"`
	Kept     []string        `json:"kept,omitempty"` // the columns that the source has dropped
}

// intent is committed before DDL that cannot be rolled back, so that the next attempt can tell whether the DDL has run.
type intent struct {
	Before string  `json:"before"` // the fingerprint of the layout
	After  binding `json:"after"`
}

// table is a mirrored table.
type table struct {
	name string
	tableState
	plan    TableWriter // nil until it is needed
	planned time.Time

	changes, keeps []*batch.Batch // not yet written
	// copyPause is the number of writes for which Copier is not used, and copyFailures determines the next pause.
	copyPause, copyFailures int
}

func (t *table) hasRows() bool { return len(t.changes)+len(t.keeps) > 0 }

func (t *table) discardRows() {
	for _, b := range slices.Concat(t.changes, t.keeps) {
		b.Release()
	}
	if t.changes, t.keeps = nil, nil; t.plan != nil {
		t.plan.Trim()
	}
}

func (s *Sink) loadTables(ctx context.Context, writer string) error {
	rows, err := s.session.Query(ctx, "SELECT table_name, state FROM "+s.qualified(StateTable))
	if err != nil {
		return err
	}
	s.tables = make(map[string]*table, len(rows))
	for _, row := range rows {
		t := &table{name: string(row[0])}
		if err := json.Unmarshal(row[1], &t.tableState); err != nil {
			return connector.Permanentf(err, "invalid state of table %s in %s: %v", t.name, s.qualified(StateTable), err)
		}
		s.tables[t.name] = t
	}
	s.updateStale(writer)
	return nil
}

func (s *Sink) updateStale(writer string) {
	stale := map[string]string{}
	for name, t := range s.tables {
		if reason := cmp.Or(t.Stopped, t.Warning); reason != "" && t.Writer == writer {
			stale[cmp.Or(t.Rejects, name)] = reason
		}
	}
	s.stale.Store(&stale)
}

func (s *Sink) saveState(ctx context.Context, name string, state any) error {
	text, err := json.Marshal(state)
	if err != nil {
		return err
	}
	return s.session.Queue(ctx, fmt.Sprintf("INSERT INTO %s (table_name, state) VALUES (%s, %s) %s",
		s.qualified(StateTable), s.dialect.Literal(name), s.dialect.Literal(string(text)), s.dialect.Upsert("table_name", "state")))
}

// forget deletes the rows that describe a table from a metadata table.
func (s *Sink) forget(ctx context.Context, metadata, name string) error {
	return s.session.Queue(ctx, "DELETE FROM "+s.qualified(metadata)+" WHERE table_name = "+s.dialect.Literal(name))
}
