package e2e

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
)

// rebalance changes the first and the last account of a table without changing the total.
var rebalance = fmt.Sprintf("balance + CASE id WHEN 0 THEN 1 WHEN %d THEN -1 ELSE 0 END", bankAccounts-1)

// ddlDialect contains the statements that differ between databases. In them, @ stands for the table.
type ddlDialect struct {
	addColumn, widen string
	rewrite          string // applies rebalance without logging the rows
}

func TestRandomDDLWhileTheServerIsKilledAndPaused(t *testing.T) {
	testseed.SkipUnlessFull(t)
	t.Run("postgres", func(t *testing.T) {
		postgresBank(t).runRandomDDL(t, ddlDialect{
			addColumn: "ALTER TABLE @ ADD unused int DEFAULT 1",
			widen:     "ALTER TABLE @ ALTER balance TYPE bigint",
			rewrite:   "ALTER TABLE @ ALTER balance TYPE int USING " + rebalance,
		})
	})
	t.Run("mysql", func(t *testing.T) {
		mysqlBank(t).runRandomDDL(t, ddlDialect{
			addColumn: "ALTER TABLE @ ADD unused int DEFAULT 1 FIRST",
			widen:     "ALTER TABLE @ MODIFY balance bigint",
			rewrite:   "ALTER TABLE @ ADD w int AS (" + rebalance + ") STORED; ALTER TABLE @ MODIFY w int; ALTER TABLE @ DROP balance, CHANGE w balance int",
		})
	})
}

// runRandomDDL mixes transfers, compatible DDL and faults. The totals must hold at every read, and the copies must end up equal
// to the tables. An incompatible statement must then stop the pipeline with an error that names it.
func (b *bank) runRandomDDL(t *testing.T, d ddlDialect) {
	t.Helper()
	tables, hasUnused := []string{b.checking, b.savings}, map[string]bool{}
	var faults []int
	for range cdcSize(3, 60) {
		if len(faults) == 0 { // each fault occurs equally often
			faults = b.random.Perm(3)
		}
		end := []func(*testing.T) func(){b.kill, b.suspend, func(*testing.T) func() { return func() {} }}[faults[0]](t)
		faults = faults[1:]
		for range 1 + b.random.IntN(3) {
			table, statement := tables[b.random.IntN(len(tables))], d.rewrite
			switch choice := b.random.IntN(4); {
			case choice == 0:
				statement = d.widen
			case choice == 1 && hasUnused[table]:
				statement, hasUnused[table] = "ALTER TABLE @ DROP COLUMN unused", false
			case choice == 1:
				statement, hasUnused[table] = d.addColumn, true
			}
			b.db.Exec(t, strings.ReplaceAll(statement, "@", table))
			b.transfer(t)
		}
		end()
		for range 1 + b.random.IntN(6) {
			b.transfer(t)
			b.checkTotals(t)
		}
	}
	b.awaitCopies(t, "")

	statement := tables[b.random.IntN(len(tables))] + []string{" DROP COLUMN balance", " RENAME COLUMN balance TO amount"}[b.random.IntN(2)]
	table, _, _ := strings.Cut(statement, " ")
	b.db.Exec(t, "ALTER TABLE "+statement+"; DELETE FROM "+b.savings+" WHERE id = 1; DELETE FROM "+table+" WHERE id = 1")
	b.state(t, "bank", "failed")
	if status := b.mustWeir(t, "", "pipeline", "status", "bank"); !strings.Contains(status, statement) {
		t.Errorf("the status does not name ALTER TABLE %s:\n%s", statement, status)
	}
	b.mustWeir(t, "", "pipeline", "delete", "bank", "--yes")
}

// kill kills the server, and returns a function that starts it again.
func (b *bank) kill(t *testing.T) (restart func()) {
	t.Helper()
	b.process.Kill()
	return func() {
		var err error
		if b.process, err = b.setup.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// suspend pauses the server, and returns a function that waits until it continues. A timer ends the pause, because an open
// snapshot blocks DDL.
func (b *bank) suspend(t *testing.T) (wait func()) {
	t.Helper()
	p, resumed := b.process, make(chan error, 1)
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(time.Duration(b.random.IntN(cdcSize(500, 3000)))*time.Millisecond, func() { resumed <- p.Signal(syscall.SIGCONT) })
	return func() {
		if err := <-resumed; err != nil {
			t.Fatal(err)
		}
	}
}
