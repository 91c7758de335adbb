package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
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
	err = l.each(func(r *tableReader) error {
		t, err := l.server.describe(ctx, side, r.cfg.Table)
		if err == nil {
			err = r.useTable(t)
		}
		if err == nil && (r.at.Table == "" || r.at.Table == t.oid) { // the catalog check handles a replaced table
			err = r.publish(ctx)
		}
		return r.withDDL(ctx, err)
	})
	if err == nil {
		l.parentsFirst = database.ParentsFirst(l.tables, (*tableReader).foreignKeys)
	}
	switch {
	case err != nil:
	case restored:
		err = l.verify(ctx)
	default:
		err = l.begin(ctx)
		l.beginSnapshot()
	}
	if err == nil {
		err = l.warnOfForeignSlot(ctx)
	}
	l.source.kept.Store(uint64(l.lsn))
	l.advanced, l.advancedAt = l.lsn, time.Now()
	l.staggerAudits()
	return err
}

// restore decodes the positions, and reports whether there are any.
func (l *logReader) restore(tables []connector.LogTable) (restored bool, err error) {
	for i, r := range l.tables {
		if r.at = (tablePlace{}); tables[i].After == nil {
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
			return false, database.ErrPositionsDiffer
		}
		l.at, l.lsn, r.at, restored = at.logPlace, from, at.tablePlace, true
		r.at.KeepsDroppedRows = r.at.KeepsDroppedRows || r.at.Catalog == nil && !l.shared
	}
	return restored, nil
}

// begin creates the slot and opens the first snapshot.
func (l *logReader) begin(ctx context.Context) error {
	replica, err := l.server.connect(ctx, replication)
	if err != nil {
		return l.server.slotFault(l.slot, err)
	}
	defer func() { hangUp(replica) }()
	l.at = logPlace{Slot: l.slot, Substitutes: l.substitutes()}
	if l.at.System, _, err = identify(ctx, replica); err != nil {
		return l.server.explain(err)
	}
	err = l.each(func(r *tableReader) error {
		err := r.reset(ctx)
		r.at.Copying = r.cfg.Start == Initial
		return err
	})
	if err != nil {
		return err
	}
	cfg := &l.source.cfg
	if cfg.Start == AtSlot {
		if l.lsn, err = l.server.standing(ctx, l.side, l.slot); errors.As(err, new(*connector.DataLost)) {
			return database.Permanent(err, "replication slot %s does not exist; create it with SELECT pg_create_logical_replication_slot('%s', 'pgoutput')", l.slot, l.slot)
		}
		return err
	}
	copies := l.find((*tableReader).copying) != nil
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
	return l.openSnapshot(ctx, exported)
}

// reset gives the table a new position, with the current state of the catalog.
func (r *tableReader) reset(ctx context.Context) error {
	r.at = tablePlace{Table: r.table.oid}
	catalog, found, err := r.inspect(ctx, true)
	if err != nil {
		return err
	}
	if found.lost != "" { // just now, so the next attempt starts with the new state
		return &database.Fault{Text: found.lost}
	}
	r.at.Catalog, r.audited = catalog, time.Now()
	if r.cfg.Start == Initial && r.table.rowSecurity { // before a slot exists that would retain WAL
		return database.Permanent(nil, "%s", r.rowSecurityText(r.table))
	}
	return nil
}

// verify checks that the slot still has the WAL that follows the position, and that no table has changed unnoticed.
func (l *logReader) verify(ctx context.Context) error {
	if l.at.Slot != l.slot {
		if err := l.createMarked(ctx, func() error { return l.copySlot(ctx) }); err != nil {
			return err
		}
	}
	l.at.Slot, l.at.Substitutes = l.slot, l.substitutes()
	switch lost, err := l.slotLoss(ctx); {
	case err != nil:
		return err
	case lost != nil:
		return l.restart(ctx, lost)
	}
	return l.each(func(r *tableReader) error {
		switch {
		case l.snapshot != nil: // the check of an earlier table has started over
			return nil
		case r.at.Table == "":
			return r.add(ctx)
		}
		return r.audit(ctx, true)
	})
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
		return &connector.DataLost{Reason: fmt.Sprintf("the replication slot has advanced from %s to %s, because another client read it or the restored state is older than the slot", l.lsn, stands)}, nil
	}
	return nil, err
}

// restart applies on_data_lost to changes that the slot cannot supply: it fails, or starts over with a new slot.
func (l *logReader) restart(ctx context.Context, lost *connector.DataLost) error {
	l.closeStream()
	for _, r := range l.tables {
		if err := r.acceptLoss(lost); err != nil {
			return err
		}
	}
	if err := l.avoidForeignSlot(ctx, true); err != nil {
		return err
	}
	if err := l.each(func(r *tableReader) error { return r.publish(ctx) }); err != nil {
		return err
	}
	l.txn = 0
	return l.begin(ctx)
}

// acceptLoss returns an error unless the table's options allow a new snapshot in place of lost changes.
func (r *tableReader) acceptLoss(lost *connector.DataLost) error {
	lost.Split, lost.From = r.log.slot, uint64(r.log.lsn)
	if r.cfg.OnDataLost != connector.SkipLoss {
		lost.Reason += "; set on_data_lost = skip to take a new snapshot"
		return database.Unrecoverable(lost)
	}
	r.cfg.Server.Log.Warn("changes were lost; taking a new snapshot", "table", r.cfg.Table, "error", lost)
	r.pending.Skipped, r.log.atomicSnapshot = lost, true
	return nil
}
