package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
)

// Start selects where a source without a position starts.
type Start string

// The starts.
const (
	Initial Start = "initial" // the rows that are there, then what changes
	Latest  Start = "latest"
	AtSlot  Start = "slot" // where a slot that somebody has made stands
)

// CaptureConfig configures a Capture.
type CaptureConfig struct {
	Server      Server
	Table       Name
	Schema      *schema.Schema // of the rows to give
	Key         []string
	Slot        string // empty: one by the source's owner
	Publication string
	Start       Start
	OnDataLost  connector.LostPolicy
	// Passing is set for a preview. The slot is temporary, and Forget drops the publication if one had to be created.
	Passing bool
}

// Capture reads a snapshot of a table and then its changes from the WAL. It has one split, because the WAL is totally
// ordered.
//
// A replication slot retains the WAL from the time of the first snapshot. The snapshot is read in key order, and
// after a restart the remaining rows come from a newer snapshot. Replaying the WAL then briefly reverts those rows,
// but the upsert stream converges to the table's contents.
type Capture struct {
	cfg    CaptureConfig
	own    string        // the name of what is made for the source alone
	kept   atomic.Uint64 // lsn up to which all is in a checkpoint
	report chan struct{} // kept has moved
	bound  *bound        // nil: readers are not held
}

// NewCapture returns a source that connects when a split is opened.
func NewCapture(cfg CaptureConfig) *Capture {
	return &Capture{cfg: cfg, report: make(chan struct{}, 1)}
}

const changesSplit = "changes"

// Own derives the slot name from the owner, unless the options specify one. A preview does not use a pipeline's named
// slot, except with start = slot.
func (s *Capture) Own(owner string) {
	s.own = slotOf(owner)
	if s.cfg.Slot == "" || s.cfg.Passing && s.cfg.Start != AtSlot {
		s.cfg.Slot = s.own
	}
}

// Splits returns the single split.
func (s *Capture) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: changesSplit}}, nil
}

// place is a position: all changes up to LSN were given, and so many of the transaction that follows.
type place struct {
	System string `json:"system"` // the server's identifier
	Table  string `json:"table"`  // its number in the database
	Slot   string `json:"slot"`   // that has kept what follows
	LSN    string `json:"lsn"`
	Txn    string `json:"txn,omitempty"` // where that transaction was committed
	Rows   int    `json:"rows,omitempty"`
	// Copying is set while a snapshot is being read. Key is the key of the last row.
	Copying bool     `json:"copying,omitempty"`
	Key     []string `json:"key,omitempty"`
	Copied  int64    `json:"copied,omitempty"` // rows so far
	// Catalog is nil in positions of earlier versions, until the catalog has been read.
	Catalog *catalogState `json:"catalog,omitempty"`
	// Started is the server's start time when its WAL was last known to contain LastCommit.
	Started    string     `json:"started,omitempty"`
	LastCommit lastCommit `json:"last_commit,omitzero"`
	// SnapshotAfter schedules a new snapshot for when the WAL has been read up to this LSN.
	SnapshotAfter uint64 `json:"snapshot_after,omitempty"`
}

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
	_, from, err := parsePlace(p)
	if err != nil || uint64(from) <= s.kept.Load() {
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
	r := &captureReader{Capture: s}
	err := s.cfg.Server.persist(ctx, "start CDC for table "+string(s.cfg.Table), func() error {
		err := r.open(ctx, after)
		if err != nil {
			_ = r.Close()
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("table %s: %w", s.cfg.Table, err)
	}
	return r, nil
}

func (r *captureReader) open(ctx context.Context, after connector.Position) error {
	var err error
	server := &r.cfg.Server
	if after != nil {
		if r.at, r.lsn, err = parsePlace(after); err != nil {
			return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
		}
		if r.txn, err = parseLSN(orNone(r.at.Txn)); err != nil {
			return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
		}
	}
	if r.side, err = server.connect(ctx, nil); err != nil {
		return err
	}
	t, err := server.describe(ctx, r.side, r.cfg.Table)
	if err == nil {
		err = r.useTable(t)
	}
	if err != nil {
		return err
	}
	if after != nil && r.at.Table != t.oid {
		err = r.restart(ctx, &connector.DataLost{Reason: tableReplaced})
	} else if err = r.publish(ctx, t); err == nil && after == nil {
		err = r.begin(ctx)
	} else if err == nil {
		err = r.verify(ctx)
	}
	r.kept.Store(uint64(r.lsn))
	r.advanced, r.advancedAt = r.lsn, time.Now()
	return err
}

func orNone(text string) string {
	if text == "" {
		return "0/0"
	}
	return text
}

// begin finds the first position.
func (r *captureReader) begin(ctx context.Context) error {
	server := &r.cfg.Server
	replica, err := server.connect(ctx, replication)
	if err != nil {
		return server.slotFault(r.cfg.Slot, err)
	}
	defer func() { hangUp(replica) }()
	r.at = place{Table: r.table.oid, Slot: r.cfg.Slot, Copying: r.cfg.Start == Initial}
	if r.at.System, _, err = identify(ctx, replica); err != nil {
		return server.explain(err)
	}
	catalog, found, err := r.inspect(ctx, true)
	if err != nil {
		return err
	}
	if found.lost != "" { // just now, so the next attempt starts with the new state
		return &database.Fault{Text: found.lost}
	}
	r.at.Catalog, r.audited = catalog, time.Now()
	if r.at.Copying && r.table.rowSecurity { // before a slot exists that would retain WAL
		return database.Lasting(nil, "%s", r.rowSecurityText(r.table))
	}
	if r.cfg.Start == AtSlot {
		if r.lsn, err = server.standing(ctx, r.side, r.cfg.Slot); errors.As(err, new(*connector.DataLost)) {
			return database.Lasting(err, "replication slot %s does not exist; create it with SELECT pg_create_logical_replication_slot('%s', 'pgoutput')", r.cfg.Slot, r.cfg.Slot)
		}
		return err
	}
	var snapshot string
	if r.lsn, snapshot, err = server.createSlot(ctx, replica, r.side, r.cfg.Slot, r.at.Copying, r.cfg.Passing); err != nil {
		return err
	}
	r.kept.Store(uint64(r.lsn))
	r.at.LastCommit = lastCommit{End: uint64(r.lsn)}
	if r.cfg.Passing {
		r.keeper, replica = replica, nil
	}
	if !r.at.Copying {
		return nil
	}
	return r.copyFrom(ctx, snapshot)
}

// verify makes sure that what follows the position is still there, or begins anew.
func (r *captureReader) verify(ctx context.Context) error {
	if r.at.Slot != r.cfg.Slot {
		if err := r.cfg.Server.copySlot(ctx, r.side, r.at.Slot, r.cfg.Slot); err != nil {
			return err
		}
		r.at.Slot = r.cfg.Slot
	}
	stands, err := r.cfg.Server.standing(ctx, r.side, r.cfg.Slot)
	lost := (*connector.DataLost)(nil)
	switch {
	case errors.As(err, &lost):
	case err != nil:
		return err
	case stands > r.lsn:
		lost = &connector.DataLost{To: uint64(stands), Reason: fmt.Sprintf("the replication slot has advanced from %s to %s, because another client read it or the restored state is older than the slot", r.lsn, stands)}
	default:
		return r.audit(ctx, true)
	}
	return r.restart(ctx, lost)
}

// Close closes the source. Its readers must already be closed.
func (s *Capture) Close() error { return nil }

// captureReader gives the rows that are there, and then what changes.
type captureReader struct {
	*Capture
	table *table
	rows  *rowReader
	side  *pgconn.PgConn // for questions beside the log
	// keeper is the connection that a passing slot ends with. Only that one can read it.
	keeper *pgconn.PgConn
	// publication has the table.
	publication string
	at          place // but for what follows
	lsn         lsn
	txn         lsn // of whose changes at.Rows were given; 0: of none

	copying *copying
	stream  *stream
	changes changes

	advanced   lsn // the position of the last fetch that requested a checkpoint
	advancedAt time.Time
	audited    time.Time // when the catalog was last checked
	warning    string    // for the next fetch

	drained bool // the last fetch said so
	skipped *connector.DataLost
	trouble database.Trouble
}

// Position is where the reader stands.
func (r *captureReader) Position() connector.Position {
	r.at.LSN, r.at.Txn = r.lsn.String(), ""
	if r.txn != 0 {
		r.at.Txn = r.txn.String()
	}
	p, err := json.Marshal(r.at)
	if err != nil {
		panic("postgres: positions are plain data: " + err.Error())
	}
	return p
}

// Next gives the rows that have come.
func (r *captureReader) Next(ctx context.Context) (connector.Fetch, error) {
	for {
		if err := ctx.Err(); err != nil {
			return connector.Fetch{}, err
		}
		if state := r.holdState(); state != connector.BeforeHold {
			return connector.Fetch{After: r.Position(), Hold: state}, nil
		}
		var fetch connector.Fetch
		var err error
		at, from, txn := r.at, r.lsn, r.txn
		if !r.at.Copying && r.stream == nil && !r.cfg.Passing {
			err = r.checkHistory(ctx)
		}
		if err == nil && !r.at.Copying {
			err = r.maintain(ctx)
		}
		if err == nil && r.at.Copying {
			err = r.copyNext(ctx, &fetch)
		} else if err == nil {
			err = r.follow(ctx, &fetch)
		}
		if errors.Is(err, errAuditDue) {
			r.trouble.Over()
			continue
		}
		if err == nil {
			r.trouble.Over()
			fetch.After, fetch.Skipped, r.skipped = r.Position(), r.skipped, nil
			fetch.Warning, r.warning, r.drained = r.warning, "", fetch.Drained
			if fetch.Advanced = r.advanceDue() || fetch.Skipped != nil; fetch.Advanced {
				r.advanced, r.advancedAt = r.lsn, time.Now()
			}
			return fetch, nil
		}
		r.rows.Reset()
		r.audited = time.Time{}
		r.at, r.lsn, r.txn = at, from, txn // nobody has got what was read since
		_ = r.Close()                      // both ways go on from the position
		if r.cfg.Passing {                 // whose slot has ended
			return connector.Fetch{}, fmt.Errorf("read changes of table %s: %w", r.cfg.Table, r.cfg.Server.explain(err))
		}
		if err := r.trouble.Wait(ctx, r.cfg.Server.Log, "table "+string(r.cfg.Table), r.cfg.Server.explain(err)); err != nil {
			return connector.Fetch{}, fmt.Errorf("read changes of table %s: %w", r.cfg.Table, err)
		}
	}
}

// aside gives the connection for questions.
func (r *captureReader) aside(ctx context.Context) (*pgconn.PgConn, error) {
	if r.side == nil || r.side.IsClosed() {
		var err error
		if r.side, err = r.cfg.Server.connect(ctx, nil); err != nil {
			r.side = nil
			return nil, err
		}
	}
	return r.side, nil
}

// Close ends the reader's connections. It can go on after that.
func (r *captureReader) Close() error {
	r.closeStream()
	r.copying = nil
	hangUp(r.side)
	hangUp(r.keeper)
	r.side, r.keeper = nil, nil
	return nil
}

func (r *captureReader) closeStream() {
	if r.stream != nil {
		r.stream.close()
		r.stream, r.changes.txn = nil, 0
	}
}

// advanceDue reports whether the position has moved enough to deserve a checkpoint, which lets the slot advance.
func (r *captureReader) advanceDue() bool {
	return r.lsn > r.advanced+moveBytes || r.lsn > r.advanced && time.Since(r.advancedAt) >= moveEvery
}

// sequence is a number for a place of the log in dead letters.
func sequence(l lsn) uint64 { return uint64(l) &^ (1 << 63) }

// tuple writes parameters with their types, so that a row of them compares as one of the table does.
func (r *rowReader) tuple(first int) (columns, parameters string) {
	for i, at := range r.Key {
		if i > 0 {
			columns, parameters = columns+", ", parameters+", "
		}
		columns += quote(r.Schema().Fields[at].Name)
		parameters += "$" + strconv.Itoa(first+i) + "::text::" + r.kinds[at]
	}
	return columns, parameters
}
