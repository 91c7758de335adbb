package databasetest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

// AppendedRows is the schema of the sinks of RestoredTables.
var AppendedRows = schema.MustParse("n:int64,s:utf8?,x:float64?")

// RestoredTables restores a table and its checkpoint table to random points of their history, and publishes the history
// again. A sink without a key must either repair the table or stop; it must never append a row twice.
func RestoredTables(t *testing.T, s Server, sink func(table, marks string) connector.Sink) {
	t.Helper()
	r := rand.New(rand.NewPCG(testseed.Next(t), 0))
	for i := range testseed.Size(8, 100) {
		const transactions = 5
		marksAt := 1 + r.IntN(transactions-1)
		tableAt := marksAt + i%2*(1+r.IntN(transactions-marksAt))
		table := s.Table(t, "n bigint, s varchar(9), x decimal(9, 1)")
		marks := "marks_" + table
		to := sink(table, marks)
		w, err := to.Open(t.Context(), connector.WriterID{Pipeline: table})
		if err != nil {
			t.Fatal(err)
		}
		var history []connector.Transaction
		var previous []connector.Mark
		var restore []func()
		for checkpoint := 1; checkpoint <= transactions; checkpoint++ {
			b := Made(t, AppendedRows, appendedRows(r, checkpoint)...)
			written := w.Write(b)
			b.Release()
			txn, err := w.Prepare(t.Context(), uint64(checkpoint))
			txn.Previous, previous = previous, txn.Marks
			if err := errors.Join(written, err, to.Publish(t.Context(), txn)); err != nil {
				t.Fatal(err)
			}
			txn.Republished = true
			history = append(history, txn)
			if checkpoint == marksAt {
				restore = append(restore, saveTables(t, s, marks))
			}
			if checkpoint == tableAt {
				restore = append(restore, saveTables(t, s, table))
			}
		}
		want := s.Rows(t, "SELECT * FROM "+table)
		for range 2 { // a finished repair must not vouch for the next one
			for _, f := range restore {
				f()
			}
			restored := s.Rows(t, "SELECT * FROM "+table)
			err := republish(t, to, history, r.IntN(2) == 0)
			if tableAt > marksAt {
				want = restored
			}
			if tableAt == marksAt && err != nil || tableAt > marksAt && !errors.Is(err, database.ErrRowsNotLost) {
				t.Fatalf("the marks are at checkpoint %d and the table at %d: got error %v", marksAt, tableAt, err)
			}
			Same(t, s.Rows(t, "SELECT * FROM "+table), want)
			restore = restore[:1] // the checkpoint table, which was saved first
			tableAt = max(tableAt, transactions)
		}
		if err := errors.Join(w.Close(), to.Close()); err != nil {
			t.Fatal(err)
		}
	}
}

// appendedRows returns rows that differ from those of other checkpoints, with values that the table may round.
func appendedRows(r *rand.Rand, checkpoint int) (lines []string) {
	for range 1 + r.IntN(4) {
		text, number := []string{`null`, `""`, `"é"`, `"a "`}[r.IntN(4)], []string{"null", "1.5", "2", "0.25"}[r.IntN(4)]
		lines = append(lines, fmt.Sprintf(`{"n":%d,"s":%s,"x":%s}`, 10*checkpoint+r.IntN(2), text, number))
	}
	return lines
}

func republish(t *testing.T, to connector.Sink, history []connector.Transaction, together bool) error {
	if together {
		return connector.SinkHooksOf(to).PublishGroup(t.Context(), []connector.GroupMember{{Sink: to, Transactions: history}})
	}
	for _, txn := range history {
		if err := to.Publish(t.Context(), txn); err != nil {
			return err
		}
	}
	return nil
}
