package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
	"github.com/weirstream/weir/platform/record/valuerange"
)

// ScanConfig configures a Scan.
type ScanConfig struct {
	Server Server
	Table  Name
	Schema *schema.Schema     // of the output rows
	Key    []string           // the scan order of a view; the columns need not be in Schema
	Splits int                // how many tasks can share the work
	Ranges []valuerange.Range // the values that the query accepts
	// ExactFloats is the value of database.ExactFloatsField.
	ExactFloats bool
	// ExactNumbers is the value of readExactNumbers.
	ExactNumbers bool
	// OnChange is the value of database.OnChangeField.
	OnChange connector.LostPolicy
}

// stripePages is the number of consecutive table pages that each split reads in turn. A split's stripes depend only on its number, so all
// tasks agree on them even if the table grows.
const stripePages = 1024

// Scan reads a table once.
type Scan struct {
	cfg    ScanConfig
	shared *sharedSnapshot // nil if each reader has its own
	adHoc  bool            // see connector.Caller
	database.SplitPlacement
}

// NewScan returns a source that connects when a split is opened.
func NewScan(cfg ScanConfig) *Scan { return &Scan{cfg: cfg} }

// Hooks implements connector.HookProvider.
func (s *Scan) Hooks() connector.SourceHooks {
	return connector.SourceHooks{Assigner: s, CheckEnded: s.CheckEnded}
}

// Splits distributes the table's pages among the splits.
func (s *Scan) Splits(context.Context) ([]connector.Split, error) {
	out := make([]connector.Split, s.cfg.Splits)
	for i := range out {
		out[i].ID = fmt.Sprintf("%d/%d", i, s.cfg.Splits)
	}
	return out, nil
}

// scanned is the position after a row, which is identified by its physical location or by its key.
type scanned struct {
	Page int64    `json:"page"`
	Row  int64    `json:"row"`
	Key  []string `json:"key,omitempty"`
	database.Progress
}

// Open starts reading a split.
func (s *Scan) Open(ctx context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	r := &scanReader{Scan: s, resumption: s.resumption(), resumed: after != nil, unchecked: after != nil}
	var of int64
	if _, err := fmt.Sscanf(split.ID, "%d/%d", &r.split, &of); err != nil || r.split < 0 || r.split >= of || of != int64(s.cfg.Splits) {
		return nil, fmt.Errorf("%w: split %q is not one of the source's %d splits", connector.ErrPermanent, split.ID, s.cfg.Splits)
	}
	r.at.Page = r.split * stripePages
	if after == nil {
		r.at.Progress = r.resumption.Start()
	} else if err := json.Unmarshal(after, &r.at); err != nil {
		return nil, fmt.Errorf("%w: invalid position %s: %w", connector.ErrPermanent, after, err)
	}
	if err := s.cfg.Server.persist(ctx, "read table "+string(s.cfg.Table), func() error { return r.open(ctx) }); err != nil {
		return nil, fmt.Errorf("table %s: %w", s.cfg.Table, err)
	}
	return r, nil
}

// Close closes the source. Its readers must already be closed.
func (s *Scan) Close() error { return nil }

type scanReader struct {
	*Scan
	split int64
	at    scanned
	table *table
	rows  *rowReader
	conn  *pgconn.PgConn
	page  *pgconn.ResultReader // nil if no query is running
	read  int
	key   database.LastKey
	// order and after are the results of keyTuple, if the rows are read in key order.
	order, after string
	failing      time.Time
	resumed      bool // after a restart or a lost connection

	resumption *database.Resumption
	unchecked  bool // the rows before the position can be from another snapshot
}

// open connects and reads the table's current definition.
func (r *scanReader) open(ctx context.Context) error {
	server := &r.cfg.Server
	c, err := server.connect(ctx, nil)
	if err != nil {
		return err
	}
	err = r.shared.begin(ctx, c, r.resumed && !r.adHoc)
	if r.resumed = true; err == nil {
		r.table, err = server.describe(ctx, c, r.cfg.Table)
	}
	if err == nil {
		key := r.cfg.Key
		if slices.ContainsFunc(key, func(name string) bool { return r.cfg.Schema.Index(name) < 0 }) {
			key = nil // the rows do not contain the whole key
		}
		r.rows, err = newRowReader(r.table, r.cfg.Schema, key, r.cfg.ExactFloats, r.cfg.ExactNumbers)
	}
	if err == nil && !r.paged() {
		r.order, r.after, err = r.keyTuple()
	}
	if err != nil {
		r.shared.release(c)
		return server.explain(err)
	}
	r.conn, r.page = c, nil
	return nil
}

// keyTuple returns the key columns, and the condition that they follow the key in the parameters.
func (r *scanReader) keyTuple() (key, after string, err error) {
	if len(r.cfg.Key) == 0 {
		return "", "", connector.Permanentf(nil, "%s is not an ordinary table, so it must be read in key order; declare a key (PRIMARY KEY (…) NOT ENFORCED in SQL)", r.table.name)
	}
	var columns, compared, parameters []string
	for i, name := range r.cfg.Key {
		at := slices.IndexFunc(r.table.columns, func(c column) bool { return c.name == name })
		if at < 0 {
			return "", "", database.NoColumn(r.table.name, name, r.table.names())
		}
		k := r.table.columns[at].kind
		columns, parameters = append(columns, k.operand(name)), append(parameters, fmt.Sprintf("$%d::text::%s", i+1, k.name))
		compared = append(compared, columns[i])
		if k.name == "hstore" || strings.HasSuffix(k.name, ".hstore") { // it has no operator >, but its arrays do, in the same order
			compared[i], parameters[i] = "ARRAY["+columns[i]+"::"+k.name+"]", "ARRAY["+parameters[i]+"]"
		}
	}
	return strings.Join(columns, ", "), "(" + strings.Join(compared, ", ") + ") > (" + strings.Join(parameters, ", ") + ")", nil
}

// paged reports whether the rows have physical locations. The rows of views and of partitioned tables do not, so one split reads them by
// key instead.
func (r *scanReader) paged() bool {
	return r.table.relation == 'r' && !r.table.inherited || r.table.relation == 'm'
}

// Position returns the reader's position.
func (r *scanReader) Position() connector.Position {
	p, err := json.Marshal(r.at)
	if err != nil {
		panic("cannot encode the position of the PostgreSQL source: " + err.Error())
	}
	return p
}

// Next returns the next rows.
func (r *scanReader) Next(ctx context.Context) (connector.Fetch, error) {
	for {
		if err := ctx.Err(); err != nil {
			return connector.Fetch{}, err
		}
		var fetch connector.Fetch
		var err error
		was := r.at
		if r.unchecked {
			fetch.Skipped, err = r.resumption.Check(ctx, &r.at.Progress, func(rows int64, seen *database.Progress) error { return r.reread(ctx, rows, seen) })
			if err == nil {
				r.unchecked, was = false, r.at
			}
		}
		if err == nil && fetch.Skipped == nil {
			err = r.next(ctx, &fetch)
		}
		if err == nil {
			r.failing = time.Time{}
			fetch.After, fetch.Unordered = r.Position(), true
			return fetch, nil
		}
		if connector.AtEnd(err) {
			return fetch, err
		}
		r.rows.Reset()
		r.at, r.unchecked = was, r.unchecked || r.resumption.ChecksReconnects()
		_ = r.Close()
		if r.failing.IsZero() {
			r.failing = time.Now()
		}
		err = r.cfg.Server.explain(err)
		if ctx.Err() != nil || errors.Is(err, connector.ErrPermanent) || errors.Is(err, database.ErrSnapshotLost) || time.Since(r.failing) > outage.Timeout {
			return connector.Fetch{}, errors.Join(ctx.Err(), fmt.Errorf("cannot read table %s: %w", r.cfg.Table, err))
		}
		if err := r.cfg.Server.persist(ctx, "read table "+string(r.cfg.Table), func() error { return r.open(ctx) }); err != nil {
			return connector.Fetch{}, fmt.Errorf("table %s: %w", r.cfg.Table, err)
		}
	}
}

// reread is the argument of database.Resumption.Check.
func (r *scanReader) reread(ctx context.Context, rows int64, seen *database.Progress) error {
	r.at.Page, r.at.Row, r.at.Key = r.split*stripePages, 0, nil
	more := func() bool { return seen.Read < rows }
	for more() {
		if err := r.visit(ctx, more, func(values [][]byte, _ []byte) { seen.Add(values) }); connector.AtEnd(err) {
			break
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (r *scanReader) next(ctx context.Context, fetch *connector.Fetch) error {
	limit := fetchsize.From(ctx)
	err := r.visit(ctx, func() bool { return !limit.Reached(r.rows.Len()) && !r.rows.Full(fetch) }, func(values [][]byte, location []byte) {
		r.at.Add(values)
		r.read++
		for _, v := range values {
			fetch.Bytes += len(v)
		}
		if err := r.rows.Row(values); err != nil {
			fetch.Rejected = append(fetch.Rejected, r.rows.Reject(values, uint64(r.read), fmt.Sprintf("%s, row %s", r.table.name, location), err))
		} else {
			r.rows.EndRead(batch.NoTime, uint64(r.read), 0)
		}
	})
	if err != nil {
		return err
	}
	fetch.Lag = uint64(max(r.table.rows/int64(r.cfg.Splits)-r.at.Read, 0))
	if r.rows.Len() > 0 {
		fetch.Batch = r.rows.Finish(r.rows.Origin, int32(r.split))
	}
	return nil
}

// visit passes at least one row to a function, and further rows of its stripe while more returns true. It returns io.EOF if
// no row is left.
func (r *scanReader) visit(ctx context.Context, more func() bool, row func(values [][]byte, location []byte)) error {
	socket := r.conn.Conn() // the field may be nil by the time that it is interrupted
	defer context.AfterFunc(ctx, func() { _ = socket.SetDeadline(time.Unix(1, 0)) })()
	for {
		if r.page == nil && !r.ask() {
			return io.EOF
		}
		if r.take(more, row) {
			return nil
		}
		if _, err := r.page.Close(); err != nil {
			return err
		}
		r.page = nil
		if !r.paged() {
			return io.EOF
		}
		r.at.Page = (r.at.Page/stripePages + int64(r.cfg.Splits)) * stripePages
		r.at.Row = 0
	}
}

// ask queries the rest of a stripe. It returns false if no stripes are left.
func (r *scanReader) ask() bool {
	columns := quoteAll(r.cfg.Schema.Names())
	var sql, order string
	var values [][]byte
	where := r.rangeConditions()
	switch {
	case r.paged():
		if r.at.Page >= r.table.pages {
			return false
		}
		sql = "SELECT " + columns + ", ctid FROM " + r.table.name
		if len(where) > 0 {
			order = " ORDER BY ctid" // the server may use an index, but the position requires this order
		}
		where = append(where, fmt.Sprintf("ctid > '(%d,%d)' AND ctid < '(%d,0)'", r.at.Page, r.at.Row, (r.at.Page/stripePages+1)*stripePages))
	case r.split > 0:
		return false
	default:
		key := r.order
		sql = "SELECT " + columns + ", NULL, " + key + " FROM " + r.table.name
		if r.at.Key != nil {
			where = append(where, r.after)
			for _, k := range r.at.Key {
				values = append(values, []byte(k))
			}
		}
		order = " ORDER BY " + key
	}
	if len(where) > 0 {
		sql += " WHERE " + strings.Join(where, " AND ")
	}
	r.page = r.conn.ExecParams(context.Background(), sql+order, values, nil, nil, nil) // each read applies its own context
	return true
}

// take reads rows from the running query, and reports whether there were any.
func (r *scanReader) take(more func() bool, row func(values [][]byte, location []byte)) (found bool) {
	width := len(r.rows.Columns)
	var place [16]byte
	at := place[:0]
	for more() && r.page.NextRow() {
		found = true
		values := r.page.Values()
		at = append(at[:0], values[width]...)
		if !r.paged() {
			r.key.Note(values[width+1:], nil)
		}
		row(values[:width], at)
	}
	if len(at) > 0 {
		r.at.Page, r.at.Row = tid(at)
	}
	if !r.paged() && found {
		r.at.Key = r.key.Texts()
	}
	return found
}

// tid parses (7,12): a page and a row within it.
func tid(text []byte) (page, row int64) {
	for i, c := range text {
		if c == ',' {
			page, _ = strconv.ParseInt(string(text[1:i]), 10, 64)
			row, _ = strconv.ParseInt(string(text[i+1:len(text)-1]), 10, 64)
		}
	}
	return page, row
}

// Close closes the reader's connection.
func (r *scanReader) Close() error {
	r.shared.release(r.conn)
	r.conn, r.page = nil, nil
	return nil
}
