package mysql

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestAChangedGTIDModeIsNoDataLoss(t *testing.T) {
	s := mysqltest.Shared(t)
	if s.Maria() || s.Rows(t, "SELECT @@gtid_mode")[0] != "ON" {
		t.Skip("requires MySQL with GTIDs")
	}
	table := s.Table(t, "n bigint PRIMARY KEY, v int")
	r := databasetest.NewLogReplica(t, balancesOf(t, table))
	if err := r.CatchUp(); err != nil {
		t.Fatal(err)
	}
	s.Exec(t, "SET GLOBAL gtid_mode = ON_PERMISSIVE; INSERT INTO "+table+" VALUES (1, 1)")
	err := r.CatchUp()
	s.Exec(t, "SET GLOBAL gtid_mode = ON")
	if databasetest.Permanent(t, err, "GTID_MODE"); errors.As(err, new(*connector.DataLost)) {
		t.Errorf("got the data loss %v", err)
	}
	if err := r.CatchUp(); err != nil || !r.Equals(0, []string{"1 1"}) {
		t.Errorf("got %v and the error %v", r.Tables, err)
	}
}

func TestLoggedCascadesRequireNoSnapshot(t *testing.T) {
	s := mysqltest.Shared(t)
	if !logsCascades(t, s) {
		t.Skip("requires MySQL 9.6")
	}
	parent := s.Table(t, "n bigint PRIMARY KEY")
	child := s.Table(t, "n bigint PRIMARY KEY, v int, FOREIGN KEY (n) REFERENCES "+parent+" (n) ON DELETE CASCADE")
	r := databasetest.NewLogReplica(t, captureOf(t, CaptureConfig{Table: Name(child), Schema: databasetest.Balances, Start: Latest}))
	s.Exec(t, "INSERT INTO "+parent+" VALUES (1), (2); INSERT INTO "+child+" VALUES (1, 1), (2, 2); DELETE FROM "+parent+" WHERE n = 1")
	for !r.Equals(0, []string{"2 2"}) {
		r.Read()
	}
}

func logsCascades(t *testing.T, s *mysqltest.Server) bool {
	t.Helper()
	return s.Rows(t, "SHOW GLOBAL VARIABLES WHERE Variable_name = 'innodb_native_foreign_keys' AND Value = 'OFF'") != nil
}
