package sqlite

import (
	"context"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"sync"

	"github.com/ncruces/go-sqlite3"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

// snapshot is the read transaction of the scans of one file. Except in WAL mode, such a transaction blocks all writers, which can
// include a sink that the scan is waiting for. It then reads a temporary copy of the file.
type snapshot struct {
	database.SnapshotUsers
	group *database.ScanGroup

	turn sync.Mutex // held while a scan uses the following fields
	conn *conn
	copy string // the path of the temporary file, if there is one
	lost bool   // a transaction has ended
}

func newSnapshot() *snapshot {
	s := &snapshot{group: database.NewScanGroup()}
	s.End = s.end
	return s
}

// sharingScan is a scan that implements database.SnapshotSharer.
type sharingScan struct {
	*database.Scan
	database.SplitPlacement
	cfg ScanConfig
}

// Hooks implements connector.HookProvider.
func (s *sharingScan) Hooks() connector.SourceHooks {
	hooks := s.Scan.Hooks()
	hooks.Assigner = s
	return hooks
}

// ShareSnapshot implements database.SnapshotSharer.
func (s *sharingScan) ShareSnapshot(caller connector.Caller) {
	type key struct{ path string }
	s.cfg.shared = caller.Scope.Share(key{filepath.Clean(s.cfg.File.Path)}, newSnapshot()).(*snapshot)
	s.cfg.adHoc, s.OneTask = caller.AdHoc, caller.Scope.Partial
	s.Scan = NewScan(s.cfg)
}

// begin starts the transaction, unless that was already done.
func (s *snapshot) begin(ctx context.Context, cfg *ScanConfig) (err error) {
	if s.lost || s.conn != nil && s.conn.GetAutocommit() { // some errors end a transaction
		return database.SnapshotLost(cfg.adHoc)
	}
	if s.conn != nil {
		return nil
	}
	c, _, err := cfg.lookUp(ctx)
	if err != nil {
		return err
	}
	var mode [][]string
	if err = c.beginRead(ctx); err == nil {
		mode, err = c.all("PRAGMA journal_mode")
	}
	if err == nil && mode[0][0] == "wal" {
		s.conn = c
		return nil
	}
	defer c.hangUp()
	if err != nil {
		return cfg.File.explain(err)
	}
	if err = s.openCopy(ctx, c); err != nil {
		s.end()
		s.lost = false // nothing has been read
		return &connector.Fault{Err: err, Text: "cannot copy " + cfg.File.Path + " to the temporary directory for a scan: " + err.Error() +
			"; free some space or set TMPDIR, or run PRAGMA journal_mode = WAL on the database"}
	}
	return nil
}

func (c *conn) beginRead(ctx context.Context) error {
	defer c.interrupt(ctx)()
	return c.Exec("BEGIN; SELECT count(*) FROM sqlite_schema")
}

// copyStepPages is the number of pages that are copied between two checks of the context.
const copyStepPages = 4096

// openCopy starts the transaction in a copy of the database that a connection is reading.
func (s *snapshot) openCopy(ctx context.Context, of *conn) error {
	file, err := os.CreateTemp("", "weir-sqlite-")
	if err != nil {
		return err
	}
	s.copy = file.Name()
	if err := file.Close(); err != nil {
		return err
	}
	uri := "file:" + (&url.URL{Path: filepath.ToSlash(s.copy)}).EscapedPath()
	backup, err := of.BackupInit("main", uri+"?_pragma=journal_mode(off)&_pragma=synchronous(off)")
	for done := false; err == nil && !done; {
		done, err = backup.Step(copyStepPages)
		err = errors.Join(err, ctx.Err())
	}
	if err = errors.Join(err, backup.Close()); err != nil {
		return err
	}
	db, err := sqlite3.OpenFlags(uri+"?immutable=1", sqlite3.OPEN_READONLY|sqlite3.OPEN_URI)
	if err != nil {
		return err
	}
	s.conn = &conn{Conn: db}
	if os.Remove(s.copy) == nil { // which leaves nothing behind after a crash, but fails on Windows
		s.copy = ""
	}
	return s.conn.beginRead(ctx)
}

func (s *snapshot) end() {
	s.conn.hangUp()
	if s.copy != "" {
		_ = os.Remove(s.copy) // it is in the temporary directory
	}
	s.conn, s.copy, s.lost = nil, "", s.lost || s.conn != nil
}
