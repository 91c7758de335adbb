package connector

import (
	"fmt"

	"github.com/weirstream/weir/platform/record/batch"
)

// Refused lists the rows that a writer can never store, for example because they are too large. The
// other rows are written. A caller without dead letters treats it as a permanent error.
type Refused struct {
	Rows []RefusedRow
	// NewestIn, unless it is 0, is the last of the transactions that are being published. Rows then contains all their
	// rejected rows, and each is the newest of its key in them.
	NewestIn uint64
	// Unordered is set if later changes of the rows' keys may have been published.
	Unordered bool
}

// RefusedRow is one rejected row.
type RefusedRow struct {
	// Of is the row's batch if it differs from the one being written. The writer keeps it until its next call.
	Of  *batch.Batch
	Row int // physical row index
	Why error
}

func (e *Refused) Error() string {
	if len(e.Rows) == 1 {
		return e.Rows[0].Why.Error()
	}
	return fmt.Sprintf("%d rows were rejected; first error: %v", len(e.Rows), e.Rows[0].Why)
}

// Unwrap marks the error as permanent.
func (e *Refused) Unwrap() error { return ErrPermanent }
