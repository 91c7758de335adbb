package mysql

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
)

// An XA transaction's rows are in the binlog when it is prepared, and its outcome follows later as a
// transaction of its own. Until then the rows are kept in the position.
const (
	// maxPreparedBytes bounds the rows that are kept. See overflow.
	maxPreparedBytes = 1 << 20
	// maxPrepared bounds the transactions that are tracked.
	maxPrepared = 4096
	// changeOverhead is the approximate size of a stored change without its values.
	changeOverhead = 32

	mariaPreparedXA = 64 // a flag of MariaDB's GTID event
)

// change is a row of the changelog, as the text of its values.
type change struct {
	Kind   batch.Kind `json:"kind"`
	Values [][]byte   `json:"values"`
	Error  string     `json:"error,omitempty"` // why it becomes a dead letter
}

// prepared is an XA transaction whose outcome is not known yet.
type prepared struct {
	XID     string   `json:"xid"`
	Columns []string `json:"columns,omitempty"` // the names of the values
	Changes []change `json:"changes,omitempty"`
	Bytes   int      `json:"bytes,omitempty"`
	Emitted bool     `json:"emitted,omitempty"` // its rows were not held back
	// Cascade is the cause of a resync at the commit, if the transaction has started a foreign key action.
	Cascade string `json:"cascade,omitempty"`

	discarded bool // it is too large to be tracked, so its commit causes a resync
}

// deliver emits a change, or holds it back if it belongs to an XA transaction.
func (r *tableReader) deliver(ch change) {
	xa := r.changes.xa
	if xa == nil || xa.Emitted {
		r.emit(ch)
		return
	}
	if xa.discarded {
		return
	}
	ch.Values = slices.Clone(ch.Values)
	xa.Bytes += changeOverhead
	for i, v := range ch.Values {
		ch.Values[i] = bytes.Clone(v)
		xa.Bytes += len(v)
	}
	xa.Changes = append(xa.Changes, ch)
	if xa.Bytes > r.changes.xaRoom {
		r.overflow(xa)
	}
}

// overflow stops holding a transaction. A source that cannot resync emits the rows, and a rollback is then a loss of data.
func (r *tableReader) overflow(xa *prepared) {
	if xa.discarded = r.log.Shared && r.Snapshots; xa.discarded {
		xa.Changes = nil
	} else {
		r.release(xa)
	}
}

// beginXA starts holding back the changes of the current transaction, unless some were emitted before a restart.
func (r *tableReader) beginXA() {
	c := &r.changes
	c.xa, c.xaRoom = &prepared{Emitted: c.given > 0}, maxPreparedBytes
	for _, p := range r.at.Prepared {
		c.xaRoom -= p.Bytes
	}
}

// release emits the changes that were held back.
func (r *tableReader) release(xa *prepared) {
	for _, ch := range xa.Changes {
		r.emit(ch)
	}
	xa.Changes, xa.Bytes, xa.Emitted = nil, 0, true
}

// prepareXA ends the first phase of the current transaction, which commits it if onePhase is set.
func (r *tableReader) prepareXA(onePhase bool) error {
	xa := r.changes.xa
	switch {
	case xa == nil:
	case onePhase && xa.discarded:
		r.correct("a large XA transaction", true)
	case onePhase:
		return r.commitXA(xa)
	case xa.discarded, len(r.at.Prepared) >= maxPrepared:
		r.overflow(xa)
	default:
		if len(xa.Changes) > 0 {
			xa.Columns = r.cfg.Schema.Names()
		}
		r.at.Prepared = append(slices.Clip(r.at.Prepared), *xa)
	}
	return nil
}

func (r *tableReader) commitXA(xa *prepared) error {
	if r.release(xa); xa.Cascade == "" {
		return nil
	}
	return r.followCascade(xa.Cascade, false)
}

// finishXA handles XA COMMIT and XA ROLLBACK of a prepared transaction.
func (r *tableReader) finishXA(xid string, commit bool) error {
	at := slices.IndexFunc(r.at.Prepared, func(p prepared) bool { return p.XID == xid })
	if at < 0 {
		if commit {
			r.correct(fmt.Sprintf("XA transaction %s, which is large or was prepared before the source started,", xid), true)
		}
		return nil
	}
	xa := r.at.Prepared[at]
	r.at.Prepared = slices.Delete(slices.Clone(r.at.Prepared), at, at+1)
	switch {
	case !commit && xa.Emitted:
		return r.unlogged(fmt.Sprintf("XA transaction %s was rolled back after its rows had been emitted, because they exceeded %d MiB", xid, maxPreparedBytes>>20))
	case !commit:
	case len(xa.Changes) > 0 && !slices.Equal(xa.Columns, r.cfg.Schema.Names()):
		r.correct(fmt.Sprintf("XA transaction %s, which was prepared before the source's columns changed,", xid), true)
	default:
		return r.commitXA(&xa)
	}
	return nil
}
