package databasetest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/record/connector"
)

// familyKeys is the number of keys in each table of a family.
const familyKeys = 8

// family models a source database with three tables. In the first, s is unique. In the others, s references the previous
// table with ON DELETE CASCADE. It logs every change, including those of cascades, as PostgreSQL does.
type family struct {
	random *rand.Rand
	rows   [3]map[int]int
	log    [3][]string
	// annotated are the rows of the last table that a fourth table references, which no sink writes.
	annotated map[int]bool
}

func (f *family) put(table, n, s int) {
	f.rows[table][n], f.log[table] = s, append(f.log[table], fmt.Sprintf("%d:%d", n, s))
}

func (f *family) children(table, n int) (keys []int) {
	if table+1 < len(f.rows) {
		keys = slices.DeleteFunc(slices.Sorted(maps.Keys(f.rows[table+1])), func(child int) bool { return f.rows[table+1][child] != n })
	}
	return keys
}

func (f *family) remove(table, n int) {
	for _, child := range f.children(table, n) {
		f.remove(table+1, child)
	}
	delete(f.rows[table], n)
	f.log[table] = append(f.log[table], fmt.Sprint(-n))
}

// value returns a valid value of s for a table, or 0 if there is none.
func (f *family) value(table int) int {
	var values []int
	for s := 1; s <= familyKeys+1; s++ {
		if table == 0 && !slices.Contains(slices.Collect(maps.Values(f.rows[0])), s) || table > 0 && f.rows[table-1][s] != 0 {
			values = append(values, s)
		}
	}
	if len(values) == 0 {
		return 0
	}
	return values[f.random.IntN(len(values))]
}

// change makes a random change that satisfies the constraints.
func (f *family) change() {
	table, n := f.random.IntN(len(f.rows)), 1+f.random.IntN(familyKeys)
	switch s, action := f.value(table), f.random.IntN(8); {
	case action == 0:
		f.remove(table, n)
	case action == 1: // a merge: the children move first
		for _, child := range f.children(table, n) {
			f.put(table+1, child, f.value(table+1))
		}
		f.remove(table, n)
	case s == 0:
	case action == 2: // an update as a retraction and an insert
		f.log[table] = append(f.log[table], fmt.Sprint(-n))
		f.put(table, n, s)
	case action == 3: // an invalid version that the next one replaces
		f.log[table] = append(f.log[table], fmt.Sprintf("%d:invalid", n))
		f.put(table, n, s)
	default:
		f.put(table, n, s)
	}
}

// want returns the rows of the tables, and the keys of the annotations that remain after a transaction.
func (f *family) want() (rows string, annotations []string) {
	var tables []string
	for _, table := range f.rows {
		var lines []string
		for _, n := range slices.Sorted(maps.Keys(table)) {
			lines = append(lines, fmt.Sprintf("%d %d", n, table[n]))
		}
		tables = append(tables, strings.Join(lines, ","))
	}
	for _, n := range slices.Sorted(maps.Keys(f.rows[2])) {
		if f.annotated[n] {
			annotations = append(annotations, fmt.Sprint(n))
		}
	}
	return strings.Join(tables, ";"), annotations
}

// SpilledTransactions checks that random transactions have the effect of a model, however they are split into spilled parts. The
// sink function returns a grouped sink with the key n.
func SpilledTransactions(t *testing.T, s Server, sink func(table string) connector.Sink) {
	t.Helper()
	seed := testseed.Next(t)
	for _, budget := range []int{1, 4, 1 << 30} { // in rows
		tables := []string{s.Table(t, "n bigint PRIMARY KEY, s bigint NOT NULL UNIQUE")}
		for i := range 2 {
			tables = append(tables, s.Table(t, "n bigint PRIMARY KEY, s bigint NOT NULL, FOREIGN KEY (s) REFERENCES "+tables[i]+" (n) ON DELETE CASCADE"))
		}
		notes := s.Table(t, "n bigint PRIMARY KEY, FOREIGN KEY (n) REFERENCES "+tables[2]+" (n) ON DELETE CASCADE")
		g := newGroup(t, s, sink, tables...)
		f := &family{random: rand.New(rand.NewPCG(seed, 0)), rows: [3]map[int]int{{}, {}, {}}}
		for round := range 12 {
			s.Exec(t, fmt.Sprintf("DELETE FROM %s; INSERT INTO %[1]s SELECT n FROM %s", notes, tables[2]))
			f.annotated, f.log = map[int]bool{}, [3][]string{}
			for n := range f.rows[2] {
				f.annotated[n] = true
			}
			for range 40 {
				f.change()
			}
			if err := connector.SinkHooksOf(g.sinks[0]).PublishGroup(t.Context(), g.spill(t, f.log[:], budget)); err != nil {
				t.Fatalf("budget %d, round %d, changes %v: %v", budget, round, f.log, err)
			}
			want, annotations := f.want()
			if got, kept := g.rows(t), s.Rows(t, "SELECT n FROM "+notes+" ORDER BY n"); got != want || !slices.Equal(kept, annotations) {
				t.Fatalf("budget %d, round %d, changes %v: got %s with the annotations %v, want %s with %v", budget, round, f.log, got, kept, want, annotations)
			}
		}
	}
}

// spill prepares the changes of each table as a sink does whose buffer holds the given number of rows.
func (g *group) spill(t *testing.T, changes [][]string, budget int) []connector.GroupMember {
	t.Helper()
	members := make([]connector.GroupMember, len(g.sinks))
	for i := range members {
		members[i] = connector.GroupMember{Sink: g.sinks[i], Reject: func(r *connector.Refused) error { return r }}
		for some := range slices.Chunk(changes[i], budget) {
			g.lastID++
			txn := PrepareChanges(t, g.writers[i], g.lastID, strings.Join(some, " "))
			if len(some) == budget {
				txn.Spilled, txn.Chunks = storedChunks(txn.Chunks), nil
			}
			members[i].Transactions = append(members[i].Transactions, txn)
		}
	}
	return members
}
