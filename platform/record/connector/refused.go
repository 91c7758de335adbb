package connector

import (
	"fmt"

	"github.com/weirstream/weir/platform/record/batch"
)

// Refused names the rows that a writer can never store as they are, say because they
// are too large for what it writes to. The others are written. Whoever has no other
// place for them treats it like any permanent failure.
type Refused struct{ Rows []RefusedRow }

// RefusedRow is one of them.
type RefusedRow struct {
	// Of is the row's batch, where that is another than the one being written: the
	// writer keeps it until its next call.
	Of  *batch.Batch
	Row int // physical
	Why error
}

func (e *Refused) Error() string {
	if len(e.Rows) == 1 {
		return e.Rows[0].Why.Error()
	}
	return fmt.Sprintf("%d rows were rejected; the first: %v", len(e.Rows), e.Rows[0].Why)
}

// Unwrap says that writing them again does not help.
func (e *Refused) Unwrap() error { return ErrPermanent }
