package postgres

import (
	"context"
	"time"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// A replication connection that has reported a flush position is a candidate for synchronous standby, and the * in
// synchronous_standby_names matches every name. Commits would then wait for Weir's checkpoints, and count as replicated without
// a copy. The stream therefore reports no flush position. The slot is advanced in a separate step. See ADR 115.

const (
	// confirmEvery is the minimum time between two attempts to advance the slot.
	confirmEvery = time.Second
	// A reconnection makes the server decode the WAL of open transactions again. The stream therefore stays open
	// reconnectRatio times as long as it took to catch up, within these limits.
	minReconnectInterval, maxReconnectInterval = 10 * time.Second, 5 * time.Minute
	reconnectRatio                             = 10
)

// matchesWeir finds the entries of synchronous_standby_names that select Weir's connections.
var matchesWeir = lazyregexp.New(`(?i)\*|(^|[\s,("])` + applicationName + `($|[\s,)"])`)

// confirmDue reports whether a checkpoint allows the slot to advance.
func (l *logReader) confirmDue() bool {
	return l.stream != nil && lsn(l.source.kept.Load()) > l.confirmed && time.Since(l.confirmedAt) >= confirmEvery
}

// confirm advances the slot to the last checkpoint. It can close the stream.
func (l *logReader) confirm(ctx context.Context, standbyNames []byte) error {
	to := lsn(l.source.kept.Load())
	if done, err := l.confirmInStream(to, standbyNames); done || err != nil {
		return err
	}
	if l.source.cfg.Passing || !l.stream.mayReconnect() { // a temporary slot would end with the stream
		return nil
	}
	l.closeStream()
	err := l.server.whenInactive(ctx, l.side, l.slot, "SELECT pg_replication_slot_advance(slot_name, $2::pg_lsn) FROM pg_replication_slots "+
		"WHERE slot_name = $1 AND confirmed_flush_lsn < $2::pg_lsn", to.String())
	if err == nil {
		l.confirmed = to
	}
	return err
}

// confirmInStream advances the slot through the stream, unless the server would take the stream for a synchronous standby.
func (l *logReader) confirmInStream(to lsn, standbyNames []byte) (done bool, err error) {
	if l.confirmedAt = time.Now(); matchesWeir.Match(standbyNames) {
		return false, nil
	}
	if err := l.stream.confirm(to); err != nil {
		return false, err
	}
	l.confirmed = to
	return true, nil
}

// confirmLast makes one attempt to report the last checkpoint before the stream is closed.
func (l *logReader) confirmLast(reconnect bool) {
	to := lsn(l.source.kept.Load())
	if l.stream == nil || !reconnect && (l.side == nil || l.side.IsClosed()) || to <= l.confirmed {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeFor)
	defer cancel()
	c, err := l.aside(ctx)
	if err != nil {
		return
	}
	rows, err := query(ctx, c, "SELECT current_setting('synchronous_standby_names')")
	if err == nil && l.stream.conn.SetWriteDeadline(time.Now().Add(closeFor)) == nil {
		_, _ = l.confirmInStream(to, rows[0][0]) // otherwise the next reader reports it
	}
}

// confirm reports a flush position and withdraws it, so that a later change of synchronous_standby_names cannot select the stream.
func (f *stream) confirm(flushed lsn) error {
	_, err := f.conn.Write(appendStatus(appendStatus(nil, flushed, flushed, false), flushed, 0, false))
	return err
}

func (f *stream) mayReconnect() bool {
	age := time.Since(f.opened)
	if f.behind.Load() {
		return age >= maxReconnectInterval
	}
	return age >= min(max(reconnectRatio*f.caughtUpIn, minReconnectInterval), maxReconnectInterval)
}
