package mysql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector/mysql/mysqltest"
)

func TestThePolicyResyncFollowsCascadingDeletes(t *testing.T) {
	s := mysqltest.Shared(t)
	var tables []string
	var sources []connector.Source
	for reference := ""; len(tables) < 3; {
		table := s.Table(t, "n bigint PRIMARY KEY, v int"+reference)
		s.Exec(t, "INSERT INTO "+table+" VALUES (1, 0), (2, 0)")
		tables, reference = append(tables, table), ", FOREIGN KEY (n) REFERENCES "+table+" (n) ON DELETE CASCADE"
		sources = append(sources, captureOf(t, CaptureConfig{Table: Name(table), Schema: databasetest.Balances, OnDataLost: connector.ResyncOnLoss}))
	}
	r := databasetest.NewLogReplica(t, sources...)
	for !r.Consistent() {
		r.Read()
	}
	for s.Exec(t, "DELETE FROM "+tables[0]+" WHERE n = 1"); len(r.Tables[0]) == 2 || !r.Consistent(); {
		r.Read()
	}
	if !r.Equals(1, []string{"2 0"}) || !r.Equals(2, []string{"2 0"}) {
		t.Errorf("got %v", r.Tables)
	}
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
