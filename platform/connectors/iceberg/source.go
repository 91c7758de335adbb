package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

// SourceConfig configures a source. Of Config, it uses the schema and the table's location and access.
type SourceConfig struct {
	Config
	Streaming bool          // follow appends after the first snapshot
	Latest    bool          // skip the first snapshot
	PollEvery time.Duration // how often a streaming source loads the table
	// RequireInstants is the value of formatoptions.RequireInstantsField.
	RequireInstants bool
}

// Source reads a table as one split, because all rows must come from the same snapshot.
type Source struct {
	tableStore
	cfg SourceConfig
}

// NewSource returns a source. It connects on first use.
func NewSource(cfg SourceConfig) *Source { return &Source{newTableStore(&cfg.Config), cfg} }

// The phases of reading a snapshot.
const (
	allFiles   = "all"
	addedFiles = "added"
	completed  = ""
)

// position is a reader's progress. Snapshots are immutable, so the index of a file in a snapshot is stable.
type position struct {
	Table    string       `json:"table"`              // UUID
	Snapshot *int64       `json:"snapshot,omitempty"` // nil if the table was empty
	Sequence int64        `json:"sequence"`
	Phase    string       `json:"phase,omitempty"`
	File     int          `json:"file,omitempty"`
	Place    format.Place `json:"place,omitzero"`
	// List is a manifest list that contains the snapshot's files, for catalogs that no longer show the snapshot.
	List string `json:"list,omitempty"`
	// Totals are those of the snapshot, or nil if they are unknown. See catchUp.
	Totals *totals `json:"totals,omitempty"`
	// Fields are the field IDs of the columns that are read, by path.
	Fields map[string]int `json:"fields,omitempty"`
}

const onlySplit = "table"

// Splits returns the only split.
func (s *Source) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: onlySplit}}, nil
}

// Open starts to read the current snapshot, or continues after a position.
func (s *Source) Open(ctx context.Context, _ connector.Split, after connector.Position) (connector.Reader, error) {
	r := &reader{Source: s}
	if after != nil {
		if err := json.Unmarshal(after, &r.at); err != nil || r.at.Table == "" || r.at.File < 0 || r.at.Phase != completed && r.at.Snapshot == nil {
			return nil, fmt.Errorf("%w: %s: invalid position %q", connector.ErrPermanent, s.name, after)
		}
	}
	if err := r.start(ctx); err != nil {
		return nil, fmt.Errorf("open %s: %w", s.name, err)
	}
	return r, nil
}

// existing loads a table that must exist.
func (t *tableStore) existing(ctx context.Context) (*metadata, error) {
	m, err := t.catalog.load(ctx)
	if errors.Is(err, errNoTable) {
		err = fmt.Errorf("%w: %w: check its name, and whether it was renamed or dropped", connector.ErrPermanent, err)
	}
	return m, err
}

// describe returns the table's columns, and its identifier fields as the key.
func (s *Source) describe(ctx context.Context) (d connector.Description, err error) {
	m, err := s.existing(ctx)
	if err != nil {
		return d, err
	}
	identifiers := m.CurrentSchema().IdentifierFieldIDs
	all, err := projectionOf(m.columns)
	if d.Columns = all.rows; err != nil || len(identifiers) == 0 {
		return d, err
	}
	key, err := m.keyColumns(identifiers)
	for _, c := range key {
		d.Key = append(d.Key, c.Name)
	}
	return d, err
}

// Close closes idle connections.
func (s *Source) Close() error {
	if s.cfg.Catalog != nil {
		s.cfg.Catalog.Client.CloseIdleConnections()
	}
	return nil
}

// PollInterval returns how long a new snapshot can exist before the source finds it.
func (s *Source) PollInterval() time.Duration { return s.cfg.PollEvery }
