package databasetest

import (
	"errors"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

// EmptiedTables changes the table @ after a sink has written to it. A running and a restarted sink must report a loss if and only
// if somebody else has removed all rows. The sink function returns a sink with the key n and protect_rows, and harmless are the
// database's statements that rewrite a table.
func EmptiedTables(t *testing.T, s Server, sink func(table string) connector.Sink, harmless ...string) {
	const columns = "n bigint PRIMARY KEY, s varchar(9) CHECK (s <> 'bad')"
	const recreate = "DROP TABLE @; CREATE TABLE @ (" + columns + ")"
	type scenario struct {
		history []string // the changes of each transaction; those after * are another pipeline's
		change  string
		lost    bool
	}
	scenarios := []scenario{
		{[]string{"1:a"}, "DELETE FROM @", true},
		{[]string{"1:a"}, recreate, true},
		{[]string{"1:a 2:b", "-1:a"}, recreate, true},
		{[]string{"1:a", "-1:a", "2:b"}, "DELETE FROM @", true},
		{[]string{"1:a 2:b"}, "DELETE FROM @ WHERE n = 1", false},
		{[]string{"1:a"}, "CREATE TABLE old_@ AS SELECT * FROM @; " + recreate + "; INSERT INTO @ SELECT * FROM old_@", false},
		{[]string{"1:a", "-1:a"}, recreate, false},
		{[]string{"1:bad"}, recreate, false},
		{[]string{"1:a", "*2:b", "-1:a", "*-2:b"}, recreate, false},
	}
	for _, sql := range harmless {
		scenarios = append(scenarios, scenario{[]string{"1:a"}, sql, false})
	}
	for _, c := range scenarios {
		table := s.Table(t, columns)
		running, marks, checkpoint := sink(table), map[bool][]connector.Mark{}, uint64(0)
		publish := func(to connector.Sink, changes string) error {
			changes, other := strings.CutPrefix(changes, "*")
			w, err := to.Open(t.Context(), connector.WriterID{Pipeline: table + map[bool]string{true: "_other"}[other]})
			if err != nil {
				return err
			}
			defer w.Close()
			checkpoint++
			txn := PrepareChanges(t, w, checkpoint, changes)
			txn.Previous, txn.Doubt = marks[other], connector.AssumePublished
			if err = to.Publish(t.Context(), txn); err == nil {
				marks[other] = txn.Marks
			}
			return err
		}
		for _, changes := range c.history {
			if err := publish(running, changes); err != nil {
				t.Fatal(err)
			}
		}
		s.Exec(t, strings.ReplaceAll(c.change, "@", table))
		restarted := sink(table)
		detector := connector.SinkHooksOf(restarted).Rollbacks
		for i, err := range []error{detector.CheckMarks(t.Context(), marks[false]), publish(running, "8:x"), publish(restarted, "9:x")} {
			if lost, ok := errors.AsType[*connector.OutputLost](err); c.lost != (ok && lost.Replaced) || !c.lost && err != nil {
				t.Errorf("%+v: step %d returned %v", c, i, err)
			}
		}

		// To accept the loss, the sink adopts the marks of the destination.
		adopted, err := detector.ReadMarks(t.Context(), marks[false][0].Writer)
		marks[false] = adopted
		if err := errors.Join(err, detector.CheckMarks(t.Context(), adopted), publish(restarted, "-7:x"), publish(restarted, "7:x"), running.Close(), restarted.Close()); err != nil {
			t.Errorf("%+v: after the loss was accepted: %v", c, err)
		}
	}
}

// EmptiedByCascade checks that a table with a cascading foreign key is protected, except against the deletes of its own group.
// The sink function returns a grouped sink with the key n and protect_rows.
func EmptiedByCascade(t *testing.T, s Server, sink func(table string) connector.Sink) {
	parent := s.Table(t, "n bigint PRIMARY KEY, s varchar(9)")
	child := s.Table(t, "n bigint PRIMARY KEY, s varchar(9), FOREIGN KEY (n) REFERENCES "+parent+" (n) ON DELETE CASCADE")
	g := newGroup(t, s, sink, child, parent)
	marks := PrepareChanges(t, g.writers[0], 1, "1:x").Marks
	check := func(want bool) {
		t.Helper()
		err := connector.SinkHooksOf(g.sinks[0]).Rollbacks.CheckMarks(t.Context(), marks)
		if lost, ok := errors.AsType[*connector.OutputLost](err); want != (ok && lost.Replaced) || !want && err != nil {
			t.Fatalf("with the rows %s: got %v, want a loss: %t", g.rows(t), err, want)
		}
	}
	g.run(t, groupStep{"insert", "1:x", "1:a 2:b 3:c", "1 x;1 a,2 b,3 c", 0}, false)
	g.run(t, groupStep{"a delete cascades to the last row", "", "-1", ";2 b,3 c", 0}, false)
	check(false)
	g.run(t, groupStep{"insert again", "2:y", "", "2 y;2 b,3 c", 0}, false)
	s.Exec(t, "DELETE FROM "+child)
	check(true)
	g.run(t, groupStep{"a later delete does not hide the loss", "", "-3", ";2 b", 0}, false)
	check(true)
}
