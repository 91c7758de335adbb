package postgres

import (
	"cmp"

	"github.com/weirstream/weir/platform/record/connector"
)

// bound is the position at which a reader is held.
type bound struct {
	lsn, txn lsn
	rows     int
	copying  bool
	table    tablePlace
}

// HoldAt implements connector.Holder.
func (s *Capture) HoldAt(positions map[string]connector.Position) error {
	p, ok := positions[changesSplit]
	if !ok {
		return nil
	}
	at, from, err := parsePlace(p)
	if err != nil {
		return err
	}
	txn, err := parseLSN(cmp.Or(at.Txn, noLSN))
	s.bound = &bound{lsn: from, txn: txn, rows: at.Rows, copying: at.Copying || at.Added || at.Replaying || at.Resync.Started, table: at.tablePlace}
	return err
}

// with combines the bounds of two tables of one slot, either of which can be nil.
func (b *bound) with(other *bound) *bound {
	if b == nil || other != nil && other.copying {
		return other
	}
	return b
}

// bounded reports whether the reader stops at its bound. It first completes any snapshot, and the replay that follows it.
func (l *logReader) bounded() bool {
	return l.bound != nil && !l.Any(l.Inconsistent)
}

// aheadOfBound reports whether the original pipeline has yet to notice or to correct a change that is not in the WAL. Its rows then
// differ from those of this reader at the same LSN.
func (r *tableReader) aheadOfBound() bool {
	if r.bound == nil {
		return false
	}
	original := &r.bound.table
	return original.SnapshotAfter != 0 || original.Table != r.at.Table || r.at.Catalog.differs(original.Catalog)
}

// Hold compares the reader's position with its bound. No position within a snapshot can be reached again.
func (l *logReader) Hold() connector.HoldState {
	if !l.bounded() {
		return connector.BeforeHold
	}
	state := l.compareWithBound()
	if state == connector.AtHold && l.Any((*tableReader).aheadOfBound) {
		return connector.PastHold
	}
	return state
}

func (l *logReader) compareWithBound() connector.HoldState {
	switch b := l.bound; {
	case b.copying:
		return connector.PastHold
	case b.txn != 0 && l.txn == b.txn:
		return connector.HoldStateOf(cmp.Compare(l.at.Rows, b.rows))
	case l.lsn > b.lsn, l.lsn == b.lsn && l.txn != 0:
		return connector.PastHold
	case l.lsn == b.lsn && b.txn == 0:
		return connector.AtHold
	}
	return connector.BeforeHold
}

// advanceTo moves the position over WAL that contains no change to the tables, but not beyond the bound.
func (l *logReader) advanceTo(at lsn) {
	if l.bounded() {
		at = min(at, l.bound.lsn)
	}
	l.lsn = max(l.lsn, at)
}
