package e2e

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

var cdcFull = flag.Bool("cdc-full", false, "run the CDC tests at full size")

// cdcSize selects the size of a test.
func cdcSize(quick, full int) int {
	if *cdcFull {
		return full
	}
	return quick
}

func postgresBank(t *testing.T) *bank {
	t.Helper()
	db := postgrestest.Shared(t)
	return newBank(t, db, "postgres", db.URL(), postgrestest.Admin, postgrestest.Password)
}

func mysqlBank(t *testing.T) *bank {
	t.Helper()
	db := mysqltest.Shared(t)
	return newBank(t, db, "mysql", db.URL(), mysqltest.Admin, mysqltest.Password)
}

func TestViewsAndSinksShowWholeTransactionsThroughKills(t *testing.T) {
	t.Run("postgres", func(t *testing.T) { postgresBank(t).run(t, cdcSize(14, 20)) })
	t.Run("mysql", func(t *testing.T) { mysqlBank(t).run(t, cdcSize(7, 20)) })
}

// bankAccounts is large enough that an update of all rows takes several batches.
const bankAccounts = 6000

// bank has two tables with a foreign key, which a pipeline copies to two such tables and sums up in a view.
type bank struct {
	*world
	db                                           databasetest.Server
	checking, savings, checkingCopy, savingsCopy string
	script                                       string
	random                                       *rand.Rand
	rounds                                       int
}

func newBank(t *testing.T, db databasetest.Server, kind, url, user, password string) *bank {
	t.Helper()
	b := &bank{world: alone(t), db: db, random: rand.New(rand.NewPCG(*databasetest.Seed, 2))}
	const columns = "id int PRIMARY KEY, balance int"
	b.checking, b.checkingCopy = db.Table(t, columns), db.Table(t, columns)
	b.savings = db.Table(t, columns+", FOREIGN KEY (id) REFERENCES "+b.checking+" (id)")
	b.savingsCopy = db.Table(t, columns+", FOREIGN KEY (id) REFERENCES "+b.checkingCopy+" (id)")
	rows := make([]string, bankAccounts)
	for id := range rows {
		rows[id] = fmt.Sprintf("(%d, 100)", id)
	}
	db.Exec(t, fmt.Sprintf("INSERT INTO %s VALUES %s; INSERT INTO %s SELECT * FROM %[1]s", b.checking, strings.Join(rows, ", "), b.savings))
	b.script = fmt.Sprintf(catalogSQL, "bank", 4, kind, url, user)
	for _, tables := range [][2]string{{b.savings, b.savingsCopy}, {b.checking, b.checkingCopy}} { // the child comes first
		b.script += fmt.Sprintf("CREATE TABLE copy_%[1]s (id INT, balance INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = '%[3]s', 'url' = '%[4]s', 'table' = '%[2]s', "+
			"'username' = '%[5]s', 'password' = '${secret:shop}');\nINSERT INTO copy_%[1]s SELECT id, balance FROM shop.%[1]s;\n", tables[0], tables[1], kind, url, user)
	}
	b.script += fmt.Sprintf("CREATE MATERIALIZED VIEW branches AS SELECT MOD(c.id, 16) AS branch, SUM(c.balance + s.balance) AS total, SUM(s.balance) AS saved "+
		"FROM shop.%s s, shop.%s c WHERE c.id = s.id GROUP BY MOD(c.id, 16);", b.savings, b.checking)
	b.mustWeir(t, password, "secret", "set", "shop")
	b.mustWeir(t, b.script, "pipeline", "apply", "-")
	b.awaitSnapshot(t, "bank")
	b.awaitCopies(t, "")
	return b
}

// run moves money while the server is killed. Every read of the view and of the copies must have the same total.
func (b *bank) run(t *testing.T, kills int) {
	t.Helper()
	places := []string{failpoint.SinkChunkPublished, failpoint.SinkAckLost, failpoint.SinkPrepared, failpoint.SinkBeforePublish,
		failpoint.ManifestBuilt, failpoint.CheckpointWritten, failpoint.CheckpointCommit}
	b.process.Kill()
	for kill := range kills {
		place := places[kill%len(places)]
		p, err := b.setup.Start(t.Context(), failpoint.EnvVar+"="+place+":2:kill")
		if b.process = p; err != nil && p == nil {
			t.Fatal(err)
		}
		for ctx, dead := within(t, 3*time.Minute), false; !dead; {
			b.transfer(t)
			select {
			case <-p.Ended():
				dead = true
			case <-ctx.Done():
				t.Fatalf("the server did not reach %s", place)
			case <-time.After(100 * time.Millisecond):
			}
			b.checkTotals(t)
		}
	}
	var err error
	if b.process, err = b.setup.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	b.awaitCSV(t, "SELECT SUM(saved), SUM(total) FROM branches", fmt.Sprintf("%s,%d", b.db.Rows(t, "SELECT SUM(balance) FROM "+b.savings)[0], 200*bankAccounts))
	b.awaitCopies(t, "")

	// TRUNCATE deletes rows that have not been restored yet.
	b.process.Kill()
	b.db.Exec(t, fmt.Sprintf("BEGIN; UPDATE %[1]s SET balance = 1 WHERE id < 9; TRUNCATE %[1]s; INSERT INTO %[1]s SELECT id, 5 FROM %s WHERE id BETWEEN 0 AND 199; COMMIT", b.savings, b.checking))
	if b.process, err = b.setup.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	b.awaitCSV(t, "SELECT SUM(saved) FROM branches", "1000")
	b.awaitCopies(t, "")

	// Backfills remove parents and children from the copies, again in one transaction.
	for _, filter := range []string{" WHERE id >= 100", " WHERE id >= 150"} {
		script := b.script
		for _, table := range []string{b.checking, b.savings} {
			script = strings.Replace(script, "FROM shop."+table+";", "FROM shop."+table+filter+";", 1)
		}
		b.mustWeir(t, script, "pipeline", "apply", "--backfill", "-")
		b.awaitCopies(t, filter)
	}
	b.deletePipeline(t, "bank")
}

// transfer moves money between the tables, opens an account, and closes the one of the previous round.
func (b *bank) transfer(t *testing.T) {
	t.Helper()
	const transfer = "BEGIN; UPDATE %s SET balance = balance - 3 WHERE %s; UPDATE %s SET balance = balance + 3 WHERE %s; COMMIT;"
	var sql string
	if b.rounds++; b.rounds%8 == 1 {
		sql = fmt.Sprintf(transfer, b.checking, "id >= 0", b.savings, "id >= 0")
	}
	for range 10 {
		sql += fmt.Sprintf(transfer, b.savings, fmt.Sprint("id = ", b.random.IntN(bankAccounts)), b.checking, fmt.Sprint("id = ", b.random.IntN(bankAccounts)))
	}
	b.db.Exec(t, sql+fmt.Sprintf("BEGIN; INSERT INTO %[1]s (id, balance) VALUES (%[3]d, 7); INSERT INTO %[2]s (id, balance) VALUES (%[3]d, -7); DELETE FROM %[2]s WHERE id = %[4]d; DELETE FROM %[1]s WHERE id = %[4]d; COMMIT",
		b.checking, b.savings, -b.rounds-1, -b.rounds))
}

func (b *bank) checkTotals(t *testing.T) {
	t.Helper()
	want := fmt.Sprint(200 * bankAccounts)
	if got := b.db.Rows(t, fmt.Sprintf("SELECT (SELECT SUM(balance) FROM %s) + (SELECT SUM(balance) FROM %s)", b.checkingCopy, b.savingsCopy)); got[0] != want {
		t.Fatalf("the copies have the total %s, want %s", got, want)
	}
	got, err := b.weir(t, "", "sql", "-o", "csv", "-e", "SELECT SUM(total) AS total FROM branches")
	if err == nil && got != "total\n"+want+"\n" { // it fails if the server has just been killed
		t.Fatalf("the view has %q, want %s", got, want)
	}
}

// awaitCopies waits until the copies have the rows of the tables that pass a filter.
func (b *bank) awaitCopies(t *testing.T, filter string) {
	t.Helper()
	rows := func(checking, savings, filter string) string {
		return strings.Join(b.db.Rows(t, fmt.Sprintf("SELECT 1, id, balance FROM %s%s UNION ALL SELECT 2, id, balance FROM %s%[2]s ORDER BY 1, 2", checking, filter, savings)), ",")
	}
	want := rows(b.checking, b.savings, filter)
	for ctx := within(t, 3*time.Minute); rows(b.checkingCopy, b.savingsCopy, "") != want; time.Sleep(200 * time.Millisecond) {
		if ctx.Err() != nil {
			t.Fatalf("the copies differ from the tables: %s", b.mustWeir(t, "", "pipeline", "status", "bank"))
		}
	}
}
