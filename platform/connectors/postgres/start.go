package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/record/connector"
)

// open continues at the positions of the tables that have one, or else creates the slot.
func (l *logReader) open(ctx context.Context, tables []connector.LogTable) error {
	restored, err := l.restore(tables)
	if err != nil {
		return err
	}
	side, err := l.aside(ctx)
	if err != nil {
		return err
	}
	if err := l.chooseSlot(ctx, restored); err != nil { // before a publication lists the slot
		return err
	}
	if err = l.describeTables(ctx, side); err == nil { // the catalog check handles a replaced table
		err = l.publish(ctx, l.Filter(func(r *tableReader) bool { return !r.Draining && (r.at.Table == "" || r.at.Table == r.table.oid) }))
	}
	switch {
	case err != nil:
	case restored:
		err = l.verify(ctx)
	default:
		err = l.begin(ctx, true)
	}
	if err != nil {
		return err
	}
	if l.bound == nil && (!restored || l.Any(func(r *tableReader) bool { return r.at.Resync.Manual && !r.at.Resync.Started })) {
		l.DelayForForeignKeys(!restored)
	}
	if !l.source.mirrored {
		l.source.kept.Store(uint64(l.lsn))
	}
	l.NoteAdvance()
	l.nextAudit, l.nextPoll = time.Now().Add(auditEvery), time.Now()
	return l.warnOfForeignSlot(ctx)
}

// lockPolicy returns the policy while the log is opened. A mirror does that after each schema change, often while the migration
// holds further locks.
func (l *logReader) lockPolicy(inMirror lockPolicy) lockPolicy {
	if l.source.mirrored {
		return inMirror
	}
	return awaitLocks
}

func (l *logReader) describeTables(ctx context.Context, c *pgconn.PgConn) error {
	s := survey{queries: describeQueries, locks: l.lockPolicy(omitSizes)}
	err := l.Each(func(r *tableReader) error {
		if r.Draining {
			return r.useStoredTable()
		}
		return nil
	})
	if err != nil {
		return err
	}
	tables := l.Filter((*tableReader).inCatalog)
	for _, r := range tables {
		s.tables = append(s.tables, r.cfg.Table)
	}
	found, _, err := s.run(ctx, c)
	if err != nil {
		return err
	}
	for i, r := range tables {
		t, err := l.server.tableFrom(r.cfg.Table, found[i])
		if err == nil {
			err = r.useTable(t)
		}
		if err != nil {
			return l.Blame(r, r.withDDL(ctx, err))
		}
	}
	l.SortTables()
	return nil
}

// restore decodes the positions, and reports whether there are any.
func (l *logReader) restore(tables []connector.LogTable) (restored bool, err error) {
	for i, r := range l.Tables {
		if r.at = (tablePlace{}); tables[i].After == nil {
			l.Restore(r, false, false)
			continue
		}
		at, from, err := parsePlace(tables[i].After)
		if err == nil {
			l.txn, err = parseLSN(cmp.Or(at.Txn, noLSN))
		}
		if err != nil {
			return false, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
		}
		if restored && at.logPlace != l.at {
			return false, cdc.ErrPositionsDiffer
		}
		l.at, l.lsn, r.at, restored = at.logPlace, from, at.tablePlace, true
		l.Restore(r, r.at.Table != "", r.at.SnapshotAfter != 0)
	}
	return restored, nil
}

// begin creates the slot. If initial is set, it also opens the first snapshot.
func (l *logReader) begin(ctx context.Context, initial bool) error {
	replica, err := l.server.connect(ctx, replication)
	if err != nil {
		return l.server.slotFault(l.slot, err)
	}
	defer func() { hangUp(replica) }()
	l.at = logPlace{Slot: l.slot, Substitutes: l.substitutes()}
	if l.at.System, _, err = identify(ctx, replica); err != nil {
		return l.server.explain(err)
	}
	if err := l.reset(ctx, l.Tables); err != nil {
		return err
	}
	for _, r := range l.Tables {
		r.at.Copying = initial && r.Snapshots
	}
	cfg := &l.source.cfg
	if cfg.Start == AtSlot {
		if l.lsn, err = l.server.standing(ctx, l.side, l.slot); errors.As(err, new(*connector.DataLost)) {
			return connector.Permanentf(err, "replication slot %s does not exist; create it with SELECT pg_create_logical_replication_slot('%s', 'pgoutput')", l.slot, l.slot)
		}
		return err
	}
	copies := l.Any((*tableReader).Copying)
	var exported string
	err = l.createMarked(ctx, func() (err error) {
		l.lsn, exported, err = l.server.createSlot(ctx, replica, l.side, l.slot, copies, cfg.Passing)
		return err
	})
	if err != nil {
		return err
	}
	l.source.kept.Store(uint64(l.lsn))
	l.confirmed = l.lsn
	l.at.LastCommit = lastCommit{End: uint64(l.lsn)}
	if cfg.Passing {
		l.keeper, replica = replica, nil
	}
	if !copies {
		return nil
	}
	if err := l.openSnapshot(ctx, exported); err != nil || !l.Shared || cfg.Passing {
		return err
	}
	l.keeper, replica = replica, nil // connecting after the snapshot would delay the first changes by a dozen round trips
	return l.connect(ctx)
}

// reset gives tables new positions, with the current state of the catalog.
func (l *logReader) reset(ctx context.Context, tables []*tableReader) error {
	for _, r := range tables {
		r.at = tablePlace{Table: r.table.oid, Position: r.at.Position}
	}
	c, err := l.checkNow(ctx, tables, l.lockPolicy(omitSizes))
	for i := 0; err == nil && i < len(tables); i++ {
		r := tables[i]
		var lost string
		switch lost, err = r.accept(&c.tables[i]); {
		case err != nil:
		case lost != "": // just now, so the next attempt starts with the new state
			err = &connector.Fault{Text: lost}
		case r.Snapshots && r.table.rowSecurity: // before a slot exists that would retain WAL
			err = connector.Permanentf(nil, "%s", r.rowSecurityText(r.table))
		}
		r.at.Catalog, err = c.tables[i].now, l.Blame(r, err)
	}
	return err
}

// verify checks that the slot still has the WAL that follows the position, and that no table has changed unnoticed.
func (l *logReader) verify(ctx context.Context) error {
	l.source.keptSlot.Store(l.at.Slot)
	if l.dropReplacedSlot(ctx); l.at.Slot != l.slot {
		if err := l.createMarked(ctx, func() error { return l.copySlot(ctx) }); err != nil {
			return err
		}
		l.at.Replaces, l.dropFailed, l.Tables[0].Pending.Advanced = l.at.Slot, false, true
	}
	l.at.Slot, l.at.Substitutes = l.slot, l.substitutes()
	switch lost, err := l.slotLoss(ctx); {
	case err != nil:
		return err
	case lost != nil:
		return l.restart(ctx, lost)
	}
	c, err := l.checkNow(ctx, l.Filter(func(r *tableReader) bool { return r.at.Table != "" }), l.lockPolicy(skipLocked))
	if err == nil {
		err = l.apply(ctx, c)
	}
	if err != nil {
		return err
	}
	return l.add(ctx, l.Filter(func(r *tableReader) bool { return r.at.Table == "" }))
}

// copySlot creates the slot from that of the position. If that slot is gone, the named slot may have the same WAL, as
// it does after the user has renamed a slot by copying it.
func (l *logReader) copySlot(ctx context.Context) error {
	err := l.server.copySlot(ctx, l.side, l.at.Slot, l.slot)
	if named := l.substitutes(); err == nil && named != "" {
		if stands, unusable := l.server.standing(ctx, l.side, named); unusable == nil && stands <= l.lsn {
			return l.server.copySlot(ctx, l.side, named, l.slot)
		}
	}
	return err
}

// slotLoss returns nil if the slot can supply the WAL that follows the position.
func (l *logReader) slotLoss(ctx context.Context) (lost *connector.DataLost, err error) {
	stands, err := l.server.standing(ctx, l.side, l.slot)
	switch {
	case errors.As(err, &lost):
		return lost, nil
	case err == nil && stands > l.lsn:
		return &connector.DataLost{Reason: fmt.Sprintf("the replication slot has advanced from %s to %s, because another client read it, the restored state is older than the slot, "+
			"or pg_upgrade has recreated it", l.lsn, stands)}, nil
	}
	return nil, err
}

// restart applies on_data_lost to changes that the slot cannot supply: it fails, or starts over with a new slot.
func (l *logReader) restart(ctx context.Context, lost *connector.DataLost) error {
	l.closeStream()
	lost.Split, lost.From = l.slot, uint64(l.lsn)
	return l.LoseLog(lost, func() error {
		_ = l.stopCheck() // its result would be outdated
		l.txn, l.nextPoll = 0, time.Now()
		side, err := l.aside(ctx)
		if err == nil {
			err = l.avoidForeignSlot(ctx, true)
		}
		if err == nil {
			err = l.describeTables(ctx, side)
		}
		if err == nil {
			err = l.publish(ctx, l.Tables)
		}
		if err != nil {
			return err
		}
		return l.begin(ctx, false)
	})
}
