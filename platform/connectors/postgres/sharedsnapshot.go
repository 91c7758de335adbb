package postgres

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

// sharedSnapshot is the snapshot that the first scan of a query exports, and that the others import.
type sharedSnapshot struct {
	group *database.ScanGroup

	mu       sync.Mutex
	name     string
	exporter *pgconn.PgConn
	linger   *time.Timer // set while the exporter has no reader
}

// ShareSnapshot implements database.SnapshotSharer.
func (s *Scan) ShareSnapshot(caller connector.Caller) {
	type key struct{ address, database string }
	s.shared, s.adHoc = caller.Scope.Share(key{s.cfg.Server.Address(), s.cfg.Server.Database}, &sharedSnapshot{group: database.NewScanGroup()}).(*sharedSnapshot), caller.AdHoc
	s.OneTask = caller.Scope.Partial
}

// resumption returns the check of a scan that continues in a new snapshot.
func (s *Scan) resumption() *database.Resumption {
	var group *database.ScanGroup
	if s.shared != nil {
		group = s.shared.group
	}
	return database.NewResumption("table "+string(s.cfg.Table), s.cfg.OnChange, group, s.cfg.Schema.Names(), s.cfg.Key, s.cfg.Ranges)
}

// CheckEnded implements connector.SourceHooks.CheckEnded.
func (s *Scan) CheckEnded(ctx context.Context, split connector.Split, end connector.Position) error {
	return s.resumption().CheckEnded(ctx, s, split, end)
}

// begin opens the transaction of a scan. restarts is set if a restart of the job can replace a lost snapshot.
func (s *sharedSnapshot) begin(ctx context.Context, c *pgconn.PgConn, restarts bool) error {
	if s == nil {
		return run(ctx, c, beginRead(""))
	}
	name, first, err := s.export(ctx, c)
	if !first {
		err = run(ctx, c, beginRead(name))
	}
	switch {
	case c.IsClosed():
	case !first && restarts && (name == "" || err != nil):
		return database.ErrSnapshotLost
	case !first && (name == "" || err != nil):
		return connector.Permanentf(err, "the tables of the query cannot be read from one snapshot, because its connection was lost or the server cannot share it; "+
			"run the query again, and connect to one server instead of a load balancer")
	case err != nil:
		if err = run(ctx, c, "ROLLBACK"); err == nil {
			err = run(ctx, c, beginRead(""))
		}
	}
	return err
}

// export returns the name of the snapshot, which is empty if the export has failed. The first call opens its transaction.
func (s *sharedSnapshot) export(ctx context.Context, c *pgconn.PgConn) (name string, first bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.exporter != nil {
		return s.name, false, nil
	}
	s.exporter = c
	results, err := c.Exec(ctx, beginRead("")+"; SELECT pg_catalog.pg_export_snapshot()").ReadAll()
	if err == nil {
		s.name = string(results[len(results)-1].Rows[0][0])
	} else if c.IsClosed() { // the next scan tries again
		s.exporter = nil
	}
	return s.name, true, err
}

// release closes the connection of a scan, after a delay if it has exported the snapshot.
func (s *sharedSnapshot) release(c *pgconn.PgConn) {
	if s == nil || !s.retain(c) {
		hangUp(c)
	}
}

func (s *sharedSnapshot) retain(c *pgconn.PgConn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.name == "" || c != s.exporter {
		return false
	}
	s.linger = time.AfterFunc(database.SnapshotLinger, s.Close)
	return true
}

// Close implements connector.Resource.
func (s *sharedSnapshot) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.linger != nil {
		s.linger.Stop()
		s.linger = nil
		hangUp(s.exporter)
	}
}
