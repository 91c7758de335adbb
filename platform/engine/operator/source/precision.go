package source

import (
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/batch"
)

// truncateTimes applies Config.Precisions, and rejects the rows whose keys exceed them. It takes ownership of b.
func (o *Operator) truncateTimes(b *batch.Batch) (*batch.Batch, error) {
	if b = o.precision.Truncate(b); !o.precision.HasInexactKeys(b) {
		return b, nil
	}
	inexact := func(row int) bool { return !frame.IsTableKind(b.Kind(row)) && o.precision.InexactKey(b, row) != nil }
	return o.refuse(b, inexact, func(row int) (string, error) {
		l := o.precision.InexactKey(b, row)
		reason := fmt.Sprintf("primary key column %q has more than the declared %d fractional digits; declare it with a precision of 6", l.Column, l.Digits)
		if o.dead == nil {
			return "", &RecordError{reason}
		}
		return reason, nil
	})
}
