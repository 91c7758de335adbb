package mysql

import (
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
