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
	txn, err := parseLSN(orNone(at.Txn))
	s.bound = &bound{lsn: from, txn: txn, rows: at.Rows, copying: at.Copying}
	return err
}

// holdState compares the reader's position with its bound. No position within a snapshot can be reached again.
func (r *captureReader) holdState() connector.HoldState {
	b := r.bound
	switch {
	case b == nil || r.at.Copying:
		return connector.BeforeHold
	case b.copying:
		return connector.PastHold
	case b.txn != 0 && r.txn == b.txn:
		return connector.HoldStateOf(cmp.Compare(r.at.Rows, b.rows))
	case r.lsn > b.lsn, r.lsn == b.lsn && r.txn != 0:
		return connector.PastHold
	case r.lsn == b.lsn && b.txn == 0:
		return connector.AtHold
	}
	return connector.BeforeHold
}

// advanceTo moves the position over WAL that contains no change to the table, but not beyond the bound.
func (r *captureReader) advanceTo(at lsn) {
	if r.bound != nil {
		at = min(at, r.bound.lsn)
	}
	r.lsn = max(r.lsn, at)
}
