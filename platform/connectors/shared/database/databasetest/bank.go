package databasetest

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

// Seed selects the random sequence of Bank.
var Seed = flag.Uint64("cdc-seed", 1, "the seed of the random DML and DDL test")

// Server is a database for tests.
type Server interface {
	Exec(t testing.TB, sql string)
	Rows(t testing.TB, query string) []string
	Table(t testing.TB, columns string) string
}

// BankCase describes a database for Bank.
type BankCase struct {
	Server Server
	// Source returns a source of a table with the columns Balances. All sources must be able to share a log.
	Source func(table string) connector.Source
	// Widen is a statement that changes the type of column v of table %s to bigint.
	Widen string
	// Rewrite is a statement that changes the values in column v of table %s without logging the rows. It must add 1 to
	// the balance of account 0.
	Rewrite string
}

// bankAccounts is the initial number of rows in each table. Neither a table nor an update of all rows fits in one fetch.
const bankAccounts = connector.MaxBatchRows + 100

// slowFetchRows is the size of the fetches that a slow pipeline requests.
const slowFetchRows = 7

// bank is a run of Bank.
type bank struct {
	BankCase
	*LogReplica
	random *rand.Rand
	tables []string
	extra  map[string]bool // the tables that have an unused column
	rounds int
}

// Bank runs random transfers and compatible DDL on two tables while their reader is killed at random points, and adds a
// third table halfway. Whenever the reader claims consistency, the balances must add up to zero. In the end, it runs
// incompatible DDL.
func Bank(t *testing.T, c BankCase) {
	t.Helper()
	b := &bank{BankCase: c, random: rand.New(rand.NewPCG(*Seed, 0)), extra: map[string]bool{}}
	rows := make([]string, bankAccounts)
	for n := range rows {
		rows[n] = fmt.Sprintf("(%d, 0)", n)
	}
	for range 3 {
		name := c.Server.Table(t, "n bigint PRIMARY KEY, v int")
		c.Server.Exec(t, "INSERT INTO "+name+" VALUES "+strings.Join(rows, ", "))
		b.tables = append(b.tables, name)
	}
	b.LogReplica = NewLogReplica(t, c.Source(b.tables[0]), c.Source(b.tables[1]))

	// The rest of an interrupted snapshot is newer than its beginning.
	for copied := 0; copied < 3*slowFetchRows; copied = len(b.Tables[0]) {
		if b.ReadLimited(slowFetchRows); len(b.Tables[0]) > copied+slowFetchRows {
			t.Fatalf("a fetch of the snapshot has %d rows, but the limit is %d", len(b.Tables[0])-copied, slowFetchRows)
		}
	}
	b.Checkpoint()
	b.transferAll(b.tables[0], b.tables[1])
	b.Restart()
	b.run(b.tables[:2])

	c.Server.Exec(t, "UPDATE "+b.tables[2]+" SET v = n - 7 WHERE n < 15")
	b.Restart(c.Source(b.tables[2]))
	for b.Snapshot != "" {
		b.transfer(b.tables[0], b.tables[1])
		if b.Read(); !b.InTransaction && b.Total(2) != 0 {
			t.Fatalf("the earlier tables have the total %d while a table is added", b.Total(2))
		}
	}
	b.run(b.tables)
	b.rewrite()
	b.breakSchema()
}

// rewrite has DDL change a balance, and moves money while the table is copied again. No checkpoint may show a part of this.
func (b *bank) rewrite() {
	from, to := b.tables[0], b.tables[1]
	b.Server.Exec(b.t, fmt.Sprintf(b.Rewrite, from))
	b.Server.Exec(b.t, "UPDATE "+from+" SET v = v - 1 WHERE n = 1")
	for copied := false; !copied || !b.Consistent(); copied = copied || b.Snapshot != "" {
		if strings.Contains(b.Snapshot, "waiting") || !copied {
			b.transferAll(from, to)
		}
		if b.Read(); !b.InTransaction && b.Total(3) != 0 && b.Total(3) != 1 {
			b.t.Fatalf("a checkpoint can have the total %d; the progress is %q", b.Total(3), b.Snapshot)
		}
	}
	b.catchUp(b.tables)
}

// breakSchema runs an incompatible statement. The reader must stop and name the cause, also after a restart.
func (b *bank) breakSchema() {
	table := b.tables[b.random.IntN(len(b.tables))]
	statement := table + []string{" DROP COLUMN v", " RENAME COLUMN v TO w"}[b.random.IntN(2)]
	b.Server.Exec(b.t, "ALTER TABLE "+statement+"; INSERT INTO "+table+" (n) VALUES (-999999)")
	for _, killed := range []bool{false, true} {
		err := b.Failure(killed)
		Permanent(b.t, err, `no column "v"`)
		Permanent(b.t, err, statement)
	}
}

func (b *bank) run(tables []string) {
	const rounds = 25
	for range rounds {
		order := b.random.Perm(len(tables))
		from, to := tables[order[0]], tables[order[1]]
		switch b.random.IntN(12) {
		case 0:
			b.transferAll(from, to)
		case 1, 2: // the reader falls behind several schema changes
			for range 1 + b.random.IntN(3) {
				b.alter(from)
				b.transfer(from, to)
			}
		}
		b.transfer(from, to)
		b.read()
		switch b.random.IntN(6) {
		case 0:
			b.Restart()
		case 1, 2:
			b.Checkpoint()
		}
	}
	b.catchUp(tables)
}

func (b *bank) read() {
	if b.Read(); b.Consistent() && b.Total(len(b.Tables)) != 0 {
		b.t.Fatalf("the total is %d at a point that claims to be consistent", b.Total(len(b.Tables)))
	}
}

func (b *bank) catchUp(tables []string) {
	b.transfer(tables[0], tables[1]) // follows any DDL
	for i, name := range tables {
		for rows := b.Server.Rows(b.t, "SELECT n, v FROM "+name); !b.Consistent() || !b.Equals(i, rows); {
			b.read()
		}
	}
	b.Checkpoint()
}

// transfer moves an amount to a new account, changes that account's key, and opens and closes another account.
func (b *bank) transfer(from, to string) {
	b.rounds++
	b.Server.Exec(b.t, fmt.Sprintf("BEGIN; UPDATE %[1]s SET v = v - %[3]d WHERE n = %[4]d; INSERT INTO %[2]s (n, v) VALUES (-%[5]d, %[3]d); "+
		"UPDATE %[2]s SET n = n - 1000000 WHERE n = -%[5]d; INSERT INTO %[1]s (n, v) VALUES (-%[5]d, 0); DELETE FROM %[1]s WHERE n = -%[5]d; COMMIT",
		from, to, 1+b.random.IntN(100), b.random.IntN(bankAccounts), b.rounds))
}

func (b *bank) transferAll(from, to string) {
	b.Server.Exec(b.t, fmt.Sprintf("BEGIN; UPDATE %s SET v = v - 1 WHERE n >= 0; UPDATE %s SET v = v + 1 WHERE n >= 0; COMMIT", from, to))
}

func (b *bank) alter(table string) {
	statement := "ALTER TABLE %s ADD COLUMN unused int DEFAULT 1"
	switch {
	case b.random.IntN(3) == 0:
		statement = b.Widen
	case b.extra[table]:
		statement, b.extra[table] = "ALTER TABLE %s DROP COLUMN unused", false
	default:
		b.extra[table] = true
	}
	for b.Snapshot != "" { // an open snapshot blocks DDL
		b.read()
	}
	b.Checkpoint()
	b.Server.Exec(b.t, fmt.Sprintf(statement, table))
}
