package databasetest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/connector"
)

// storedChunks is a fake for spilled output.
type storedChunks [][]byte

// Load implements connector.ChunkLoader.
func (c storedChunks) Load(context.Context) ([][]byte, error) { return c, nil }

// PrepareChanges prepares a transaction from changes of the form n:s for an upsert, or -n or -n:s for a delete.
func PrepareChanges(t *testing.T, w connector.Writer, id uint64, changes string) connector.Transaction {
	t.Helper()
	for change := range strings.FieldsSeq(changes) {
		n, s, _ := strings.Cut(change, ":")
		line := fmt.Sprintf(`{"n":%s,"s":%q}`, n, s)
		if key, deletes := strings.CutPrefix(n, "-"); deletes {
			if line = `-{"n":` + key + `}`; s != "" {
				line = fmt.Sprintf(`-{"n":%s,"s":%q}`, key, s)
			}
		}
		b := Made(t, Schema, line)
		if err := w.Write(b); err != nil {
			t.Fatal(err)
		}
		b.Release()
	}
	txn, err := w.Prepare(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	return txn
}

// CommitGroup checks that two sinks whose tables have a foreign key commit atomically, in an order that satisfies it. The
// sink function returns a grouped sink with the key n.
func CommitGroup(t *testing.T, s Server, sink func(table string) connector.Sink) {
	t.Helper()
	for _, spilled := range []bool{false, true} {
		parent := s.Table(t, "n bigint PRIMARY KEY, s varchar(9) NOT NULL UNIQUE")
		child := s.Table(t, "n bigint PRIMARY KEY, s varchar(9), FOREIGN KEY (n) REFERENCES "+parent+" (n)")
		g := newGroup(t, s, sink, child, parent)
		for _, step := range []groupStep{
			{"parents are inserted first", "1:x 2:y", "1:a 2:b 3:c", "1 x,2 y;1 a,2 b,3 c", 0},
			{"children are deleted first", "-1", "-1", "2 y;2 b,3 c", 0},
			{"a deleted parent hands its unique value over", "-2 4:z", "-2 4:b", "4 z;3 c,4 b", 0},
			{"a later transaction restores a deleted parent", "4:w", "-4 | 4:d", "4 w;3 c,4 d", 0},
			{"a later transaction deletes a new parent", "5:v | -5", "5:e | -5", "4 w;3 c,4 d", 0},
			{"an orphan and a referenced parent are rejected", "3:u 6:orphan", "-4", "3 u,4 w;3 c,4 d", 2},
			{"only one table changes", "-3", "", "4 w;3 c,4 d", 0},
		} {
			g.run(t, step, spilled)
		}
	}
}

// Cascades checks that a commit group never lets a delete cascade to rows that the changes keep.
func Cascades(t *testing.T, s Server, sink func(table string) connector.Sink) {
	t.Helper()
	parent := s.Table(t, "n bigint PRIMARY KEY, s varchar(9) NOT NULL UNIQUE")
	child := s.Table(t, "n bigint PRIMARY KEY, s varchar(9), FOREIGN KEY (s) REFERENCES "+parent+" (s) ON DELETE CASCADE")
	g := newGroup(t, s, sink, child, parent)
	for _, step := range []groupStep{
		{"insert", "1:a 2:b", "1:a 2:b 3:c", "1 a,2 b;1 a,2 b,3 c", 0},
		{"a parent is replaced after its children are deleted", "-2", "-2 4:b", "1 a;1 a,3 c,4 b", 0},
		{"a parent with a child cannot be replaced", "", "-1 5:a", "1 a;1 a,3 c,4 b", 2},
		{"a plain delete cascades", "", "-1", ";3 c,4 b", 0},
	} {
		g.run(t, step, false)
	}

	// Foreign keys are added while the sinks are open. A cascade would also remove the row in third, which no sink restores.
	parent = s.Table(t, "n bigint PRIMARY KEY, s varchar(9) NOT NULL UNIQUE")
	child = s.Table(t, "n bigint PRIMARY KEY, s varchar(9)")
	third := s.Table(t, "n bigint PRIMARY KEY, FOREIGN KEY (n) REFERENCES "+child+" (n) ON DELETE CASCADE")
	g = newGroup(t, s, sink, parent, child)
	g.run(t, groupStep{"insert without a foreign key", "1:a 2:b", "1:a", "1 a,2 b;1 a", 0}, false)
	s.Exec(t, "INSERT INTO "+third+" VALUES (1); ALTER TABLE "+child+" ADD FOREIGN KEY (s) REFERENCES "+parent+" (s) ON DELETE CASCADE")
	g.run(t, groupStep{"a child leaves its deleted parent", "-1", "1:b", "2 b;1 b", 0}, false)
	Same(t, s.Rows(t, "SELECT n FROM "+third), []string{"1"})
}

// ReferenceCycles checks that a commit group inserts and deletes rows that reference each other. The column s of each table
// references the other table, and has the given constraints. In the second table, s is never NULL.
func ReferenceCycles(t *testing.T, s Server, sink func(table string) connector.Sink, column, foreignKey string) {
	t.Helper()
	first, second := s.Table(t, "n bigint PRIMARY KEY, s bigint "+column), s.Table(t, "n bigint PRIMARY KEY, s bigint NOT NULL")
	s.Exec(t, fmt.Sprintf("ALTER TABLE %[1]s ADD FOREIGN KEY (s) REFERENCES %[2]s (n) %[3]s; ALTER TABLE %[2]s ADD FOREIGN KEY (s) REFERENCES %[1]s (n) %[3]s", first, second, foreignKey))
	g := newGroup(t, s, sink, first, second)
	steps := []groupStep{
		{"cycles are inserted", "1:5 2:6 3:7", "5:1 6:3 7:2", "1 5,2 6,3 7;5 1,6 3,7 2", 0},
		{"half of a cycle cannot be deleted", "-1", "", "1 5,2 6,3 7;5 1,6 3,7 2", 1},
		{"a cycle is deleted", "-2 -3", "-6 -7", "1 5;5 1", 0},
		{"an orphan and its child are rejected", "1:9 4:9", "8:4", "1 5;5 1", 3},
	}
	if column == "NULL" {
		steps = append(steps, groupStep{"a cycle is written next to an orphan", "2:6 4:9", "6:2 8:4", "1 5,2 6;5 1,6 2", 2})
	}
	for _, step := range steps {
		g.run(t, step, false)
	}
}

// ReferenceChain checks that a sink writes rows of one table that each reference the next row.
func ReferenceChain(t *testing.T, s Server, sink func(table string) connector.Sink) {
	t.Helper()
	const length = 30
	table := s.Table(t, "n bigint PRIMARY KEY, s bigint")
	s.Exec(t, fmt.Sprintf("ALTER TABLE %[1]s ADD FOREIGN KEY (s) REFERENCES %[1]s (n)", table))
	lines := []string{`{"n":-1,"s":"-2"}`} // an orphan
	for n := range length {
		lines = append(lines, fmt.Sprintf(`{"n":%d,"s":"%d"}`, n, min(n+1, length-1)))
	}
	if rejected := Put(t, sink(table), 1, Made(t, Schema, lines...)); len(rejected) != 1 {
		t.Errorf("rejected %q", rejected)
	}
	Same(t, s.Rows(t, "SELECT COUNT(s) FROM "+table), []string{fmt.Sprint(length)})
}

// groupStep is a checkpoint, with the changes of the first and second table. A | separates the transactions of a table.
type groupStep struct {
	name, first, second, want string
	rejected                  int
}

type group struct {
	server  Server
	tables  []string
	sinks   []connector.Sink
	writers []connector.Writer
	lastID  uint64
}

func newGroup(t *testing.T, s Server, sink func(table string) connector.Sink, tables ...string) *group {
	t.Helper()
	g := &group{server: s, tables: tables}
	for _, table := range tables {
		member := sink(table)
		w, err := member.Open(t.Context(), connector.WriterID{Pipeline: t.Name(), Sink: table})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = w.Close() })
		g.sinks, g.writers = append(g.sinks, member), append(g.writers, w)
	}
	return g
}

func (g *group) rows(t *testing.T) string {
	t.Helper()
	var tables []string
	for _, table := range g.tables {
		tables = append(tables, strings.Join(g.server.Rows(t, "SELECT n, s FROM "+table+" ORDER BY n"), ","))
	}
	return strings.Join(tables, ";")
}

// run publishes a step three times: it fails just before the commit, fails just after it, and finds it published.
func (g *group) run(t *testing.T, step groupStep, spilled bool) {
	t.Helper()
	rejected, members := 0, make([]connector.GroupMember, len(g.sinks))
	for i, changes := range []string{step.first, step.second} {
		members[i] = connector.GroupMember{Sink: g.sinks[i], Reject: func(r *connector.Refused) error {
			rejected += len(r.Rows)
			return nil
		}}
		for some := range strings.SplitSeq(changes, "|") {
			g.lastID++
			txn := PrepareChanges(t, g.writers[i], g.lastID, some)
			if len(txn.Chunks) == 0 {
				continue
			}
			if spilled {
				txn.Spilled, txn.Chunks = storedChunks(txn.Chunks), nil
			}
			members[i].Transactions = append(members[i].Transactions, txn)
		}
	}
	errKilled := errors.New("killed")
	for _, attempt := range []struct {
		killedAt, want string
		rejected       int
	}{{failpoint.SinkChunkPublished, g.rows(t), step.rejected}, {failpoint.SinkAckLost, step.want, step.rejected}, {"", step.want, 0}} {
		rejected = 0
		disarm := failpoint.Arm(attempt.killedAt, 1, func() error { return errKilled })
		err := connector.SinkHooksOf(g.sinks[0]).PublishGroup(t.Context(), members)
		if disarm(); (err == nil) != (attempt.killedAt == "") || err != nil && !errors.Is(err, errKilled) {
			t.Fatalf("%s, killed at %q: %v", step.name, attempt.killedAt, err)
		}
		if got := g.rows(t); got != attempt.want || rejected != attempt.rejected {
			t.Fatalf("%s, killed at %q: got %s and %d rejected rows, want %s and %d", step.name, attempt.killedAt, got, rejected, attempt.want, attempt.rejected)
		}
	}
}
