package mysql

import (
	"context"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"
)

// Errant transactions usually precede the snapshot, so the source has not seen what they changed. While the server still
// has them, the source reads those of each origin with few transactions. A later failover then requires no new snapshot.

const (
	// maxErrant is the largest number of transactions for which an origin is read.
	maxErrant = 100
	// errantTimeout limits the search, during which the server scans its binlog from the oldest of those transactions.
	errantTimeout = 5 * time.Second
)

// clearErrantOrigins removes the origins that have not changed a captured table from the unread transactions. An origin
// that cannot be read remains.
func (l *logReader) clearErrantOrigins(ctx context.Context, g *positionGTIDs, server *serverGTIDs) {
	if l.at.Lineage.Searched || len(g.made) < 2 {
		return
	}
	l.at.Lineage.Searched = true
	origins := g.unread.smallOrigins(maxErrant)
	origins = origins.minus(origins.sharingOrigins(server.purged.union(origins.minus(server.executed))))
	if len(origins) == 0 {
		return
	}
	unproven := origins.minus(l.harmlessAmong(ctx, origins, server))
	errant := origins.minus(origins.sharingOrigins(unproven))
	if len(g.unread.minus(errant)) == 0 { // see rewind
		return
	}
	g.unread = g.unread.minus(errant)
	var err error
	if a := &l.at.Lineage.Anchor; len(parseSets(&err)(a.Last.Name).intersect(errant)) > 0 { // it could not reveal a restore once it is missing
		a.Last = l.newestTransaction(ctx, &position{Made: g.unread.String()})
	}
}

// harmlessAmong returns those of some transactions that it could read, and that did not change a captured table.
func (l *logReader) harmlessAmong(ctx context.Context, wanted gtidSet, server *serverGTIDs) (harmless gtidSet) {
	ctx, cancel := context.WithTimeout(ctx, errantTimeout)
	defer cancel()
	f, err := l.server.follow(ctx, l.master, positionOf(server.executed.minus(wanted)), func(*replication.TableMapEvent) bool { return false })
	if err != nil {
		return nil
	}
	defer f.close()
	defer f.interrupt(ctx)()
	var current gtidSet // nil if the transaction is not wanted, or not harmless
	parse, begun := parseSets(&err), false
	for err == nil && (len(wanted) > 0 || current != nil) && f.behind() {
		var e event
		if e, err = f.next(ctx); err != nil {
			break
		}
		q, isQuery := e.Event.(*replication.QueryEvent)
		switch name := gtidOf(e); {
		case name != "":
			current, begun = parse(name).intersect(wanted), false
			wanted = wanted.minus(current)
		case l.mayChangeTables(e.Event):
			current = nil
		case isQuery && string(q.Query) == "BEGIN":
			begun = true
		case isQuery && (!begun || string(q.Query) == "COMMIT"), e.Header.EventType == replication.XID_EVENT, e.Header.EventType == replication.TRANSACTION_PAYLOAD_EVENT:
			harmless, current = harmless.union(current), nil
		}
	}
	return harmless
}

// mayChangeTables reports whether an event may change a captured table.
func (l *logReader) mayChangeTables(e replication.Event) bool {
	switch body := e.(type) {
	case *replication.TableMapEvent:
		return l.captured(body)
	case *replication.ExecuteLoadQueryEvent:
		return true
	case *replication.QueryEvent:
		sql := executedText(string(body.Query), false)
		return strings.HasPrefix(sql, "XA ") || writesIndirectly(sql, string(body.Schema)) || l.Any(func(r *tableReader) bool {
			effect := r.subject(body.Schema).analyze(sql)
			return effect.unlogged || effect.altered
		})
	case *replication.TransactionPayloadEvent:
		for _, inner := range body.Events {
			if l.mayChangeTables(inner.Event) {
				return true
			}
		}
	}
	return false
}
