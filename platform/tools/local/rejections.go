package local

import (
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/record/batch"
)

// checkRejections returns an error if a finished run has decoded none of the records of a source, or if it has written
// nothing because built-in operators rejected all rows.
func checkRejections(tasks []*runtime.Task) error {
	decoded, invalid := map[string]uint64{}, map[string]uint64{}
	var rows, rejected, written uint64
	for _, t := range tasks {
		for i, m := range t.Meters() {
			in, letters := m.RecordsIn.Load(), m.DeadLetters.Load()
			switch op := &t.Stage().Operators[i]; {
			case op.Kind == source.Kind:
				decoded[op.ID] += in
				invalid[op.ID] += letters
				rows += in
			case deadletter.IsSink(op.ID), op.Kind == udf.Kind: // rejecting rows can be the purpose of a function
			case op.Kind == sink.Kind:
				written += in - min(in, letters)
				rejected += letters
			default:
				rejected += letters
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(invalid)) {
		if decoded[id] == 0 && invalid[id] > 0 {
			return fmt.Errorf("every record of source %s was rejected (%d in total); see the dead letters, and check the source's format and columns", id, invalid[id])
		}
	}
	if written == 0 && rows > 0 && rejected >= rows {
		return fmt.Errorf("every input row was rejected (%d in total); see the dead letters", rows)
	}
	return nil
}

// maxOpenErrors bounds the IDs that openErrors stores. Beyond it, every closing record is assumed to have a dead letter.
const maxOpenErrors = 100_000

// openErrors pairs the dead letters of retractable errors with the records that close them (ADR 140).
type openErrors struct {
	counts     map[string]int
	overflowed bool
}

var keyColumn, decodedColumn = deadletter.Schema.Index("key"), deadletter.Schema.Index("decoded")

// closedBy reports whether a row of a dead-letter sink only closes an earlier dead letter.
func (o *openErrors) closedBy(b *batch.Batch, row int) bool {
	id, closes := deadletter.ErrorID(b.Columns[keyColumn].BytesAt(row), b.Columns[decodedColumn].Bool(row))
	switch {
	case id == "":
	case closes && o.counts[id] == 0:
		return o.overflowed
	case closes:
		if o.counts[id]--; o.counts[id] == 0 {
			delete(o.counts, id)
		}
	case o.counts == nil:
		o.counts = map[string]int{id: 1}
	case len(o.counts) == maxOpenErrors:
		o.overflowed = true
	default:
		o.counts[id]++
	}
	return closes
}
