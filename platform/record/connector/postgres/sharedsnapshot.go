package postgres

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/record/connector"
)

// snapshotLinger is how long a finished scan keeps its exported snapshot for the other scans of a running query. It is
// short, because those may be waiting for its connection in a pooler.
const snapshotLinger = 10 * time.Second

// sharedSnapshot is the snapshot that the first scan of an ad hoc query exports, and that the others import.
type sharedSnapshot struct {
	scope *connector.QueryScope

	mu       sync.Mutex
	name     string
	exporter *pgconn.PgConn
	linger   *time.Timer // set while the exporter has no reader
}

// ShareSnapshot implements database.SnapshotSharer.
func (s *Scan) ShareSnapshot(scope *connector.QueryScope) {
	type key struct{ address, database string }
	s.shared = scope.Share(key{s.cfg.Server.Address(), s.cfg.Server.Database}, &sharedSnapshot{scope: scope}).(*sharedSnapshot)
}

// begin opens the transaction of a scan. If the server cannot share the snapshot, as behind a load balancer, the scan
// takes its own and warns: the result is still right unless the tables are changing.
func (s *sharedSnapshot) begin(ctx context.Context, c *pgconn.PgConn) error {
	if s == nil {
		return run(ctx, c, beginRead(""))
	}
	name, first, err := s.export(ctx, c)
	if !first {
		err = run(ctx, c, beginRead(name))
	}
	if !first && (name == "" || err != nil) {
		s.scope.Warn("the scans of this query could not share a snapshot, so the result can contain part of a concurrent transaction")
	}
	if err != nil && !c.IsClosed() {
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
	s.linger = time.AfterFunc(snapshotLinger, s.Close)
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
