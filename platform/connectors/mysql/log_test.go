package mysql

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func balancesOf(t *testing.T, table string) connector.Source {
	t.Helper()
	return captureOf(t, CaptureConfig{Table: Name(table), Schema: databasetest.Balances})
}

func TestSharedBinlogIsConsistentThroughKillsAndDDL(t *testing.T) {
	databasetest.Bank(t, databasetest.BankCase{
		Server: mysqltest.Shared(t), Source: func(table string) connector.Source { return balancesOf(t, table) },
		Widen:   "ALTER TABLE %s MODIFY v bigint",
		Rewrite: "ALTER TABLE %[1]s ADD w bigint AS (v + (n = 0)) STORED; ALTER TABLE %[1]s MODIFY w bigint; ALTER TABLE %[1]s DROP v, CHANGE w v bigint",
	})
}

func TestXATransactionReachesAllTablesAtItsCommit(t *testing.T) {
	s := mysqltest.Shared(t)
	a, b := s.Table(t, "n bigint PRIMARY KEY, v int"), s.Table(t, "n bigint PRIMARY KEY, v int")
	r := databasetest.NewLogReplica(t, balancesOf(t, a), balancesOf(t, b), balancesOf(t, a))
	for !r.Consistent() {
		r.Read()
	}
	transfer := func(xid, n, outcome string) string {
		return "XA START " + xid + "; INSERT INTO " + a + " VALUES (" + n + ", 5); INSERT INTO " + b + " VALUES (" + n + ", -5); XA END " + xid + "; XA PREPARE " + xid + "; XA " + outcome + " " + xid
	}
	s.Exec(t, transfer("'undone'", "1", "ROLLBACK"))
	s.Exec(t, transfer("'done'", "2", "COMMIT"))
	for len(r.Tables[0])+len(r.Tables[1]) == 0 {
		r.Read()
	}
	if !r.Equals(0, []string{"2 5"}) || !r.Equals(1, []string{"2 -5"}) || !r.Equals(2, []string{"2 5"}) {
		t.Errorf("got %v", r.Tables)
	}
}

func TestANewSnapshotDeletesTheKeysThatAMigrationRemoved(t *testing.T) {
	s := mysqltest.Shared(t)
	databasetest.Migrations(t, s, func(table string) connector.Source { return balancesOf(t, table) }, s.Table(t, "n bigint PRIMARY KEY, v int"),
		"CREATE TABLE %[1]s_new LIKE %[1]s; INSERT INTO %[1]s_new SELECT n + 5, 1 FROM %[1]s; RENAME TABLE %[1]s TO %[1]s_old, %[1]s_new TO %[1]s")
}

func TestTruncatingATemporaryTableKeepsTheRows(t *testing.T) {
	s := mysqltest.Shared(t)
	a := s.Table(t, "n bigint PRIMARY KEY, v int")
	s.Exec(t, "INSERT INTO "+a+" VALUES (1, 1)")
	r := databasetest.NewLogReplica(t, balancesOf(t, a))
	for !r.Consistent() || len(r.Tables[0]) == 0 {
		r.Read()
	}
	s.Exec(t, "SET binlog_format = MIXED; CREATE TEMPORARY TABLE "+a+" (x int); TRUNCATE "+a+"; DROP TEMPORARY TABLE "+a+"; SET binlog_format = ROW; INSERT INTO "+a+" VALUES (2, 2)")
	for !r.Equals(0, []string{"1 1", "2 2"}) {
		r.Read()
	}
}

func TestCheckpointsWaitForASnapshotWithForeignKeys(t *testing.T) {
	databasetest.SnapshotWithForeignKeys(t, mysqltest.Shared(t), func(table string) connector.Source { return balancesOf(t, table) })
}

func TestAlteringATemporaryTableKeepsTheDefinition(t *testing.T) {
	s := mysqltest.Shared(t)
	a := s.Table(t, "n bigint PRIMARY KEY, v int, w int")
	s.Exec(t, "INSERT INTO "+a+" VALUES (1, 1, 0)")
	r := databasetest.NewLogReplica(t, balancesOf(t, a))
	for !r.Consistent() || len(r.Tables[0]) == 0 {
		r.Read()
	}
	r.Checkpoint()
	r.Kill()
	s.Exec(t, strings.ReplaceAll("SET binlog_format = STATEMENT; CREATE TEMPORARY TABLE @ (n bigint, v int, w int); ALTER TABLE @ MODIFY w int AFTER n; DROP TEMPORARY TABLE @; "+
		"SET binlog_format = ROW; INSERT INTO @ VALUES (2, 2, 0); ALTER TABLE @ RENAME COLUMN w TO x", "@", a))
	for r.Restart(); len(r.Tables[0]) < 2; {
		r.Read()
	}
	if r.Tables[0][2] != 2 {
		t.Errorf("got the rows %v", r.Tables[0])
	}
}
