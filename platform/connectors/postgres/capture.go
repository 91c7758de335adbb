package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/connector"
)

// Start selects where a source without a position starts.
type Start string

// The start modes.
const (
	Initial Start = "initial" // a snapshot of the existing rows, then changes
	Latest  Start = "latest"
	AtSlot  Start = "slot" // the position of an existing, externally created slot
)

// CaptureConfig configures a Capture.
type CaptureConfig struct {
	onAlter func() // see mirror.Member; nil for other sources
	rules   *mirror.Rules
	member  mirror.Member

	Server      Server
	Table       Name
	Schema      *schema.Schema // of the output rows
	Key         []string
	Slot        string // if empty, derived from the source's owner
	Publication string
	// DefaultPublication is set if the options name no publication. Tables on a shared slot then share one too.
	DefaultPublication bool
	Start              Start
	OnDataLost         connector.LostPolicy
	// TruncateLosesData makes OnDataLost apply to TRUNCATE and to a replaced table even if the source shares its log.
	TruncateLosesData bool
	// ExactFloats is the value of database.ExactFloatsField.
	ExactFloats bool
	// Collations is the value of cdc.CollationsField.
	Collations cdc.Collations
	// FailOnOverflow is the value of database.FailOnOverflowField.
	FailOnOverflow bool
	// ExactNumbers is the value of readExactNumbers.
	ExactNumbers bool
	// Passing is set for a preview. The slot is temporary, and Forget drops the publication if one had to be created.
	Passing bool
	// Warn receives the warnings that do not concern the output. If it is nil, they are logged.
	Warn func(string)
}

// Capture reads a snapshot of a table and then its changes from the WAL, alone or together with other tables. It has
// one split, because the WAL is totally ordered.
type Capture struct {
	cdc.Requests

	cfg    CaptureConfig
	owner  string        // see connector.Owner
	own    string        // the name of objects that are created for this source alone
	kept   atomic.Uint64 // the LSN up to which all changes are checkpointed
	report chan struct{} // signaled when kept advances
	bound  *bound        // nil if readers are not held

	keptSlot atomic.Value // the name of the slot in the last checkpoint

	timeColumns []int // see RejectsNullIn
	// mirrored is set if the tables of the slot can change at any position, including positions that are not checkpointed.
	mirrored bool
}

// NewCapture returns a source that connects when a split is opened.
func NewCapture(cfg CaptureConfig) *Capture {
	return &Capture{cfg: cfg, report: make(chan struct{}, 1)}
}

func (s *Capture) warn(text string) {
	if s.cfg.Warn == nil {
		s.cfg.Server.Log.Warn(text)
		return
	}
	s.cfg.Warn(text)
}

const changesSplit = "changes"

// Hooks implements connector.HookProvider.
func (s *Capture) Hooks() connector.SourceHooks {
	return connector.SourceHooks{Own: s.Own, OpenLog: s.OpenLog, RequestResync: s.RequestResync}
}

// Own derives the slot name from the owner, unless the options specify one. A preview does not use a pipeline's named
// slot, except with start = slot.
func (s *Capture) Own(owner string) {
	s.owner, s.own = owner, slotOf(owner)
	if s.cfg.Slot == "" || s.cfg.Passing && s.cfg.Start != AtSlot {
		s.cfg.Slot = s.own
	}
}

// Splits returns the single split.
func (s *Capture) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: changesSplit}}, nil
}

// place is the position of a table.
type place struct {
	logPlace
	tablePlace
}

// logPlace is the part of a position that all tables of a slot have in common. All changes up to LSN have been
// delivered, and Rows changes of the transaction that follows.
type logPlace struct {
	System string `json:"system"` // the server's identifier
	Slot   string `json:"slot"`   // retains the WAL that follows
	// Substitutes is the slot that the options name, if Slot is used in its place.
	Substitutes string `json:"substitutes,omitempty"`
	// Replaces is the slot from which Slot was copied. It is dropped once a checkpoint has this position.
	Replaces string `json:"replaces,omitempty"`
	LSN      string `json:"lsn"`
	Txn      string `json:"txn,omitempty"` // the commit LSN of that transaction
	Rows     int    `json:"rows,omitempty"`
	// Started is the server's start time when its WAL was last known to contain LastCommit.
	Started    string     `json:"started,omitempty"`
	LastCommit lastCommit `json:"last_commit,omitzero"`
}

// tablePlace is the part of a position that belongs to one table.
type tablePlace struct {
	cdc.Position

	Table string `json:"table"` // its OID
	// Copying is set while a snapshot is being read. Key is the key of the last row.
	Copying bool     `json:"copying,omitempty"`
	Key     []string `json:"key,omitempty"`
	Copied  int64    `json:"copied,omitempty"` // rows so far
	// Catalog is nil in positions of earlier versions, until the catalog has been read.
	Catalog *catalogState `json:"catalog,omitempty"`
	// SnapshotAfter is the LSN from which a resync can start. It stays set until the resync is complete, so that an earlier
	// release would repeat it.
	SnapshotAfter uint64 `json:"snapshot_after,omitempty"`
	// AwaitXID delays the resync of an added table until its writers with a lower transaction ID have ended.
	AwaitXID uint64    `json:"await_xid,omitempty"`
	Stale    staleKeys `json:"stale,omitzero"`
	// Contains are the transactions in the snapshot of a table without a key. It can be nil.
	Contains *visibleXIDs `json:"contains,omitempty"`
}

// noLSN is the text of the zero LSN.
const noLSN = "0/0"

func parsePlace(p connector.Position) (at place, from lsn, err error) {
	if err := json.Unmarshal(p, &at); err != nil {
		return at, 0, fmt.Errorf("invalid position %s: %w", p, err)
	}
	from, err = parseLSN(at.LSN)
	return at, from, err
}

// Inform lets the slot advance to a checkpointed position.
func (s *Capture) Inform(_ context.Context, at map[string]connector.Position) error {
	p, ok := at[changesSplit]
	if !ok {
		return nil
	}
	kept, from, err := parsePlace(p)
	if s.keptSlot.Store(kept.Slot); err != nil || uint64(from) <= s.kept.Load() {
		return err
	}
	s.kept.Store(uint64(from))
	select {
	case s.report <- struct{}{}:
	default:
	}
	return nil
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
	l := &logReader{source: s, server: &s.cfg.Server, slot: s.cfg.Slot}
	l.Driver, l.Logger, l.Shared, l.Once = l, l.server.Log, shared, s.cfg.Passing
	for _, t := range tables {
		c, ok := t.Source.(*Capture)
		if !ok {
			return nil, fmt.Errorf("%w: a source of type %T cannot share a replication slot", connector.ErrPermanent, t.Source)
		}
		r := &tableReader{cfg: &c.cfg, log: l, timeColumns: c.timeColumns, storedValues: t.StoredValues, bound: c.bound, changes: changes{heldKeys: map[uint64]bool{}}}
		r.Table = cdc.Table{Name: string(c.cfg.Table), Snapshots: c.cfg.Start == Initial, OnDataLost: c.cfg.OnDataLost, Mirrored: s.mirrored, Draining: c.cfg.member.Drain != nil, Requested: c.Latest, At: &r.at.Position}
		l.Tables = append(l.Tables, r)
		l.bound = l.bound.with(c.bound)
	}
	if err := l.Open(ctx, func() error { return l.open(ctx, tables) }); err != nil {
		return nil, err
	}
	return l, nil
}

// Close closes the source. Its readers must already be closed.
func (s *Capture) Close() error { return nil }

// sequence converts an LSN to a sequence number for dead letters.
func sequence(l lsn) uint64 { return uint64(l) &^ (1 << 63) }

// tuple returns the key columns and typed parameters, so that a row of parameters compares like a row of the table.
func (r *rowReader) tuple(first int) (columns, parameters string) {
	for i, at := range r.Key {
		if i > 0 {
			columns, parameters = columns+", ", parameters+", "
		}
		columns += r.kinds[at].operand(r.Schema().Fields[at].Name)
		parameters += "$" + strconv.Itoa(first+i) + "::text::" + r.kinds[at].name
	}
	return columns, parameters
}
