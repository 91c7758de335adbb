package mysql

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// gtidPatience is how long a transaction in the binlog can take to appear in gtid_executed. Tests shorten it.
var gtidPatience = 2 * time.Second

// checkGTIDs compares the position with the transactions of a MySQL server, which itself accepts a position that it has
// not reached. It adapts the position if the output does not depend on the difference.
func (l *logReader) checkGTIDs(ctx context.Context, c *conn) error {
	g, err := l.at.parseGTIDs()
	if err != nil {
		return err
	}
	server, missing, err := missingGTIDs(ctx, c, g.made)
	if err != nil {
		return l.server.explain(err)
	}
	l.clearErrantOrigins(ctx, &g, server)
	doubtful := g.readmit(server)
	cause := fmt.Sprintf("the server at %s has the transactions %s, which the previous server lacked", l.server.Address(), doubtful)
	if len(missing) > 0 {
		cause = fmt.Sprintf("the server at %s lacks the transactions %s", l.server.Address(), missing)
		absent, ok := g.remove(missing, server)
		if !ok {
			return l.lostGTIDs(cause)
		}
		doubtful = doubtful.union(absent)
	}
	l.at.storeGTIDs(&g)
	if err := l.rewindReusedGTIDs(ctx, &g, server, missing); err != nil || len(doubtful) == 0 {
		return err
	}
	return l.eachStreaming(func(r *tableReader) error {
		switch {
		case r.cfg.Start == Latest: // the output has no changes from before the start
		case !l.Shared: // a new snapshot would not delete rows
			return l.lostGTIDs(cause)
		default:
			r.snapshotAfterFailover(cause)
		}
		return nil
	})
}

// snapshotAfterFailover makes the output equal the table again, when it is unknown whether the two differ.
func (r *tableReader) snapshotAfterFailover(cause string) {
	r.correct("a failover ("+cause+")", true)
}

// checkDomains takes new snapshots if a MariaDB server lacks a replication domain of the position, which MariaDB itself
// accepts. Its transactions may be lost, or only deleted from the binlog with DELETE_DOMAIN_ID.
func (l *logReader) checkDomains(ctx context.Context, c *conn) error {
	set, err := globalVariables(ctx, c, "gtid_binlog_pos", "gtid_slave_pos")
	if err != nil {
		return l.server.explain(err)
	}
	known, err := parseGTIDs(strings.Trim(set["gtid_binlog_pos"]+","+set["gtid_slave_pos"], ","))
	absent := slices.DeleteFunc(slices.Clone(l.at.GTIDs), func(g gtid) bool {
		return slices.ContainsFunc(known, func(k gtid) bool { return k.domain == g.domain })
	}).String()
	if err != nil || absent == l.at.Lineage.Absent {
		return err
	}
	cause := fmt.Sprintf("the server at %s lacks the domains of the GTIDs %q, and the previous server those of %q", l.server.Address(), absent, l.at.Lineage.Absent)
	l.at.Lineage.Absent = absent
	return l.eachStreaming(func(r *tableReader) error {
		r.snapshotAfterFailover(cause)
		return nil
	})
}

func (l *logReader) lostGTIDs(cause string) error {
	return lostChanges(&connector.DataLost{Split: changesSplit, Reason: "the database was restored to an earlier state, or has failed over to a lagging replica: " + cause})
}

// rewindReusedGTIDs moves the position back over the transactions that a restored server may have replaced.
func (l *logReader) rewindReusedGTIDs(ctx context.Context, g *positionGTIDs, server *serverGTIDs, missing gtidSet) error {
	lost, err := l.divergence(ctx, &l.at)
	last := parseSets(&err)(l.at.Last.Name)
	if err != nil || lost == nil && (len(missing) == 0 || len(last.minus(missing)) > 0) { // an intact last transaction rules out a restore
		return err
	}
	back := l.at.atAnchor()
	if lost != nil && !l.canReturnTo(&back) {
		return lostChanges(lost)
	}
	if lost, err = l.divergence(ctx, &back); lost != nil {
		return lostChanges(lost)
	}
	if err != nil || l.Any((*tableReader).inTransaction) {
		return err
	}
	if !g.rewind(server) {
		return l.lostGTIDs("any transaction of the position may have been replaced")
	}
	l.at.storeGTIDs(g)
	l.at.Last = lastTransaction{}
	return nil
}

// missingGTIDs returns the transactions of a position that the server lacks and will not receive as a replica.
func missingGTIDs(ctx context.Context, c *conn, made gtidSet) (s *serverGTIDs, missing gtidSet, err error) {
	for waited := false; ; waited = true {
		rows, err := c.all(ctx, "SELECT @@global.server_uuid, @@global.gtid_executed, @@global.gtid_purged, @@global.read_only")
		if err != nil {
			return nil, nil, err
		}
		parse := parseSets(&err)
		s = &serverGTIDs{uuid: strings.ToLower(string(rows[0][0])), executed: parse(string(rows[0][1])), purged: parse(string(rows[0][2]))}
		if err != nil || string(rows[0][3]) == "1" {
			return s, nil, err
		}
		if missing = made.minus(s.executed); waited || len(missing) == 0 {
			return s, missing, nil
		}
		if state, err := readReplication(ctx, c, false); err != nil || state.running {
			return s, nil, err
		}
		if _, err := c.all(ctx, fmt.Sprintf("SELECT WAIT_FOR_EXECUTED_GTID_SET(%s, %g)", text(missing.String()), gtidPatience.Seconds())); err != nil {
			return nil, nil, err
		}
	}
}
