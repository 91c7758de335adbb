package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
)

// A server that is restored from a backup reuses GTIDs and binlog offsets for different transactions, so a position
// can look valid although it belongs to a history that no longer exists. The position therefore records when its last
// transaction ran. A transaction that reuses the identifier ran after the restore, and has a later time.

// lastTransaction identifies the last transaction before a position.
type lastTransaction struct {
	Name string `json:"name"` // a GTID, or FILE:OFFSET
	Time int64  `json:"time"` // in microseconds
}

// maxHistoryEvents limits how far checkHistory searches for the transaction.
const maxHistoryEvents = 1000

// checkHistory returns a *connector.DataLost if the last transaction before the position has been replaced.
func (l *logReader) checkHistory(ctx context.Context) error {
	last := l.at.Last
	if last.Name == "" {
		return nil
	}
	before, err := l.positionBeforeLast(ctx)
	if err != nil {
		return err
	}
	f, err := l.server.follow(ctx, l.master, before, func(*replication.TableMapEvent) bool { return false })
	if err != nil {
		return err
	}
	defer f.close()
	defer f.interrupt(ctx)()
	for n := 0; n < maxHistoryEvents && f.behind(); n++ {
		e, err := f.next(ctx)
		if errors.As(err, new(*connector.DataLost)) {
			return nil // the transaction has been purged; reading from the position itself shows whether that matters
		}
		if err != nil {
			return err
		}
		if gtid := gtidOf(e); gtid == last.Name || gtid != "" && before.Spot.File != "" {
			if ran := time.Unix(int64(e.Header.Timestamp), 0); ran.After(time.UnixMicro(last.Time)) {
				return database.Unrecoverable(&connector.DataLost{Split: changesSplit, Reason: fmt.Sprintf(
					"the database was restored to an earlier state: transaction %s had the timestamp %s when it was read, but now has %s; "+
						"set on_data_lost = skip to take a new snapshot",
					last.Name, time.UnixMicro(last.Time).UTC().Format(time.RFC3339), ran.UTC().Format(time.RFC3339))})
			}
			return nil
		}
	}
	return nil
}

// positionBeforeLast returns the position from which the server sends the last transaction again.
func (l *logReader) positionBeforeLast(ctx context.Context) (position, error) {
	name := l.at.Last.Name
	if l.master.maria {
		var id gtid
		err := id.UnmarshalText([]byte(name))
		before := slices.DeleteFunc(slices.Clone(l.at.GTIDs), func(g gtid) bool { return g.domain == id.domain })
		if id.sequence--; id.sequence > 0 {
			before = append(before, id)
		}
		return position{GTIDs: before}, err
	}
	if l.at.Made == "" {
		colon := strings.LastIndexByte(name, ':')
		offset, err := strconv.ParseUint(name[colon+1:], 10, 64)
		return position{Spot: spot{File: name[:max(colon, 0)], At: offset}}, err
	}
	before := position{Made: l.at.Made}
	err := l.withConnection(ctx, func(c *conn) error {
		rows, err := c.all(ctx, "SELECT GTID_SUBTRACT("+text(l.at.Made)+", "+text(name)+")")
		if err == nil && len(rows[0][0]) > 0 {
			before.Made = string(rows[0][0])
		}
		return l.server.explain(err)
	})
	return before, err
}

// gtidOf returns the GTID that an event announces, or an empty string.
func gtidOf(e event) string {
	switch body := e.Event.(type) {
	case *replication.MariadbGTIDEvent:
		return gtid{domain: body.GTID.DomainID, server: body.GTID.ServerID, sequence: body.GTID.SequenceNumber}.String()
	case *replication.GTIDEvent:
		return formatGTID(body)
	case *replication.GtidTaggedLogEvent:
		return formatGTID(&body.GTIDEvent)
	}
	return ""
}

func formatGTID(g *replication.GTIDEvent) string {
	tag := g.Tag.String()
	if tag != "" {
		tag += ":"
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x:%s%d", g.SID[:4], g.SID[4:6], g.SID[6:8], g.SID[8:10], g.SID[10:], tag, g.GNO)
}
