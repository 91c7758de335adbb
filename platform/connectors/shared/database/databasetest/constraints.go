package databasetest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

// shuffledRows returns upserts of the keys 1 to count in random order, and the rows that result.
func shuffledRows(count int, value func(n int) int) (changes, want string) {
	upserts, rows := make([]string, count), make([]string, count)
	for i, at := range rand.New(rand.NewPCG(1, 2)).Perm(count) {
		upserts[at], rows[i] = fmt.Sprintf("%d:%d", i+1, value(i+1)), fmt.Sprintf("%d %d", i+1, value(i+1))
	}
	return strings.Join(upserts, " "), strings.Join(rows, ",")
}

// ReorderedParents checks that unique values move between rows that can neither be deleted nor set to NULL.
func ReorderedParents(t *testing.T, s Server, sink func(table string) connector.Sink) {
	t.Helper()
	const count = 120
	for _, column := range []string{"s smallint NOT NULL UNIQUE CHECK (s > 0)", "s varchar(9) NOT NULL UNIQUE, extra int DEFAULT 0"} {
		parent := s.Table(t, "n bigint PRIMARY KEY, "+column)
		child := s.Table(t, "n bigint PRIMARY KEY, s bigint NOT NULL, FOREIGN KEY (s) REFERENCES "+parent+" (n) ON DELETE CASCADE")
		g := newGroup(t, s, sink, child, parent)
		g.run(t, groupStep{"insert", "1:9", "9:5", "1 9;9 5", 0}, false)
		g.run(t, groupStep{"a parent with a child gets a new key", "1:2", "-9 2:5", "1 2;2 5", 0}, false)
		g.run(t, groupStep{"insert", "", "3:6 4:7", "1 2;2 5,3 6,4 7", 0}, false)
		g.run(t, groupStep{"a duplicate leaves no placeholder", "", "3:5 4:6", "1 2;2 5,3 6,4 7", 2}, false)
		for i, value := range []func(int) int{func(n int) int { return n }, func(n int) int { return n + 1 }, func(n int) int { return count + 1 - n }} {
			changes, want := shuffledRows(count, value)
			g.run(t, groupStep{fmt.Sprint("order ", i), "", changes, "1 2;" + want, 0}, false)
		}
	}
}

// DependentUniqueCycles checks a transaction that requires freeing unique values in two tables at the same time: a parent is
// replaced while each child moves to the parent of the next child.
func DependentUniqueCycles(t *testing.T, s Server, sink func(table string) connector.Sink) {
	t.Helper()
	const count = 40
	parent := s.Table(t, "n bigint PRIMARY KEY, s bigint NOT NULL UNIQUE")
	child := s.Table(t, "n bigint PRIMARY KEY, s bigint UNIQUE, FOREIGN KEY (s) REFERENCES "+parent+" (n)")
	g := newGroup(t, s, sink, child, parent)
	inserts, rows := shuffledRows(count, func(n int) int { return n })
	g.run(t, groupStep{"insert", inserts, inserts, rows + ";" + rows, 0}, false)
	moves, moved := shuffledRows(count, func(n int) int { return n + 1 })
	g.run(t, groupStep{"shift", moves, "-1 41:1", moved + ";" + strings.TrimPrefix(rows, "1 1,") + ",41 1", 0}, false)
}

// LargeReferenceCycles checks spilled transactions in which most rows precede their parents.
func LargeReferenceCycles(t *testing.T, s Server, sink func(table string) connector.Sink) {
	t.Helper()
	const count = 10_000
	first, second := s.Table(t, "n bigint PRIMARY KEY, s bigint"), s.Table(t, "n bigint PRIMARY KEY, s bigint NOT NULL")
	s.Exec(t, fmt.Sprintf("ALTER TABLE %[1]s ADD FOREIGN KEY (s) REFERENCES %[2]s (n), ADD FOREIGN KEY (s) REFERENCES %[1]s (n); "+
		"ALTER TABLE %[2]s ADD FOREIGN KEY (s) REFERENCES %[1]s (n)", first, second))
	g := newGroup(t, s, sink, first, second)
	g.run(t, groupStep{"an orphan is rejected", "1:1 2:9", "1:1", "1 1;1 1", 1}, true)
	changes, want := shuffledRows(count, func(n int) int { return n%count + 1 })
	g.run(t, groupStep{"a ring is inserted", changes, changes, want + ";" + want, 0}, true)
}

// SnapshotWithForeignKeys checks that no checkpoint can separate the rows of an initial snapshot from their parents.
func SnapshotWithForeignKeys(t *testing.T, s Server, source func(table string) connector.Source) {
	t.Helper()
	const count = 20_000
	table := s.Table(t, "n bigint PRIMARY KEY, v bigint")
	rows := make([]string, count)
	for i := range rows {
		rows[i] = fmt.Sprintf("(%d, %d)", i+1, count)
	}
	s.Exec(t, fmt.Sprintf("INSERT INTO %[1]s VALUES %[2]s; ALTER TABLE %[1]s ADD FOREIGN KEY (v) REFERENCES %[1]s (n)", table, strings.Join(rows, ",")))
	r := NewLogReplica(t, source(table))
	awaitSnapshot := func(i int) {
		for r.InTransaction || len(r.Tables[i]) == 0 {
			r.Read()
		}
		if len(r.Tables[i]) != count {
			t.Errorf("a checkpoint contains %d of the %d rows of table %d", len(r.Tables[i]), count, i)
		}
	}
	awaitSnapshot(0)
	r.Checkpoint()
	added := s.Table(t, "n bigint PRIMARY KEY, v bigint, FOREIGN KEY (v) REFERENCES "+table+" (n)")
	s.Exec(t, "INSERT INTO "+added+" SELECT n, v FROM "+table)
	r.Restart(source(added))
	awaitSnapshot(1)
}

// CascadingKeys checks that a child row is deleted although an update of its parent changes its key.
func CascadingKeys(t *testing.T, s Server, sink func(table string) connector.Sink) {
	t.Helper()
	parent := s.Table(t, "n bigint PRIMARY KEY, s bigint NOT NULL UNIQUE")
	child := s.Table(t, "n bigint PRIMARY KEY, s varchar(9), FOREIGN KEY (n) REFERENCES "+parent+" (s) ON UPDATE CASCADE")
	g := newGroup(t, s, sink, child, parent)
	g.run(t, groupStep{"insert", "5:a 6:b", "1:5 2:6", "5 a,6 b;1 5,2 6", 0}, false)
	g.run(t, groupStep{"one child is deleted and one moves", "-5 -6 8:b", "1:7 2:8", "8 b;1 7,2 8", 0}, false)
}
