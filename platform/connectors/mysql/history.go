package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/weirstream/weir/platform/record/connector"
)

// A server that is restored from a backup reuses GTIDs and binlog offsets for different transactions, so a position
// can look valid although it belongs to a history that no longer exists. The position therefore records when its last
// transaction ran. A transaction that reuses the identifier ran after the restore, and has a later time.
// Without GTIDs, the position also records when its binlog file was created. A server starts a new file whenever it
// starts, so after a restore that file is missing, too short or newer.

// lastTransaction identifies the last transaction before a position.
type lastTransaction struct {
	Name string `json:"name"` // a GTID, or FILE:OFFSET
	Time int64  `json:"time"` // in microseconds
}

// maxHistoryEvents limits how far timeOf searches for the transaction.
const maxHistoryEvents = 1000

// checkHistory returns a *connector.DataLost if the output depends on transactions that the server no longer has. If
// the server has lost only other transactions, the position moves back to before them.
func (l *logReader) checkHistory(ctx context.Context, c *conn) (err error) {
	if !l.at.Lineage.Anchor.Set { // the position of an earlier release
		l.identifyPosition(ctx)
		l.at.noteSnapshot()
	}
	switch {
	case l.at.Made != "":
		err = l.checkGTIDs(ctx, c)
	case l.master.maria:
		if err = l.returnToAnchor(ctx); err == nil {
			err = l.checkDomains(ctx, c)
		}
	default:
		if err = l.checkServer(ctx, c); err == nil {
			err = l.returnToAnchor(ctx)
		}
	}
	if err == nil {
		l.identifyPosition(ctx)
	}
	return err
}

// checkServer rejects a file and offset of another MySQL server, which can take over the address at any reconnection.
func (l *logReader) checkServer(ctx context.Context, c *conn) error {
	set, err := globalVariables(ctx, c, "server_uuid")
	if err != nil {
		return l.server.explain(err)
	}
	if l.master.id = strings.ToLower(set["server_uuid"]); l.master.id != l.at.Server {
		return lostChanges(l.otherServer())
	}
	return nil
}

func (l *logReader) otherServer() *connector.DataLost {
	return &connector.DataLost{Split: changesSplit, Reason: fmt.Sprintf("the binlog position belongs to a different server: server_uuid is %s, expected %s", l.master.id, l.at.Server)}
}

// returnToAnchor replaces a position that the server's binlog does not contain with its anchor, if the binlog contains that.
func (l *logReader) returnToAnchor(ctx context.Context) error {
	lost, err := l.divergence(ctx, &l.at)
	if lost == nil {
		return err
	}
	back := l.at.atAnchor()
	if !l.canReturnTo(&back) {
		return lostChanges(lost)
	}
	switch also, err := l.divergence(ctx, &back); {
	case err != nil:
		return err
	case also != nil:
		return lostChanges(lost)
	}
	l.server.Log.Warn("the server has lost transactions that did not change the captured tables; continuing before them", "of", l.Subject(), "reason", lost.Reason)
	l.at = back
	return nil
}

// canReturnTo reports whether an anchor can be verified, and no later change has been emitted.
func (l *logReader) canReturnTo(back *position) bool {
	return (back.Last.Name != "" || back.Created != 0) && !l.Any((*tableReader).inTransaction)
}

// divergence returns nil unless the server rejects a position, or its binlog before that position has been replaced.
func (l *logReader) divergence(ctx context.Context, at *position) (*connector.DataLost, error) {
	restored := func(format, name string, was, is time.Time) *connector.DataLost {
		return &connector.DataLost{Split: changesSplit, Reason: "the database was restored to an earlier state: " +
			fmt.Sprintf(format, name, was.UTC().Format(time.RFC3339), is.UTC().Format(time.RFC3339))}
	}
	if at.Made == "" {
		created, err := l.fileCreated(ctx, at)
		if lost, ok := errors.AsType[*connector.DataLost](err); ok {
			return lost, nil
		}
		if err != nil {
			return nil, err
		}
		if at.Created != 0 && created != at.Created {
			return restored("binlog file %s had the creation time %s when it was read, but now has %s", at.Spot.File, time.Unix(at.Created, 0), time.Unix(created, 0)), nil
		}
	}
	if at.Last.Name == "" {
		return nil, nil
	}
	ran, err := l.timeOf(ctx, at, at.Last.Name)
	if was := time.UnixMicro(at.Last.Time); err == nil && ran.After(was) {
		return restored("transaction %s had the timestamp %s when it was read, but now has %s", at.Last.Name, was, ran), nil
	}
	return nil, err
}

// fileCreated returns when the binlog file of a position was created, in Unix seconds.
func (l *logReader) fileCreated(ctx context.Context, at *position) (int64, error) {
	f, err := l.server.follow(ctx, l.master, *at, func(*replication.TableMapEvent) bool { return false })
	if err != nil {
		return 0, err
	}
	defer f.close()
	defer f.interrupt(ctx)()
	for range maxHistoryEvents {
		e, err := f.next(ctx)
		if err != nil {
			return 0, err
		}
		if e.Header.EventType == replication.FORMAT_DESCRIPTION_EVENT {
			return int64(e.Header.Timestamp), nil
		}
	}
	return 0, fmt.Errorf("%w: the binlog does not start with a format description", errEvent)
}

// identifyPosition records what precedes a position that was not reached by reading the binlog. If that fails, the
// position is checked only after the next transaction.
func (l *logReader) identifyPosition(ctx context.Context) {
	if !l.master.maria && l.at.Made == "" && l.at.Created == 0 {
		l.at.Created, _ = l.fileCreated(ctx, &l.at)
	}
	if l.at.Last.Name == "" {
		l.at.Last = l.newestTransaction(ctx, &l.at)
	}
}

// newestTransaction looks up a transaction at the end of a position. It returns the zero value if that fails.
func (l *logReader) newestTransaction(ctx context.Context, at *position) lastTransaction {
	if name := l.newestGTID(at); name != "" {
		if ran, err := l.timeOf(ctx, &l.at, name); err == nil && !ran.IsZero() {
			return lastTransaction{Name: name, Time: ran.UnixMicro()}
		}
	}
	return lastTransaction{}
}

// newestGTID returns the last transaction of one origin in the position, preferably of this server, or "" without GTIDs.
func (l *logReader) newestGTID(at *position) (name string) {
	if l.master.maria {
		if len(at.GTIDs) > 0 {
			name = slices.MaxFunc(at.GTIDs, func(a, b gtid) int { return cmp.Compare(a.sequence, b.sequence) }).String()
		}
		return name
	}
	for origin := range strings.SplitSeq(at.Made, ",") {
		// An origin has the form UUID:1-5:7:TAG:1-3.
		parts := strings.Split(strings.TrimSpace(origin), ":")
		for _, interval := range parts[1:] {
			end := interval[strings.IndexByte(interval, '-')+1:]
			if _, err := strconv.ParseUint(end, 10, 64); err != nil {
				break
			}
			name = parts[0] + ":" + end
		}
		if parts[0] == l.master.id {
			break
		}
	}
	return name
}

// timeOf returns when a transaction at the end of the position ran, or the zero time if the binlog does not contain it.
func (l *logReader) timeOf(ctx context.Context, at *position, name string) (ran time.Time, err error) {
	before, err := l.positionBefore(at, name)
	if err != nil {
		return ran, err
	}
	f, err := l.server.follow(ctx, l.master, before, func(*replication.TableMapEvent) bool { return false })
	if err != nil {
		return ran, err
	}
	defer f.close()
	defer f.interrupt(ctx)()
	for n := 0; n < maxHistoryEvents && f.behind(); n++ {
		e, err := f.next(ctx)
		if errors.As(err, new(*connector.DataLost)) {
			return ran, nil // the transaction has been purged; reading from the position itself shows whether that matters
		}
		if err != nil {
			return ran, err
		}
		if gtid := gtidOf(e); gtid == name || gtid != "" && before.Spot.File != "" {
			return time.Unix(int64(e.Header.Timestamp), 0), nil
		}
	}
	return ran, nil
}

// positionBefore returns the position from which the server sends the last transaction again.
func (l *logReader) positionBefore(at *position, name string) (position, error) {
	if l.master.maria {
		var id gtid
		err := id.UnmarshalText([]byte(name))
		before := slices.DeleteFunc(slices.Clone(at.GTIDs), func(g gtid) bool { return g.domain == id.domain })
		if id.sequence--; id.sequence > 0 {
			before = append(before, id)
		}
		return position{GTIDs: before}, err
	}
	if at.Made == "" {
		colon := strings.LastIndexByte(name, ':')
		offset, err := strconv.ParseUint(name[colon+1:], 10, 64)
		return position{Spot: spot{File: name[:max(colon, 0)], At: offset}}, err
	}
	var err error
	parse := parseSets(&err)
	before := positionOf(parse(at.Made).minus(parse(name)))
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
