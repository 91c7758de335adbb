package mysql

import (
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestARepairAppendsNoRowTwice(t *testing.T) {
	databasetest.RestoredTables(t, mysqltest.Shared(t), func(table, marks string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Schema: databasetest.AppendedRows, Marks: Name(marks)})
	})
}

func TestASinkDetectsLostTransactions(t *testing.T) {
	databasetest.Rollback(t, mysqltest.Shared(t), func(table, marks string, grouped bool) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"n"}, Marks: Name(marks), Grouped: grouped})
	})
}

func TestASlowTransactionReportsProgress(t *testing.T) {
	s := mysqltest.Shared(t)
	table := s.Table(t, "n bigint PRIMARY KEY, s text")
	s.Exec(t, "CREATE TRIGGER slow_"+table+" BEFORE INSERT ON "+table+" FOR EACH ROW SET @slept = SLEEP(0.1)")
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		databasetest.Progress(t, sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"n"}, Guarantee: guarantee}))
	}
}

func TestASinkDetectsThatItsTableWasEmptied(t *testing.T) {
	databasetest.EmptiedTables(t, mysqltest.Shared(t), func(table string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"n"}, ProtectRows: true})
	}, "OPTIMIZE TABLE @")
	databasetest.EmptiedByCascade(t, mysqltest.Shared(t), func(table string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"n"}, Grouped: true, ProtectRows: true})
	})
}
