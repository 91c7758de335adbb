package databasetest

import (
	"errors"
	"fmt"
	"testing"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// saveTables copies tables, and returns a function that restores their rows.
func saveTables(t *testing.T, s Server, tables ...string) (restore func()) {
	for _, table := range tables {
		s.Exec(t, fmt.Sprintf("CREATE TABLE saved_%s AS SELECT * FROM %[1]s", table))
	}
	return func() {
		for _, table := range tables {
			s.Exec(t, fmt.Sprintf("DELETE FROM %s; INSERT INTO %[1]s SELECT * FROM saved_%[1]s", table))
		}
	}
}

// Rollback checks that sinks detect a database that has lost transactions, alone and in a commit group. The sink function
// returns a sink with the key n and the given checkpoint table.
func Rollback(t *testing.T, s Server, sink func(table, marks string, grouped bool) connector.Sink) {
	t.Helper()
	const columns = "n bigint PRIMARY KEY, s varchar(9)"
	table, next := s.Table(t, columns), 0
	connectortest.SinkRollback(t, connectortest.RollbackCase{
		SinkCase: connectortest.SinkCase{
			Open: func(*testing.T) connector.Sink { return sink(table, "marks_"+table, false) },
			Rows: func(n int) *batch.Batch {
				next += n
				return Rows(next-n, n)
			},
			Visible: func(t *testing.T) []string { return s.Rows(t, "SELECT * FROM "+table) },
		},
		Snapshot: func(t *testing.T) func() { return saveTables(t, s, table, "marks_"+table) },
	})

	// The second member has lost a transaction. It has a checkpoint table of its own.
	first, second := s.Table(t, columns), s.Table(t, columns)
	g := newGroup(t, s, func(table string) connector.Sink { return sink(table, "marks_"+table, true) }, first, second)
	published := make([][]connector.Mark, len(g.sinks))
	publish := func(changes ...[]string) error {
		members, marks := g.spill(t, changes, 1), append([][]connector.Mark(nil), published...)
		for i := range members {
			for k := range members[i].Transactions {
				txn := &members[i].Transactions[k]
				txn.Previous, marks[i] = marks[i], txn.Marks
			}
		}
		err := connector.SinkHooksOf(g.sinks[0]).PublishGroup(t.Context(), members)
		if err == nil {
			published = marks
		}
		return err
	}
	check := func(i int) error {
		return connector.SinkHooksOf(g.sinks[i]).Rollbacks.CheckMarks(t.Context(), published[i])
	}
	expectLoss := func(what string, err error, found uint64) {
		t.Helper()
		if lost, ok := errors.AsType[*connector.OutputLost](err); !ok || lost.Destination != "table "+second || lost.Found != found || lost.Mark.Checkpoint != 4 {
			t.Errorf("%s: got %v, want the loss of the checkpoints after %d up to 4 in table %s", what, err, found, second)
		}
	}
	err := errors.Join(publish(nil, nil), publish([]string{"1:a", "2:a"}, []string{"1:a"}))
	restore := saveTables(t, s, second, "marks_"+second)
	if err = errors.Join(err, publish(nil, []string{"2:b"}), check(0), check(1)); err != nil {
		t.Fatal(err)
	}
	restore()
	expectLoss("a check", check(1), 3)
	expectLoss("a transaction", publish([]string{"3:c"}, []string{"3:c", "4:c"}), 3)
	Same(t, []string{g.rows(t)}, []string{"1 a,2 a;1 a"})
	s.Exec(t, "DROP TABLE marks_"+second)
	expectLoss("a check without the checkpoint table", check(1), 0)
	expectLoss("a transaction without the checkpoint table", publish(nil, []string{"3:c"}), 0)
	if err := check(0); err != nil {
		t.Error(err)
	}
}

// Progress checks that a sink reports progress within a transaction whose table has a slow row-level trigger.
func Progress(t *testing.T, sink connector.Sink) {
	t.Helper()
	reports := 0
	ctx := connector.WithProgressListener(t.Context(), func() { reports++ })
	w, err := sink.Open(ctx, connector.WriterID{Pipeline: t.Name(), Sink: fmt.Sprintf("%p", sink)})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	b := Rows(0, 7) // at 100 ms per row, the statements have 1, 2 and 4 rows
	defer b.Release()
	err = w.Write(b)
	txn, failed := w.Prepare(ctx, 1)
	if err = errors.Join(err, failed, sink.Publish(ctx, txn)); err != nil || reports < 3 {
		t.Errorf("got %d reports of progress and error %v, want at least 3", reports, err)
	}
}
