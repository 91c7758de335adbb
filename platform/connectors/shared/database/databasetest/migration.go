package databasetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

// Migrations fills a table with the columns Balances, and runs statements that remove keys from it (%[1]s) without logging the rows.
// Its reader is killed in the middle of each new snapshot, and the next checkpoint must equal the table.
func Migrations(t *testing.T, s Server, source func(table string) connector.Source, table string, statements ...string) {
	t.Helper()
	rows := make([]string, bankAccounts)
	for n := range rows {
		rows[n] = fmt.Sprintf("(%d, 0)", 1000+n)
	}
	s.Exec(t, "INSERT INTO "+table+" VALUES "+strings.Join(rows, ", "))
	r := NewLogReplica(t, source(table))
	for !r.Consistent() {
		r.Read()
	}
	for _, statement := range statements {
		r.Checkpoint()
		r.Kill()
		s.Exec(t, fmt.Sprintf(statement, table))
		for r.Restart(); r.unseen[0] == nil; {
			r.Read()
		}
		if !r.InTransaction {
			t.Errorf("%s: a checkpoint can interrupt the snapshot", statement)
		}
		for r.Restart(); r.unseen[0] == nil; {
			r.Read()
		}
		for r.InTransaction {
			r.Read()
		}
		if want := s.Rows(t, "SELECT n, v FROM "+table); !r.Equals(0, want) {
			t.Fatalf("%s: the copy has %d rows and differs from the table, which has %d", statement, len(r.Tables[0]), len(want))
		}
	}
}
