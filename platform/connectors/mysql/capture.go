package mysql

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/record/connector"
)

// Start selects where a source without a position starts.
type Start string

// The start modes.
const (
	Initial Start = "initial" // a snapshot of the existing rows, then changes
	Latest  Start = "latest"
)

// CaptureConfig configures a Capture.
type CaptureConfig struct {
	onAlter  func() // see mirror.Member; nil for other sources
	draining bool   // see cdc.Table

	Server     Server
	Table      Name
	Schema     *schema.Schema // of the output rows
	Key        []string
	Start      Start
	OnDataLost connector.LostPolicy
	// TruncateLosesData makes OnDataLost apply to TRUNCATE even if the source shares its log. Otherwise it deletes all rows.
	TruncateLosesData bool
	// ExactFloats is the value of database.ExactFloatsField.
	ExactFloats bool
	// Collations is the value of cdc.CollationsField.
	Collations cdc.Collations
	// FailOnOverflow is the value of database.FailOnOverflowField.
	FailOnOverflow bool
}

// Capture reads a snapshot of a table and then its changes from the binlog, alone or together with other tables. It has
// one split, because the binlog is totally ordered.
type Capture struct {
	cdc.Requests

	mirrored bool
	// previous are the tables of a mirror's last reader whose definitions are still current. It is nil for other sources.
	previous map[Name]*tableReader
	cfg      CaptureConfig
	bound    *storedPosition // nil if readers are not held
}

// NewCapture returns a source that connects when a split is opened.
func NewCapture(cfg CaptureConfig) *Capture { return &Capture{cfg: cfg} }

const changesSplit = "changes"

// Hooks implements connector.HookProvider.
func (s *Capture) Hooks() connector.SourceHooks {
	return connector.SourceHooks{OpenLog: s.OpenLog, RequestResync: s.RequestResync}
}

// Splits returns the single split.
func (s *Capture) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: changesSplit}}, nil
}

// Close closes the source. Its readers must already be closed.
func (s *Capture) Close() error { return nil }

// storedPosition is the position of a table.
type storedPosition struct {
	position
	tablePosition
}

// position is a position in the binlog, between two transactions. MariaDB finds it by the last transaction of each
// domain, and MySQL by the set of all earlier transactions, on any server that has them. Without GTIDs, MySQL finds it
// by file and offset, on the server that wrote it.
type position struct {
	GTIDs  gtids           `json:"gtids,omitempty"`
	Made   string          `json:"made,omitempty"` // a GTID set
	Server string          `json:"server,omitempty"`
	Spot   spot            `json:"spot,omitzero"`
	Last   lastTransaction `json:"last,omitzero"`
	// Created is the creation time of Spot's file in Unix seconds, in MySQL without GTIDs; 0 if it is unknown.
	Created int64   `json:"created,omitempty"`
	Lineage lineage `json:"lineage,omitzero"`
	// Unlogged is nil if the server logs the changes that it replicates, or if that is unknown. It is replaced, never modified.
	Unlogged *unloggedReplication `json:"unlogged,omitempty"`
}

// tablePosition is the part of a position that belongs to one table.
type tablePosition struct {
	cdc.Position

	// Txn is the next transaction, if Rows of its changes have been delivered.
	Txn  string `json:"txn,omitempty"`
	Rows int    `json:"rows,omitempty"`
	// Copying is the position within the snapshot; nil if the snapshot is complete.
	Copying json.RawMessage `json:"copying,omitempty"`
	// Columns is the table's definition at this position; nil if it is unknown. It is replaced, never modified.
	Columns []definition `json:"columns,omitempty"`
	// Prepared lists the XA transactions whose outcome follows. It is replaced, never modified.
	Prepared []prepared `json:"prepared,omitempty"`
	// Table is the quoted name of the table that the position belongs to; empty if it is unknown.
	Table string `json:"table,omitempty"`
	// Resnapshot is set until a resync is complete, so that an earlier release would repeat it.
	Resnapshot bool `json:"resnapshot,omitempty"`
	// Names are the current names of a mirrored table's columns, or "" for dropped ones; nil if they are unchanged. It
	// is never modified.
	Names []string `json:"names,omitempty"`
	// Contains is the position of the snapshot of a table without a key, until the reader has passed it.
	Contains *position `json:"contains,omitempty"`
}

// Open starts reading after a position.
func (s *Capture) Open(ctx context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	if split.ID != changesSplit {
		return nil, fmt.Errorf("%w: unknown split %q", connector.ErrPermanent, split.ID)
	}
	l, err := s.openLog(ctx, []connector.LogTable{{Source: s, After: after}}, false)
	if err != nil {
		return nil, err
	}
	return cdc.SingleTable{LogReader: l}, nil
}

// OpenLog implements connector.SourceHooks.OpenLog.
func (s *Capture) OpenLog(ctx context.Context, tables []connector.LogTable) (connector.LogReader, error) {
	return s.openLog(ctx, tables, true)
}

func (s *Capture) openLog(ctx context.Context, tables []connector.LogTable, shared bool) (connector.LogReader, error) {
	l := &logReader{server: &s.cfg.Server}
	l.Driver, l.Logger, l.Shared = l, l.server.Log, shared
	for _, t := range tables {
		c, ok := t.Source.(*Capture)
		if !ok {
			return nil, fmt.Errorf("%w: a source of type %T cannot share a binlog connection", connector.ErrPermanent, t.Source)
		}
		r := &tableReader{cfg: &c.cfg, log: l}
		r.Table = cdc.Table{Name: string(c.cfg.Table), Snapshots: c.cfg.Start == Initial, OnDataLost: c.cfg.OnDataLost, Mirrored: s.mirrored, Draining: c.cfg.draining, Requested: c.Latest, At: &r.at.Position}
		if was := s.previous[c.cfg.Table]; was != nil && !was.unusable {
			r.table, r.hasCascades = was.table, was.hasCascades
		}
		l.Tables = append(l.Tables, r)
		l.boundScheduled = l.boundScheduled || c.bound != nil && c.bound.Resnapshot
		if l.bound == nil || c.bound != nil && c.bound.inSnapshot() {
			l.bound = c.bound
		}
	}
	if err := l.Open(ctx, func() error { return l.open(ctx, tables) }); err != nil {
		return nil, err
	}
	return l, nil
}
