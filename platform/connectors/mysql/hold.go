package mysql

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/weirstream/weir/platform/record/connector"
)

// HoldAt implements connector.Holder.
func (s *Capture) HoldAt(positions map[string]connector.Position) error {
	p, ok := positions[changesSplit]
	if !ok {
		return nil
	}
	s.bound = new(storedPosition)
	if err := json.Unmarshal(p, s.bound); err != nil {
		return fmt.Errorf("invalid position %s: %w", p, err)
	}
	return nil
}

// Hold compares the reader's position with its bound. No position within a snapshot can be reached again, so the
// reader first completes any snapshot, and the replay that follows it.
func (l *logReader) Hold() connector.HoldState {
	switch {
	case l.bound == nil || l.Any(l.Inconsistent):
		return connector.BeforeHold
	case l.bound.inSnapshot():
		return connector.PastHold
	}
	l.syncGTIDs()
	rows := 0 // only a table with its own connection is held within a transaction
	if r, ok := l.Find((*tableReader).inTransaction); ok {
		rows = r.at.Rows
	}
	order := cmp.Or(l.at.compareTransactions(&l.bound.position), cmp.Compare(rows, l.bound.Rows))
	if order == 0 && l.boundScheduled {
		return connector.PastHold
	}
	return connector.HoldStateOf(order)
}

func (p *tablePosition) inSnapshot() bool {
	return p.Copying != nil || p.Added || p.Replaying || p.Resync.Started
}

// compareTransactions orders two positions by the transactions that precede them.
func (p *position) compareTransactions(o *position) int {
	var covers, covered bool
	switch {
	case len(p.GTIDs)+len(o.GTIDs) > 0:
		covers, covered = containsAll(p.GTIDs, o.GTIDs), containsAll(o.GTIDs, p.GTIDs)
	case p.Made != "" || o.Made != "":
		mine, err := gomysql.ParseMysqlGTIDSet(p.Made)
		theirs, otherErr := gomysql.ParseMysqlGTIDSet(o.Made)
		if err != nil || otherErr != nil {
			return 1
		}
		covers, covered = mine.Contain(theirs), theirs.Contain(mine)
	default:
		covers, covered = !p.Spot.before(o.Spot), !o.Spot.before(p.Spot)
	}
	switch {
	case !covered:
		return 1
	case !covers:
		return -1
	}
	return 0
}

func containsAll(set, others gtids) bool {
	return !slices.ContainsFunc(others, func(o gtid) bool {
		return !slices.ContainsFunc(set, func(g gtid) bool { return g.domain == o.domain && g.sequence >= o.sequence })
	})
}
