package databasetest

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// QueriedRows checks that a table of Balances with one row has one row at every checkpoint. The first statement changes its key
// such that the source must query the row, which the second one has given the key 3 by then.
func QueriedRows(t *testing.T, s Server, table string, source connector.Source, first, second string) {
	t.Helper()
	r := NewLogReplica(t, source)
	for !r.Consistent() || len(r.Tables[0]) == 0 {
		r.Read()
	}
	r.Checkpoint()
	r.Kill()
	s.Exec(t, strings.ReplaceAll(first, "@", table))
	s.Exec(t, strings.ReplaceAll(second, "@", table))
	r.Restart()
	limit := new(fetchsize.Limit)
	r.ctx = fetchsize.With(r.ctx, limit)
	for done := false; !done; {
		limit.Begin(1) // a fetch ends after each transaction
		if r.Read(); !r.InTransaction && len(r.Tables[0]) != 1 {
			t.Fatalf("a checkpoint can have the rows %v", r.Tables[0])
		}
		_, done = r.Tables[0][3]
		done = done && r.Consistent()
	}
}
