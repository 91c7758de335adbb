package mysql

import (
	"context"

	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/record/connector"
)

func (r *tableReader) keyless() bool { return len(r.cfg.Key) == 0 }

// inSnapshot reports whether the snapshot contains the current transaction.
func (r *tableReader) inSnapshot() bool {
	if r.at.Contains == nil {
		return false
	}
	if r.log.syncGTIDs(); r.log.at.compareTransactions(r.at.Contains) >= 0 {
		r.at.Contains = nil
	}
	return r.at.Contains != nil
}

// keylessScan implements cdc.Scan.
type keylessScan struct {
	reader       *tableReader
	table        *table
	locks        bool // writers are locked out, because the server cannot report the position of the snapshot
	conn, locker *conn
	end          spot
	rows         *answer
}

// NewScan implements cdc.Member.
func (r *tableReader) NewScan() cdc.Scan {
	return &keylessScan{reader: r, table: r.table, locks: !r.log.master.maria || !r.table.atomic}
}

func (s *keylessScan) Prepare(ctx context.Context) (err error) {
	server := s.reader.log.server
	if s.conn, err = server.connect(ctx); err != nil {
		return err
	}
	if !s.locks {
		_, err = s.conn.all(ctx, "SELECT 1 FROM "+s.table.name+" LIMIT 0")
	} else if s.locker, err = server.connect(ctx); err == nil {
		err = server.awaitVisible(ctx, s.locker, s.table, "")
	}
	return err
}

func (s *keylessScan) Begin(ctx context.Context) error {
	r, l := s.reader, s.reader.log
	defer s.unlock()
	defer s.conn.interrupt(ctx)()
	_, columns, err := newRowReader(s.table, r.cfg.Schema, nil, true)
	if err == nil && s.locks {
		_, err = s.locker.run(ctx, "LOCK TABLES "+s.table.name+" READ")
	}
	if err == nil {
		s.end, err = l.server.beginChunk(ctx, s.conn, l.master, l.stream.at)
	}
	if err != nil {
		return err
	}
	at, err := l.server.position(ctx, s.conn, l.master, s.end)
	if err != nil {
		return err
	}
	if r.at.Contains = &at; s.table.atomic {
		s.unlock()
	}
	s.rows, err = s.conn.ask(context.WithoutCancel(ctx), "SELECT "+reading(columns)+" FROM "+s.table.name)
	return err
}

func (s *keylessScan) unlock() {
	s.locker.hangUp()
	s.locker = nil
}

func (s *keylessScan) PlanChunk(c *cdc.Chunk) (_ func(context.Context) error, err error) {
	c.Rows, _, err = newRowReader(s.table, s.reader.cfg.Schema, nil, true)
	return func(ctx context.Context) error {
		defer s.conn.interrupt(ctx)()
		for {
			values, err := s.rows.next()
			if connector.AtEnd(err) {
				if err = s.rows.rows.Close(); err == nil {
					_, err = s.conn.run(ctx, "COMMIT")
				}
				return err
			} else if err != nil || !c.Add(values, nil) {
				return err
			}
		}
	}, err
}

func (s *keylessScan) Yield(ctx context.Context) (err error) {
	if s.locker == nil {
		if s.locker, err = s.reader.log.server.connect(ctx); err == nil {
			_, err = s.locker.run(ctx, "SET SESSION lock_wait_timeout = 1")
		}
	}
	if err == nil {
		_, err = s.locker.all(ctx, "SELECT 1 FROM "+s.table.name+" LIMIT 0")
	}
	if err != nil {
		s.unlock()
	}
	if numberOf(err) != lockWaitTimeout || !s.table.atomic { // with table locks, any writer would end the snapshot
		return err
	}
	_ = s.conn.socket.Close()
	return cdc.ErrScanAgain
}

func (s *keylessScan) Reached() bool { return !s.reader.log.stream.at.before(s.end) }

func (s *keylessScan) Close() {
	s.unlock()
	s.conn.hangUp()
}
