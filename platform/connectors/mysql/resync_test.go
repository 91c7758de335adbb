package mysql

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestRandomCascadesReachTheResults(t *testing.T) {
	s, random := mysqltest.Shared(t), rand.New(rand.NewPCG(testseed.Next(t), 0))
	for round := range 12 {
		tables := []string{s.Table(t, "n bigint PRIMARY KEY, v int UNIQUE, other int")}
		for range 1 + random.IntN(2) {
			tables = append(tables, s.Table(t, fmt.Sprintf("n bigint PRIMARY KEY, v int UNIQUE, CONSTRAINT %s_key FOREIGN KEY (v) REFERENCES %[1]s (v) "+
				"ON DELETE %s ON UPDATE CASCADE", tables[len(tables)-1], []string{"CASCADE", "SET NULL"}[random.IntN(2)])))
		}
		root, leaf, clock := tables[0], tables[len(tables)-1], s.Table(t, "n bigint PRIMARY KEY, v int")
		for _, table := range tables {
			s.Exec(t, "INSERT INTO "+table+" (n, v) VALUES (1, 1), (2, 2)")
		}
		change := []string{"DELETE FROM @ WHERE n = 1", "UPDATE @ SET v = 9 WHERE n = 1"}[round%2]
		captured := []string{clock, leaf, root}[:2+random.IntN(2)]
		switch round / 2 {
		case 0:
			change, captured = change+"; RENAME TABLE @ TO @_new", captured[:2]
		case 1:
			change += fmt.Sprintf("; ALTER TABLE %s DROP FOREIGN KEY %s_key", leaf, tables[len(tables)-2])
		case 2:
			change += "; ALTER TABLE @ ADD first_column int FIRST"
		case 3:
			change = "XA START 'x'; " + change + "; XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x'"
		}
		var sources []connector.Source
		for _, table := range captured {
			sources = append(sources, captureOf(t, CaptureConfig{Table: Name(table), Schema: databasetest.Balances}))
		}
		r := databasetest.NewLogReplica(t, sources...)
		apply := func(tick int, sql string) (resynced bool) {
			s.Exec(t, fmt.Sprintf("%s; INSERT INTO %s VALUES (%d, 0)", strings.ReplaceAll(sql, "@", root), clock, tick))
			if tick == 3 {
				r.Checkpoint()
				r.Restart() // so that the reader finds only the final definitions
			}
			for len(r.Tables[0]) < tick || !r.Consistent() {
				r.Read()
				resynced = resynced || r.Snapshot != ""
			}
			return resynced
		}
		if apply(1, "DO 0"); apply(2, "UPDATE @ SET other = 1") {
			t.Error("an update of another column has caused a resync")
		}
		apply(3, change)
		if want := s.Rows(t, "SELECT n, COALESCE(v, 0) FROM "+leaf); !r.Equals(1, want) {
			t.Errorf("%s, capturing %d tables: got %v, want %q", change, len(captured), r.Tables[1], want)
		}
		r.Kill()
	}
}

func TestACascadeStopsASourceWithoutSnapshots(t *testing.T) {
	s := mysqltest.Shared(t)
	if logsCascades(t, s) {
		t.Skip("the server logs cascades")
	}
	parent := s.Table(t, "n bigint PRIMARY KEY")
	child := s.Table(t, "n bigint PRIMARY KEY, v int, FOREIGN KEY (n) REFERENCES "+parent+" (n) ON DELETE CASCADE")
	r := databasetest.NewLogReplica(t, captureOf(t, CaptureConfig{Table: Name(child), Schema: databasetest.Balances, Start: Latest}))
	s.Exec(t, fmt.Sprintf("INSERT INTO %s VALUES (1), (2); SET foreign_key_checks = 0; DELETE FROM %[1]s WHERE n = 2; SET foreign_key_checks = 1; INSERT INTO %s VALUES (1, 5)", parent, child))
	for !r.Equals(0, []string{"1 5"}) {
		r.Read()
	}
	s.Exec(t, "DELETE FROM "+parent)
	databasetest.Permanent(t, r.Failure(false), "foreign key action")
}

func TestALargeXATransactionAppearsOnlyIfItCommits(t *testing.T) {
	s := mysqltest.Shared(t)
	table := s.Table(t, "n bigint PRIMARY KEY, v int")
	r := databasetest.NewLogReplica(t, balancesOf(t, table))
	for !r.Consistent() {
		r.Read()
	}
	rows := make([]string, maxPreparedBytes/changeOverhead)
	for v, outcome := range []string{"ROLLBACK", "COMMIT"} {
		for n := range rows {
			rows[n] = fmt.Sprintf("(%d, %d)", n, v)
		}
		s.Exec(t, "XA START 'large'; INSERT INTO "+table+" VALUES "+strings.Join(rows, ", ")+"; XA END 'large'; XA PREPARE 'large'; XA "+outcome+" 'large'")
	}
	for r.InTransaction || len(r.Tables[0]) == 0 {
		r.Read()
	}
	if r.Total(1) != int64(len(rows)) {
		t.Errorf("the first checkpoint with rows has the total %d, want %d", r.Total(1), len(rows))
	}
}
