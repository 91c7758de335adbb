package cdc

import (
	"errors"

	"github.com/weirstream/weir/platform/record/connector"
)

// A draining table belongs to a mirror, and has been dropped or has lost a column since the position. Its remaining changes are
// read with its stored definition, and without the catalog. The drain ends at the first change that this definition does
// not describe, or when the log has been read to its end. Position.Added is then set, and the status is connector.TableResyncing.

// EndDrain skips all further changes of a draining table.
func (t *Table) EndDrain() {
	t.At.Added, t.At.Resync, t.At.Sweep.Cause, t.Pending.Advanced = true, Resync{}, "", true
}

// AwaitsAdmission reports whether the table's changes are skipped until its first resync.
func (t *Table) AwaitsAdmission() bool { return t.At.Added && !t.Draining }

var errDrainLost = errors.Join(connector.ErrPermanent, errors.New("the log no longer has the last changes of the table"))
