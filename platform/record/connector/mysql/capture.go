package mysql

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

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
)

// CaptureConfig configures a Capture.
type CaptureConfig struct {
	Server     Server
	Table      Name
	Schema     *schema.Schema // of the rows to give
	Key        []string
	Start      Start
	OnDataLost connector.LostPolicy
}

// Capture reads a snapshot of a table and then its changes from the binlog. It has one split, because the binlog is
// totally ordered.
//
// The binlog is read from the time of the first snapshot. The snapshot is read in key order, and after a restart the
// remaining rows come from a newer snapshot. Replaying the binlog then briefly reverts those rows, but the upsert
// stream converges to the table's contents.
type Capture struct {
	cfg   CaptureConfig
	bound *position // nil: readers are not held
}

// NewCapture returns a source that connects when a split is opened.
func NewCapture(cfg CaptureConfig) *Capture { return &Capture{cfg: cfg} }

const changesSplit = "changes"

// Splits returns the single split.
func (s *Capture) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: changesSplit}}, nil
}

// Close closes the source. Its readers must already be closed.
func (s *Capture) Close() error { return nil }

// position is a place in the log: all transactions before it were given, and so many changes of Txn,
// the next one. MariaDB finds it by the last transactions of each domain, and MySQL by all that were
// made, on any server that has them. Where those have no names, MySQL finds it by its file, on the
// server that wrote it.
type position struct {
	GTIDs  gtids  `json:"gtids,omitempty"`
	Made   string `json:"made,omitempty"` // a GTID set
	Server string `json:"server,omitempty"`
	Spot   spot   `json:"spot,omitzero"`
	Txn    string `json:"txn,omitempty"`
	Rows   int    `json:"rows,omitempty"`
	// Copying is the position within the snapshot; nil: the snapshot is complete.
	Copying json.RawMessage `json:"copying,omitempty"`
	// Columns is the table's definition at this position; nil: unknown. It is replaced, never modified.
	Columns []definition `json:"columns,omitempty"`
	// Prepared lists the XA transactions whose outcome follows. It is replaced, never modified.
	Prepared []prepared `json:"prepared,omitempty"`
	// Table is the quoted name of the table that the position belongs to; empty: unknown.
	Table string          `json:"table,omitempty"`
	Last  lastTransaction `json:"last,omitzero"`
	// Resnapshot schedules a new snapshot for when the source has caught up.
	Resnapshot bool `json:"resnapshot,omitempty"`
}

// Open starts reading after a position.
func (s *Capture) Open(ctx context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	if split.ID != changesSplit {
		return nil, fmt.Errorf("%w: unknown split %q", connector.ErrPermanent, split.ID)
	}
	r := &captureReader{Capture: s}
	err := database.Persist(ctx, s.cfg.Server.Log, "start CDC for table "+string(s.cfg.Table), func() error {
		err := r.open(ctx, after)
		if err != nil {
			_ = r.Close()
		}
		return s.cfg.Server.explain(err)
	})
	if err != nil {
		return nil, fmt.Errorf("table %s: %w", s.cfg.Table, err)
	}
	return r, nil
}

// captureReader gives the rows that are there, and then what changes.
type captureReader struct {
	*Capture
	master *master
	table  *table
	rows   *database.RowReader
	at     position

	copying connector.Reader
	stream  *stream
	changes changes

	side *conn // for lookups; nil until one is needed

	advanced   spot // the position of the last fetch that requested a checkpoint
	advancedAt time.Time
	cascades   []string // the foreign keys that were reported
	warning    string   // for the next fetch

	drained bool // the last fetch said so
	skipped *connector.DataLost
	trouble database.Trouble
}

func (r *captureReader) open(ctx context.Context, after connector.Position) error {
	r.at = position{}
	if after != nil {
		if err := json.Unmarshal(after, &r.at); err != nil {
			return fmt.Errorf("%w: invalid position %s: %w", connector.ErrPermanent, after, err)
		}
	}
	server := &r.cfg.Server
	c, err := server.connect(ctx)
	if err != nil {
		return err
	}
	defer c.hangUp()
	if r.master, err = server.master(ctx, c); err != nil {
		return err
	}
	if err := r.describe(ctx, c); err != nil {
		return err
	}
	if err := server.checkFilters(ctx, c, r.table); err != nil {
		return err
	}
	r.advancedAt = time.Now()
	if after == nil {
		return r.begin(ctx, c)
	}
	if r.at.Server != r.master.id && !r.master.maria && r.at.Made == "" {
		return r.lose(ctx, &connector.DataLost{Split: changesSplit, Reason: fmt.Sprintf("the binlog position belongs to a different server: server_uuid is %s, expected %s", r.master.id, r.at.Server)})
	}
	if r.at.Table != "" && r.at.Table != r.table.name {
		return r.lose(ctx, &connector.DataLost{Split: changesSplit, Reason: fmt.Sprintf("the source now reads table %s, but its position and results belong to table %s", r.table.name, r.at.Table)})
	}
	r.at.Server, r.at.Table = r.master.id, r.table.name
	if r.at.Copying != nil {
		return r.copy(ctx, nil)
	}
	return nil
}

// describe looks the table up, as it is now.
func (r *captureReader) describe(ctx context.Context, c *conn) error {
	t, err := r.cfg.Server.describe(ctx, c, r.cfg.Table)
	if err != nil {
		return err
	}
	if !t.keyed(r.cfg.Key) {
		return database.Lasting(nil, "table %s has no primary key or unique index on exactly (%s)", t.name, strings.Join(r.cfg.Key, ", "))
	}
	rows, columns, err := newRowReader(t, r.cfg.Schema, r.cfg.Key)
	if err != nil {
		return err
	}
	for _, column := range columns {
		if err := column.checkCapturable(); err != nil {
			return err
		}
		if err := r.master.loadRepertoire(ctx, c, column.chars); err != nil {
			return r.cfg.Server.explain(err)
		}
	}
	if r.rows != nil { // which may have rows already
		r.rows.Columns = rows.Columns
	} else {
		r.rows = rows
	}
	r.table = t
	return r.warnOfCascades(ctx, c)
}

// begin finds the first position. It makes sure that the log can be read before many rows are.
func (r *captureReader) begin(ctx context.Context, c *conn) error {
	server := &r.cfg.Server
	standing := func(ctx context.Context, c *conn) error {
		spot, err := server.standing(ctx, c, r.master)
		if err == nil {
			r.at, err = server.position(ctx, c, r.master, spot)
		}
		if err == nil { // afterward, so that the binlog has any later DDL
			err = r.describe(ctx, c)
			r.at.Table, r.at.Columns = r.table.name, r.table.definitions()
		}
		return err
	}
	if err := standing(ctx, c); err != nil {
		return err
	}
	f, err := server.follow(ctx, r.master, r.at, r.captured)
	if err != nil {
		return err
	}
	_, err = f.next(ctx)
	f.close()
	if err != nil || r.cfg.Start == Latest {
		return err
	}
	if r.master.maria { // tells where the log stood when the snapshot was taken
		return r.copy(ctx, standing)
	}
	if r.at.Made != "" { // which others see already
		return r.copy(ctx, nil)
	}
	// What is in the log already may not be in the table yet. Whoever has written waits for us to
	// have the lock, and we for them: then it is.
	if _, err := c.run(ctx, "LOCK TABLES "+r.table.name+" READ"); err != nil {
		if n := numberOf(err); n == databaseDenied || n == tableDenied {
			return database.Lasting(err, "user %q must lock the table briefly before the initial snapshot; run %s", server.User, server.grant("LOCK TABLES", &table{name: quote(r.table.schema) + ".*"}))
		}
		return server.explain(err)
	}
	if _, err := c.run(ctx, "UNLOCK TABLES"); err != nil {
		return server.explain(err)
	}
	return r.copy(ctx, nil)
}

// beginning is a link that notes where the log stands when it takes its snapshot.
type beginning struct {
	*ordered
	note func(context.Context, *conn) error // nil: it was noted
}

// Open takes the snapshot.
func (b *beginning) Open(ctx context.Context) (rows *database.RowReader, about int64, err error) {
	if rows, about, err = b.ordered.Open(ctx); err == nil && b.note != nil {
		err = b.note(ctx, b.conn)
	}
	return rows, about, err
}

// copy begins to read the rows that are there, or goes on with it.
func (r *captureReader) copy(ctx context.Context, note func(context.Context, *conn) error) error {
	link := &beginning{ordered: &ordered{cfg: &ScanConfig{Server: r.cfg.Server, Table: r.cfg.Table, Schema: r.cfg.Schema}}, note: note}
	scan := &database.Scan{Table: "table " + string(r.cfg.Table), Log: r.cfg.Server.Log, Count: 1, Time: time.Now().UnixMicro(), Link: func() database.Ordered { return link }}
	after := connector.Position(r.at.Copying)
	reader, err := scan.Open(ctx, connector.Split{ID: "0/1"}, after)
	if err != nil {
		return err
	}
	link.note = nil
	r.copying, r.at.Copying = reader, json.RawMessage(reader.Position())
	return nil
}

// lose is for changes that are gone: the job fails, or the table is read anew.
func (r *captureReader) lose(ctx context.Context, lost *connector.DataLost) error {
	if r.cfg.OnDataLost != connector.SkipLoss {
		return r.lostChanges(lost)
	}
	r.cfg.Server.Log.Warn("changes were lost; taking a new snapshot", "table", r.cfg.Table, "error", lost)
	c, err := r.cfg.Server.connect(ctx)
	if err != nil {
		return err
	}
	defer c.hangUp()
	r.skipped = lost
	return r.begin(ctx, c)
}

// syncGTIDs copies the GTIDs that have been read into the position.
func (r *captureReader) syncGTIDs() {
	if r.changes.made != nil {
		r.at.Made = r.changes.made.String()
	}
}

// Position is where the reader stands.
func (r *captureReader) Position() connector.Position {
	r.syncGTIDs()
	p, err := json.Marshal(r.at)
	if err != nil {
		panic("mysql: positions are plain data: " + err.Error())
	}
	return p
}

// Next gives the rows that have come.
func (r *captureReader) Next(ctx context.Context) (connector.Fetch, error) {
	for {
		if err := ctx.Err(); err != nil {
			return connector.Fetch{}, err
		}
		if r.snapshotDue() {
			_ = r.Close()
			if err := r.copy(ctx, nil); err != nil {
				return connector.Fetch{}, err
			}
			r.at.Resnapshot = false
		}
		if r.copying != nil {
			fetch, err := r.copying.Next(ctx)
			if err == nil {
				r.at.Copying = json.RawMessage(fetch.After)
				fetch.Lag = max(fetch.Lag, 1) // at least this is not the end
				return r.give(fetch), nil
			}
			if !connector.AtEnd(err) {
				return fetch, err
			}
			err = r.copying.Close()
			if r.copying, r.at.Copying = nil, nil; err != nil {
				return fetch, err
			}
		}
		if state := r.holdState(); state != connector.BeforeHold {
			return connector.Fetch{After: r.Position(), Hold: state}, nil
		}
		var fetch connector.Fetch
		before := r.at
		before.GTIDs = slices.Clone(r.at.GTIDs)
		err := r.follow(ctx, &fetch)
		if err == nil {
			r.trouble.Over()
			return r.give(fetch), nil
		}
		r.rows.Reset()
		r.at = before // nobody has got what was read since
		_ = r.Close()
		var lost *connector.DataLost
		if errors.As(err, &lost) && r.cfg.OnDataLost == connector.SkipLoss {
			err = r.lose(ctx, lost)
		}
		if err == nil {
			continue
		}
		if err := r.trouble.Wait(ctx, r.cfg.Server.Log, "table "+string(r.cfg.Table), r.cfg.Server.explain(err)); err != nil {
			return connector.Fetch{}, fmt.Errorf("read changes of table %s: %w", r.cfg.Table, err)
		}
	}
}

func (r *captureReader) give(fetch connector.Fetch) connector.Fetch {
	fetch.After, fetch.Skipped, r.skipped = r.Position(), r.skipped, nil
	fetch.Warning, r.warning, r.drained = r.warning, "", fetch.Drained
	if fetch.Advanced = r.advanceDue() || fetch.Skipped != nil; fetch.Advanced {
		r.advanced, r.advancedAt = r.changes.at, time.Now()
	}
	return fetch
}

// Close ends the reader's connections. It can go on after that.
func (r *captureReader) Close() error {
	if r.stream != nil {
		r.stream.close()
	}
	r.side.hangUp()
	r.stream, r.side, r.changes.made = nil, nil, nil // the position has the GTIDs that were emitted
	if r.copying != nil {
		return r.copying.Close()
	}
	return nil
}
