package mysql

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

// MySQL cannot export a snapshot, so the scans of a query share one transaction, and take turns on its connection. A scan
// buffers one page of rows per turn, so that backpressure on one table does not block the others.

// The limits of a page.
const (
	firstPageRows = 256
	maxPageRows   = 16384
	maxPageBytes  = 4 << 20
)

// sharedSnapshot is the transaction of all scans of one user on one server.
type sharedSnapshot struct {
	database.SnapshotUsers
	group *database.ScanGroup

	turn chan struct{} // full while a scan uses the next two fields
	conn *conn
	lost bool // a transaction has ended
}

func newSharedSnapshot() *sharedSnapshot {
	s := &sharedSnapshot{group: database.NewScanGroup(), turn: make(chan struct{}, 1)}
	s.End = s.end
	return s
}

// ShareSnapshot implements database.SnapshotSharer.
func (s *restrictedScan) ShareSnapshot(caller connector.Caller) {
	type key struct{ address, user, password string }
	server := &s.cfg.Server
	s.cfg.shared = caller.Scope.Share(key{server.Address(), server.User, server.Password}, newSharedSnapshot()).(*sharedSnapshot)
	s.cfg.adHoc, s.OneTask = caller.AdHoc, caller.Scope.Partial
	s.Scan = NewScan(s.cfg)
}

func (s *sharedSnapshot) end() {
	s.conn.hangUp()
	s.conn, s.lost = nil, s.lost || s.conn != nil
}

// sharedScan reads a table in a sharedSnapshot.
type sharedScan struct {
	ordered

	open, hasTurn bool
	split, splits int
	after         database.LastKey
	// limit is the number of rows in the next page. It is 0 if the scan keeps its turn until the end, because every page
	// would sort the whole table, or because the storage engine has no snapshots.
	limit    int
	page     [][][]byte
	lastPage bool
}

// Open reads the table's definition on a connection of its own, because another scan may have the turn.
func (s *sharedScan) Open(ctx context.Context) (*database.RowReader, int64, error) {
	s.cfg.shared.Add(1)
	s.open, s.limit, s.page, s.lastPage = true, 0, nil, false
	defer s.ordered.Close()
	t, rows, err := s.describe(ctx)
	if err != nil {
		return nil, 0, err
	}
	if key := t.identifyingColumns(); t.atomic && key != nil && !slices.ContainsFunc(key, func(name string) bool { return !t.column(name).sortsByIndex() }) {
		s.limit = firstPageRows
	}
	return rows, t.rows, nil
}

// sortsByIndex reports whether a unique index on the column has the order of a scan. That of a long value is a hash.
func (c *column) sortsByIndex() bool {
	return c.kind != "enum" && c.kind != "set" && !strings.HasSuffix(c.kind, "text") && !strings.HasSuffix(c.kind, "blob")
}

// Ask only records the position, because Open must not wait for a turn.
func (s *sharedScan) Ask(_ context.Context, after []string, split, splits int) error {
	s.after, s.split, s.splits = nil, split, splits
	for _, value := range after {
		s.after = append(s.after, []byte(value))
	}
	return nil
}

// Fill implements database.PagedOrdered.
func (s *sharedScan) Fill(ctx context.Context) error {
	if s.hasTurn || len(s.page) > 0 || s.lastPage {
		return nil
	}
	var after []string
	if s.after != nil {
		after = s.after.Texts()
	}
	sql, err := s.query(after, s.split, s.splits)
	if err == nil {
		err = s.takeTurn(ctx)
	}
	if err != nil {
		return err
	}
	defer s.conn.interrupt(ctx)()
	if s.limit > 0 {
		sql += fmt.Sprint(" LIMIT ", s.limit)
	}
	s.answer, err = s.conn.ask(context.WithoutCancel(ctx), sql)
	if err = s.cfg.Server.explain(err); errors.Is(err, connector.ErrPermanent) { // the other scans must not fail with another cause
		s.releaseTurn()
	}
	if err != nil || s.limit == 0 {
		return err
	}
	return s.cfg.Server.explain(s.readPage())
}

// takeTurn waits for the connection, and starts the transaction if there is none.
func (s *sharedScan) takeTurn(ctx context.Context) error {
	shared, server := s.cfg.shared, &s.cfg.Server
	select {
	case shared.turn <- struct{}{}:
		s.hasTurn = true
	case <-ctx.Done():
		return ctx.Err()
	}
	if shared.lost {
		return database.SnapshotLost(s.cfg.adHoc)
	}
	if shared.conn == nil {
		c, err := server.connect(ctx)
		if err != nil {
			return err
		}
		if _, err = c.run(ctx, beginSnapshot); err != nil {
			c.hangUp()
			return server.explain(err)
		}
		shared.conn = c
	}
	s.conn = shared.conn
	return nil
}

// readPage buffers the rows of the running query up to maxPageBytes, discards the others, and ends the turn.
func (s *sharedScan) readPage() error {
	for rows, size := 0, 0; ; rows++ {
		values, err := s.answer.next()
		switch {
		case errors.Is(err, io.EOF):
			if s.lastPage, s.limit = rows < s.limit && rows == len(s.page), len(s.page); size < maxPageBytes/2 {
				s.limit = min(2*s.limit, maxPageRows)
			}
			return s.endTurn()
		case err != nil:
			return err
		case size < maxPageBytes:
			row := make([][]byte, len(values))
			for i, v := range values {
				row[i], size = bytes.Clone(v), size+len(v)
			}
			s.page = append(s.page, row)
			s.after.Note(row[s.width:], nil)
		}
	}
}

// endTurn releases the connection after the last row of a query.
func (s *sharedScan) endTurn() error {
	if err := s.answer.rows.Close(); err != nil {
		return err
	}
	s.releaseTurn()
	return nil
}

func (s *sharedScan) releaseTurn() {
	s.conn, s.answer, s.hasTurn = nil, nil, false
	<-s.cfg.shared.turn
}

// Next returns io.EOF at the end of each page.
func (s *sharedScan) Next() (values, key [][]byte, err error) {
	if s.hasTurn {
		if values, key, err = s.ordered.Next(); errors.Is(err, io.EOF) {
			s.lastPage = true
			if failed := s.endTurn(); failed != nil {
				err = s.cfg.Server.explain(failed)
			}
		}
		return values, key, err
	}
	if len(s.page) == 0 {
		return nil, nil, io.EOF
	}
	values, s.page[0], s.page = s.page[0], nil, s.page[1:]
	return values[:s.width], values[s.width:], nil
}

// Interrupt makes Next return when a context is done.
func (s *sharedScan) Interrupt(ctx context.Context) (stop func() bool) {
	if !s.hasTurn {
		return func() bool { return true }
	}
	return s.conn.interrupt(ctx)
}

// Close also ends the transaction if a query has failed or is still running.
func (s *sharedScan) Close() {
	if s.hasTurn {
		s.cfg.shared.end()
		s.releaseTurn()
	}
	if s.open {
		s.open, s.page = false, nil
		s.cfg.shared.Add(-1)
	}
}
