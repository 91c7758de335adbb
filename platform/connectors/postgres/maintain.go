package postgres

import (
	"context"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/cdc"
)

const (
	// auditEvery is how often a running source checks all tables. A check that takes long waits auditRatio times as long.
	auditEvery = 3 * time.Second
	auditRatio = 20
	// pollEvery is how often it repeats a check that depends on other transactions.
	pollEvery = 250 * time.Millisecond
	// checkTimeout ends a check whose connection has stopped responding.
	checkTimeout = 10 * time.Minute
)

// maintenance is the state of the checks that run next to the stream.
type maintenance struct {
	task    cdc.Task
	running *check
	started uint64 // the number of the last check
	// nextAudit is when all tables are checked, and nextPoll is when a check is repeated, or zero.
	nextAudit, nextPoll time.Time
}

// requireCheck keeps later fetches from being checkpointed until the table has been checked.
func (r *tableReader) requireCheck() {
	if l := r.log; l.Shared && r.inCatalog() {
		r.recheck, l.Checks.Required = l.started+1, l.started+1
	}
}

// auditDue reports whether all tables should be checked. A preview is too short-lived to need it.
func (l *logReader) auditDue() bool { return !l.Once && !time.Now().Before(l.nextAudit) }

func (l *logReader) checkDue() bool {
	return l.task.Idle() && (l.Checks.Required > l.started || l.auditDue() || l.confirmDue() || !l.nextPoll.IsZero() && !time.Now().Before(l.nextPoll))
}

// MaintenanceDue implements cdc.Driver.
func (l *logReader) MaintenanceDue() bool {
	return l.task.Done() || l.checkDue() || l.foreignSlotCheckDue()
}

// Prepare implements cdc.Driver.
func (l *logReader) Prepare(ctx context.Context) (err error) {
	if l.task.Done() {
		err = l.finishCheck(ctx)
	}
	if err == nil {
		err = l.warnOfForeignSlot(ctx)
	}
	if l.admitTables(); err == nil && l.stream == nil {
		err = l.connect(ctx)
	}
	if err == nil && l.checkDue() {
		l.startCheck(ctx)
	}
	return err
}

// startCheck lends the connection for queries to a new check.
func (l *logReader) startCheck(ctx context.Context) {
	all := l.auditDue()
	c := l.newCheck(l.Filter(func(r *tableReader) bool { return all || r.recheck != 0 || r.at.AwaitXID != 0 }))
	l.started++
	c.number, c.conn, l.side, l.running = l.started, l.side, nil, c
	l.task.Start(ctx, l.Wake, func(ctx context.Context) (err error) {
		ctx, cancel := context.WithTimeout(ctx, checkTimeout)
		defer cancel()
		if c.conn, err = c.server.reuse(ctx, c.conn); err != nil {
			return err
		}
		for err = c.run(ctx, skipLocked); codeOf(err) == lockNotAvailable; { // the next attempt skips the table
			err = c.run(ctx, skipLocked)
		}
		return err
	})
}

// stopCheck stops any running check, and reclaims its connection.
func (l *logReader) stopCheck() error {
	err := l.task.Stop()
	if l.running != nil && l.side == nil {
		l.side = l.running.conn
	} else if l.running != nil {
		hangUp(l.running.conn)
	}
	l.running = nil
	return err
}

// finishCheck acts on the result of a check, and advances the slot.
func (l *logReader) finishCheck(ctx context.Context) error {
	c := l.running
	err := l.stopCheck()
	if err == nil {
		err = l.apply(ctx, c)
	}
	if err != nil {
		return err
	}
	if len(c.tables) == len(l.Filter((*tableReader).inCatalog)) {
		l.nextAudit = time.Now().Add(max(auditEvery, auditRatio*c.took))
	}
	for i := range c.tables {
		in := &c.tables[i]
		if r := in.reader; r.at.AwaitXID != 0 && r.at.AwaitXID == in.awaitXID && (in.writersEnded || c.oldestXID >= in.awaitXID) {
			r.at.AwaitXID, r.at.SnapshotAfter = 0, max(r.at.SnapshotAfter, uint64(c.wal))
		}
	}
	l.Checks.Completed, l.Checks.Blocked = c.number, l.Any(func(r *tableReader) bool { return r.blocked })
	if l.nextPoll = (time.Time{}); l.Checks.Blocked || l.Any(func(r *tableReader) bool { return r.at.AwaitXID != 0 }) {
		l.nextPoll = time.Now().Add(pollEvery)
		time.AfterFunc(pollEvery, l.Wake)
	}
	if l.dropReplacedSlot(ctx); !l.confirmDue() {
		return nil
	}
	return l.confirm(ctx, c.standbyNames)
}
