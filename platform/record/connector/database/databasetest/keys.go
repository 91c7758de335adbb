package databasetest

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// InsertTwoAndDeleteOne writes two rows with the columns k and v to a sink keyed by k, and then retracts the first. The
// keys are JSON values. The row that must remain has v = 2.
func InsertTwoAndDeleteOne(t *testing.T, sink connector.Sink, columns *schema.Schema, deleted, kept string) {
	t.Helper()
	first := `{"k":` + deleted + `,"v":1}`
	Same(t, Put(t, sink, 1, Made(t, columns, first, `{"k":`+kept+`,"v":2}`)), nil)
	Same(t, Put(t, sink, 2, Made(t, columns, "-"+first)), nil)
}
