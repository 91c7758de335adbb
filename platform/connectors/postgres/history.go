package postgres

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/record/connector"
)

// A server that is restored from a file-system copy keeps its identifier and its slots, and writes different
// transactions at the same LSNs. After each restart of the server, the source therefore checks that the WAL up to its
// position still ends with the last commit that it has read.

// lastCommit identifies the last transaction before a position. At the start of a slot, Time is zero.
type lastCommit struct {
	End  uint64 `json:"end"`            // LSN
	Time int64  `json:"time,omitempty"` // in microseconds
}

// checkHistory applies on_data_lost if the server's WAL has diverged from the WAL that the source has read, or if the
// slot no longer has its continuation. It runs before each connection to the slot.
func (l *logReader) checkHistory(ctx context.Context) error {
	server := l.server
	c, err := l.aside(ctx)
	if err != nil {
		return err
	}
	rows, err := query(ctx, c, "SELECT extract(epoch FROM pg_postmaster_start_time())::text, NOT pg_is_in_recovery() AND pg_current_wal_insert_lsn() < $1::pg_lsn", l.lsn.String())
	if err != nil {
		return server.explain(err)
	}
	started, diverged := string(rows[0][0]), isTrue(rows[0][1])
	if !diverged && l.at.Started != "" && l.at.Started != started && l.at.LastCommit.End != 0 {
		if diverged, err = l.commitReplaced(ctx, c); err != nil {
			return err
		}
	}
	if diverged {
		return l.restart(ctx, &connector.DataLost{Reason: fmt.Sprintf("the database was restored to an earlier state: its WAL up to %s differs from the WAL that the source has read", l.lsn)})
	}
	l.at.Started = started
	lost, err := l.slotLoss(ctx) // a standby that was promoted may lack the slot
	if lost != nil {
		return l.restart(ctx, lost)
	}
	return err
}

// commitReplaced decodes the WAL between the slot and the position again, without consuming it, and reports whether
// its last commit differs from the one that was read.
func (l *logReader) commitReplaced(ctx context.Context, c *pgconn.PgConn) (bool, error) {
	server := l.server
	confirmed, err := server.standing(ctx, c, l.slot)
	if errors.As(err, new(*connector.DataLost)) || err == nil && confirmed >= l.lsn {
		return false, nil // slotLoss reports it
	}
	if err != nil {
		return false, err
	}
	rows, err := query(ctx, c, "SELECT encode(data, 'hex') FROM pg_logical_slot_peek_binary_changes($1, $2::pg_lsn, NULL, 'proto_version', '1', 'publication_names', $3) "+
		"WHERE get_byte(data, 0) = ascii('C') AND lsn <= $2::pg_lsn ORDER BY lsn DESC LIMIT 1", l.slot, l.lsn.String(), l.publications())
	if codeOf(err) == undefinedObject { // the publication is newer than the slot's position
		return false, nil
	}
	if err != nil {
		return false, server.slotFault(l.slot, err)
	}
	if len(rows) == 0 {
		return l.at.LastCommit.End > uint64(confirmed) && l.at.LastCommit.Time != 0, nil
	}
	message, err := hex.DecodeString(string(rows[0][0]))
	var commit change
	if err == nil {
		err = commit.decode(message)
	}
	return err == nil && l.at.LastCommit != (lastCommit{End: uint64(commit.lsn), Time: commit.at}), err
}
